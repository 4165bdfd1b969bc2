import EdgeCore
import EdgeMemory
import EdgeTypes
import Testing

/// What happens to the process while its clock is wrong, or after the correction.
enum Interruption: CaseIterable {
    case nothing, restartFromJournal, restartFromSnapshots
}

/// Steps of a core's clock, with the verdicts that a single node reaches about them.
extension DomainCore {
    static let hourMs: Int64 = 3_600_000
    static let yearMs: Int64 = 365 * 24 * hourMs

    /// The clock steps, and no witness confirms it.
    func jump(byMs: Int64) {
        now.wallMs += byMs
        let verdict = TimeVerdict(unconfirmedSinceNs: now.monotonicNs)
        step { $0.time = verdict }
    }

    /// The clock steps back to the right time.
    func correct(byMs: Int64, floorMs: UnixMs = 0) {
        now.wallMs -= byMs
        step { $0.time = TimeVerdict(floorMs: floorMs) }
    }

    func undergo(_ interruption: Interruption) throws {
        guard interruption != .nothing else { return }
        try restart(fromSnapshots: interruption == .restartFromSnapshots)
    }

    var setBackCount: Int { journal.count { $0.entry.setsTimeBack } }

    /// True if a replica that has applied the journal holds exactly what this core holds.
    func agreesWithReplica() throws -> Bool {
        var replica = EdgeNode(configuration)
        for (header, entry) in journal { try replica.replay(entry, header) }
        for shard in node.shardIDs {
            var own = ByteSink()
            var other = ByteSink()
            node.writeSnapshot(shard, into: &own)
            replica.writeSnapshot(shard, into: &other)
            if Array(own.bytes) != Array(other.bytes) { return false }
        }
        return true
    }
}
