import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import MySQLClient

/// Writes a batch's pools: their rows in `pools`, what finance reads of them in `rains` and `stock`,
/// and their seeds. The number of statements does not depend on the number of pools.
struct PoolWriter {
    private typealias Work = BatchBooks.PoolWork

    private static let newPools = SQLTable(.pools, .refuse)
    private static let pools = SQLTable(.pools, .replace)
    private static let secrets = SQLTable(.poolSecrets, .refuse)
    private static let newRains = SQLTable(.rains, .refuse)
    /// The previous release may have left a row behind that it does not know of.
    private static let owedRains = SQLTable(OwedMoney.rains, .replace)
    private static let newStock = SQLTable(.stock, .refuse)

    // A row in `pools` has its row in these tables, so these writers never insert. They put blanks
    // for the definition, which only a new pool has.
    private static let terms = [
        "user_limit", "opens_at", "closes_at", "state", "created_at", "created_by", "closed_at",
    ]
    private static let rains = SQLTable(.rains, .replace, changing: terms)
    private static let revealedRains = SQLTable(.rains, .replace, changing: terms + ["seed"])
    /// By `knownValues`.
    private static let stock = [
        [], ["units"], ["price", "hold_ms"], ["units", "price", "hold_ms"],
    ]
    .map { (known: [String]) in SQLTable(.stock, .replace, changing: terms + known) }

    let engine: any SQLEngine
    /// The rows of `pool_secrets` of the rains that the batch closes.
    let seeds: [PoolKey: String]

    func write(_ all: [BatchBooks.PoolWork]) throws {
        let new = all.filter { $0.before == nil }
        // Where rows are locked, a new pool replaces its placeholder.
        try write(engine.locksRows ? Self.pools : Self.newPools, new) {
            LedgerTables.put($0.row, $1)
        }
        let newRains = new.filter { $0.row.family == .rain }
        try write(Self.newRains, newRains, putRain)
        try write(Self.owedRains, newRains) { rain, sink in
            sink.put(rain.row.name)
            sink.put(rain.definition?.funder == nil ? 1 : 0)
        }
        try write(Self.secrets, newRains.filter { !$0.isClosedNow }) { rain, sink in
            sink.put(Int64(bitPattern: rain.row.key.rawValue))
            sink.put(orNull: rain.definition?.seed.hex)
        }
        try write(Self.newStock, new.filter { $0.row.family == .stock }, putStock)

        let changed = all.filter { $0.before != nil && $0.isChanged }
        try write(Self.pools, changed) { LedgerTables.put($0.row, $1) }
        let rains = changed.filter { $0.row.family == .rain && $0.areTermsChanged }
        let revealed = rains.filter { seed(of: $0) != nil }
        try write(Self.rains, rains.filter { seed(of: $0) == nil }, putRain)
        try write(Self.revealedRains, revealed, putRain)
        try deleteSecrets(revealed.map { .key($0.row.key) })
        let stock = changed.filter { $0.row.family == .stock && $0.areTermsChanged }
        for (known, table) in Self.stock.enumerated() {
            try write(table, stock.filter { knownValues(of: $0.row) == known }, putStock)
        }
    }

    private func write(_ table: SQLTable, _ pools: [Work], _ put: (Work, any SQLSink) -> Void)
        throws
    {
        try engine.write(table, rows: pools.count) { put(pools[$0], $1) }
    }

    /// Nil unless the batch closes the rain, which publishes its seed.
    private func seed(of rain: Work) -> String? {
        rain.isClosedNow ? rain.definition?.seed.hex ?? seeds[rain.row.key] : nil
    }

    /// Bit 0 is for the units: refills count once the pool's creation is known. Bit 1 is for an offer.
    private func knownValues(of sku: PoolRow) -> Int {
        (sku.created ? 1 : 0) + (sku.standing.control.offer == nil ? 0 : 2)
    }

    private func deleteSecrets(_ keys: [SQLValue]) throws {
        let isInnoDB = (engine as? MySQLEngine)?.flavor.isDistributed == false
        for start in stride(from: 0, to: keys.count, by: 256) {
            let some = Array(keys[start...].prefix(256))
            guard isInnoDB else {
                let choice = SQLChoice("key", some)
                try engine.queue("DELETE FROM pool_secrets WHERE \(choice.sql)", choice.values)
                continue
            }
            // For a list, InnoDB reads a small table whole, even with a forced index, and so waits
            // for the rows of other writers. A join looks up each key.
            let list = some.map { _ in "SELECT ? AS n" }.joined(separator: " UNION ALL ")
            try engine.queue(
                "DELETE s FROM (\(list)) k STRAIGHT_JOIN pool_secrets s\(engine.byKey) "
                    + "ON s.`key` = k.n", some)
        }
    }

    // MARK: Rows, in the order of their columns

    private func putRain(_ rain: Work, _ sink: any SQLSink) {
        let definition = rain.definition
        sink.put(rain.row.name)
        sink.put(definition.map { PoolWords.word($0.kind) } ?? "")
        sink.put(definition?.units ?? 0)
        sink.put(definition?.amountFen ?? 0)
        sink.put(definition?.minFen ?? 0)
        sink.put(definition?.maxFen ?? 0)
        putTerms(rain, sink)
        sink.put(definition?.commitment.hex ?? "")
        sink.put(orNull: seed(of: rain))
        putLife(rain.row, sink)
    }

    private func putStock(_ sku: Work, _ sink: any SQLSink) {
        let offer = sku.row.standing.control.offer
        sink.put(sku.row.name)
        sink.put(sku.row.created ? sku.row.treasury.units : sku.definition?.units ?? 0)
        sink.put(offer?.priceFen ?? sku.definition?.amountFen ?? 0)
        sink.put(offer?.holdMs ?? sku.definition?.holdMs ?? 0)
        putTerms(sku, sink)
        putLife(sku.row, sink)
    }

    /// From `user_limit` to `regions`.
    private func putTerms(_ pool: Work, _ sink: any SQLSink) {
        let (terms, regions) = (pool.row.standing.control.terms, pool.definition?.regions ?? [])
        sink.put(Int64(terms.limit))
        sink.put(orNull: terms.opensMs)
        sink.put(orNull: terms.closesMs)
        sink.put(pool.row.standing.word)
        sink.put(pool.definition.map { PoolWords.word($0.durability) } ?? "")
        sink.put(Int64(pool.definition?.slices ?? 0))
        if regions.isEmpty { sink.putNull() } else { sink.put(PoolWords.text(regions)) }
    }

    private func putLife(_ row: PoolRow, _ sink: any SQLSink) {
        sink.put(orNull: row.standing.createdMs)
        sink.put(orNull: row.standing.createdBy)
        sink.put(orNull: row.standing.closedMs)
    }
}
