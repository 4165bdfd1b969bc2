import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes

/// How the rows of `StoreTable.ledger` are written and read. Values are in the declared order.
package enum LedgerTables {
    // A new row is rejected if another writer was first. A row that was read and locked is replaced.
    static let newSlices = SQLTable(.slices, .refuse)
    static let slices = SQLTable(.slices, .replace)
    static let newOrders = SQLTable(.orders, .refuse, omitting: ["note"])
    static let newNotedOrders = SQLTable(.orders, .refuse)
    // An order's request, its user's text and its note never change.
    static let orders = SQLTable(
        .orders, .replace, omitting: ["request_hash", "user_text", "note"])
    // SQLite rewrites the index of each column that is set, even to the same value.
    static let changedOrders = SQLTable(
        .orders, .replace, omitting: ["request_hash", "user_text", "note"],
        changing: orders.changing.filter { !["sku", "user", "reserved_at"].contains($0) })
    static let watermarks = SQLTable(.watermarks, .replace)
    static let cursors = SQLTable(.cursors, .replace)
    private static let cartLines = SQLTable(.cartLines, .refuse)
    private static let cartDues = SQLTable(.cartDues, .refuse)
    static let payments = SQLTable(.payments, .refuse, omitting: ["settled_fen"])
    static let refunds = SQLTable(.refunds, .refuse)
    static let owedRefunds = SQLTable(OwedMoney.refunds, .replace)
    static let movements = SQLTable(.stockMovements, .refuse)
    static let outbox = SQLTable(.outbox, .refuse, omitting: ["source"])
    static let outboxWithSource = SQLTable(.outbox, .refuse)

    // Only SQLite has these tables.
    static let insertArchivedSlice =
        "INSERT OR IGNORE \(StoreTable.archivedSlices.into) VALUES (?, ?)"
    /// To be followed by values or a query.
    static let insertArchivedClaims = "INSERT OR IGNORE \(StoreTable.archivedClaims.into)"

    /// The claims table without the columns that a batch leaves null throughout: a column costs both
    /// sides as much when it is null.
    static func claims(hasRequests: Bool, hasTexts: Bool, hasInstallation: Bool) -> SQLTable {
        claimTables[(hasRequests ? 1 : 0) + (hasTexts ? 2 : 0) + (hasInstallation ? 4 : 0)]
    }

    private static let claimTables = (0..<8).map { (present: Int) in
        let omitted = ["request_hash", "user_text", "installation"].enumerated()
            .filter { present & (1 << $0.offset) == 0 }
        return SQLTable(.claims, .refuse, omitting: omitted.map(\.element))
    }

    // MARK: Reading

    package static let selectPools = StoreTable.pools.select
    package static let selectSlices = StoreTable.slices.select
    package static let selectOrders =
        "SELECT \(quotedList(StoreTable.orders.storedColumns)), cart, line_count, due "
        + "FROM orders LEFT JOIN cart_lines USING (order_id) LEFT JOIN cart_dues USING (order_id)"
    package static let selectEvents =
        "SELECT entry_id, type, subject, time, data, `source` FROM outbox"

    /// The pool of a row of `selectPools`.
    package static func pool(_ row: any SQLRow) throws -> PoolRow {
        guard let name = row.text64(2), let version = UInt32(exactly: row.integer(4)),
            let limit = UInt32(exactly: row.integer(7)),
            let highest = UInt32(exactly: row.integer(8)), let actor = row.text64(14)
        else { throw StoreError.badRow("pools: \(row.text(2))") }
        let control = PoolControl(
            version: version,
            terms: PoolTerms(opensMs: row.integer(5), closesMs: row.integer(6), limit: limit),
            paused: row.integer(9) != 0, closing: row.integer(10) != 0)
        var treasury = TreasuryBooks()
        treasury.funded = row.integer(15)
        treasury.leased = row.integer(16)
        treasury.takenBack = row.integer(17)
        treasury.leases = row.integer(18)
        treasury.takeBacks = row.integer(19)
        return PoolRow(
            key: PoolKey(rawValue: UInt64(bitPattern: row.integer(0))),
            family: try PoolWords.family(row.text(1)), name: name, created: row.integer(3) != 0,
            standing: PoolStanding(
                control: control, closed: row.integer(11) != 0, createdMs: row.integer(12),
                closedMs: row.integer(13), createdBy: actor, highestLimit: highest),
            treasury: treasury)
    }

    /// The slice of a row of `selectSlices`.
    package static func slice(_ row: any SQLRow) throws -> SliceRow {
        guard let number = UInt32(exactly: row.integer(1)),
            let shard = ShardID(exactly: row.integer(2)),
            let credits = UInt32(exactly: row.integer(4)),
            let returns = UInt32(exactly: row.integer(6))
        else { throw StoreError.badRow("slices of shard \(row.integer(2))") }
        var books = SliceBooks()
        books.credited = row.integer(3)
        books.credits = credits
        books.returned = row.integer(5)
        books.returns = returns
        books.granted = row.integer(7)
        books.grantedFen = row.integer(8)
        books.pending = row.integer(9)
        books.sold = row.integer(10)
        books.quarantined = row.integer(11)
        books.sealed = row.integer(12) != 0
        books.retired = row.integer(13)
        books.lost = row.integer(14) != 0
        let pool = PoolKey(rawValue: UInt64(bitPattern: row.integer(0)))
        return SliceRow(key: SliceKey(pool: pool, slice: number), shard: shard, books: books)
    }

    /// The order of a row of `selectOrders`, and its SKU's name.
    ///
    /// - Parameter hasCart: false for a row with only the columns of `orders`.
    package static func order(_ row: any SQLRow, hasCart: Bool = true) throws -> (
        record: OrderRecord, sku: Text64
    ) {
        let id = row.text(0)
        guard let order = OrderIDText.parse(id), let sku = row.text64(1),
            let slice = UInt32(exactly: row.integer(2)), let user = row.user(3),
            let quantity = UInt32(exactly: row.integer(4)),
            let state = OrderState(word: row.text(6)),
            let payment = row.text64(11), let restocked = UInt32(exactly: row.integer(14))
        else { throw StoreError.badRow("order \(id)") }
        let record = OrderRecord(
            order: order, pool: PoolKey.of(.stock, sku), slice: slice, user: user,
            quantity: quantity, priceFen: row.integer(5), state: state,
            reservedMs: row.integer(7), expiresMs: row.integer(8), paidMs: row.integer(9),
            endedMs: row.integer(10), payment: payment, paidFen: row.integer(12),
            refundedFen: row.integer(13), restocked: restocked,
            requestHash: UInt64(bitPattern: row.integerOrNil(15) ?? 0),
            userText: row.textOrNil(16), line: hasCart ? try line(of: order, row, at: 18) : nil,
            dueFen: hasCart ? row.integerOrNil(20) : nil)
        return (record, sku)
    }

    /// - Parameter column: that of `cart`, which `line_count` follows.
    package static func line(of order: OrderID, _ row: any SQLRow, at column: Int) throws
        -> CartLine?
    {
        guard let count = row.integerOrNil(column + 1) else { return nil }
        guard let cart = OrderIDText.parse(row.text(column)),
            let line = CartLine(order.rawValue &- cart.rawValue, of: count)
        else { throw StoreError.badRow("cart_lines, order \(OrderIDText.text(order))") }
        return line
    }

    /// The same with the order's note.
    package static func storedOrder(_ row: any SQLRow, hasCart: Bool = true) throws -> StoredOrder {
        let (record, sku) = try order(row, hasCart: hasCart)
        var stored = StoredOrder(record: record, sku: sku)
        stored.note = row.textOrNil(17)
        return stored
    }

    /// The event of a row of `selectEvents`.
    package static func event(_ row: any SQLRow) throws -> EventRow {
        guard let subject = row.text64(2) else {
            throw StoreError.badRow("event \(row.integer(0))")
        }
        return EventRow(
            id: row.integer(0), type: row.text(1), subject: subject, timeMs: row.integer(3),
            data: row.text(4), source: row.textOrNil(5))
    }

    // MARK: Writing

    static func put(_ row: PoolRow, _ sink: any SQLSink) {
        let control = row.standing.control
        sink.put(Int64(bitPattern: row.key.rawValue))
        sink.put(PoolWords.word(row.family))
        sink.put(row.name)
        sink.put(row.created ? 1 : 0)
        sink.put(Int64(control.version))
        sink.put(control.terms.opensMs)
        sink.put(control.terms.closesMs)
        sink.put(Int64(control.terms.limit))
        sink.put(Int64(row.standing.highestLimit))
        sink.put(control.paused ? 1 : 0)
        sink.put(control.closing ? 1 : 0)
        sink.put(row.standing.closed ? 1 : 0)
        sink.put(row.standing.createdMs)
        sink.put(row.standing.closedMs)
        sink.put(row.standing.createdBy)
        sink.put(row.treasury.funded)
        sink.put(row.treasury.leased)
        sink.put(row.treasury.takenBack)
        sink.put(row.treasury.leases)
        sink.put(row.treasury.takeBacks)
    }

    static func put(_ row: SliceRow, _ sink: any SQLSink) {
        sink.put(Int64(bitPattern: row.key.pool.rawValue))
        sink.put(Int64(row.key.slice))
        sink.put(Int64(row.shard))
        sink.put(row.books.credited)
        sink.put(Int64(row.books.credits))
        sink.put(row.books.returned)
        sink.put(Int64(row.books.returns))
        sink.put(row.books.granted)
        sink.put(row.books.grantedFen)
        sink.put(row.books.pending)
        sink.put(row.books.sold)
        sink.put(row.books.quarantined)
        sink.put(row.books.sealed ? 1 : 0)
        sink.put(row.books.retired)
        sink.put(row.books.lost ? 1 : 0)
    }

    static func put(_ record: OrderRecord, sku: Text64, _ sink: any SQLSink) {
        sink.put(OrderIDText.text(record.order))
        sink.put(sku)
        sink.put(Int64(record.slice))
        sink.put(user: record.user)
        sink.put(Int64(record.quantity))
        sink.put(record.priceFen)
        sink.put(record.state.word)
        sink.put(record.reservedMs)
        sink.put(record.expiresMs)
        sink.put(orNull: record.paidMs)
        sink.put(orNull: record.endedMs)
        sink.put(orNull: record.payment)
        sink.put(record.paidFen)
        sink.put(record.refundedFen)
        sink.put(Int64(record.restocked))
    }

    /// Writes the rows of those new orders that are in a cart.
    static func writeLines(of orders: some Sequence<OrderRecord>, to engine: any SQLEngine) throws {
        let lines = orders.compactMap { record in
            record.cart.map { (order: record.order, cart: $0, dueFen: record.dueFen) }
        }
        try engine.write(cartLines, rows: lines.count) { index, sink in
            sink.put(OrderIDText.text(lines[index].order))
            sink.put(OrderIDText.text(lines[index].cart.id))
            sink.put(Int64(lines[index].cart.count))
        }
        let dues = lines.compactMap { line in line.dueFen.map { (order: line.order, fen: $0) } }
        try engine.write(cartDues, rows: dues.count) { index, sink in
            sink.put(OrderIDText.text(dues[index].order))
            sink.put(dues[index].fen)
        }
    }

}
