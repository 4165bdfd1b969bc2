import CLILoad
import CLIPools
import CLIShared
import EdgeAdmin
import EdgeLedger
import Foundation
import NodeRuntime

/// What the demo showed, for people and for programs.
struct DemoResult {
    /// The shards that a node serves at the end, and what they gave on whichever node served them.
    struct Share {
        let node: String
        let shards: Int
        let grants: Int64
        let fen: Int64
    }

    let users: Int
    let packets: Int64
    let amountFen: Int64
    let units: Int64
    let price: Int64
    let pace: DemoPace
    /// Packets for which somebody came.
    let wanted: Int64
    let load: [String: Any]
    let rain: Answer<RawReply>
    let sale: Answer<RawReply>
    let verdict: RainVerify.Verdict
    /// nil if the rain ran without wallets.
    let payout: DemoSponsor.Payout?
    let shares: [Share]
    /// From the start of the rain until the crash; nil without a crash.
    let locality: DemoLocality?
    /// nil: nobody was killed.
    let crash: String?
    /// nil if there were no viewers. Their grabs are part of the rain's outcomes and totals.
    let room: DemoRoomResult?
    let contest: DemoContest
    /// Of all journals against the store, after the nodes' end.
    var audit: AuditReport?

    private func counts(_ key: String) -> [String: Int] {
        let crowd = load[key] as? [String: Int] ?? [:]
        guard key == "outcomes", let room else { return crowd }
        return crowd.merging(room.outcomes, uniquingKeysWith: +)
    }
    private var granted: Int { counts("outcomes")["granted"] ?? 0 }
    private var errors: Int {
        ["error", "unanswered"].reduce(0) {
            $0 + (counts("outcomes")[$1] ?? 0) + (counts("sale")[$1] ?? 0)
        }
    }
    private var fen: Int64 { ((load["fen"] as? NSNumber)?.int64Value ?? -1) + (room?.fen ?? 0) }
    private var wrongRetries: Int { load["wrongRetries"] as? Int ?? -1 }

    /// Everything that must be so.
    var checks: [(name: String, holds: Bool)] {
        poolChecks + walletChecks + contest.checks + (room?.checks ?? [])
    }

    private var walletChecks: [(name: String, holds: Bool)] {
        guard let payout else { return [] }
        return [
            (
                "every grant reached a wallet, and the sponsor got the rest back",
                payout.paidFen == fen && payout.returnedFen == amountFen - fen
                    && audit?.settledRains == 1
            )
        ]
    }

    private var poolChecks: [(name: String, holds: Bool)] {
        let sold = sale.integer("sold") ?? -1
        let pending = sale.integer("pending") ?? -1
        let available = sale.integer("available") ?? -1
        return [
            (
                "every packet that was wanted was granted, once",
                Int64(granted) >= wanted && granted <= min(users, Int(packets))
            ),
            (
                "what users were told is what was granted, to the fen",
                rain.integer("granted") == Int64(granted) && rain.integer("grantedFen") == fen
            ),
            (
                "granted and returned make the total",
                fen + (rain.integer("returnedFen") ?? -1) == amountFen
            ),
            ("every retry heard its first result", wrongRetries == 0),
            ("everybody was answered, without an error", errors == 0),
            ("sold, reserved and available make the stock", sold + pending + available == units),
            ("all amounts follow from the revealed seed", verdict.problem == nil),
            (
                (audit?.mirroredPools ?? 0) > 0
                    ? "all journals, the store, Redis and what users were told agree to the fen"
                    : "all journals, the store and what users were told agree to the fen",
                audit?.isClean == true && audit?.claims == Int64(granted)
                    && audit?.claimsFen == fen
            ),
        ]
    }

    var holds: Bool { checks.allSatisfy(\.holds) }

    var document: [String: Any] {
        [
            "holds": holds, "users": users, "granted": granted, "fen": fen,
            "outcomes": counts("outcomes"), "sale": counts("sale"),
            "latencyUs": load["latencyUs"] ?? [], "seconds": load["seconds"] ?? 0,
            "smoothLatencyUs": load["smoothLatencyUs"] ?? [], "delayed": delayed,
            "steadyLatencyUs": load["steadyLatencyUs"] ?? [], "timeline": load["timeline"] ?? [],
            "failoverMs": crash == nil ? [] : failoverMs,
            "stock": sale.body ?? [:], "rain": rain.body ?? [:], "audit": auditDocument,
            "shares": shares.map {
                ["node": $0.node, "shards": $0.shards, "grants": $0.grants, "fen": $0.fen]
            },
            "crash": crash.map { ["node": $0] as [String: Any] } ?? NSNull(),
            "wallets": payout.map {
                ["credited": $0.wallets, "paidFen": $0.paidFen, "returnedFen": $0.returnedFen]
            } ?? NSNull(),
            "localGrabs": localityDocument,
            "room": room?.document ?? NSNull(), "rate": pace.document, "contest": contest.document,
            "checks": Dictionary(uniqueKeysWithValues: checks.map { ($0.name, $0.holds) }),
        ]
    }

    private var localityDocument: Any { locality?.document ?? NSNull() }

    private var delayed: Int { load["delayed"] as? Int ?? 0 }

    private var failoverMs: [Int] { load["failoverMs"] as? [Int] ?? [] }

    private var auditDocument: Any {
        guard let audit else { return NSNull() }
        let text = JSONText.of(AuditJSON.of(audit))
        return (try? JSONSerialization.jsonObject(with: Data(text.utf8))) ?? NSNull()
    }

    // MARK: For people

    var text: String {
        var lines = rainLines + walletLines
        lines += ["", "Amounts"] + plot
        lines += pace.lines + latencyLines
        lines += ["", "Flash sale: \(Figures.grouped(units)) units at \(Figures.yuan(price))"]
        lines += Self.outcomes(counts("sale"))
        lines.append(
            "  sold \(sale.integer("sold") ?? -1), on hold \(sale.integer("pending") ?? -1), "
                + "available \(sale.integer("available") ?? -1)")
        lines += contest.lines
        lines += shareLines
        if let locality { lines.append(locality.line) }
        lines += crashLines
        lines += room?.lines ?? []
        lines += ["", "Checks"]
        lines += Figures.checks(checks)
        for finding in audit?.findings ?? [] { lines.append("    \(finding)") }
        for problem in room?.problems ?? [] { lines.append("    \(problem)") }
        if let problem = verdict.problem { lines.append("    \(problem)") }
        return lines.joined(separator: "\n")
    }

    private var rainLines: [String] {
        let seconds = load["seconds"] as? Double ?? 0
        let crowd = users - (room?.viewers ?? 0)
        let rate = seconds > 0 ? Double(crowd) / seconds : 0
        let viewers = room.map { ["  \($0.viewers) more grabbed in the live room"] } ?? []
        let nodes = shares.count == 1 ? "one node" : "\(shares.count) nodes"
        return [
            "", "Red packet rain: \(Figures.grouped(packets)) packets, \(Figures.yuan(amountFen))",
            "  \(Figures.grouped(Int64(crowd))) users came within "
                + "\(String(format: "%.1f", seconds)) s "
                + "(\(Figures.grouped(Int64(rate))) grabs/s), \(nodes), "
                + "\(load["connections"] as? Int ?? 0) connections",
        ] + viewers + Self.outcomes(counts("outcomes")) + [
            "  paid out  \(Figures.yuan(fen)), returned "
                + Figures.yuan(rain.integer("returnedFen") ?? 0)
        ]
    }

    private var walletLines: [String] {
        guard let payout else { return [] }
        return [
            "  wallets   \(Figures.yuan(payout.paidFen)) paid into "
                + "\(Figures.grouped(payout.wallets)) wallets, "
                + "\(Figures.yuan(payout.returnedFen)) returned to \(DemoSponsor.main.wallet)"
        ]
    }

    private static func outcomes(_ counts: [String: Int]) -> [String] {
        counts.sorted { $0.value > $1.value }.map { outcome, count in
            "  \(Figures.pad(outcome, 9)) \(Figures.left(Figures.grouped(Int64(count)), 11))"
        }
    }

    private var latencyLines: [String] {
        var rows = [["", "p50", "p90", "p99", "p99.9", "max"]]
        func add(_ name: String, _ key: String) {
            let values = (load[key] as? [NSNumber] ?? []).map {
                Figures.ms($0.doubleValue / 1_000)
            }
            rows.append([name] + values)
        }
        add("all users", "latencyUs")
        if crash != nil { add("outside the failover", "steadyLatencyUs") }
        let plot = LatencyPlot(
            intervals: load["timeline"] as? [[Int]] ?? [],
            failoverMs: crash == nil ? [] : failoverMs)
        return ["", "Latency from the intended moment, ms"] + Figures.table(rows) + plot.lines
    }

    private var shareLines: [String] {
        var rows = [["", "shards", "their grants", "share", "paid out"]]
        let all = max(1, shares.reduce(0) { $0 + $1.grants })
        for share in shares {
            rows.append([
                share.node, "\(share.shards)", Figures.grouped(share.grants),
                String(format: "%.1f %%", 100 * Double(share.grants) / Double(all)),
                Figures.yuan(share.fen),
            ])
        }
        let note = crash.map {
            ["  what \($0) granted before the crash counts for the nodes that took over its shards"]
        }
        return ["", "Nodes, by the shards that they serve at the end"] + Figures.table(rows)
            + (note ?? [])
    }

    private var crashLines: [String] {
        guard let crash else { return [] }
        var lines = [
            "", "Crash",
            "  \(crash) was killed with kill -9 in the middle of the rain; the others took over",
        ]
        let unanswered = counts("outcomes")["unanswered"] ?? 0
        lines.append(
            "  \(Figures.grouped(Int64(delayed))) users had to try again meanwhile, and "
                + (unanswered == 0 ? "all were served" : "\(unanswered) were never answered"))
        return lines
    }

    /// A histogram of amounts, as wide as the terminal.
    private var plot: [String] {
        let rows = (load["amounts"] as? [[NSNumber]] ?? []).map {
            ($0[0].int64Value, $0[1].intValue)
        }
        guard let most = rows.map(\.0).max(), most > 0 else { return ["  nothing was granted"] }
        let bins = 16
        var counts = [Int](repeating: 0, count: bins)
        for (amount, count) in rows {
            counts[min(bins - 1, Int(amount * Int64(bins) / (most + 1)))] += count
        }
        let width = max(10, min(Console.width, 100) - 34)
        let largest = max(1, counts.max() ?? 1)
        return counts.enumerated().map { index, count in
            let low = Double(most + 1) * Double(index) / Double(bins) / 100
            let eighths = count * width * 8 / largest
            let bar =
                String(repeating: "█", count: eighths / 8)
                + ["", "▏", "▎", "▍", "▌", "▋", "▊", "▉"][eighths % 8]
            let from = Figures.left(String(format: "%.2f", low), 9)
            return "  ¥\(from) │\(bar) \(Figures.grouped(Int64(count)))"
        }
    }
}
