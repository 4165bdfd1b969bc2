import DownpourClient

/// Tells a buyer when the cashier has sent back a payment that did not buy its order, because that
/// was paid already or had ended. The return becomes one of the buyer's payments.
struct ReturnedPayments: Sendable {
    private static let job = "returned-payment"
    /// The cashier may return the money before it ends the payment. If no payment has the receipt
    /// after this time, the shop has not started it.
    private static let patienceMs: Int64 = 600_000

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.onEvents("refund.succeeded") { events, db in
            let nowMs = platform.clock.nowMs
            let ofOrders = events.filter { $0.data?["order"]?.text != nil }
            try Jobs.add(Self.job, keys: ofOrders.map { "\($0.subject) \(nowMs)" }, in: db)
        }
        registry.onJob(Self.job) { key in
            let words = key.split(separator: " ")
            do {
                try await follow(refund: String(words[0]), seenMs: Int64(words[1]) ?? 0)
            } catch let error as DownpourError where error.code == .noOrder {
                // A restore has lost the refund, its payment or its order.
            }
        }
    }

    /// The payments of one account, with `returned` filled in.
    static func marking(_ payments: [Payment], in db: any Connection) throws -> [Payment] {
        let ids = payments.filter { $0.kind == .order }.compactMap(\.edgeID)
        guard !ids.isEmpty else { return payments }
        let rows = try db.rows(
            """
            SELECT target, fen FROM market_payments
            WHERE account_id = \(payments[0].account) AND kind = 'refund' AND target IN (\(list: ids))
            """)
        let sums = Dictionary(
            rows.map { ($0.text("target"), $0.integer("fen")) }, uniquingKeysWith: +)
        return payments.map { payment in
            var marked = payment
            marked.returned = payment.edgeID.flatMap { sums[$0] }
            return marked
        }
    }

    private func follow(refund id: String, seenMs: Int64) async throws {
        let refund = try await platform.edge.call(.paymentInfo(id))
        guard let receipt = try Self.receipt(of: refund),
            let edgeOrder = refund.order?.split(separator: ",").first.map(String.init),
            let (order, payments) = try await find(edgeOrder), !payments.isEmpty
        else { return }
        // `OrderMoney` follows the refunds of the money that has bought the order.
        let details = try await platform.edge.call(.orderDetails(edgeOrder))
        guard try details.reply["receipt"].optional?.text() != receipt else { return }
        for payment in payments {
            guard let edgeID = payment.edgeID,
                try await Self.receipt(of: platform.edge.call(.paymentInfo(edgeID))) == receipt
            else { continue }
            return try await platform.database.write {
                try record(refund, of: payment, for: order, in: $0)
            }
        }
        guard platform.clock.nowMs > seenMs + Self.patienceMs else {
            throw Unavailable("the cashier", "no payment of order \(order.id) has \(receipt) yet")
        }
    }

    private static func receipt(of trade: Trade) throws -> String? {
        try trade.reply["receipt"].optional?.text()
    }

    /// The shop's order, and the payments that were started for it.
    private func find(_ edgeOrder: String) async throws -> (Order, [Payment])? {
        try await platform.database.readLatest { db in
            guard let order = try Order.all(edgeOrders: [edgeOrder], in: db)[edgeOrder] else {
                return nil
            }
            let rows = try db.rows(
                """
                SELECT p.* FROM market_order_payments JOIN market_payments p ON p.id = payment_id
                WHERE paid_order = \(order.id)
                """)
            return (order, rows.map(Payment.init))
        }
    }

    private func record(
        _ refund: Trade, of payment: Payment, for order: Order, in db: any Connection
    ) throws {
        try Account.lock(payment.account, in: db)
        // A payment is deleted with its account.
        guard try Payment.find(where: "id = \(payment.id)", in: db) != nil else { return }
        try payment.addReturn(refund.id, fen: refund.fen, nowMs: platform.clock.nowMs, in: db)
        let amount = Notice.yuan(refund.fen)
        try Notice(
            "payment.returned",
            zh: "订单 \(order.id)（\(order.title)）此前已付款或已关闭，你多付的 \(amount) 已原路退回。",
            en: """
                Order \(order.id) (\(order.title)) was already paid or closed, so your \(amount) \
                has gone back to the account that paid it.
                """,
            link: "#/wallet", ids: ["order": order.id, "payment": payment.id]
        ).send(to: payment.account, key: refund.id, mail: true, in: db)
    }
}
