import EdgeTypes

/// The shards for which cores are about to propose a failover.
///
/// Each core proposes after a write to the disk of its own. If the first proposal went to the arbiter
/// alone, or a poll did, the others would wait for a whole round trip. So the agent calls the arbiter
/// when the last one has come, or at its next tick.
struct ExpectedProposals: Sendable {
    private var shards: Set<ShardID> = []
    /// The verdicts of the last tick. The agent repeats them, and only a new one is waited for.
    private var verdicts: Set<AgentOutput> = []

    var isEmpty: Bool { shards.isEmpty }

    /// Ends the last tick's wait, and begins one if a peer has newly failed. O(shards) for each such peer.
    ///
    /// - Parameter outputs: the agent's verdicts on silent peers in this tick.
    /// - Parameter mayWait: false if earlier proposals are still to be sent.
    mutating func tick(
        _ outputs: ArraySlice<AgentOutput>, rows: [ShardConfiguration?], me: ReplicaID,
        mayWait: Bool
    ) {
        shards = []
        defer { verdicts = Set(outputs) }
        for verdict in outputs where mayWait && !verdicts.contains(verdict) {
            for case let row? in rows where row.has(me) {
                let isAffected =
                    row.primary == me
                    ? row.members.contains { verdict == .lost($0) }
                    : verdict == .graceIsOver(row.primary)
                if isAffected { shards.insert(row.shard) }
            }
        }
    }

    mutating func arrived(_ shard: ShardID) { shards.remove(shard) }
}
