extension TopologyExport {
    /// The map that haproxy.cfg reads, and the backends, which take their rules from its `defaults`.
    ///
    /// The map is first, because a new node's health check needs its entry.
    var haproxyFiles: [File] {
        let ports = nodes.map { "\($0.name)@http \($0.http)" }
        var hints = ["# The node of each hint, by SHARD/REGION."]
        for table in routes {
            for case (let shard, let node?) in table.nodeOfShard.enumerated() {
                hints.append("\(shard)/\(table.region ?? "") \(nodes[node].name)")
            }
        }
        let followHint = "    use-server %[var(txn.node)] if { var(txn.node),srv_queue eq 0 }"
        // A full node has no place for hours, so a viewer must not wait in its queue.
        let viewerHints = nodes.map(\.name).map { name -> String in
            "    use-server \(name) if { var(txn.node) -m str -- \(name) } "
                + "!{ srv_conn_free(\(name)) eq 0 }"
        }
        let backends: [[String]] = [
            ["backend nodes_http from http_rules", followHint] + servers(\.http),
            ["backend nodes_viewers from viewer_rules"] + viewerHints + servers(\.http),
            ["backend nodes_resp from resp_rules"] + servers(\.resp),
        ]
        return [
            file("haproxy-nodes.map", [["# The port of each node's /servingz."] + ports, hints]),
            file("haproxy-nodes.cfg", backends),
        ]
    }

    private func servers(_ port: (Node) -> UInt16) -> [String] {
        nodes.map { "    server \($0.name) \($0.address(port($0))) check" }
    }
}
