import EdgeLedger
import EdgeMachine
import EdgeTypes
import Wallets

/// The times that the store notes about its own rows, by name.
package struct StoredTimes {
    package static let table = FinanceQueries.horizons
    private static let rows = SQLTable(StoreTable(table), .replace)

    /// Each case but the last two names a table.
    package enum Name {
        /// Rows before this time may have been deleted.
        case deletedBefore(String)
        /// Rows that were stamped in the future may have been deleted between these times.
        case deletedFirst(String)
        case deletedLast(String)
        /// The times of such rows that wait for their deletion, and when they were found.
        case futureFirst(String)
        case futureLast(String)
        case futureSeen(String)
        /// A time to which a shard was set back. Without it, the times of a shard's rows never fall.
        case setBack
        /// No time: writing this row is the lock of `Closing`.
        case closingLock

        package var text: String {
            switch self {
            case .deletedBefore(let table): table
            case .deletedFirst(let table): "\(table):deleted_first"
            case .deletedLast(let table): "\(table):deleted_last"
            case .futureFirst(let table): "\(table):future_first"
            case .futureLast(let table): "\(table):future_last"
            case .futureSeen(let table): "\(table):future_seen"
            case .setBack: ":set_back"
            case .closingLock: ":closing"
            }
        }
    }

    private let times: [String: UnixMs]

    package init(_ engine: any SQLEngine) throws {
        var found: [String: UnixMs] = [:]
        try engine.read(ProjectedTables.select(Self.table), []) {
            found[$0.text(0)] = $0.integer(1)
        }
        times = found
    }

    package subscript(name: Name) -> UnixMs? { times[name.text] }

    /// True if `MessageRetention` may have deleted a row with this time, so that the audit does not
    /// miss it.
    package func mayHaveDeleted(from table: String, timeMs: UnixMs) -> Bool {
        if let beforeMs = self[.deletedBefore(table)], timeMs < beforeMs { return true }
        guard let firstMs = self[.deletedFirst(table)], let lastMs = self[.deletedLast(table)]
        else {
            return false
        }
        return firstMs <= timeMs && timeMs <= lastMs
    }

    package static func set(_ name: Name, to timeMs: UnixMs, _ engine: any SQLEngine) throws {
        try engine.write(rows, rows: 1) { _, sink in
            sink.put(name.text)
            sink.put(timeMs)
        }
    }

    package static func remove(_ name: Name, _ engine: any SQLEngine) throws {
        try engine.run("DELETE FROM `\(table.name)` WHERE name = ?", [.text(name.text)])
    }

    /// Notes a batch's `TimeSetBack.record`, inside the batch's transaction.
    static func write(_ batch: EntryBatch, to engine: any SQLEngine) throws {
        guard let last = batch.rare.last(where: { $0.entry.setsTimeBack }) else { return }
        try set(.setBack, to: last.header.timeMs, engine)
    }
}
