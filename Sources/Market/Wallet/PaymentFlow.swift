import DownpourClient

/// Gives a payment to the cashier, and records what becomes of it.
///
/// The cashier remembers request ids for good, so any copy may repeat any step.
struct PaymentFlow: Sendable {
    private static let events = [
        "payment.paid", "payment.closed", "payment.failed", "payment.unapplied", "refund.succeeded",
        "refund.failed", "payout.succeeded", "payout.failed",
    ]

    let platform: Platform

    func register(in registry: inout Registry) {
        for type in Self.events {
            registry.onEvents(type) { events, db in
                let known = try db.rows(
                    "SELECT id FROM market_payments WHERE edge_id IN (\(list: events.map(\.subject)))"
                )
                try Jobs.add("payment", keys: known.map { $0.text("id") }, in: db)
            }
        }
        registry.onJobs("payment") { keys in
            let payments = try await platform.database.readLatest {
                try $0.rows(
                    "SELECT * FROM market_payments WHERE id IN (\(list: keys.map { Int64($0) ?? 0 }))"
                )
            }.map(Payment.init)
            let done = try await recordPaid(among: payments)
            return await Jobs.each(Set(keys).subtracting(done.map { String($0) })) { key in
                // A payment is deleted with its account.
                guard let payment = payments.first(where: { $0.id == Int64(key) }) else { return }
                do { try await follow(payment) } catch is Problem {
                    // The rejection is recorded.
                }
            }
        }
    }

    /// Records with one statement which payments of orders were paid, since those have no notice.
    /// Returns their ids.
    private func recordPaid(among payments: [Payment]) async throws -> [Int64] {
        let open = payments.filter { $0.kind == .order && $0.state == .pending && $0.edgeID != nil }
        guard !open.isEmpty else { return [] }
        let commands: [Command<Trade>] = open.map { .paymentInfo($0.edgeID ?? "") }
        let replies = await platform.edge.batch(commands)
        let ids = zip(open, replies).filter { (try? $0.1.get())?.state == .paid }.map(\.0.id)
        guard !ids.isEmpty else { return [] }
        try await platform.database.write {
            try $0.execute(
                "UPDATE market_payments SET state = 'succeeded' WHERE id IN (\(list: ids))")
        }
        return ids
    }

    private func follow(_ payment: Payment) async throws {
        // The payer was never told how to pay such a payment.
        if payment.kind == .topUp || payment.kind == .order, payment.edgeID == nil {
            return try await recordRejection(of: payment)
        }
        let latest = try await advance(payment)
        // The first attempt has added a job of its own.
        if payment.edgeID != nil { try await awaitAcceptance(of: latest) }
    }

    /// - Parameter start: the command that starts a payer's payment, which only its request can make.
    /// - Throws: a `Problem` if the cashier rejects the payment.
    func advance(_ payment: Payment, start: Command<Trade>? = nil) async throws -> Payment {
        if let id = payment.edgeID {
            return try await record(platform.edge.call(.paymentInfo(id)), of: payment)
        }
        let command: Command<Trade>? =
            switch payment.kind {
            case .topUp, .order: start
            case .refund:
                .paymentRefund(payment.target, fen: payment.amount, request: payment.request)
            case .withdrawal:
                .payoutCreate(
                    provider: payment.provider, fen: payment.amount, from: payment.wallet,
                    account: payment.target, name: payment.holder, request: payment.request)
            }
        guard payment.state == .pending, let command else { return payment }
        let trade: Trade
        do { trade = try await platform.edge.call(command) } catch {
            guard let problem = Self.rejection(error) else { throw error }
            try await recordRejection(of: payment)
            throw problem
        }
        return try await record(trade, of: payment)
    }

    /// Looks again later while a withdrawal to WeChat is in the cashier's queue, because no event
    /// that every edge sends says when its payee can accept it.
    private func awaitAcceptance(of payment: Payment) async throws {
        guard payment.kind == .withdrawal, payment.state == .pending else { return }
        let nowMs = platform.clock.nowMs
        try await platform.database.write { db in
            guard payment.parameters == nil else {
                try Self.notice(about: payment, needsPayee: true)?.send(
                    to: payment.account, key: payment.request, mail: true, in: db)
                return
            }
            guard try Account.find(payment.account, in: db)?.identities[.wechat] == payment.target
            else { return }
            let pauseMs = min(max((nowMs - payment.createdAt) / 4, 2_000), 300_000)
            try Jobs.add("payment", key: String(payment.id), dueMs: nowMs + pauseMs, in: db)
        }
    }

    private static func rejection(_ error: DownpourError) -> Problem? {
        switch error.code {
        case .insufficient:
            .conflict("balance", "amount is more than the wallet has", field: "amount")
        case .badArgument, .mismatch, .noOrder, .syntax, Deposits.frozen:
            .conflict("cashier", "the cashier rejected it: \(error.message)")
        default: nil
        }
    }

    private func recordRejection(of payment: Payment) async throws {
        try await platform.database.write {
            try $0.execute(
                "UPDATE market_payments SET state = 'failed' WHERE id = \(payment.id) AND edge_id IS NULL"
            )
        }
    }

    private func record(_ trade: Trade, of payment: Payment) async throws -> Payment {
        let state: Payment.State =
            switch trade.state {
            case .pending, .stuck: .pending
            case .paid, .succeeded, .refunded: .succeeded
            default: .failed
            }
        var latest = payment
        if payment.edgeID == nil || payment.state != state {
            latest = try await platform.database.write { db in
                // A reply that was overtaken must not undo a later state.
                let isNewer: SQL = state == .pending ? "edge_id IS NULL" : "state <> 'succeeded'"
                let changed = try db.execute(
                    """
                    UPDATE market_payments SET state = \(state), edge_id = \(trade.id)
                    WHERE id = \(payment.id) AND \(isNewer)
                    """)
                // Its event may have come before the id was known.
                if payment.edgeID == nil, state == .pending {
                    try Jobs.add("payment", key: String(payment.id), in: db)
                }
                var latest = payment
                (latest.state, latest.edgeID) = (state, trade.id)
                if changed == 0 { latest = try Payment.find(payment.id, in: db) }
                try Self.notice(about: latest, needsPayee: trade.parameters != nil)?.send(
                    to: latest.account, key: latest.request, mail: latest.kind == .withdrawal,
                    in: db)
                return latest
            }
        }
        (latest.qr, latest.url, latest.parameters) = (trade.qr, trade.url, trade.parameters)
        latest.qrRows = trade.qr.flatMap(QRCode.rows)
        (latest.reason, latest.refunded) = (trade.reason, trade.refundedFen)
        if trade.state == .unapplied { latest.unapplied = true }
        return latest
    }

    private static func notice(about payment: Payment, needsPayee: Bool) -> Notice? {
        let amount = Notice.yuan(payment.amount)
        let text: (zh: String, en: String)
        switch (payment.kind, payment.state) {
        case (.withdrawal, .pending) where needsPayee:
            text = (
                "提现 \(amount) 待确认：请在 24 小时内用微信打开“我的钱包”，确认收款。",
                "Open your wallet in WeChat within 24 hours to accept your withdrawal of \(amount)."
            )
        case (_, .pending), (.topUp, .failed), (.order, _): return nil
        case (.topUp, .succeeded):
            text = ("充值 \(amount) 已到账。", "Your top-up of \(amount) has arrived.")
        case (.refund, .succeeded):
            text = ("\(amount) 已原路退回。", "\(amount) has gone back to the account that paid it.")
        case (.withdrawal, .succeeded):
            text = ("提现 \(amount) 已到账。", "Your withdrawal of \(amount) has been paid out.")
        case (_, .failed):
            text = (
                "\(amount) 转出失败，已退回钱包。", "\(amount) could not be sent, and is back in your wallet."
            )
        }
        return Notice(
            "\(payment.kind.rawValue).\(payment.state.rawValue)", zh: text.zh, en: text.en,
            link: "#/wallet",
            ids: ["payment": payment.id])
    }
}
