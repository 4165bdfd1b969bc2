import EdgeLedger
import EdgeMemory
import EdgeStores
import EdgeTypes

/// What can be said of rows that are older than the journals: whether they still come to what the store has
/// added up when it took them.
extension AuditPass {
    /// By pool, one sum for each name of a comparison.
    private struct Sums {
        var pools: [String: [Int64]] = [:]

        mutating func add(_ pool: String, _ values: Int64...) {
            pools[pool] = pools[pool].map { zip($0, values).map { $0 &+ $1 } } ?? values
        }
    }

    func compareTotals() throws {
        var claims = Sums()
        try read(.claims, "pool, amount", from: beginning(of: .rain)) {
            claims.add($0.text(1), 1, $0.integer(2))
        }
        try compare(
            claims, books: slices(.rain, "s.granted, s.granted_amount"),
            ["claims", "fen of claims"], .rain)

        var (units, paid, refunded) = (Sums(), Sums(), Sums())
        try readSales(.orders, "t.sku, state, qty, restocked, paid_fen, refunded_fen") { row in
            let (sku, state, quantity) = (row.text(1), row.text(2), row.integer(3))
            let isSold = state == "paid" || state == "refunded"
            units.add(
                sku, state == "reserved" ? quantity : 0, isSold ? quantity &- row.integer(4) : 0)
            paid.add(sku, row.integer(5))
            refunded.add(sku, row.integer(6))
        }
        try compare(
            units, books: slices(.stock, "s.pending, s.sold"), ["units on hold", "units sold"],
            .stock)

        var (payments, refunds) = (Sums(), Sums())
        try readSales(.payments, "o.sku, t.fen, t.outcome") { row in
            guard !row.isNull(1), ["captured", "late"].contains(row.text(3)) else { return }
            payments.add(row.text(1), row.integer(2))
        }
        try compare(payments, books: paid, ["fen paid"], .stock)
        try readSales(.refunds, "o.sku, t.fen, t.payment") { row in
            if !row.isNull(1), row.isNull(3) { refunds.add(row.text(1), row.integer(2)) }
        }
        try compare(refunds, books: refunded, ["fen refunded"], .stock)
    }

    /// Reads the rows of the touched SKUs, and some others. `columns` begins with the SKU.
    ///
    /// A SKU that stays on sale must not make every audit read all orders since its creation.
    private func readSales(_ series: Series, _ columns: String, _ row: (any SQLRow) -> Void) throws
    {
        try read(series, columns, joiningOrders: !series.isOrders, from: beginning(of: .stock)) {
            if !lastingSKUs.contains($0.text(1)) { row($0) }
        }
        let select =
            "SELECT t.\(series.key), \(columns) FROM \(series.table) t"
            + (series.isOrders ? "" : " LEFT JOIN orders o ON o.order_id = t.order_id")
        for sku in lastingSKUs {
            try readOrderIDs(of: sku) { try engine.read(select, where: "t.order_id", in: $0, row) }
        }
    }

    private func slices(_ family: PoolFamily, _ columns: String) throws -> Sums {
        var sums = Sums()
        try readPools(
            "SELECT p.name, p.family, \(columns) FROM pools p JOIN slices s ON s.pool_key = p.`key`",
            by: "p.`key`", touchedKeys
        ) { row in
            guard row.text(1) == PoolWords.word(family) else { return }
            sums.add(row.text(0), row.integer(2), row.integer(3))
        }
        return sums
    }

    /// - Parameters:
    ///   - rows: what each pool's rows come to.
    ///   - books: the same sums, as the store has added them up. A pool that is not there has 0 of all.
    private func compare(_ rows: Sums, books: Sums, _ names: [String], _ family: PoolFamily) throws
    {
        let none = Array(repeating: Int64(0), count: names.count)
        for pool in Set(rows.pools.keys).union(books.pools.keys).sorted() {
            let (found, expected) = (rows.pools[pool] ?? none, books.pools[pool] ?? none)
            guard let index = names.indices.first(where: { found[$0] != expected[$0] }) else {
                continue
            }
            let key = Array(pool.utf8).withUnsafeBytes { PoolKey.of(family, bytes: $0) }
            // Only some rows of other pools were read.
            if isScoped, !touched.contains(key) { continue }
            if try mayBeExported(family, pool) { continue }
            if try StoredGaps.hideRows(report.gaps, of: key, family, engine) { continue }
            report.add(
                .totalDiffers, "pool \(pool)", names[index], expected: "\(expected[index])",
                found: "\(found[index])")
        }
    }
}
