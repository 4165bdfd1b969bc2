public import EdgeTypes

/// Why a shard does not serve, as one node sees it.
public struct ShardStoppage: Hashable, Sendable {
    /// The raw values appear in status.
    public enum Reason: String, CaseIterable, Sendable {
        case copiesDown = "copies_down"
        /// The same in a cluster without replicas, where no node can be forgotten.
        case nodeDown = "node_down"
        case awaitsNode = "awaits_node"
        case linkBroken = "link_broken"
        case failingOver = "failing_over"
        case opening
    }

    public let reason: Reason
    /// The nodes that the reason is about.
    public let nodes: [Int]

    public init(_ reason: Reason, nodes: [Int]) {
        self.reason = reason
        self.nodes = nodes
    }
}

extension ShardStoppage.Reason {
    public func explain(nodes: [String]) -> (cause: String, remedy: String) {
        let names = nodes.joined(separator: ", ")
        let start = "start or reconnect \(names)"
        let startOrForget =
            "\(start); only for disks that are gone for good, run: downpour node forget "
            + nodes.joined(separator: " ")
        return switch self {
        // Status offers to forget these nodes once gossip has declared them dead.
        case .copiesDown: ("no node with a copy can be reached", start)
        case .nodeDown: ("the node with the only copy cannot be reached", start)
        case .awaitsNode:
            ("all copies stopped, and the latest entries may be only on \(names)", startOrForget)
        case .linkBroken: ("the link to \(names) is broken", Unfitness.linkBroken.remedy)
        case .failingOver:
            (
                "a copy is silent, and the others have not taken over yet",
                "wait some seconds; then check the arbiter, and the disks of \(names)"
            )
        case .opening:
            (
                "their nodes have started, and have not opened them yet",
                "wait some seconds; then check the arbiter, and see `downpour loss show`"
            )
        }
    }
}

extension ReplicaAgent {
    /// Explains a shard that is known not to serve. O(members).
    ///
    /// - Parameter isReached: whether a node runs, and this one has links to it.
    public func stoppage(of shard: ShardID, isReached: (Int) -> Bool) -> ShardStoppage {
        guard let row = rows[Int(shard)] else { return ShardStoppage(.opening, nodes: []) }
        let primary = Int(row.primary.node)
        if links.broken.contains(NodeLink(Int(me.node), primary)) {
            return ShardStoppage(.linkBroken, nodes: [primary])
        }
        var (away, running, restarted) = ([Int](), [Int](), [Int]())
        for member in row.members where !isForgotten(member) {
            let node = Int(member.node)
            if node >= pairs.count || !isReached(node) {
                away.append(node)
            } else if member == me || member == pairs[node]?.id {
                running.append(node)
            } else {
                restarted.append(node)
            }
        }
        if !running.isEmpty { return ShardStoppage(.failingOver, nodes: running) }
        if away.isEmpty { return ShardStoppage(.opening, nodes: restarted) }
        return ShardStoppage(restarted.isEmpty ? .copiesDown : .awaitsNode, nodes: away)
    }
}
