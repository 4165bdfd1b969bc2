import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Which rows of pools an audit reads.
///
/// Once the books have a closing, and the journals no longer reach back to the beginning, it reads
/// the pools that the journals' entries touch, with all their rows. Otherwise it reads everything.
extension AuditPass {
    /// A table whose keys ascend with time on each shard.
    struct Series {
        let table: String
        let key: String
        let time: String

        static let claims = Series(table: "claims", key: "grant_id", time: "granted_at")
        static let orders = Series(table: "orders", key: "order_id", time: "reserved_at")
        static let payments = Series(table: "payments", key: "id", time: "at")
        static let refunds = Series(table: "refunds", key: "id", time: "at")
        static let movements = Series(table: "stock_movements", key: "id", time: "at")

        var isOrders: Bool { key == "order_id" }
        var lastNumber: UInt64 { isOrders ? (1 << 40) - 1 : (1 << 48) - 1 }

        func value(_ shard: ShardID, _ number: UInt64) -> SQLValue {
            isOrders
                ? .text(OrderIDText.text(OrderID(shard: shard, number: number)))
                : .integer(EntryID.of(shard: shard, sequence: number))
        }

        func number(_ row: any SQLRow) -> UInt64? {
            guard isOrders else { return EntryID.sequence(of: row.integer(0)) }
            return OrderIDText.parse(row.text(0)).map { $0.rawValue & lastNumber }
        }
    }

    /// Where the rows begin that are read of a series.
    enum Beginning {
        case everything
        case time(UnixMs)
        /// At each shard's first entry in the journals.
        case journals
    }

    /// A slice's clock may be this far behind that of its pool's home.
    private static let skewMs: Int64 = 3_600_000

    /// True if only the `touched` pools are read. Valid after the main pass.
    var isScoped: Bool { closing != nil && !isComplete }

    /// The journals begin after this time, unless they are kept for longer than by default.
    var recentMs: UnixMs? { closing.map { $0.beforeMs - 7 * 86_400_000 } }

    /// Completes `touched` with the SKUs of orders that the journals change and did not reserve.
    func findTouchedPools() throws {
        touched.formUnion(fold.pools.map(\.key))
        touched.formUnion(stored.keys)
        guard isScoped else { return }
        func note(_ row: any SQLRow) { touched.insert(PoolKey.of(.stock, bytes: row.bytes(1))) }
        try read(.movements, "t.sku", from: .journals, note)
        for series in [Series.payments, .refunds] {
            try read(series, "o.sku", joiningOrders: true, from: .journals, note)
        }
    }

    /// The keys of the touched pools, in order.
    var touchedKeys: [SQLValue] {
        touched.map(\.rawValue).sorted().map { .key(PoolKey(rawValue: $0)) }
    }

    /// Where the rows of a family's touched pools begin.
    func beginning(of family: PoolFamily) -> Beginning? {
        guard isScoped else { return .everything }
        return oldestMs[family].map { .time($0 - Self.skewMs) }
    }

    /// Reads a series in pages. The table is `t`, and the key is the first column.
    ///
    /// - Parameter beginning: nil to read nothing.
    func read(
        _ series: Series, _ columns: String, joiningOrders: Bool = false,
        from beginning: Beginning?,
        _ row: (any SQLRow) throws -> Void
    ) throws {
        guard let beginning else { return }
        let key = "t.\(series.key)"
        var query = PagedQuery(
            select: "SELECT \(key), \(columns) FROM \(series.table) t\(engine.byKey)"
                + (joiningOrders ? " LEFT JOIN orders o ON o.order_id = t.order_id" : ""),
            key: [(key, series.isOrders)])
        if case .everything = beginning { return try engine.read(query, row) }
        // Once a shard's time was set back, old rows may follow young ones.
        let wasSetBack = try StoredTimes(engine)[.setBack] != nil
        var parts = try numbers(of: series)
        if case .time(let timeMs) = beginning {
            if !wasSetBack { parts = try narrow(parts, of: series, fromMs: timeMs) }
        } else {
            parts = parts.map { shard, numbers in
                (shard, numbers.clamped(to: Int64(clamping: openedAt[shard] ?? .max)..<Int64.max))
            }
        }
        for (shard, numbers) in parts where !numbers.isEmpty {
            let first = UInt64(numbers.lowerBound)
            query.from = ("\(key) >= ?", [series.value(shard, first)])
            query.condition = ("\(key) <= ?", [series.value(shard, series.lastNumber)])
            try engine.read(query, row)
        }
    }

    /// Calls `body` with pages of the ids of a SKU's orders. O(the SKU's movements).
    func readOrderIDs(of sku: String, _ body: ([SQLValue]) throws -> Void) throws {
        var ids: [SQLValue] = []
        let query = PagedQuery(
            select: "SELECT at, id, movement, order_id FROM stock_movements"
                + engine.using(index: "stock_movements_by_sku"),
            key: [("at", false), ("id", false)], condition: ("sku = ?", [.text(sku)]))
        try engine.read(query) { row in
            if row.text(2) == "reserved" { ids.append(.text(row.text(3))) }
        } afterPage: {
            try body(exchange(&ids, with: []))
            return true
        }
    }

    private typealias ShardNumbers = (shard: ShardID, numbers: Range<Int64>)

    /// The numbers up to the last row of each shard that has rows.
    private func numbers(of series: Series) throws -> [ShardNumbers] {
        let all: [ShardNumbers] = marks.shards.map { ($0, 0..<(Int64(series.lastNumber) + 1)) }
        return try zip(all, find(series, in: all, "DESC")).compactMap { part, last in
            last.map { (part.shard, 0..<($0.key + 1)) }
        }
    }

    /// Leaves out the rows before a time. O(log n) round trips.
    private func narrow(_ parts: [ShardNumbers], of series: Series, fromMs: UnixMs) throws
        -> [ShardNumbers]
    {
        let firsts = try Bisection.firstKeys(in: parts.map(\.numbers), atMs: fromMs) { probes in
            try find(series, in: probes.map { (parts[$0.index].shard, $0.keys) }, "ASC")
        }
        return zip(parts, firsts).map { ($0.shard, $1..<$0.numbers.upperBound) }
    }

    /// The first row of each part in this order. A malformed key counts as the highest number.
    private func find(_ series: Series, in parts: [ShardNumbers], _ order: String) throws -> [(
        key: Int64, timeMs: UnixMs
    )?] {
        let bounds = parts.map { shard, numbers in
            [numbers.lowerBound, numbers.upperBound - 1].map { series.value(shard, UInt64($0)) }
        }
        return try engine.read(
            "SELECT \(series.key), \(series.time) FROM \(series.table)\(engine.byKey) "
                + "WHERE \(series.key) >= ? AND \(series.key) <= ? "
                + "ORDER BY \(series.key) \(order) LIMIT 1", each: bounds
        ) { (key: Int64(series.number($0) ?? series.lastNumber), timeMs: $0.integer(1)) }.map(
            \.first)
    }
}
