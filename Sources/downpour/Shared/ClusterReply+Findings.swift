import EdgeAdmin

extension ClusterReply.Member {
    package var isHealthy: Bool { state == "alive" && linked && !sidelined }
}

extension ClusterReply.Stranded {
    /// Nil if no shard is stranded.
    package var advice: String? {
        guard shards > 0 else { return nil }
        guard mayForget else {
            return "all copies of \(shards) shards are on nodes that this one does not reach: "
                + "start or reconnect " + nodes.joined(separator: ", ")
        }
        return
            "\(shards) shards wait, because all their copies are on nodes that are down: start them, or "
            + "if their disks are gone for good, run: downpour node forget "
            + nodes.joined(separator: " ")
    }
}
