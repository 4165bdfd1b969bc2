import CLIShared
import EdgeAdmin
import Foundation

/// The breakers in the output of `cluster status`.
enum BreakerTable {
    private struct Row {
        let target: String
        let state: String
        var nodes: [String] = []
        var lagMs: Int64 = 0
        var deadLetters: Int64?
        var error: String?
    }

    /// One line for each target and state, under a header; nothing if no node reports a breaker.
    static func lines(_ nodes: [NodeStatus], of memberCount: Int) -> [String] {
        let reports = nodes.flatMap { node in node.breakers.map { (node: node.name, breaker: $0) } }
        // A sink's first sender knows best. The other nodes repeat what it has stored.
        let senders = reports.filter { $0.breaker.sender == $0.node }
        let sent = Set(senders.map { $0.breaker.target })
        var rows: [Row] = []
        for (node, breaker) in reports {
            let (target, state) = (breaker.target, breaker.state)
            if sent.contains(target), breaker.sender != node { continue }
            let index = rows.firstIndex { $0.target == target && $0.state == state } ?? rows.count
            if index == rows.count { rows.append(Row(target: target, state: state)) }
            var row = rows[index]
            row.nodes += (sent.contains(target) ? breaker.senders : nil) ?? [node]
            row.lagMs = max(row.lagMs, breaker.lagMs)
            if let count = breaker.deadLetters {
                row.deadLetters = max(row.deadLetters ?? 0, count)
            }
            if let error = breaker.error { row.error = error }
            rows[index] = row
        }
        if rows.isEmpty { return [] }
        var table = [["target", "breaker", "nodes", "lag", "dead letters", "error"]]
        for row in rows {
            let isAll = row.nodes.count == memberCount && memberCount > 1
            let nodes: String = isAll ? "all" : row.nodes.joined(separator: ",")
            let dead: String = row.deadLetters.map { "\($0)" } ?? "-"
            let lag = "\(Double(row.lagMs / 100) / 10) s"
            table.append([row.target, row.state, nodes, lag, dead, row.error ?? "-"])
        }
        return Figures.aligned(table)
    }
}
