import EdgeLedger
import EdgeMachine
import EdgeTypes
import Foundation

/// The last closed period of the books, and the node that exports its rows.
package struct ClosedPeriod {
    /// Tables whose last column has the time by which their rows leave.
    private static let datedTables = ["postings", "transfers", "gifts", "holds", "rooms"]
    package static let tables = [
        // It has one row, with the id 1.
        Projection.Table(
            "ledger_period", schema: 15,
            [
                ("id", .integer), ("rows_before", .integer), ("horizon", .integer),
                ("exporter", .id), ("leased_until", .integer), ("exported", .integer),
            ]),
        Projection.Table(
            "ledger_period_ends", schema: 15,
            [("shard", .integer), ("epoch", .integer), ("sequence", .integer), ("time", .integer)]),
    ]
    private static let row = SQLTable(StoreTable(tables[0]), .replace)
    private static let endRows = SQLTable(StoreTable(tables[1]), .replace)

    /// Only rows from before this time leave the store.
    package var beforeMs: UnixMs
    /// The latest `beforeMs` of any period. It is later than `beforeMs` only after a wrong clock.
    package var horizonMs: UnixMs
    package var exporter = ""
    package var leasedUntilMs: UnixMs = 0
    package var isExported = false

    /// The folder of its export files, such as `2030-01-31T000000Z`.
    package var folder: String {
        Date(timeIntervalSince1970: Double(beforeMs / 1_000)).ISO8601Format().filter { $0 != ":" }
    }

    /// Nil if no period was ever closed.
    package static func read(_ engine: any SQLEngine, locking: Bool = false) throws -> ClosedPeriod?
    {
        var period: ClosedPeriod?
        let lock = locking ? engine.forUpdate : ""
        try engine.read(StoreTable(tables[0]).select + " WHERE id = 1" + lock, []) {
            period = ClosedPeriod(
                beforeMs: $0.integer(1), horizonMs: $0.integer(2), exporter: $0.text(3),
                leasedUntilMs: $0.integer(4), isExported: $0.integer(5) != 0)
        }
        return period
    }

    /// Each shard's last entry in the period. A verified checkpoint covers it.
    package static func ends(_ engine: any SQLEngine) throws -> WatermarkTable {
        var ends = WatermarkTable()
        try engine.read(StoreTable(tables[1]).select, []) {
            let (shard, mark) = try LedgerReader.watermark($0)
            ends[shard] = mark
        }
        return ends
    }

    /// Ends a period at the current checkpoints, inside the caller's transaction.
    package static func close(
        beforeMs: UnixMs, after previous: ClosedPeriod?, _ engine: any SQLEngine
    ) throws -> ClosedPeriod {
        let cuts = try LogCuts.read(engine)
        let shards = cuts.shards
        try engine.write(endRows, rows: shards.count) { index, sink in
            let cut = cuts[shards[index]]
            sink.put(Int64(shards[index]))
            sink.put(Int64(cut.epoch))
            sink.put(Int64(cut.sequence))
            sink.put(cut.timeMs)
        }
        let horizonMs = max(beforeMs, previous?.horizonMs ?? 0)
        try Closing.lock(engine)
        try Closing.voidOpen(openedBeforeMs: horizonMs, engine)
        for table in datedTables {
            try StoredTimes.set(.deletedBefore(table), to: horizonMs, engine)
        }
        return ClosedPeriod(beforeMs: beforeMs, horizonMs: horizonMs)
    }

    package func write(_ engine: any SQLEngine) throws {
        try engine.write(Self.row, rows: 1) { _, sink in
            sink.put(1)
            sink.put(beforeMs)
            sink.put(horizonMs)
            sink.put(exporter)
            sink.put(leasedUntilMs)
            sink.put(isExported ? 1 : 0)
        }
    }
}
