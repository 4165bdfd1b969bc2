import EdgeLedger
import EdgeStores
import EdgeTypes
import Wallets

/// Compares the view of priced orders with the postings of their escrows.
///
/// It leaves out an order while one of its trades is pending, and one that has a loss or a failed refund
/// in its history: money then moves that is no step of the order.
extension AuditPass {
    private struct Shown {
        /// What its buyer has paid and not got back, which staff have not waived.
        let keptFen: Fen
        let releasedFen: Fen
        let feeFen: Fen
    }

    private struct Posted {
        var keptFen: Fen = 0
        var releasedFen: Fen = 0
        /// Nil once a refund has taken shares back, since its `FROM` may have paid the fee's.
        var feeFen: Fen? = 0
        var isComparable = true
    }

    /// - Parameter untilMs: postings after this time may lack their trades.
    func comparePricedOrders(untilMs: UnixMs) throws {
        var skipped: Set<String> = []
        let unsettled: [(Trade.Kind, Trade.State)] = [
            (.repayment, .pending), (.charge, .pending), (.receipt, .pending), (.refund, .pending),
            (.refund, .stuck), (.repayment, .failed),
        ]
        for (kind, state) in unsettled {
            try read(kind, state) { order, _, _ in skipped.insert(order) }
        }
        for state in [Trade.State.open, .closed, .failed] {
            let cases = PagedQuery(
                select: "SELECT id, order_id FROM trades", key: [("id", true)],
                from: ("id >= ?", [.text("C")]),
                condition: (
                    "state = ? AND id < 'D' AND order_payment = 'lost'", [.text(state.rawValue)]
                ))
            try engine.read(cases) { skipped.insert($0.text(1)) }
        }
        // Earlier postings may be in a closing or in export files.
        let sinceMs = max(exportedBeforeMs ?? 0, closing?.beforeMs ?? 0)
        let orders = PagedQuery(
            select: "SELECT order_id, fen - refunded - waived, released, fee "
                + "FROM v1_priced_orders", key: [("order_id", true)],
            from: ("order_id > ?", [.text("")]),
            condition: (
                "paid_by IS NOT NULL AND created_at >= ? AND paid_at <= ?",
                [.integer(sinceMs), .integer(untilMs)]
            ))
        var page: [String: Shown] = [:]
        try engine.read(orders) { row in
            guard !skipped.contains(row.text(0)) else { return }
            page[row.text(0)] = Shown(
                keptFen: row.integer(1), releasedFen: row.integer(2), feeFen: row.integer(3))
        } afterPage: {
            try compare(exchange(&page, with: [:]), untilMs: untilMs)
            return true
        }
        try compare(page, untilMs: untilMs)
    }

    private func compare(_ shown: [String: Shown], untilMs: UnixMs) throws {
        var posted: [String: Posted] = [:]
        try engine.read(
            "SELECT wallet, fen, kind, posted_at FROM postings", where: "wallet",
            in: shown.keys.sorted().map { .text(OrderAccount.escrow(of: $0)) }
        ) { row in
            let order = String(row.text(0).dropFirst(OrderAccount.escrowPrefix.count))
            var sums = posted[order] ?? Posted()
            let fen = row.integer(1)
            switch row.text(2) {
            case "order", "payment", "refund", "provider_refund": sums.keptFen &+= fen
            case "order_release": sums.releasedFen &-= fen
            case "order_fee":
                sums.releasedFen &-= fen
                sums.feeFen? &-= fen
            case "refund_share":
                sums.releasedFen &-= fen
                sums.feeFen = nil
            default: sums.isComparable = false
            }
            if row.integer(3) > untilMs { sums.isComparable = false }
            posted[order] = sums
        }
        for (order, view) in shown.sorted(by: { $0.key < $1.key }) {
            guard case let sums = posted[order] ?? Posted(), sums.isComparable else { continue }
            let amounts = [
                ("fen, less refunded and waived", sums.keptFen, view.keptFen),
                ("released", sums.releasedFen, view.releasedFen),
                ("fee", sums.feeFen ?? view.feeFen, view.feeFen),
            ]
            guard let (column, expected, found) = amounts.first(where: { $0.1 != $0.2 })
            else { continue }
            report.add(
                .orderDiffers, "order \(order) in v1_priced_orders", column,
                expected: "\(expected) fen, as posted", found: "\(found) fen")
        }
    }
}
