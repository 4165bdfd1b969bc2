/// What a run asks of each machine besides CPU, without any reserve.
public struct MachineSizes: Codable, Sendable, Hashable {
    public struct Node: Codable, Sendable, Hashable {
        public var node: Int
        public var connections: Int
        /// Of the node's process, without the kernel's sockets.
        public var memoryBytes: Int
        /// What the run adds to the journal.
        public var diskBytes: Int
        /// What it sends to clients and other nodes in its busiest second.
        public var bitsPerSecond: Int
    }

    public var nodes: [Node]
    /// The survivors; nil without a loss.
    public var nodesAfterLoss: [Node]?
    /// All that goes to clients, with the headers of TLS, TCP and IP, and without them.
    public var egressBytes: Int
    public var messageBytes: Int

    var mostConnections: Int { (nodesAfterLoss ?? nodes).map(\.connections).max() ?? 0 }

    var mostBitsPerSecond: Int { nodes.map(\.bitsPerSecond).max() ?? 0 }

    /// Says which node exceeds a limit; nil if none does.
    func excess(overConnections limit: Int) -> String? {
        let before = nodes.map(\.connections).max() ?? 0
        guard max(before, mostConnections) > limit else { return nil }
        return before > limit
            ? "a node would have \(Text.count(before, "connection"))"
            : "after the loss a node would have \(Text.count(mostConnections, "connection"))"
    }

    /// The largest need of each kind, before the loss and after it.
    fileprivate var rows: [[String]] {
        [nodes, nodesAfterLoss].compactMap { $0 }.map { some in
            func most(_ need: (Node) -> Int) -> Int { some.map(need).max() ?? 0 }
            return [
                "\(nodes.count)", "\(nodes.count - some.count)",
                Text.grouped(Int64(most(\.connections))), Text.metric(most(\.memoryBytes), "B"),
                Text.metric(most(\.diskBytes), "B"), Text.metric(most(\.bitsPerSecond), "bit/s"),
            ]
        }
    }
}

extension CapacityReport {
    /// The scenario as written, and then the advised cluster.
    var machineRows: [[String]] {
        var rows = [["nodes", "lost", "connections", "memory", "disk", "bandwidth"]]
        let advised = needs.compactMap(\.machines) + needs.compactMap(\.ownLosses?.machines)
        for row in ([machines] + advised).flatMap(\.rows)
        where !rows.contains(where: { $0.prefix(2) == row.prefix(2) }) {
            rows.append(row)
        }
        return rows
    }

    var machineNote: String {
        "Each figure is that of the node that needs most, without a reserve. Memory leaves out the "
            + "kernel's sockets and the buffers of slow phones. Disk is what this run "
            + "adds to the journal, and bandwidth what the node sends in its busiest second, "
            + "which may be after a loss in any row. All nodes "
            + "together send \(Text.metric(machines.egressBytes, "B")) to clients."
    }
}
