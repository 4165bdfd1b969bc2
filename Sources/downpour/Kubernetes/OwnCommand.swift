import ArgumentParser
import Foundation

/// Runs another command of this executable, as an operator would.
enum OwnCommand {
    /// - Parameter hidden: variables that the command must not see.
    /// - Throws: the command's exit code, after the command has said why.
    static func run(_ words: [String], without hidden: Set<String> = []) async throws {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
        process.arguments = words
        process.environment = ProcessInfo.processInfo.environment.filter {
            !hidden.contains($0.key)
        }
        process.standardInput = FileHandle.nullDevice
        let status: Int32 = try await withCheckedThrowingContinuation { continuation in
            process.terminationHandler = {
                let signalled: Int32 = $0.terminationReason == .exit ? 0 : 128
                continuation.resume(returning: signalled + $0.terminationStatus)
            }
            do { try process.run() } catch { continuation.resume(throwing: error) }
        }
        guard status == 0 else { throw ExitCode(status) }
    }
}
