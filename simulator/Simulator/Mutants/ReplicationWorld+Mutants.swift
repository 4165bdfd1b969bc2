import EdgeCluster
import EdgeTypes

/// Mutants of replication that are played by altering a correct replica's inputs.
extension ReplicationWorld {
    /// The message as the replica receives it.
    func altered(_ message: ReplicaMessage, for replica: ShardReplica) -> ReplicaMessage {
        switch (scenario.mutant, message) {
        case (.divergedFollows, .begin(let configuration, _, let asLearner, let greeting, _)):
            // No backup holds more than a primary with an endless log.
            return .begin(configuration, last: .max, asLearner: asLearner, greeting: greeting)
        case (.gapAccepted, .entries(let epoch, let first, let count)) where first > replica.last:
            // The message claims to include the entries that were lost before it.
            let missing = first - (replica.last + 1)
            return .entries(epoch: epoch, first: first - missing, count: count + missing)
        default: return message
        }
    }

    /// True if a primary is not told of a new connection, and so does not resend what was lost.
    func hidesReset(_ node: ModelNode, _ shard: Int, _ follower: ReplicaID) -> Bool {
        scenario.mutant == .gapAccepted && node.shards[shard].replica.streaming.contains(follower)
    }

    /// The number of the heartbeat that a peer's reply is taken to acknowledge.
    func alteredBeacon(_ number: UInt64, _ node: ModelNode, _ peer: ReplicaID) -> UInt64 {
        guard scenario.mutant == .leaseFromAnswer else { return number }
        // A heartbeat that leaves only now, so that the lease counts from the reply.
        let clockNs = node.clock(nowNs)
        return node.pairs[Int(peer.node)]?.pair.lease.send(nowNs: clockNs) ?? number
    }
}
