import Hummingbird

/// The orders that wait for an operator or for their seller.
enum OrderQueue: String, CaseIterable, Sendable {
    case dispute, held, unconfirmed
    /// A refund that no wallet can pay, or that the provider has rejected.
    case refund
    case ship
    /// A request that waits for the seller's reply, or for their receipt of the return.
    case request

    struct Length: Encodable, Sendable {
        let queue: String
        let count: Int64
        /// When the order that has waited longest joined the queue.
        let since: Int64?
    }

    private static let ofOperators: [OrderQueue] = [.dispute, .held, .unconfirmed, .refund]
    private static let ofSellers: [OrderQueue] = [.ship, .request, .held, .refund]
    /// A show can leave a seller any number of orders to ship.
    private static let maxCountedForSeller = 10_000

    /// For a query of orders as `o`.
    var condition: SQL {
        func dispute(_ condition: SQL) -> SQL {
            "(SELECT COUNT(*) FROM market_disputes WHERE dispute_order = o.id AND \(condition)) > 0"
        }
        return switch self {
        case .dispute: dispute("dispute_state = 'open' AND dispute_kind = 'dispute'")
        case .held: "o.state = 'paid' AND o.held_for IS NOT NULL"
        case .unconfirmed: "o.state = 'unconfirmed'"
        case .refund:
            "(o.rejected_fen > 0 OR \(dispute("dispute_state = 'refunding' AND unfunded_ms > 0")))"
        case .ship:
            """
            o.state = 'paid'
            AND (SELECT shipment_state FROM market_shipments WHERE order_id = o.id) = 'preparing'
            """
        case .request:
            dispute(
                """
                dispute_state = 'open' AND dispute_kind = 'refund'
                AND (return_address IS NULL OR return_tracking IS NOT NULL)
                """)
        }
    }

    /// Ranges that have the queue's orders, and no finished ones.
    ///
    /// - Parameter seller: nil for an operator.
    func sources(for seller: Int64?, _ db: any Connection) -> [OrderSource] {
        switch self {
        case .dispute, .request: return [.disputes("list", "dispute_state = 'open'", db)]
        case .held: return [.orders("held", condition, db)]
        case .unconfirmed: return [.orders("state", condition, db)]
        case .refund:
            return [
                .disputes("list", "dispute_state = 'refunding'", db),
                .orders("rejected", "o.rejected_fen > 0", db),
            ]
        case .ship:
            guard let seller else { return [.orders("state", "o.state = 'paid'", db)] }
            let own: SQL = "o.seller_id = \(seller) AND o.state = 'paid' AND o.is_shipped = 0"
            return [.orders("tabs", own, db)]
        }
    }

    static func register(in registry: inout Registry) {
        registry.routes.get("/v1/order-queues") { call in
            let role = try call.query("role").optional?.choice(Account.Role.self) ?? .operator
            guard role != .buyer else {
                throw Problem.invalid("role", "must be seller or operator")
            }
            let user = try await role == .seller ? call.userEvenIfBanned() : call.user(.operator)
            let seller = role == .seller ? user.id : nil
            return try .json(["items": await lengths(for: seller, call.platform)])
        }
    }

    /// - Parameter seller: nil for the operators' queues.
    static func lengths(for seller: Int64?, _ platform: Platform) async throws -> [Length] {
        try await platform.database.readLatest { db in
            try (seller == nil ? ofOperators : ofSellers).map { try $0.length(for: seller, in: db) }
        }
    }

    private func length(for seller: Int64?, in db: any Connection) throws -> Length {
        func ofDispute(_ time: SQL) -> SQL {
            "(SELECT \(time) FROM market_disputes WHERE dispute_order = o.id)"
        }
        let since: SQL =
            switch self {
            case .dispute: ofDispute("COALESCE(escalated_ms, disputed_ms)")
            case .request: ofDispute("disputed_ms")
            case .held: "o.held_ms"
            case .unconfirmed, .ship: "o.changed_ms"
            // Earlier releases do not record when a refund was rejected.
            case .refund: "COALESCE(\(ofDispute("unfunded_ms")), o.rejected_ms, o.changed_ms)"
            }
        let own: SQL = seller.map { "AND o.seller_id = \($0)" } ?? ""
        let limit: SQL = seller == nil ? "" : "LIMIT \(Self.maxCountedForSeller)"
        let parts = sources(for: seller, db).map { source -> SQL in
            "SELECT o.id AS id, \(since) AS since FROM \(source.rows) AND \(condition) \(own)"
        }
        let row = try db.row(
            """
            SELECT COUNT(*) AS total, MIN(since) AS since
            FROM (\(SQL.joined(parts, by: " UNION ")) \(limit)) waiting
            """)
        return Length(
            queue: rawValue, count: row?.integer("total") ?? 0, since: row?.optionalInteger("since")
        )
    }

    /// Tells every operator that an order has joined. A ban or a restore can add thousands, so those
    /// queues send one notice a day for each seller.
    func announce(_ order: Order, nowMs: Int64, in db: any Connection) throws {
        let (id, seller, day) = (order.id, order.seller, nowMs / MarketClock.dayMs)
        let (zh, en) =
            switch self {
            case .dispute:
                (
                    "订单 \(id)「\(order.title)」的售后等待平台处理。",
                    "The dispute about order \(id), \(order.title), waits for your decision."
                )
            case .held:
                (
                    "卖家 \(seller) 有订单已暂停自动确认收货，请核实。",
                    "Orders of seller \(seller) no longer complete by themselves. Please check them."
                )
            case .unconfirmed:
                (
                    "卖家 \(seller) 有订单的付款状态不明，请核实。",
                    "The payments of orders of seller \(seller) are in doubt. Please check them."
                )
            case .refund:
                (
                    "卖家 \(seller) 有订单的退款无法退给买家，请处理。",
                    "Refunds of orders of seller \(seller) cannot reach their buyers. Please check them."
                )
            case .ship, .request: preconditionFailure("the queue \(self) is the seller's")
            }
        let notice = Notice(
            "operator.\(rawValue)", zh: zh, en: en,
            link: self == .dispute ? "#/orders/\(id)" : "#/manage/orders?queue=\(rawValue)",
            ids: ["order": id])
        let key =
            self == .dispute
            ? "\(order.nonce) \(order.dispute?.round ?? 0) \(nowMs)" : "\(seller) \(day)"
        for row in try db.rows(
            "SELECT id FROM market_accounts WHERE is_operator = 1 AND standing = 'active'")
        {
            try notice.send(to: row.integer("id"), key: key, mail: true, in: db)
        }
    }
}
