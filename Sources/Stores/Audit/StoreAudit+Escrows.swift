import EdgeLedger
import EdgeStores
import EdgeTypes
import Wallets

/// Finds money that nothing is going to take out of an order's escrow.
///
/// An order is still going on while it is paid, not completed, and has more left than any refund
/// that its provider has failed. Completed orders and succeeded refunds are not read.
extension AuditPass {
    func checkEscrows(evidence: (ShardID) -> ShardEvidence) throws {
        let prefix = OrderAccount.escrowPrefix
        let escrows = PagedQuery(
            select: "SELECT wallet, balance FROM wallets", key: [("wallet", true)],
            from: ("wallet >= ?", [.text(prefix)]), condition: ("wallet < ?", [.text(prefix + "~")])
        )
        var balances: [String: Fen] = [:]
        try engine.read(escrows) { row in
            if row.integer(1) > 0 {
                balances[String(row.text(0).dropFirst(prefix.count))] = row.integer(1)
            }
        } afterPage: {
            if balances.count >= options.ordersAtOnce {
                try check(escrows: exchange(&balances, with: [:]), evidence)
            }
            return true
        }
        try check(escrows: balances, evidence)
    }

    private func check(escrows balances: [String: Fen], _ evidence: (ShardID) -> ShardEvidence)
        throws
    {
        guard !balances.isEmpty else { return }
        var (stranded, failed) = (balances, [String: [(id: String, fen: Fen)]]())
        for kind in [Trade.Kind.repayment, .refund] {
            try read(kind, .failed) { order, id, fen in
                if balances[order] != nil { failed[order, default: []].append((id, fen)) }
            }
        }
        try read(.order, .paid) { order, _, fen in
            if fen > Repayment.abandonedFen(among: failed[order] ?? []) { stranded[order] = nil }
        }
        for kind in [Trade.Kind.repayment, .charge, .receipt, .case] where !stranded.isEmpty {
            try read(kind, kind == .case ? .open : .pending) { order, _, _ in stranded[order] = nil
            }
        }
        let untilMs = settledUntilMs(evidence)
        for (order, fen) in stranded.sorted(by: { $0.key < $1.key }) {
            var isSettled = false
            try engine.read(
                "SELECT sum(fen), max(posted_at) FROM postings WHERE wallet = ?",
                [.text(OrderAccount.escrow(of: order))]
            ) {
                isSettled = $0.integer(0) == fen && $0.integer(1) <= untilMs
            }
            guard isSettled else { continue }
            report.add(
                .escrowStranded, "order \(order)", "escrow", expected: "0 fen",
                found: "\(fen) fen; refund or complete the order")
        }
    }

    /// The trade that explains a later change may be on a shard of which the store has less.
    func settledUntilMs(_ evidence: (ShardID) -> ShardEvidence) -> UnixMs {
        let lagging = marks.shards.map(evidence).filter { $0.extent == .partial }
        return lagging.map { $0.untilMs - options.stuckAfterMs }.min() ?? .max
    }

    /// Calls `body` with each order of these trades, the trade's id, and its part that is not refunded.
    func read(_ kind: Trade.Kind, _ state: Trade.State, _ body: (String, String, Fen) -> Void)
        throws
    {
        let trades = PagedQuery(
            select: "SELECT id, order_id, fen, refunded FROM trades", key: [("id", true)],
            from: ("id >= ?", [.text(kind.letter)]),
            condition: ("state = ? AND id < ?", [.text(state.rawValue), .text(kind.letter + "g")]))
        try engine.read(trades) { row in
            for order in row.text(1).split(separator: ",") {
                body(String(order), row.text(0), row.integer(2) &- row.integer(3))
            }
        }
    }
}
