import EdgeLedger
import EdgeMachine
import EdgeTypes
import Wallets

/// A closing of the wallets' books: each wallet's sum of the postings before a time.
///
/// `closed_wallets` has the sums as of the latest closing, and no row for a sum of 0.
/// `closing_balances` has a row for each wallet that a closing has changed, with the sum before it.
/// Both change in one transaction, so the sum as of any earlier closing is the `opening` of the
/// wallet's first later row, or else its current sum. That holds while a closing is being written
/// or undone.
///
/// A closing is true only while no earlier posting arrives. `void(by:)` sees to that in the
/// transaction that brings one. So it needs no sequence for each shard: both postings of a transfer
/// have one id, which begins with the time of their entry, and reach the store in one batch. Credits
/// in transit are not part of it; `TransitSummary` has those. Nor does a loss void it, because the
/// store keeps what it has, and a repair adds new postings.
package struct Closing: Equatable {
    package enum State: String {
        /// A node is adding it up.
        case open
        case closed
        /// Its period has a transfer whose postings do not add up to zero.
        case failed
        /// It is to be undone, like all later ones.
        case void
    }

    static let table = StoreTable(
        "closings", schema: 17,
        [
            .init("closed_before", .integer), .init("opened_at", .integer), .init("state", .word),
            .init("interval_ms", .integer), .init("node", .longLabel), .init("attempt", .integer),
            .init("touched_at", .integer),
        ])
    package static let balances = StoreTable(
        "closing_balances", schema: 17, keyColumns: 2,
        [
            .init("closed_before", .integer), .init("wallet", .wallet), .init("opening", .integer),
            .init("fen", .integer),
        ], indexes: [.init("closing_balances_by_wallet", ["wallet", "closed_before"])])
    package static let wallets = StoreTable(
        "closed_wallets", schema: 17, [.init("wallet", .wallet), .init("fen", .integer)])
    static let tables = [table, balances, wallets]
    private static let rows = SQLTable(table, .replace)

    /// It covers the postings from `openedMs` until before this time. `openedMs` is 0 for the first.
    package var beforeMs: UnixMs
    package var openedMs: UnixMs
    package var state: State
    package var intervalMs: Int64
    package var node: String
    package var attempt: Int64
    /// When its node last worked on it.
    package var touchedMs: UnixMs

    package init(
        beforeMs: UnixMs, openedMs: UnixMs, state: State, intervalMs: Int64, node: String,
        attempt: Int64, touchedMs: UnixMs
    ) {
        self.beforeMs = beforeMs
        self.openedMs = openedMs
        self.state = state
        self.intervalMs = intervalMs
        self.node = node
        self.attempt = attempt
        self.touchedMs = touchedMs
    }

    /// The ids of the postings that follow it are above this text.
    package var bound: String { TransferID.bound(atMs: beforeMs) }

    // MARK: Reading

    /// The last closing in any state.
    package static func last(_ engine: any SQLEngine, locking: Bool = false) throws -> Closing? {
        try find(where: "1 = 1", [], engine, lock: locking ? engine.forUpdate : "")
    }

    /// The last closing up to a time from which a job can start. Call it inside a snapshot.
    ///
    /// One from before an export cannot be used: the export has moved later postings into
    /// opening balances.
    package static func verified(atOrBeforeMs timeMs: UnixMs = .max, _ engine: any SQLEngine) throws
        -> Closing?
    {
        let horizonMs = try ClosedPeriod.read(engine)?.horizonMs ?? 0
        return try find(
            where: "closed_before >= ? AND closed_before <= ? AND state = 'closed'",
            [.integer(horizonMs), .integer(timeMs)], engine)
    }

    /// Where an audit starts: a whole interval before the last closing, so that audits which run once
    /// in each interval leave nothing out.
    package static func startOfAudit(_ engine: any SQLEngine) throws -> Closing? {
        guard let last = try verified(engine) else { return nil }
        return try verified(atOrBeforeMs: last.beforeMs - max(1, last.intervalMs), engine)
    }

    /// The first closing after a time from which a job can start.
    package static func firstVerified(afterMs timeMs: UnixMs = 0, _ engine: any SQLEngine) throws
        -> Closing?
    {
        let horizonMs = try ClosedPeriod.read(engine)?.horizonMs ?? 0
        return try find(
            where: "closed_before >= ? AND state = 'closed'",
            [.integer(max(horizonMs, timeMs + 1))], order: "ASC", engine)
    }

    private static func find(
        where condition: String, _ values: [SQLValue], order: String = "DESC",
        _ engine: any SQLEngine, lock: String = ""
    ) throws -> Closing? {
        var found: Closing?
        try engine.read(
            "\(table.select)\(engine.byKey) WHERE \(condition) ORDER BY closed_before \(order) "
                + "LIMIT 1" + lock, values
        ) { row in
            found = Closing(
                beforeMs: row.integer(0), openedMs: row.integer(1),
                state: State(rawValue: row.text(2)) ?? .void, intervalMs: row.integer(3),
                node: row.text(4), attempt: row.integer(5), touchedMs: row.integer(6))
        }
        return found
    }

    /// One wallet's sum as of this closing. O(log n).
    package func sum(of wallet: String, _ engine: any SQLEngine) throws -> Fen {
        try engine.integers(
            "SELECT opening FROM closing_balances\(engine.using(index: "closing_balances_by_wallet")) "
                + "WHERE wallet = ? AND closed_before > ? ORDER BY closed_before LIMIT 1",
            [.text(wallet), .integer(beforeMs)]
        ).first
            ?? engine.integers("SELECT fen FROM closed_wallets WHERE wallet = ?", [.text(wallet)])
            .first ?? 0
    }

    /// Calls `body` with each change of a wallet that the closings of some periods have recorded.
    package static func readChanges(
        in times: Range<UnixMs>, _ engine: any SQLEngine,
        afterPage: () -> Bool = { true }, _ body: (UnsafeRawBufferPointer, Fen) -> Void
    ) throws {
        var query = PagedQuery(balances)
        query.from = ("closed_before > ?", [.integer(times.lowerBound)])
        query.condition = ("closed_before <= ?", [.integer(times.upperBound)])
        try engine.read(
            query, { body($0.bytes(1), $0.integer(3) &- $0.integer(2)) }, afterPage: afterPage)
    }

    // MARK: Changing, inside a writing transaction

    /// Keeps out the other jobs that change closings, or the postings that they cover.
    ///
    /// - Returns: the last period of exports.
    @discardableResult
    package static func lock(_ engine: any SQLEngine) throws -> ClosedPeriod? {
        let period = try ClosedPeriod.read(engine, locking: true)
        try StoredTimes.set(.closingLock, to: 0, engine)
        return period
    }

    package func write(_ engine: any SQLEngine) throws {
        try engine.write(Self.rows, rows: 1) { _, sink in
            sink.put(beforeMs)
            sink.put(openedMs)
            sink.put(state.rawValue)
            sink.put(intervalMs)
            sink.put(node)
            sink.put(attempt)
            sink.put(touchedMs)
        }
    }

    /// Voids the closings after a batch's earliest record of the wallets. Such a batch comes from a
    /// shard that lagged, a clock that was set back, or the refilling of a restored store.
    static func void(by batch: EntryBatch, _ engine: any SQLEngine) throws {
        guard let earliestMs = batch.earliestMs(of: Projection.wallets.domain) else { return }
        try void(afterMs: earliestMs, engine)
    }

    /// Usually it finds no row, and so locks none.
    package static func void(afterMs timeMs: UnixMs, _ engine: any SQLEngine) throws {
        try engine.queue(
            "UPDATE closings\(engine.byKey) SET state = 'void' WHERE closed_before > ?",
            [.integer(timeMs)])
    }

    /// Voids the closing that is being added up, because postings that it has read are changing.
    ///
    /// - Parameter timeMs: only if its period begins before this time.
    /// - Precondition: the transaction holds `lock`.
    static func voidOpen(openedBeforeMs timeMs: UnixMs = .max, _ engine: any SQLEngine) throws {
        guard let last = try last(engine, locking: true), last.state == .open,
            last.openedMs < timeMs
        else { return }
        try void(afterMs: last.beforeMs - 1, engine)
    }

    /// Follows the postings of a wallet to another name.
    ///
    /// - Parameter isMerge: true if the new name has postings of its own. All closings are then
    ///   made again.
    /// - Precondition: the transaction holds `lock`.
    package static func rename(
        _ old: SQLValue, to new: SQLValue, isMerge: Bool, _ engine: any SQLEngine
    )
        throws
    {
        if isMerge { try void(afterMs: 0, engine) } else { try voidOpen(engine) }
        for table in [balances.name, wallets.name] {
            if isMerge {
                try engine.run("DELETE FROM \(table) WHERE wallet = ?", [old])
            } else {
                try engine.run("UPDATE \(table) SET wallet = ? WHERE wallet = ?", [new, old])
            }
        }
    }
}
