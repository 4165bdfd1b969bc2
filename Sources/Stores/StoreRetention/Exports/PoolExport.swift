import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Moves the rows of pools that closed before the retention and have left the nodes' memory.
///
/// A pool's own rows go last, once none of its claims, orders or movements is left. Its record in
/// `retired_rains` stays, so its name is never used again.
final class PoolExport {
    private struct Pool {
        let key: Int64
        /// Refunds may have changed its totals since its record, so its own rows stay.
        let isRestocked: Bool
        var hasRows = false
    }

    /// Limits the memory of one pass over the rows.
    private static let poolsAtOnce = 500_000
    /// A slice's clock may be this far ahead of that of its pool's home.
    private static let skewMs: Int64 = 3_600_000

    private let export: PeriodExport
    private let engine: any SQLEngine
    /// Rows from this time on belong to no pool that is exported.
    private let scanUntilMs: UnixMs
    private var rains: [String: Pool] = [:]
    private var sales: [String: Pool] = [:]
    private var shards: Set<ShardID> = []

    init(_ export: PeriodExport) throws {
        self.export = export
        engine = export.engine
        // Once a shard's time was set back, old rows may follow young ones.
        let wasSetBack = try StoredTimes(export.engine)[.setBack] != nil
        scanUntilMs = wasSetBack ? .max : export.beforeMs + Self.skewMs
    }

    func run() throws {
        var next: Int64? = .min
        while next != nil {
            (rains, sales, shards) = ([:], [:], [])
            while let first = next, rains.count + sales.count < Self.poolsAtOnce {
                try export.keepLease()
                next = try engine.transaction(.snapshot) { try findPools(from: first) }
            }
            if !rains.isEmpty { try moveClaims() }
            if !sales.isEmpty {
                try moveOrders()
                try moveMovements()
            }
            try movePools(rains, table: "rains", by: "pool")
            try movePools(sales, table: "stock", by: "sku")
        }
    }

    // MARK: Which pools

    /// Looks at one page of pools, and returns the key at which the next one begins.
    private func findPools(from first: Int64) throws -> Int64? {
        let keys = try engine.integers(
            "SELECT `key` FROM pools WHERE `key` >= ? ORDER BY `key` LIMIT 4096", [.integer(first)])
        guard let last = keys.last else { return nil }
        let old = "WHERE p.`key` >= ? AND p.`key` <= ? AND p.closed = 1 AND p.closed_at < ?"
        let values: [SQLValue] = [.integer(first), .integer(last), .integer(export.beforeMs)]
        let marks = try LedgerReader(engine: engine).watermarks()
        var settled: [Int64: [ShardID]] = [:]
        var restocked: Set<Int64> = []
        // An operator's decision about a lost slice would need the pool's rows.
        try engine.read(
            "SELECT p.`key`, p.closed_at, s.shard, s.quarantined + s.retired "
                + "FROM pools p JOIN slices s ON s.pool_key = p.`key` "
                + "\(old) AND s.sealed = 1 AND s.lost = 0", values
        ) { row in
            let shard = ShardID(clamping: row.integer(2))
            let end = export.ends[shard]
            guard end.timeMs > row.integer(1) || end.sequence == marks[shard].sequence else {
                return
            }
            settled[row.integer(0), default: []].append(shard)
            if row.integer(3) != 0 { restocked.insert(row.integer(0)) }
        }
        try engine.read(
            """
            SELECT p.`key`, p.family, p.name,
                (SELECT max(t.entry_id) FROM retired_rains t WHERE t.pool_key = p.`key`),
                CASE p.family WHEN 'rain' THEN (SELECT r.slices FROM rains r WHERE r.pool = p.name)
                    ELSE (SELECT k.slices FROM stock k WHERE k.sku = p.name) END
            FROM pools p \(old)
            """, values
        ) { row in
            guard let retirement = row.integerOrNil(3), isInPeriod(retirement),
                let slices = settled[row.integer(0)], slices.count == row.integer(4)
            else { return }
            shards.formUnion(slices + [EntryID.shard(of: retirement)])
            let pool = Pool(key: row.integer(0), isRestocked: restocked.contains(row.integer(0)))
            switch try PoolWords.family(row.text(1)) {
            case .rain: rains[row.text(2)] = pool
            case .stock: sales[row.text(2)] = pool
            }
        }
        return last == .max ? nil : last + 1
    }

    private func isInPeriod(_ entry: Int64) -> Bool {
        EntryID.sequence(of: entry) <= export.ends[EntryID.shard(of: entry)].sequence
    }

    private func isOld(_ row: TableRows.Row, key: String = "id", time: String = "at") -> Bool {
        isInPeriod(row.integer(key)) && row.integer(time) < export.beforeMs
    }

    // MARK: Their rows

    private func moveClaims() throws {
        let index = ClaimUserIndex(engine)
        var unread: [ShardID: Int64] = [:]
        for tables in [QueueTables.groups, .sinks] {
            for entry in try engine.integers(tables.selectFirstUnreadWin, []) {
                let shard = EntryID.shard(of: entry)
                unread[shard] = min(entry, unread[shard] ?? .max)
            }
        }
        // A consumer group or a sink that takes wins reads them from these rows.
        func mayGo(_ claim: TableRows.Row) -> Bool {
            let id = claim.integer("grant_id")
            return id < unread[EntryID.shard(of: id)] ?? .max
                && isOld(claim, key: "grant_id", time: "granted_at")
        }
        try scan("claims", key: "grant_id", pool: "pool", time: "granted_at", of: rains) { keys in
            try export.move {
                let claims = try TableRows("claims", keys, engine)
                return [claims.filter(mayGo)]
            } alongside: {
                try index.remove($0)
            }
            for name in try remaining("pool", "claims", keys) { rains[name]?.hasRows = true }
        }
        guard !engine.indexesUsers else { return }
        for shard in shards.sorted() { try pruneArchiveIndex(of: shard) }
    }

    private func moveMovements() throws {
        let table = "stock_movements"
        try scan(table, key: "id", pool: "sku", time: "at", of: sales) { keys in
            try export.move { [try TableRows(table, keys, engine).filter { isOld($0) }] }
            for name in try remaining("sku", table, keys) { sales[name]?.hasRows = true }
        }
    }

    private func moveOrders() throws {
        try scan("orders", key: "order_id", pool: "sku", time: "reserved_at", of: sales) { keys in
            try export.move {
                try finishedOrders(keys)
            } alongside: {
                try delete(from: OwedMoney.refunds, by: "order_id", with: $0, of: "orders")
            }
            for name in try remaining("sku", "orders", keys) { sales[name]?.hasRows = true }
        }
    }

    /// An order leaves together with its payments and refunds, which tell retries from new requests.
    private func finishedOrders(_ keys: SQLChoice) throws -> [TableRows] {
        let orders = try TableRows("orders", keys, engine)
        let payments = try TableRows("payments", keys, engine)
        let refunds = try TableRows("refunds", keys, engine)
        let purchases = try TableRows("purchases", keys, engine)
        let lines = try TableRows("cart_lines", keys, engine)
        let dues = try TableRows("cart_dues", keys, engine)
        var reasons = orders.rows.filter {
            $0.text("state") == "reserved"
                || max($0.integer("reserved_at"), $0.integer("ended_at")) >= export.beforeMs
        }
        reasons += payments.rows.filter { !isOld($0) || $0.text("outcome") == "refund_due" }
        reasons += refunds.rows.filter { !isOld($0) }
        let staying = Set(reasons.map { $0.text("order_id") })
        return [orders, payments, refunds, purchases, lines, dues].map { table in
            table.filter { !staying.contains($0.text("order_id")) }
        }
    }

    private func movePools(_ pools: [String: Pool], table: String, by column: String) throws {
        let empty = pools.filter { !$0.value.hasRows && !$0.value.isRestocked }
            .sorted { $0.key < $1.key }
        for first in stride(from: 0, to: empty.count, by: 128) {
            let some = empty[first...].prefix(128)
            let keys = some.map { SQLValue.integer($0.value.key) }
            let names = SQLChoice("name", some.map { .text($0.key) })
            try export.move {
                [
                    try TableRows(table, SQLChoice(column, some.map { .text($0.key) }), engine),
                    try TableRows("pools", SQLChoice("key", keys), engine),
                    try TableRows("slices", SQLChoice("pool_key", keys), engine),
                    try TableRows(
                        "pool_titles", where: "family = ? AND \(names.sql)",
                        [.text(table)] + names.values, engine),
                ]
            } alongside: {
                try delete(from: OwedMoney.rains, by: "pool", with: $0, of: "rains")
            }
        }
    }

    /// Deletes the rows of a table that only adds a column to the rows of `owner`.
    private func delete(
        from table: StoreTable, by key: String, with gone: TableRows, of owner: String
    )
        throws
    {
        guard gone.table.name == owner else { return }
        let keys = SQLChoice(key, gone.rows.map { .text($0.text(key)) })
        try engine.run("DELETE FROM \(table.name) WHERE \(keys.sql)", keys.values)
    }

    // MARK: Scanning

    /// Calls `body` with batches of the keys of these pools' rows. Keys ascend with time on each
    /// shard, so only the old end of the table is read.
    private func scan(
        _ table: String, key: String, pool: String, time: String, of pools: [String: Pool],
        _ body: (SQLChoice) throws -> Void
    ) throws {
        let isOrders = key == "order_id"
        let size = isOrders ? PeriodExport.rowsAtOnce / 4 : PeriodExport.rowsAtOnce
        var keys: [SQLValue] = []
        for shard in shards.sorted() {
            var (after, last) = Self.bounds(of: shard, isOrders: isOrders)
            var oldRows = size
            while oldRows == size {
                try export.keepLease()
                oldRows = 0
                try engine.read(
                    "SELECT \(key), \(pool), \(time) FROM \(table) WHERE \(key) > ? AND \(key) <= ? "
                        + "ORDER BY \(key) LIMIT \(size)", [after, last]
                ) { row in
                    after = isOrders ? .text(row.text(0)) : .integer(row.integer(0))
                    if pools[row.text(1)] != nil { keys.append(after) }
                    if row.integer(2) < scanUntilMs { oldRows += 1 }
                }
                guard keys.count >= size else { continue }
                try body(SQLChoice(key, Array(keys.prefix(size))))
                keys.removeFirst(size)
            }
        }
        if !keys.isEmpty { try body(SQLChoice(key, keys)) }
    }

    /// A value below the shard's first key, and its last key.
    private static func bounds(of shard: ShardID, isOrders: Bool) -> (SQLValue, SQLValue) {
        let entries = EntryID.all(of: shard)
        guard isOrders else { return (.integer(entries.lowerBound), .integer(entries.upperBound)) }
        let before = OrderID(rawValue: OrderID(shard: shard, number: 0).rawValue - 1)
        let last = OrderID(shard: shard, number: (1 << 40) - 1)
        return (.text(OrderIDText.text(before)), .text(OrderIDText.text(last)))
    }

    /// The pools of those rows that are still in the store.
    private func remaining(_ pool: String, _ table: String, _ keys: SQLChoice) throws -> [String] {
        var names: [String] = []
        try engine.read("SELECT \(pool) FROM \(table) WHERE \(keys.sql)", keys.values) {
            names.append($0.text(0))
        }
        return names
    }

    /// Deletes SQLite's index of archived slices where its claims are gone.
    private func pruneArchiveIndex(of shard: ShardID) throws {
        let all = EntryID.all(of: shard)
        let young = try engine.integers(
            "SELECT grant_id FROM claims WHERE grant_id > ? AND grant_id <= ? AND granted_at >= ? "
                + "ORDER BY grant_id LIMIT 1",
            [.integer(all.lowerBound), .integer(all.upperBound), .integer(scanUntilMs)])
        let slices = try engine.integers(
            """
            SELECT first_id FROM archived_slices s WHERE first_id >= ? AND first_id <= ?
            AND NOT EXISTS (
                SELECT 1 FROM archived_claims a CROSS JOIN claims c ON c.grant_id = a.grant_id
                WHERE a.first_id = s.first_id)
            """, [.integer(all.lowerBound), .integer(young.first ?? all.upperBound)])
        var rest = slices[...]
        while !rest.isEmpty {
            let some = SQLChoice("first_id", rest.prefix(256).map(SQLValue.integer))
            try export.keepLease()
            try engine.yieldingTransaction {
                let deleted = try engine.run(
                    """
                    DELETE FROM archived_claims WHERE (first_id, user, grant_id) IN (
                        SELECT first_id, user, grant_id FROM archived_claims WHERE \(some.sql)
                        LIMIT 4096)
                    """, some.values)
                guard deleted < 4_096 else { return }
                try engine.run("DELETE FROM archived_slices WHERE \(some.sql)", some.values)
                rest = rest.dropFirst(256)
            }
        }
    }
}
