import EdgeCluster
import EdgeTypes

/// Which nodes are stopping, as far as the agent has not been told yet.
struct Departure {
    /// By node number: when it said goodbye.
    var goodbyes: [Int: UInt64] = [:]
    /// When this node began to stop.
    var sinceNs: UInt64?
    var isGiving = false
    /// Until when all nodes are expected to stop.
    var clusterStopUntilNs: UInt64 = 0

    var isStopping: Bool { sinceNs != nil }
}

/// Clean stops. A stopping node first listens whether others stop too, and then gives its shards to
/// the nodes that stay.
extension ReplicaNode {
    /// How long a stopping node listens.
    package static let hearingNs: UInt64 = 1_000_000_000
    /// How long it usually takes in all, before it stops with the shards that it still has.
    package static let leavingNs: UInt64 = 5_000_000_000
    /// A node that says goodbye stays a member for this long, in case this one is about to stop too.
    /// Otherwise the node that gets its signal last would hold the only copies. It is shorter than
    /// `hearingNs`.
    private static let goodbyeNs: UInt64 = 800_000_000

    /// This node is going to stop.
    package func leave() {
        guard !departure.isStopping else { return }
        departure.sinceNs = nowNs
        agent.listen()
        followDepartures()
    }

    /// All nodes are going to stop within this time, and keep their shards. 0 calls that off.
    package func expectClusterStop(withinNs: UInt64) {
        // A node that is already stopping ends as it began.
        guard !departure.isStopping else { return }
        departure.clusterStopUntilNs = nowNs + withinNs
        agent.isClusterStopping = withinNs > 0
    }

    /// True once this node has listened, and holds nothing that another node could take.
    package var hasGivenAll: Bool {
        departure.isGiving && (agent.heldShards == 0 || !agent.hasHeirs(nowNs: nowNs))
    }

    /// Gossip says that a peer has said goodbye, or is back.
    package func setLeaving(_ node: Int, _ isLeaving: Bool) {
        precondition(node != Int(me.node))
        guard isLeaving, !departure.isStopping else {
            departure.goodbyes[node] = nil
            return agent.setLeaving(node, isLeaving)
        }
        if departure.goodbyes[node] == nil { departure.goodbyes[node] = nowNs }
    }

    func followDepartures() {
        let nowNs = nowNs
        if !departure.isStopping, nowNs >= departure.clusterStopUntilNs {
            agent.isClusterStopping = false
        }
        for (node, sinceNs) in departure.goodbyes
        where departure.isStopping || nowNs >= sinceNs + Self.goodbyeNs {
            departure.goodbyes[node] = nil
            agent.setLeaving(node, true)
        }
        guard let sinceNs = departure.sinceNs, !departure.isGiving,
            nowNs >= sinceNs + Self.hearingNs
        else { return }
        departure.isGiving = true
        agent.setLeaving(Int(me.node), true)
    }
}
