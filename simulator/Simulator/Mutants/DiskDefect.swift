import EdgeJournal
import EdgeTypes

/// A lie of the disk that has the same effect as a sync that the journal forgot.
enum DiskDefect {
    /// A sync of the root does nothing, so the data directory's name is never durable.
    case rootNotSynced
    /// Writes and syncs do nothing on a descriptor that has been read. Recovery uses one to write
    /// the end of the journal again, which a killed process may not have synced.
    case rewritesIgnored

    /// Nil if the mutant is not played by the disk.
    init?(_ mutant: Mutant) {
        switch mutant {
        case .directoryNotSynced: self = .rootNotSynced
        case .recoveredTailNotSynced: self = .rewritesIgnored
        default: return nil
        }
    }
}

extension Mutant {
    /// The error of a failed start, as the node's operator reads it.
    func reported(_ error: any Error) -> String {
        guard self == .damageNamesAnother, case JournalError.damaged(var damage) = error else {
            return "\(error)"
        }
        damage.file = "/node/journal/another"
        return "\(JournalError.damaged(damage))"
    }
}
