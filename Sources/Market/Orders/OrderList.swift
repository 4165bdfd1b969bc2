/// A page of `GET /v1/orders`. It is read from indexes that suit its filters, newest first.
struct OrderList: Sendable {
    struct Page: Encodable, Sendable {
        let items: [Order]
        /// A search can have one although its page is not full.
        let next: Int64?
        /// The names of the orders' buyers and sellers by their ids, for a seller or an operator.
        let names: [String: String]?
    }

    private let user: Int64
    private let role: Account.Role?
    private let paging: Paging
    private let state: Order.State?
    private let dispute: Dispute.State?
    private let room: String?
    private let shipment: Shipment.State?
    private let queue: OrderQueue?
    private let search: OrderSearch?

    init(_ call: Call) async throws {
        role = try call.query("role").optional?.choice(Account.Role.self)
        let isStaff = role == .operator
        user = try await (isStaff ? call.user(.operator) : call.userEvenIfBanned()).id
        paging = try Paging(call)
        state = try call.query("state").optional?.choice(Order.State.self)
        dispute = try call.query("dispute").optional?.choice(Dispute.State.self)
        room = try call.query("room").optional?.text(1...64)
        shipment = try call.query("shipment").optional?.choice(Shipment.State.self)
        queue = try call.query("queue").optional?.choice(OrderQueue.self)
        search = try OrderSearch(call)
        guard search == nil || isDesk else {
            throw Problem.invalid("role", "must be seller or operator for a search")
        }
    }

    private var isDesk: Bool { role == .seller || role == .operator }
    /// Nil for an operator, who sees the orders of all sellers.
    private var seller: Int64? { role == .operator ? nil : user }
    private var own: SQL { seller.map { "o.seller_id = \($0)" } ?? "1 = 1" }

    func page(in db: any Connection) throws -> Page {
        let scans = try scans(in: db)
        // Below the point at which one scan has stopped, the others' orders may not be the next.
        let stoppedAt = scans.compactMap(\.stoppedAt).max()
        let found = Set(scans.flatMap(\.ids)).filter { $0 >= stoppedAt ?? 0 }.sorted(by: >)
        let shown = found.prefix(paging.limit)
        let orders = try Order.all(where: "id IN (\(list: shown)) ORDER BY id DESC", in: db)
        return Page(
            items: orders, next: found.count > paging.limit ? shown.last : stoppedAt,
            names: isDesk ? try names(in: orders, db) : nil)
    }

    private func scans(in db: any Connection) throws -> [OrderSource.Scan] {
        let (count, end) = (paging.limit + 1, paging.cursor ?? .max)
        if let search {
            let ids = try search.ids(below: end, in: db)
            let wanted: SQL = "\(own) AND \(filter) AND \(search.filter)"
            return try search.sources(for: seller, list: sold(in: db), in: db).map {
                try $0.scan(count, where: wanted, among: ids, maxRows: OrderSearch.maxRows, in: db)
            }
        }
        var scans = try (role == .buyer ? [] : sold(in: db)).map {
            try $0.newest(count, where: "\(own) AND \(filter)", among: 0..<end, in: db)
        }
        if !isDesk {
            let bought = OrderSource.orders("buyer", "o.buyer_id = \(user)", db)
            scans.append(try bought.newest(count, where: filter, among: 0..<end, in: db))
        }
        return scans
    }

    private func names(in orders: [Order], _ db: any Connection) throws -> [String: String] {
        let ids = Set(orders.flatMap { [$0.buyer, $0.seller] })
        let rows = try db.rows("SELECT id, name FROM market_accounts WHERE id IN (\(list: ids))")
        return Dictionary(uniqueKeysWithValues: rows.map { ($0.text("id"), $0.text("name")) })
    }

    /// Other tables are in subqueries, so that the database cannot begin with them.
    private var filter: SQL {
        var all: [SQL] = ["o.state <> 'reserving'"]
        func require(_ rows: SQL) { all.append("(SELECT COUNT(*) FROM \(rows)) > 0") }
        let disputes: SQL = "market_disputes WHERE dispute_order = o.id AND"
        if let state { all.append("o.state = \(state)") }
        if let dispute { require("\(disputes) dispute_state = \(dispute)") }
        if let shipment {
            require("market_shipments WHERE order_id = o.id AND shipment_state = \(shipment)")
        }
        if let room {
            require(
                """
                market_order_details JOIN market_sales s ON s.id = sale_id
                WHERE detail_order = o.id AND room = \(room)
                """)
        }
        if let queue { all.append(queue.condition) }
        return SQL.joined(all, by: " AND ")
    }

    /// The states that the filters admit; nil for any.
    private var states: [Order.State]? {
        if let state { return [state] }
        guard shipment == .preparing || shipment == .shipped else { return nil }
        return [.paid, .completing, .cancelling, .unconfirmed]
    }

    /// The ranges that have the user's orders as a seller, or those of all sellers for an operator.
    private func sold(in db: any Connection) throws -> [OrderSource] {
        let isStaff = role == .operator
        if let room {
            let sales: SQL = "market_sales o \(db.using("market_sales_room"))"
            return try db.rows("SELECT id FROM \(sales) WHERE room = \(room) AND \(own)").map {
                .details("list", "sale_id = \($0.integer("id"))", db)
            }
        }
        if let queue { return queue.sources(for: seller, db) }
        if let dispute, isStaff || dispute == .open || dispute == .refunding {
            return [.disputes("list", "dispute_state = \(dispute)", db)]
        }
        guard let states else {
            return [
                isStaff
                    ? OrderSource(rows: "market_orders o WHERE \(own)") : .orders("seller", own, db)
            ]
        }
        if isStaff { return states.map { .orders("state", "o.state = \($0)", db) } }
        return states.flatMap { state in
            (shipment == .preparing ? [false] : [false, true]).map {
                OrderSource.orders(
                    "tabs", "\(own) AND o.state = \(state) AND is_shipped = \($0)", db)
            }
        }
    }
}
