import ArgumentParser
import CLIShared
import EdgeJournal
import EdgeReconciler
import Foundation

/// Why a backup or restore stops, and the exit code for that.
package struct BackupFailure: Error {
    let message: String
    let exit: ExitCode
    /// True if another attempt may succeed.
    var isTransient = false

    package init(_ message: String, _ exit: ExitCode, isTransient: Bool = false) {
        self.message = message
        self.exit = exit
        self.isTransient = isTransient
    }

    static func damaged(_ message: String) -> BackupFailure {
        BackupFailure(message, Exit.badInput)
    }

    /// A system call has just failed.
    static func system(_ action: String, _ path: String) -> BackupFailure {
        let code = errno
        return BackupFailure(
            "cannot \(action) \(path): \(String(cString: strerror(code)))",
            code == ENOSPC || code == EDQUOT ? Exit.tryLater : Exit.configuration)
    }

    /// Runs a command's work. Prints an error, and ends the command with its exit code.
    package static func reporting(_ command: String, _ body: () async throws -> Void) async throws {
        let failure: BackupFailure
        do {
            return try await body()
        } catch let error as BackupFailure {
            failure = error
        } catch let error as StoreError {
            failure = BackupFailure("\(error)", error.exit)
        } catch let error as JournalError {
            failure = BackupFailure("\(error)", error.exit)
        }
        Console.note("downpour \(command): \(failure.message)")
        throw failure.exit
    }
}
