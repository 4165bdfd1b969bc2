import EdgeTypes

/// The positions that a step reports to one primary, one after the other.
struct Acknowledgement {
    var primary = ReplicaID(node: 0, boot: 0)
    var positions: [ShardPosition] = []
}

/// A follower acknowledges all shards of a primary's entries with one message.
extension CoreReplicas {
    func acknowledge(_ position: ShardPosition, to primary: ReplicaID) {
        let isFull = acknowledgement.positions.count == BusLimits.positions
        if isFull || primary != acknowledgement.primary { sendAcknowledgement() }
        acknowledgement.primary = primary
        acknowledgement.positions.append(position)
    }

    /// Call it before any other output, so that a link keeps the core's order.
    func sendAcknowledgement() {
        guard !acknowledgement.positions.isEmpty else { return }
        if !sendForProtocol26(acknowledgement) {
            host.send(positions: acknowledgement.positions, to: acknowledgement.primary)
        }
        acknowledgement.positions.removeAll(keepingCapacity: true)
    }

    func receive(_ positions: [ShardPosition], from follower: ReplicaID) {
        for position in positions {
            tell(.message(position.shard, position.message, from: follower), position.shard)
        }
    }
}
