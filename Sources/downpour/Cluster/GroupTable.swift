import EventQueues
import Foundation

/// The consumer groups in the output of `cluster status` and `outbox groups`.
enum GroupTable {
    static func lines(_ groups: [QueueStanding]) -> [String] {
        table(
            groups.map {
                ($0.name, $0.types, $0.lagMs, [$0.waiting, $0.leased, $0.retrying, $0.deadLetters])
            })
    }

    /// Each group as the node that finds it furthest behind reports it; nothing if there is none.
    ///
    /// - Parameter members: nodes with the `consumerGroups` of their `/v1/status`.
    static func lines(members: [[String: Any]]) -> [String] {
        var rows: [String: Row] = [:]
        for group in members.flatMap({ $0["consumerGroups"] as? [[String: Any]] ?? [] }) {
            func number(_ key: String) -> Int { (group[key] as? NSNumber)?.intValue ?? 0 }
            let (name, lagMs) = (group["name"] as? String ?? "", Int64(number("lagMs")))
            if lagMs >= rows[name]?.lagMs ?? 0 {
                rows[name] = (
                    name, group["types"] as? String ?? "", lagMs,
                    ["waiting", "leased", "retrying", "deadLetters"].map(number)
                )
            }
        }
        return rows.isEmpty ? [] : table(rows.values.sorted { $0.name < $1.name })
    }

    private typealias Row = (name: String, types: String, lagMs: Int64, counts: [Int])

    private static func table(_ rows: [Row]) -> [String] {
        var table = [
            ["group", "types", "oldest event", "waiting", "leased", "retrying", "dead letters"]
        ]
        for row in rows {
            let age = "\(Double(row.lagMs / 100) / 10) s"
            table.append([row.name, row.types, age] + row.counts.map { String($0) })
        }
        return BreakerTable.aligned(table)
    }
}
