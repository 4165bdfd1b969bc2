import CLIShared
import EdgeAdmin
import Foundation

/// What the nodes of a cluster, or a single node, say about their short logs.
struct LossSurvey {
    struct Node {
        let client: AdminClient
        /// Whether the full admin token may be sent there.
        let mayBeChanged: Bool
        let losses: LossReport
        /// For `--json`.
        let fields: [String: Any]

        var name: String { losses.node }

        init(_ answer: Answer<LossReport>, _ client: AdminClient, mayBeChanged: Bool) throws {
            (self.client, self.mayBeChanged) = (client, mayBeChanged)
            losses = try answer.read()
            var fields: [String: Any] = [
                "name": losses.node, "report": answer["report"] ?? NSNull(),
            ]
            for key in ["waiting", "possibleLosses", "unrestorable", "debitsWaiting"] {
                fields[key] = answer[key] ?? [Any]()
            }
            self.fields = fields
        }
    }

    private(set) var nodes: [Node] = []
    /// The nodes that did not reply.
    private(set) var silent: [String] = []
    private let stranded: ClusterReply.Stranded?
    private let tokenHint: String?

    /// Asks the given node, and every other member that it knows.
    init(_ client: AdminClient) async throws {
        let own = try Node(await client.require(AdminAPI.losses), client, mayBeChanged: true)
        nodes = [own]
        let reply = try await client.send(AdminAPI.cluster, timeoutSeconds: 5)
        let cluster = reply.status == 200 ? try reply.read() : nil
        stranded = cluster?.stranded
        tokenHint = client.readTokenHint
        for member in cluster?.nodes ?? [] where member.name != own.name {
            let other = client.peer(member)
            guard let answer = await other.ask(AdminAPI.losses, timeoutSeconds: 10) else {
                silent.append(member.name)
                continue
            }
            nodes.append(try Node(answer, other, mayBeChanged: other.isPrivate))
        }
    }

    var document: [String: Any] {
        ["nodes": nodes.map(\.fields), "silent": silent, "stranded": stranded?.shards ?? 0]
    }

    /// The report for people; empty if there is nothing to report.
    var lines: [String] {
        var lines = shardLines + (stranded?.advice.map { [$0] } ?? [])
        guard !silent.isEmpty else { return lines }
        lines.append("no reply from \(silent.joined(separator: ", "))")
        if let tokenHint { lines.append(tokenHint) }
        return lines
    }

    /// The same without the nodes that did not reply.
    var shardLines: [String] {
        var lines: [String] = []
        for node in nodes where !node.losses.waiting.isEmpty {
            lines.append(
                "\(node.name): \(node.losses.waiting.count) shards are waiting because their log "
                    + "is short; their requests get TRYAGAIN")
            lines += Self.lines(
                node.losses.waiting, verb: "--accept-loss gives up any entries after")
            if node.losses.unrestorable.isEmpty {
                lines.append("  --accept-loss first restores the entries that the store has")
            } else {
                lines.append(
                    "  WARNING: rows are missing from the store's log of shards "
                        + node.losses.unrestorable.map { "\($0)" }.joined(separator: " ")
                        + ", and --accept-loss cannot restore them: they were deleted, or an "
                        + "earlier release never wrote them")
            }
            lines.append(
                "  bring back the data directory of \(node.name) and restart it; if that is gone for "
                    + "good, restart it once with --accept-loss")
        }
        let ids = nodes.filter { !$0.losses.possibleLosses.isEmpty }.compactMap(\.losses.report)
            .joined(separator: ",")
        for node in nodes where !node.losses.possibleLosses.isEmpty {
            lines.append(
                "\(node.name): \(node.losses.possibleLosses.count) shards may have lost "
                    + "acknowledged entries")
            lines += Self.lines(node.losses.possibleLosses, verb: "possibly lost since")
            lines.append(
                "  compare these pools with your payment records, resolve quarantined units "
                    + "(`downpour pool resolve`), repair the wallets (`downpour loss repair`), "
                    + "then run `downpour loss dismiss\(ids.isEmpty ? "" : " --report " + ids)`")
        }
        let suspended = nodes.flatMap(\.losses.debitsWaiting).count
        if suspended > 0 {
            lines.append(
                "wallets on \(suspended) shards pay nothing until `downpour loss repair` or "
                    + "`downpour loss dismiss`; if you use wallets, repair first")
        }
        return lines
    }

    /// The reports of all nodes, without advice.
    var reportedShards: [String] {
        Self.lines(nodes.flatMap(\.losses.possibleLosses), verb: "possibly lost since")
    }

    /// One line for each shard that is known to have had entries, and one for all the others.
    private static func lines(_ shards: [LossReport.Shard], verb: String) -> [String] {
        let used = shards.filter { $0.sinceMs != 0 || !$0.pools.isEmpty }
        let unused = shards.count - used.count
        let cause = shards.first?.cause ?? ""
        let rest = unused > 0 ? ["  \(unused) shards with no known entries: \(cause)"] : []
        return used.map { line($0, verb: verb) } + rest
    }

    private static func line(_ shard: LossReport.Shard, verb: String) -> String {
        "  shard \(shard.shard): \(shard.cause) (journal \(shard.journalEntries), "
            + "store \(shard.storeEntries)); \(verb) \(shard.since); pools: "
            + (shard.pools.isEmpty ? "none known" : shard.pools.joined(separator: " "))
    }
}
