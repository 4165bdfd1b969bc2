import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes

/// Locks and reads the rows that a batch changes: in one round trip, or in two if it changes orders.
///
/// All writers lock watermarks by shard and then pools by key, so they cannot deadlock on them. A
/// watermark's lock also protects its shard's slices and orders, and a pool's lock its rows in `rains`
/// and `stock`. Those are read after all locks are held, because InnoDB fixes a transaction's snapshot
/// at its first plain read. On a distributed engine, each statement has a snapshot of its own.
///
/// Locking a missing row would lock the gap around it, and two writers that then insert into one gap
/// deadlock. So a row that may be missing is first inserted as a placeholder. No placeholder is
/// ever committed.
final class BatchReader {
    private static let watermarkPlaceholders = SQLTable(.watermarks, .replace, keepsValues: true)
    private static let poolPlaceholders = SQLTable(.pools, .replace, keepsValues: true)
    /// Every number of a pool's placeholder is -1.
    private static let isRealPool = "control_version >= 0"

    private let engine: any SQLEngine
    private let books: BatchBooks
    private var marks = WatermarkTable()
    private var pools: [PoolKey: PoolRow] = [:]
    /// Pools that get a placeholder if they are missing, although the batch does not create them.
    private var expected: [PoolKey] = []
    /// The secret seeds of the rains that may close.
    private(set) var seeds: [PoolKey: String] = [:]

    init(_ engine: any SQLEngine, into books: BatchBooks) {
        self.engine = engine
        self.books = books
    }

    /// - Throws: `WatermarkRefusal` unless the store is exactly where the batch starts, and
    ///   `StoreError` if the writer is fenced.
    func read(_ batch: EntryBatch, from writer: StoreFence.Writer?) throws {
        let orders = books.begin(batch)
        let needs = books.needs(of: batch).sorted()
        try lockWatermarks(batch.ranges)
        try lockPools(needs.pools, opening: Self.definitions(in: batch))
        var (isFenced, isRenounced) = (false, false)
        if let writer {
            try StoreFence.check(writer, engine) { isFenced = true }
            try StoreFence.check(generation: writer.generation(), engine) { isRenounced = true }
        }
        try readCorrections(needs.pools)
        try readSeeds(
            batch.rare.compactMap { other in
                if case .poolClosed(let key) = other.entry { key } else { nil }
            })
        try readNames(needs.names)
        try readSlices(needs.slices)
        try readOrders(orders)
        try engine.flush()
        if isRenounced { throw StoreError.renouncedServer }
        if isFenced { throw StoreError.writerForgotten }
        for range in batch.ranges { try WatermarkRule.check(range, store: marks[range.shard]) }
        for key in needs.pools { if let row = pools[key] { books.take(row) } }
        for key in expected where pools[key] == nil {
            try engine.queue("DELETE FROM pools WHERE `key` = ?", [.key(key)])
        }
        guard !books.orders.isEmpty else { return }
        let known = Set(needs.slices)
        try readSlices(books.needs(of: batch).sorted().slices.filter { !known.contains($0) })
        try engine.flush()
    }

    /// The same for the pools and slices of a snapshot that stands for a range of entries.
    func read(_ checkpoint: PoolCheckpoint, for range: ShardRange) throws {
        let definitions = checkpoint.homes.map(\.definition) + checkpoint.slices.map(\.definition)
        let keys = Array(Set(definitions.map { PoolKey.of($0.kind.family, $0.name) }))
        try lockWatermarks([range])
        try lockPools(keys, opening: definitions)
        try readCorrections(keys)
        try readSeeds(keys)
        try readSlices(checkpoint.slices.map(\.key).sorted { $0.pool.rawValue < $1.pool.rawValue })
        try engine.flush()
        try WatermarkRule.check(range, store: marks[range.shard])
        for row in pools.values { books.take(row) }
    }

    private static func definitions(in batch: EntryBatch) -> [PoolDefinition] {
        batch.rare.compactMap { other in
            switch other.entry {
            case .poolCreated(let definition, _), .sliceOpened(let definition, _, _): definition
            default: nil
            }
        }
    }

    private func lockWatermarks(_ ranges: [ShardRange]) throws {
        let shards = ranges.map { Int64($0.shard) }.sorted()
        if engine.locksRows, ranges.contains(where: { $0.from == .origin }) {
            try engine.queueLockOfNewShards()
            try engine.write(Self.watermarkPlaceholders, rows: shards.count) { index, sink in
                sink.put(shards[index])
                sink.put(Int64(Watermark.origin.epoch))
                sink.put(Int64(Watermark.origin.sequence))
                sink.put(Watermark.origin.timeMs)
            }
        }
        try engine.queueRead(
            LedgerReader.selectWatermarks + engine.byKey + " WHERE shard",
            in: shards.map(SQLValue.integer), " ORDER BY shard" + engine.forUpdate
        ) { [self] row in
            let (shard, mark) = try LedgerReader.watermark(row)
            marks[shard] = mark
        }
    }

    private func lockPools(
        _ keys: [PoolKey], opening definitions: @autoclosure () -> [PoolDefinition]
    ) throws {
        // The index orders keys as signed numbers.
        let keys = keys.sorted { Int64(bitPattern: $0.rawValue) < Int64(bitPattern: $1.rawValue) }
        if engine.locksRows, !keys.isEmpty { try insertPlaceholders(keys, definitions()) }
        try engine.queueRead(
            LedgerTables.selectPools + engine.byKey + " WHERE \(Self.isRealPool) AND `key`",
            in: keys.map(SQLValue.key), " ORDER BY `key`" + engine.forUpdate
        ) { [self] row in
            let pool = try LedgerTables.pool(row)
            pools[pool.key] = pool
        }
    }

    /// The insert also locks the rows that exist, so it names all pools to keep the order of locks.
    private func insertPlaceholders(_ keys: [PoolKey], _ definitions: [PoolDefinition]) throws {
        var opened: [PoolKey: (family: String, name: String)] = [:]
        for definition in definitions {
            let family = definition.kind.family
            opened[PoolKey.of(family, definition.name)] =
                (PoolWords.word(family), definition.name.description)
        }
        guard !opened.isEmpty else { return }
        expected = keys.filter { opened[$0] == nil }
        let table = Self.poolPlaceholders
        try engine.write(table, rows: keys.count) { index, sink in
            let key = keys[index]
            sink.put(Int64(bitPattern: key.rawValue))
            // Family and name are a unique index too.
            sink.put(opened[key]?.family ?? "")
            sink.put(opened[key]?.name ?? String(key.rawValue))
            for _ in table.columns.dropFirst(3) { sink.put(-1) }
        }
    }

    /// Completes the rows of SKUs with the values that only the table `stock` has.
    private func readCorrections(_ keys: [PoolKey]) throws {
        try engine.queueRead(
            "SELECT `key`, units, price, hold_ms FROM pools\(engine.byKey) "
                + "JOIN stock ON sku = name WHERE `key`", in: keys.map(SQLValue.key)
        ) { [self] found in
            let key = PoolKey(rawValue: UInt64(bitPattern: found.integer(0)))
            guard var row = pools[key], row.family == .stock else { return }
            row.noteWithdrawals(leaving: found.integer(1))
            // The first control is that of the creation, which has no offer.
            let offer = Offer(priceFen: found.integer(2), holdMs: found.integer(3))
            if row.standing.control.version > 1, offer.isValid {
                row.standing.control.offer = offer
            }
            pools[key] = row
        }
    }

    private func readSeeds(_ keys: [PoolKey]) throws {
        try engine.queueRead(
            "SELECT `key`, seed FROM pool_secrets\(engine.byKey) WHERE `key`",
            in: keys.map(SQLValue.key)
        ) { [self] row in
            seeds[PoolKey(rawValue: UInt64(bitPattern: row.integer(0)))] = row.text(1)
        }
    }

    private func readNames(_ keys: [PoolKey]) throws {
        let isOwed =
            books.makesClaimEvents
            ? OwedMoney.ofRain("pools.name", at: nil, engine.dialect) : "NULL"
        try engine.queueRead(
            "SELECT `key`, family, name, \(isOwed) FROM pools WHERE \(Self.isRealPool) AND `key`",
            in: keys.map(SQLValue.key)
        ) { [books] row in
            guard let name = row.text64(2) else { throw StoreError.badRow("pools") }
            let key = PoolKey(rawValue: UInt64(bitPattern: row.integer(0)))
            books.take(name: key, try PoolWords.family(row.text(1)), name)
            if !row.isNull(3) { books.take(rain: key, isOwed: row.integer(3) == 1) }
        }
    }

    private func readOrders(_ orders: [OrderID]) throws {
        try engine.queueRead(
            LedgerTables.selectOrders + " WHERE order_id",
            in: orders.map { .text(OrderIDText.text($0)) }, " ORDER BY order_id"
        ) { [books] row in
            let found = try LedgerTables.order(row)
            books.take(order: found.record, sku: found.sku)
        }
    }

    /// Takes a statement for each large pool, and one for many small pools, which have one slice.
    ///
    /// - Parameter keys: sorted by pool.
    private func readSlices(_ keys: [SliceKey]) throws {
        func read(_ condition: String, _ value: SQLValue, in list: [SQLValue]) throws {
            try engine.queueRead(
                LedgerTables.selectSlices + engine.byKey + " WHERE " + condition, [value], in: list,
                " ORDER BY pool_key, slice"
            ) { [books] row in books.take(try LedgerTables.slice(row)) }
        }
        var (rest, single) = (keys[...], [UInt32: [SQLValue]]())
        while let first = rest.first {
            let own = rest.prefix { $0.pool == first.pool }
            rest = rest.dropFirst(own.count)
            if own.count == 1 {
                single[first.slice, default: []].append(.key(first.pool))
            } else {
                let slices = own.map { SQLValue.integer(Int64($0.slice)) }
                try read("pool_key = ? AND slice", .key(first.pool), in: slices)
            }
        }
        for (slice, pools) in single.sorted(by: { $0.key < $1.key }) {
            try read("slice = ? AND pool_key", .integer(Int64(slice)), in: pools)
        }
    }
}
