import Foundation
import NodeRuntime

/// What the nodes of a cluster, or a single node, say about their short logs.
struct LossSurvey {
    struct Node {
        let name: String
        let client: AdminClient
        /// Whether the full admin token may be sent there.
        let mayBeChanged: Bool
        let waiting: [[String: Any]]
        let reports: [[String: Any]]
        /// The id of those reports; nil if the node's release has none.
        let report: String?
        /// Waiting shards of which the store has entries that it cannot give back.
        let unrestorable: [Int]
        /// Served shards whose wallets pay nothing until a repair or a dismissal.
        let suspended: [Int]

        init(_ answer: AdminClient.Answer, _ client: AdminClient, mayBeChanged: Bool) {
            name = answer.string("node") ?? client.base
            self.client = client
            report = answer.string("report")
            self.mayBeChanged = mayBeChanged
            waiting = answer["waiting"] as? [[String: Any]] ?? []
            unrestorable = (answer["unrestorable"] as? [NSNumber] ?? []).map(\.intValue)
            suspended = (answer["debitsWaiting"] as? [NSNumber] ?? []).map(\.intValue)
            reports = answer["possibleLosses"] as? [[String: Any]] ?? []
        }
    }

    private(set) var nodes: [Node] = []
    /// The nodes that did not reply.
    private(set) var silent: [String] = []
    private let stranded: StrandedShards?
    private let tokenHint: String?

    /// Asks the given node, and every other member that it knows.
    init(_ client: AdminClient) async throws {
        let own = Node(try await client.require("GET", "/v1/losses"), client, mayBeChanged: true)
        nodes = [own]
        let cluster = try await client.send("GET", "/v1/cluster", timeoutSeconds: 5)
        stranded = StrandedShards(cluster)
        tokenHint = client.readTokenHint
        let isSecure = client.base.hasPrefix("https:")
        for member in cluster["nodes"] as? [[String: Any]] ?? [] {
            guard let name = member["name"] as? String, name != own.name else { continue }
            let address = member["admin"] as? String ?? ""
            let other = AdminClient(base: (isSecure ? "https://" : "http://") + address)
            guard let answer = await other.ask("/v1/losses", timeoutSeconds: 10) else {
                silent.append(name)
                continue
            }
            let isLocal = NodeOptions.isLoopback(URL(string: other.base)?.host ?? "")
            nodes.append(Node(answer, other, mayBeChanged: isSecure || isLocal))
        }
    }

    func json() throws -> String {
        let list = nodes.map { node -> [String: Any] in
            [
                "name": node.name, "waiting": node.waiting, "possibleLosses": node.reports,
                "unrestorable": node.unrestorable, "debitsWaiting": node.suspended,
                "report": node.report ?? NSNull(),
            ]
        }
        let data = try JSONSerialization.data(
            withJSONObject: ["nodes": list, "silent": silent, "stranded": stranded?.count ?? 0]
                as [String: Any],
            options: [.sortedKeys, .withoutEscapingSlashes])
        return String(decoding: data, as: UTF8.self)
    }

    /// The report for people; empty if there is nothing to report.
    var lines: [String] {
        var lines = shardLines + (stranded.map { [$0.advice] } ?? [])
        guard !silent.isEmpty else { return lines }
        lines.append("no reply from \(silent.joined(separator: ", "))")
        if let tokenHint { lines.append(tokenHint) }
        return lines
    }

    /// The same without the nodes that did not reply.
    var shardLines: [String] {
        var lines: [String] = []
        for node in nodes where !node.waiting.isEmpty {
            lines.append(
                "\(node.name): \(node.waiting.count) shards are waiting because their log is short; "
                    + "their requests get TRYAGAIN")
            lines += Self.lines(node.waiting, verb: "--accept-loss gives up any entries after")
            if node.unrestorable.isEmpty {
                lines.append("  --accept-loss first restores the entries that the store has")
            } else {
                lines.append(
                    "  WARNING: rows are missing from the store's log of shards "
                        + node.unrestorable.map { "\($0)" }.joined(separator: " ")
                        + ", and --accept-loss cannot restore them: they were deleted, or an "
                        + "earlier release never wrote them")
            }
            lines.append(
                "  bring back the data directory of \(node.name) and restart it; if that is gone for "
                    + "good, restart it once with --accept-loss")
        }
        let ids = nodes.filter { !$0.reports.isEmpty }.compactMap(\.report).joined(separator: ",")
        for node in nodes where !node.reports.isEmpty {
            lines.append(
                "\(node.name): \(node.reports.count) shards may have lost acknowledged entries")
            lines += Self.lines(node.reports, verb: "possibly lost since")
            lines.append(
                "  compare these pools with your payment records, resolve quarantined units "
                    + "(`downpour pool resolve`), repair the wallets (`downpour loss repair`), "
                    + "then run `downpour loss dismiss\(ids.isEmpty ? "" : " --report " + ids)`")
        }
        let suspended = nodes.flatMap(\.suspended).count
        if suspended > 0 {
            lines.append(
                "wallets on \(suspended) shards pay nothing until `downpour loss repair` or "
                    + "`downpour loss dismiss`; if you use wallets, repair first")
        }
        return lines
    }

    /// The reports of all nodes, without advice.
    var reportedShards: [String] {
        Self.lines(nodes.flatMap(\.reports), verb: "possibly lost since")
    }

    /// One line for each shard that is known to have had entries, and one for all the others.
    private static func lines(_ shards: [[String: Any]], verb: String) -> [String] {
        let used = shards.filter {
            ($0["sinceMs"] as? NSNumber)?.int64Value != 0 || !pools($0).isEmpty
        }
        let unused = shards.count - used.count
        let cause = shards.first?["cause"] as? String ?? ""
        let rest = unused > 0 ? ["  \(unused) shards with no known entries: \(cause)"] : []
        return used.map { line($0, verb: verb) } + rest
    }

    private static func pools(_ shard: [String: Any]) -> [String] {
        shard["pools"] as? [String] ?? []
    }

    private static func line(_ shard: [String: Any], verb: String) -> String {
        func text(_ key: String) -> String { shard[key].map { "\($0)" } ?? "?" }
        let pools = Self.pools(shard)
        return "  shard \(text("shard")): \(text("cause")) (journal \(text("journalEntries")), "
            + "store \(text("storeEntries"))); \(verb) \(text("since")); pools: "
            + (pools.isEmpty ? "none known" : pools.joined(separator: " "))
    }
}
