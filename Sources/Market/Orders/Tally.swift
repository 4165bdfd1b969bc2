/// Keeps the totals of each sale's orders, and of what each seller has earned from completed ones.
///
/// An order's column `tally` names the state in which the totals count it, and changes in one
/// transaction with them. A loop brings it up to the order's state. A reader adds the few orders that
/// are behind, in the statement that reads the totals, so its result is exact at any time. Buyers thus
/// never wait for one row of totals, and the orders of earlier releases are counted like any other.
///
/// Queries call the orders `o`, and their details `d`.
struct Tally: Sendable {
    /// Sellers' earnings are added up by the period in which the order was completed.
    static let periodMs: Int64 = 600_000
    /// The tally of a completed order with a dispute, a refund or a case. Its seller's totals leave
    /// it out.
    static let revised = "revised"
    /// The tallies of the orders that may change their state. An empty one is not counted yet.
    static let unfinished =
        [""]
        + [Order.State.reserved, .paying, .paid, .completing, .cancelling, .unconfirmed]
        .map(\.rawValue)

    /// The units that an order adds to its sale's `taken`. Shipped goods stay taken after a refund.
    static let takenChange: SQL = """
        o.quantity * (CASE WHEN o.state IN ('cancelled', 'expired')
          AND (d.product_id IS NULL OR d.carrier IS NULL) THEN 0 ELSE 1 END - (o.tally <> ''))
        """
    /// What an order that is behind adds to the columns of its sale's totals.
    static let changes: SQL = """
        o.quantity * \(change(in: "'reserved', 'paying'")) AS reserved,
        o.quantity * \(change(in: paidStates)) AS paid,
        o.deposit * \(change(in: paidStates)) AS revenue, \(takenChange) AS taken
        """
    /// Each term is a few ranges of the index.
    static let isBehind: SQL = {
        let terms = unfinished.map { tally -> SQL in
            let others = Order.State.allCases.filter { $0.rawValue != tally }
            return "(o.tally = \(tally) AND o.state IN (\(list: others)))"
        }
        return "(\(SQL.joined(terms, by: " OR ")))"
    }()

    static let paidStates: SQL = "'paid', 'completing', 'completed'"
    private static let batch = 500

    let platform: Platform

    private static func change(in states: SQL) -> SQL {
        "((o.state IN (\(states))) - (o.tally IN (\(states))))"
    }

    static func orders(in db: any Connection) -> SQL {
        "market_orders o \(db.using("market_orders_tally"))"
    }

    static func ordersWithDetails(in db: any Connection) -> SQL {
        "\(orders(in: db)) \(db.thenJoin) market_order_details d ON d.detail_order = o.id"
    }

    func register(in registry: inout Registry) {
        registry.loop("adding up orders", every: .seconds(2), catchUp)
    }

    /// Counts some of the orders that are behind, and returns whether there may be more.
    func catchUp() async throws -> Bool {
        // A checkout that fails deletes its orders.
        let ids = try await platform.database.readLatest { db in
            try db.rows(
                """
                SELECT o.id AS id FROM \(Self.orders(in: db))
                WHERE \(Self.isBehind) AND o.state <> 'reserving' LIMIT \(Self.batch)
                """)
        }.map { $0.integer("id") }
        guard !ids.isEmpty else { return false }
        let buyers = try await platform.database.write { try Self.count(ids, in: $0) }
        for (id, name) in buyers { platform.consoleNames.add(name, for: .buyer(id)) }
        return ids.count == Self.batch
    }

    /// Call it when an order gets a dispute, a refund or a case.
    static func revise(_ id: Int64, in db: any Connection) throws {
        let counted: SQL = "market_orders WHERE id = \(id) AND tally = 'completed'"
        guard let row = try db.row("SELECT * FROM \(counted) \(db.forUpdate)") else { return }
        try db.execute("UPDATE market_orders SET tally = \(revised) WHERE id = \(id)")
        try addEarnings(of: [row], sign: -1, in: db)
    }

    /// - Returns: the names of the buyers of those that are counted for the first time.
    private static func count(_ ids: [Int64], in db: any Connection) throws -> [(Int64, String)] {
        try lock(ids, in: db)
        let rows = try db.rows(
            """
            SELECT id, seller_id, sale_id, changed_ms, deposit, discount, commission, \(changes),
              buyer_id, (SELECT a.name FROM market_accounts a
                WHERE a.id = o.buyer_id AND o.tally = '' AND a.standing <> 'deleted') AS buyer_name,
              CASE WHEN state = 'completed' AND (dispute_order IS NOT NULL OR has_case = 1
                OR refunded_fen + refunding_fen > 0) THEN \(revised) ELSE state END AS next_tally
            FROM market_orders o LEFT JOIN market_order_details d ON detail_order = id
            LEFT JOIN market_disputes ON dispute_order = id
            WHERE id IN (\(list: ids)) AND tally <> state AND tally <> \(revised)
            """)
        try add(
            ["reserved", "paid", "revenue", "taken"], of: rows, to: "market_sale_totals", in: db)
        for (tally, alike) in Dictionary(grouping: rows, by: { $0.text("next_tally") }) {
            let ids = alike.map { $0.integer("id") }
            try db.execute("UPDATE market_orders SET tally = \(tally) WHERE id IN (\(list: ids))")
            if tally == Order.State.completed.rawValue {
                try addEarnings(of: alike, sign: 1, in: db)
            }
        }
        return rows.compactMap { row in
            row.optionalText("buyer_name").map { (row.integer("buyer_id"), $0) }
        }
    }

    /// Locks orders for counting. Copies take turns, so two never add the same row of totals.
    static func lock(_ ids: [Int64], in db: any Connection) throws {
        try Orders.migration.lockTables(in: db)
        _ = try db.rows(
            "SELECT id FROM market_orders WHERE id IN (\(list: ids)) ORDER BY id \(db.forUpdate)")
    }

    /// Adds these columns of orders to the totals of their sales.
    static func add(_ columns: [String], of orders: [Row], to table: SQL, in db: any Connection)
        throws
    {
        let bySale = Dictionary(grouping: orders) { $0.integer("sale_id") }
        for (sale, own) in bySale where sale > 0 {
            let sums = columns.map { column in
                (column, own.reduce(Int64(0)) { $0 + $1.integer(column) })
            }
            try add(sums, to: table, at: [("sale_id", sale)], in: db)
        }
    }

    private static func addEarnings(of orders: [Row], sign: Int64, in db: any Connection) throws {
        let byPeriod = Dictionary(grouping: orders) {
            [$0.integer("seller_id"), $0.integer("changed_ms") / periodMs]
        }
        for (key, own) in byPeriod {
            let fen = own.reduce(Int64(0)) { $0 + Refunds.share(of: $1.integer("deposit"), in: $1) }
            try add(
                [("fen", sign * fen)], to: "market_seller_totals",
                at: [("seller_id", key[0]), ("period_number", key[1])], in: db)
        }
    }

    /// Adds to a row of totals, which it makes if need be. The values are in the table's order.
    private static func add(
        _ amounts: [(String, Int64)], to table: SQL, at key: [(String, Int64)],
        in db: any Connection
    ) throws {
        let sums = SQL.joined(amounts.map { "\(raw: $0) = \(raw: $0) + \($1)" }, by: ", ")
        let row = SQL.joined(key.map { "\(raw: $0) = \($1)" }, by: " AND ")
        guard try db.execute("UPDATE \(table) SET \(sums) WHERE \(row)") == 0 else { return }
        try db.execute("INSERT INTO \(table) VALUES (\(list: (key + amounts).map(\.1)))")
    }
}
