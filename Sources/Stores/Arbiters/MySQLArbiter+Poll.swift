import EdgeCluster
public import EdgeReconciler
import EdgeStores
public import EdgeTypes

/// The read that every node makes each second. While nothing changes, it is one statement.
extension MySQLArbiter {
    public func poll(
        after revision: UInt64, version: Int64
    ) throws(StoreError) -> (ArbiterNews, PlacementTarget?) {
        try votingOnFailure { try use { try $0.poll(after: revision, version: version) } }
    }
}

/// What a complete read has found on a server that passed all checks.
struct ArbiterSummary {
    /// It names the server too, because a proxy may move a connection to another one.
    static let query = """
        SELECT revision, (SELECT max(version) FROM arbiter_targets), generation, identity, accepted,
            pin, @@hostname, @@port, @@server_id, @@innodb_flush_log_at_trx_commit,
            \(SwitchoverRows.highestVote)
        FROM arbiter_state WHERE id = 1
        """

    let revision: Int64
    let version: Int64
    let values: [String]
    /// True if a node has renounced this server, and needs all nodes to accept it again.
    let hasBallot: Bool
    /// Which of the engine's connections has read it.
    var connection = 0

    init(_ row: any SQLRow) {
        revision = row.integer(0)
        version = row.integer(1)
        hasBallot = row.integer(10) > row.integer(2)
        values = (0..<11).map { row.text($0) }
    }
}

extension MySQLArbiter.Session {
    fileprivate mutating func poll(
        after revision: UInt64, version: Int64
    ) throws -> (ArbiterNews, PlacementTarget?) {
        let result =
            try isUnchanged(revision, version)
            ? (ArbiterNews(configurations: [], revision: revision), nil)
            : read(after: Int64(bitPattern: revision), version: version)
        // From now on `memory` has the epochs of the accepted arbiter.
        voter?.setJournalEpochs([:])
        voter?.noteStore()
        // The read has succeeded, and the next poll repeats a failed step.
        if summary?.hasBallot == true { _ = try? vote() }
        return result
    }

    private mutating func isUnchanged(_ asked: UInt64, _ version: Int64) throws -> Bool {
        guard let last = summary.take(), last.revision == asked,
            last.revision == memory.seen?.revision,
            last.version <= version
        else { return false }
        var found: ArbiterSummary?
        try engine.read(ArbiterSummary.query, []) { found = ArbiterSummary($0) }
        guard found?.values == last.values, engine.connections == last.connection else {
            return false
        }
        summary = last
        return true
    }
}
