import Synchronization

/// What `/readyz` says, on the client listener and on the admin listener.
extension ServerShared {
    /// Why the node is not ready.
    package var notReadyText: String {
        let waiting = settings.losses?.counts.waiting ?? 0
        guard waiting > 0 else {
            if isBadlyLinked.load(ordering: .relaxed) {
                return "a link from this node to another is broken; see `downpour cluster status`"
            }
            return "this node is joining, draining or cut off from the others; use another node"
        }
        return "\(waiting) shards are not served because this node's log of them is short; "
            + "see `downpour loss show`"
    }

    /// A line after the usual reply of a node that is ready; empty unless a loss is reported. Such a
    /// node stays ready, or load balancers would drop every node of the cluster.
    package var readyWarning: String {
        let reported = settings.losses?.counts.reported ?? 0
        guard reported > 0 else { return "" }
        return "warning: \(reported) shards may have lost entries; see `downpour loss show`\n"
    }
}
