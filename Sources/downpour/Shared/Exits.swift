import ArgumentParser
import EdgeBus
import EdgeJournal
import EdgeReconciler
import EdgeTypes
import Foundation
import NodeRuntime
import RedisSync

/// How a command ends, beyond success (0) and usage (64).
package enum Exit {
    /// A check did not hold.
    package static let failed = ExitCode(1)
    package static let badInput = ExitCode(65)
    package static let unreachable = ExitCode(69)
    package static let tryLater = ExitCode(75)
    package static let refused = ExitCode(77)
    package static let configuration = ExitCode(78)
}

/// What a command ends with that could not do its work. 1 is left for what it has found.
extension StoreError {
    package var exit: ExitCode {
        switch self {
        case .locked, .full, .refused, .behind: Exit.tryLater
        case .unreachable, .unknownOutcome, .io, .untrusted: Exit.unreachable
        case .denied, .otherIdentity: Exit.refused
        case .corrupt, .badRow, .history: Exit.badInput
        case .readOnly, .cannotOpen, .newerSchema, .olderSchema, .foreign, .badURL, .notForThis,
            .arbiter:
            Exit.configuration
        case .engine: Exit.failed
        }
    }
}

extension RedisError {
    package var exit: ExitCode {
        switch self {
        case .badURL, .unsupported: Exit.configuration
        case .denied: Exit.refused
        case .notReady, .outOfMemory: Exit.tryLater
        case .unreachable, .malformed: Exit.unreachable
        case .refused: Exit.failed
        }
    }
}

extension Exit {
    /// What a node ends with that cannot start: a supervisor tries again where that may help.
    package static func ofStart(_ error: any Error) -> ExitCode {
        switch error {
        // These end with a change on the arbiter's server, and none on the node.
        case StoreError.arbiter(.notDurable, _), StoreError.arbiter(.missing, _): tryLater
        case let error as StoreError: error.exit
        case let error as JournalError: error.exit
        case is NameTaken, is UnresolvedHost: tryLater
        case let error as ListeningError where error.isTemporary: tryLater
        default: configuration
        }
    }
}

extension JournalError {
    package var exit: ExitCode {
        switch self {
        // The process before may be about to end.
        case .noSpace, .locked: Exit.tryLater
        case .damaged: Exit.badInput
        case .system, .removed: Exit.unreachable
        case .readOnly, .permissionDenied, .notADirectory, .foreign, .unsupportedFormat:
            Exit.configuration
        }
    }
}
