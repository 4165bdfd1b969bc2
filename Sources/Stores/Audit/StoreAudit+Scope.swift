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
        for shard in marks.shards {
            var first = openedAt[shard]
            if case .time(let timeMs) = beginning {
                first = wasSetBack ? 0 : try firstNumber(of: series, on: shard, atMs: timeMs)
            }
            guard let first, first <= series.lastNumber else { continue }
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

    /// A number that all of a shard's rows since a time reach; nil if it has none. O(log² n).
    private func firstNumber(of series: Series, on shard: ShardID, atMs timeMs: UnixMs) throws
        -> UInt64?
    {
        func find(_ numbers: ClosedRange<UInt64>, _ order: String) throws -> (UInt64, UnixMs)? {
            var found: (UInt64, UnixMs)?
            try engine.read(
                "SELECT \(series.key), \(series.time) FROM \(series.table)\(engine.byKey) "
                    + "WHERE \(series.key) >= ? AND \(series.key) <= ? "
                    + "ORDER BY \(series.key) \(order) LIMIT 1",
                [series.value(shard, numbers.lowerBound), series.value(shard, numbers.upperBound)]
            ) { row in found = series.number(row).map { ($0, row.integer(1)) } }
            return found
        }
        guard let (least, leastMs) = try find(0...series.lastNumber, "ASC") else { return nil }
        guard leastMs < timeMs, let (last, _) = try find(0...series.lastNumber, "DESC") else {
            return least
        }
        var (low, high) = (least + 1, last + 1)
        while low < high {
            let middle = low + (high - low) / 2
            if let (number, ms) = try find(middle...(high - 1), "ASC"), ms < timeMs {
                low = max(middle, number) + 1
            } else {
                high = middle
            }
        }
        return low
    }
}
