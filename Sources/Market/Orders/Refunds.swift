import DownpourClient

/// The transfers around a refund after an order's completion.
///
/// The edge refunds an order itself, from the seller and the commission. If they cannot pay, the
/// reserve in `platform:refunds` does, and they repay it here. An order that was paid with a hold
/// always takes that way. Each transfer waits until its payer has the money.
struct Refunds: Sendable {
    private typealias Transfer = (request: String, payer: String, payee: String, fen: Int64)

    static let wallet = "platform:refunds"

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.onJob("refund-transfer") { try await transfer(Int64($0) ?? 0) }
    }

    /// Adds the transfers for a completed order, if it has been granted a refund.
    static func start(for order: Order, in db: any Connection) throws {
        guard order.dispute?.state == .refunding else { return }
        guard !order.isInEscrow else { return try OrderMoney.follow(order.id, in: db) }
        try recover(for: order, fromReserve: true, in: db)
    }

    /// Adds each transfer once. The caller has locked the order.
    static func recover(for order: Order, fromReserve: Bool, in db: any Connection) throws {
        guard let refund = order.dispute?.refund else { return }
        let seller = Deposits.wallet(ofSeller: order.seller)
        let (fee, discount) = shares(
            of: refund, deposit: order.deposit, discount: order.discount,
            commission: order.commission)
        let keptFen = try order.discount - returnedDiscount(of: order, in: db)
        let id = order.disputeRequest
        let transfers: [Transfer] = [
            (id("refund-seller"), seller, wallet, fromReserve ? refund - fee : 0),
            (id("refund-commission"), Deposits.commissionWallet, wallet, fromReserve ? fee : 0),
            (id("refund-discount"), seller, Deposits.couponWallet, min(discount, keptFen)),
            (id("refund-buyer"), wallet, order.buyerWallet, order.isInEscrow ? 0 : refund),
        ]
        try add(transfers, for: order, in: db)
    }

    /// Has the seller return the discount of refunds that staff have made on the edge. The caller
    /// has locked the order.
    static func recoverDiscount(of order: Order, refundedFen: Int64, in db: any Connection) throws {
        guard order.discount > 0 else { return }
        let dueFen = shares(
            of: refundedFen, deposit: order.deposit, discount: order.discount,
            commission: order.commission
        ).discount
        let transfer: Transfer = (
            order.request("refund-coupon-\(dueFen)"), Deposits.wallet(ofSeller: order.seller),
            Deposits.couponWallet, try dueFen - returnedDiscount(of: order, in: db)
        )
        try add([transfer], for: order, in: db)
    }

    private static func returnedDiscount(of order: Order, in db: any Connection) throws -> Int64 {
        try db.integer(
            """
            SELECT SUM(fen) FROM market_refund_transfers
            WHERE order_id = \(order.id) AND payee = \(Deposits.couponWallet)
            """)
    }

    private static func add(_ transfers: [Transfer], for order: Order, in db: any Connection) throws
    {
        for (request, payer, payee, fen) in transfers where fen > 0 {
            let known = try db.row(
                "SELECT id FROM market_refund_transfers WHERE order_id = \(order.id) AND request = \(request)"
            )
            guard known == nil else { continue }
            let transfer = try db.insert(
                """
                INSERT INTO market_refund_transfers (order_id, payer, payee, fen, request)
                VALUES (\(order.id), \(payer), \(payee), \(fen), \(request))
                """)
            try Jobs.add("refund-transfer", key: String(transfer), in: db)
        }
    }

    /// The platform's fee in a part of a deposit, and the discount that belongs to that part.
    private static func shares(
        of fen: Int64, deposit: Int64, discount: Int64, commission: Commission
    )
        -> (fee: Int64, discount: Int64)
    {
        (commission.fee(of: fen), Int64(Int128(discount) * Int128(fen) / Int128(max(deposit, 1))))
    }

    /// What a seller would have to return if these orders were refunded, beyond what is `withheld`.
    static func sellerShares(of seller: Int64, completedAfterMs: Int64, in db: any Connection)
        throws -> Int64
    {
        guard completedAfterMs < .max else { return 0 }
        // The edge pays the seller before the order is recorded as completed.
        let orders: SQL = """
            SELECT deposit, discount, commission, refund, refunded_fen + refunding_fen AS returned,
              0 AS summed
            FROM \(Tally.orders(in: db)) LEFT JOIN market_disputes ON dispute_order = id
            WHERE seller_id = \(seller) AND changed_ms > \(completedAfterMs)
              AND state IN ('completing', 'completed') AND COALESCE(dispute_state, '') <> 'open'
              AND (has_case = 0 OR state = 'completing')
            """
        let firstWhole = completedAfterMs / Tally.periodMs + 1
        let rows = try db.rows(
            """
            \(orders) AND tally IN (\(list: Tally.unfinished + [Tally.revised])) UNION ALL
            \(orders) AND tally = 'completed' AND changed_ms < \(firstWhole * Tally.periodMs) UNION ALL
            SELECT 0, 0, 0, 0, 0, SUM(fen) FROM market_seller_totals
            WHERE seller_id = \(seller) AND period_number >= \(firstWhole)
            """)
        return rows.reduce(0) { sum, row in
            sum + row.integer("summed") + share(of: row.integer("deposit"), in: row)
                - share(of: max(row.integer("refund"), row.integer("returned")), in: row)
        }
    }

    /// What the seller has got for a part of the deposit in an order's row, with its discount.
    static func share(of fen: Int64, in row: Row) -> Int64 {
        let part = shares(
            of: fen, deposit: row.integer("deposit"), discount: row.integer("discount"),
            commission: Commission(row))
        return fen - part.fee + part.discount
    }

    /// There are far fewer open disputes than a seller may have orders.
    private static func disputes(in db: any Connection) -> SQL {
        "market_disputes \(db.thenJoin) market_orders ON id = dispute_order"
    }

    /// The earnings that a seller cannot withdraw: refunds that are owed or may be granted, and
    /// orders that a case of the cashier holds.
    static func withheld(from seller: Int64, in db: any Connection) throws -> Int64 {
        let doubted = try shares(
            """
            SELECT \(refundable) FROM market_orders \(db.using("market_orders_case"))
            LEFT JOIN market_disputes ON dispute_order = id
            WHERE seller_id = \(seller) AND state = 'completed' AND has_case = 1
              AND COALESCE(dispute_state, '') <> 'open'
            """, in: db)
        return try disputedShares(of: seller, in: db) + doubted + owed(by: seller, in: db)
    }

    /// What a seller still has of completed orders whose disputes are open. An operator can grant all
    /// of that, whatever the buyer has asked for.
    static func disputedShares(of seller: Int64, in db: any Connection) throws -> Int64 {
        try shares(
            """
            SELECT \(refundable) FROM \(disputes(in: db))
            WHERE dispute_state = 'open' AND seller_id = \(seller) AND state = 'completed'
            """, in: db)
    }

    private static let refundable: SQL =
        "deposit - refunded_fen - refunding_fen AS fen, deposit, discount, commission"

    /// The seller's shares in the column `fen` of a query of orders.
    private static func shares(_ query: SQL, in db: any Connection) throws -> Int64 {
        try db.rows(query).reduce(0) { $0 + share(of: $1.integer("fen"), in: $1) }
    }

    /// What a seller still has to return for refunds that were granted.
    static func owed(by seller: Int64, in db: any Connection) throws -> Int64 {
        // The edge has not taken these from the seller yet.
        let granted = try shares(
            """
            SELECT refund AS fen, deposit, discount, commission FROM \(disputes(in: db))
            WHERE dispute_state = 'refunding' AND seller_id = \(seller) AND state = 'completed'
              AND paid_by IS NOT NULL AND refunded_fen + refunding_fen < earlier_fen + refund
            """, in: db)
        return try granted
            + db.integer(
                """
                SELECT SUM(fen) FROM market_refund_transfers
                WHERE payer = \(Deposits.wallet(ofSeller: seller)) AND is_done = 0
                """)
    }

    private func transfer(_ id: Int64) async throws {
        let pending: SQL = "id = \(id) AND is_done = 0"
        let found = try await platform.database.readLatest {
            try $0.row("SELECT * FROM market_refund_transfers WHERE \(pending)")
        }
        guard let row = found else { return }
        do {
            try await Deposits(platform: platform).transfer(
                row.integer("fen"), from: row.text("payer"), to: row.text("payee"),
                request: row.text("request"), hold: row.optionalText("hold_id")
            ) { "UPDATE market_refund_transfers SET hold_id = \($0) WHERE id = \(id)" }
        } catch {
            let isFrozen = (error as? DownpourError)?.code == Deposits.frozen
            if row.text("payer") == Self.wallet,
                isFrozen || (error as? Unavailable)?.part == Self.wallet
            {
                let flow = OrderFlow(platform: platform)
                try await flow.recordUnfunded(flow.load(row.integer("order_id")))
            }
            throw error
        }
        try await platform.database.write { db in
            guard
                try db.execute("UPDATE market_refund_transfers SET is_done = 1 WHERE \(pending)")
                    == 1,
                row.text("payer") == Self.wallet
            else { return }
            let order = row.integer("order_id")
            try Dispute.update("dispute_state = 'refunded'", of: order, in: db)
            try OrderFlow(platform: platform).notify(.refunded, of: order, in: db)
            let latest = try Order.find(order, in: db)
            try ProviderRefunds.start(
                max(latest.refunded, row.integer("fen")), of: latest, nowMs: platform.clock.nowMs,
                in: db)
        }
    }
}
