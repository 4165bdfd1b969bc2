import DownpourClient

/// Sends an order's refund on from the buyer's wallet, to the top-ups that were made for the order.
struct ProviderRefunds: Sendable {
    private static let job = "provider-refund"
    /// The wallet is credited after the refund. If it lacks the money for longer, it was spent.
    private static let creditWaitMs: Int64 = 60_000

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.onJob(Self.job) { key in
            let numbers = key.split(separator: " ").compactMap { Int64($0) }
            try await send(numbers[1], of: numbers[0], refundedMs: numbers[2])
        }
    }

    /// Call it in the transaction that records that the buyer's wallet has got money back.
    ///
    /// - Parameter fen: the sum of all the order's refunds so far.
    static func start(_ fen: Int64, of order: Order, nowMs: Int64, in db: any Connection) throws {
        guard try Payment.find(where: payments(.topUp, of: order), in: db) != nil else { return }
        try Jobs.add(job, key: "\(order.id) \(fen) \(nowMs)", in: db)
    }

    private static func payments(_ kind: Payment.Kind, of order: Order) -> SQL {
        "account_id = \(order.buyer) AND order_id = \(order.id) AND kind = \(kind)"
    }

    /// Includes payments that have failed: their money stays in the wallet, and is not tried again.
    private static func sentFen(for order: Order, in db: any Connection) throws -> Int64 {
        try db.integer("SELECT SUM(fen) FROM market_payments WHERE \(payments(.refund, of: order))")
    }

    /// The event of a paid top-up can come late, for example if a copy was stopped while it had it.
    private func updatePendingTopUps(of order: Order) async throws {
        let pending = try await platform.database.readLatest {
            try $0.rows(
                "SELECT * FROM market_payments WHERE \(Self.payments(.topUp, of: order)) AND state = 'pending'"
            ).map(Payment.init)
        }
        for topUp in pending { _ = try await PaymentFlow(platform: platform).advance(topUp) }
    }

    private func send(_ totalFen: Int64, of id: Int64, refundedMs: Int64) async throws {
        let order = try await platform.database.readLatest { try Order.find(id, in: $0) }
        try await updatePendingTopUps(of: order)
        let fen = try await platform.database.readLatest {
            try totalFen - Self.sentFen(for: order, in: $0)
        }
        let balance = try await platform.edge.call(.walletInfo(order.buyerWallet)).balanceFen
        let nowMs = platform.clock.nowMs
        guard balance >= fen || nowMs > refundedMs + Self.creditWaitMs else {
            throw Unavailable(order.buyerWallet, "it does not have the refund of order \(id) yet")
        }
        try await platform.database.write { db in
            try Account.lock(order.buyer, in: db)
            let sentFen = try Self.sentFen(for: order, in: db)
            let topUps = try db.rows(
                "SELECT * FROM market_payments WHERE \(Self.payments(.topUp, of: order)) AND state = 'succeeded'"
            ).map(Payment.init)
            var left = min(totalFen - sentFen, balance)
            for topUp in topUps {
                guard let target = topUp.edgeID else { continue }
                let sentBack = try db.integer(
                    """
                    SELECT SUM(fen) FROM market_payments
                    WHERE account_id = \(order.buyer) AND kind = 'refund' AND target = \(target) AND state <> 'failed'
                    """)
                let part = min(left, topUp.amount - sentBack)
                guard part > 0 else { continue }
                left -= part
                let draft = Payment.Draft(
                    kind: .refund, provider: topUp.provider, wallet: topUp.wallet, fen: part,
                    target: target, order: id)
                let request = order.request(sentFen == 0 ? target : "\(target):\(sentFen)")
                try Payment.add(
                    draft, of: order.buyer, keyDigest: Crypto.digest(request),
                    nowMs: nowMs, dueMs: 0, in: db)
            }
        }
    }
}
