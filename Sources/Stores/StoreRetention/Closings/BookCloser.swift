import EdgeLedger
import EdgeReconciler
import EdgeStores
public import EdgeTypes
import Wallets

/// Closes the wallets' books at the end of each interval, and makes up for those that a store lacks.
///
/// Every node may run it. Each transaction is short, and an interrupted run loses at most the
/// closing that it was working on. A closing costs O(its period's postings).
public struct BookCloser: Sendable {
    /// A closing that a run has made.
    public struct Made: Sendable {
        public let beforeMs: UnixMs
        public let postings: Int
        public let wallets: Int
    }

    /// The books stay open from the period of this transfer on, so that every audit reports it.
    public struct Unbalanced: Error, CustomStringConvertible {
        let transfer: String

        public var description: String {
            "the postings of transfer \(transfer) do not add up to zero; run `downpour audit`"
        }
    }

    private enum Step: Equatable {
        /// Gives up a closing whose node has stopped, or that is to be tried again.
        case abandon(Closing)
        case undo(Closing)
        /// Deletes what an export has made useless.
        case prune(horizonMs: UnixMs)
        /// Deletes the sums of closings that are gone.
        case clear
        case begin(fromMs: UnixMs, beforeMs: UnixMs)
    }

    /// Another job has changed the closings, or the caller has stopped the run.
    private struct Interrupted: Error {}

    private static let leaseMs: Int64 = 120_000
    /// An unfinished export counts as given up once no node has worked on it for this long.
    private static let exportPatienceMs: Int64 = 600_000
    private static let newBalances = SQLTable(Closing.balances, .refuse)
    private static let sums = SQLTable(Closing.wallets, .replace)

    let intervalMs: Int64
    private let node: String
    /// How long a closing that has failed waits for its next attempt.
    public var retryMs: Int64
    /// A period that changes more wallets gets several closings. Each takes about 100 bytes.
    var walletsAtOnce = 1_000_000
    /// The rows of one transaction.
    var rowsAtOnce = 1_024

    public init(intervalMs: Int64, node: String) {
        precondition(intervalMs > 0)
        self.intervalMs = intervalMs
        self.node = String(node.prefix(191))
        retryMs = min(intervalMs, 3_600_000)
    }

    /// Blocks until the books are closed as far as is due, unless another node is closing them.
    ///
    /// - Parameter timeMs: gives the time, or nil to stop. A wrong clock makes no closing untrue.
    /// - Returns: the time of the last closing; nil if there is none.
    /// - Throws: `StoreError`, `Unbalanced`.
    @discardableResult
    public func run(
        _ store: StoreURL, timeMs: () -> UnixMs?, made: (Made) -> Void = { _ in }
    ) throws -> UnixMs? {
        let reader = try store.openForReading()
        defer { reader.close() }
        var writer: (any SQLEngine)?
        defer { writer?.close() }
        while let nowMs = timeMs(),
            let step = try nextStep(nowMs: nowMs, ClosedPeriod.read(reader), reader, locking: false)
        {
            let engine = try writer ?? store.openForWriting()
            writer = engine
            do {
                var closing = try take(step, nowMs: nowMs, engine)
                while let open = closing { closing = try close(open, engine, timeMs, made) }
            } catch is Interrupted { break }
        }
        return try reader.transaction(.snapshot) { try Closing.verified(reader)?.beforeMs }
    }

    /// Voids the closings after a time, so that the next run makes them again.
    public static func reopen(_ store: StoreURL, afterMs timeMs: UnixMs) throws {
        try store.openForReading().close()
        let engine = try store.openForWriting()
        defer { engine.close() }
        try engine.transaction(.write) {
            try Closing.lock(engine)
            try Closing.void(afterMs: timeMs, engine)
        }
    }

    // MARK: Deciding

    /// The time of the last closing that is due. It waits a little for the store to catch up, so that
    /// few closings are voided.
    public func dueMs(at nowMs: UnixMs) -> UnixMs {
        startOfInterval(nowMs - min(300_000, intervalMs / 4))
    }

    private func nextStep(
        nowMs: UnixMs, _ period: ClosedPeriod?, _ engine: any SQLEngine, locking: Bool
    ) throws -> Step? {
        let last = try Closing.last(engine, locking: locking)
        if let last, last.state != .closed {
            let isOwn = last.state == .open && last.node == node
            let patienceMs = last.state == .open ? Self.leaseMs : retryMs
            if last.state == .void { return .undo(last) }
            return isOwn || abs(nowMs - last.touchedMs) >= patienceMs ? .abandon(last) : nil
        }
        func has(_ rows: String, _ values: [SQLValue] = []) throws -> Bool {
            try !engine.integers("SELECT 1 FROM \(rows) LIMIT 1", values).isEmpty
        }
        let horizonMs = period?.horizonMs ?? 0
        if try has("closing_balances WHERE closed_before <= ?", [.integer(horizonMs)])
            || has("closings WHERE closed_before < ?", [.integer(horizonMs)])
        {
            return .prune(horizonMs: horizonMs)
        }
        if last == nil {
            if try has("closed_wallets") { return .clear }
            // The first closing reads opening balances, which an export is still changing.
            if let period, !period.isExported,
                abs(nowMs - period.leasedUntilMs) < Self.exportPatienceMs
            {
                return nil
            }
        }
        return try nextPeriod(from: last?.beforeMs ?? 0, horizonMs: horizonMs, nowMs: nowMs, engine)
    }

    /// The next period ends with the first interval that has postings, or with the last that is due.
    private func nextPeriod(
        from fromMs: UnixMs, horizonMs: UnixMs, nowMs: UnixMs, _ engine: any SQLEngine
    ) throws -> Step? {
        let dueMs = dueMs(at: nowMs)
        guard dueMs > fromMs, dueMs >= horizonMs else { return nil }
        var beforeMs = dueMs
        let startMs = max(fromMs, horizonMs)
        try engine.read(
            "SELECT transfer FROM postings\(engine.using(index: HistoryIndexes.postingsByTransfer)) "
                + "WHERE transfer >= ? ORDER BY transfer LIMIT 1",
            [.text(TransferID.bound(atMs: startMs))]
        ) { row in
            let firstMs = max(startMs, PostingScan.timeMs(ofID: row.bytes(0)))
            beforeMs = min(dueMs, startOfInterval(firstMs) + intervalMs)
        }
        return .begin(fromMs: fromMs, beforeMs: beforeMs)
    }

    /// Intervals are counted from midnight in China, where statements begin their days.
    private func startOfInterval(_ timeMs: UnixMs) -> UnixMs {
        (timeMs + ChinaTime.offsetMs) / intervalMs * intervalMs - ChinaTime.offsetMs
    }

    // MARK: Steps

    /// Takes a step if it is still the next one. Returns the closing that it has begun.
    private func take(_ step: Step, nowMs: UnixMs, _ engine: any SQLEngine) throws -> Closing? {
        var begun: Closing?
        try engine.yieldingTransaction {
            let period = try Closing.lock(engine)
            if case .begin = step { try Self.lockShards(engine) }
            guard try nextStep(nowMs: nowMs, period, engine, locking: true) == step else {
                throw Interrupted()
            }
            switch step {
            case .abandon(let closing): try Closing.void(afterMs: closing.beforeMs - 1, engine)
            case .undo(let closing): try undo(closing, engine)
            case .prune(let horizonMs): try prune(horizonMs: horizonMs, engine)
            case .clear:
                try TableRows("closed_wallets", where: "1 = 1", [], limit: rowsAtOnce, engine)
                    .delete(engine)
            case .begin(let fromMs, let beforeMs):
                if fromMs == 0, var unfinished = period, !unfinished.isExported {
                    // Its node must take a new lease to go on, and that voids an open closing.
                    unfinished.exporter = ""
                    try unfinished.write(engine)
                }
                begun = Closing(
                    beforeMs: beforeMs, openedMs: fromMs, state: .open, intervalMs: intervalMs,
                    node: node, attempt: .random(in: 0 ... .max), touchedMs: nowMs)
                try begun?.write(engine)
            }
        }
        return begun
    }

    /// A batch is then either in the store before the closing reads, or finds the closing's row.
    static func lockShards(_ engine: any SQLEngine) throws {
        try engine.lockAllShards()
    }

    private func undo(_ closing: Closing, _ engine: any SQLEngine) throws {
        let key = [SQLValue.integer(closing.beforeMs)]
        let changes = try TableRows(
            "closing_balances", where: "closed_before = ?", key, limit: rowsAtOnce, engine)
        try changes.delete(engine)
        try Self.setSums(changes.rows.map { ($0.text("wallet"), $0.integer("opening")) }, engine)
        guard changes.rows.count < rowsAtOnce else { return }
        try engine.run("DELETE FROM closings WHERE closed_before = ?", key)
    }

    private func prune(horizonMs: UnixMs, _ engine: any SQLEngine) throws {
        let horizon = [SQLValue.integer(horizonMs)]
        for (table, relation) in [("closing_balances", "<="), ("closings", "<")] {
            try TableRows(
                table, where: "closed_before \(relation) ?", horizon, limit: rowsAtOnce, engine
            ).delete(engine)
        }
    }

    private static func setSums(_ rows: [(wallet: String, fen: Fen)], _ engine: any SQLEngine)
        throws
    {
        let (kept, empty) = (rows.filter { $0.fen != 0 }, rows.filter { $0.fen == 0 })
        try engine.write(sums, rows: kept.count) { index, sink in
            sink.put(kept[index].wallet)
            sink.put(kept[index].fen)
        }
        guard !empty.isEmpty else { return }
        let wallets = SQLChoice("wallet", empty.map { .text($0.wallet) })
        try engine.run("DELETE FROM closed_wallets WHERE \(wallets.sql)", wallets.values)
    }

    // MARK: One closing

    /// - Returns: a shorter closing in its place, if it changes too many wallets.
    private func close(
        _ begun: Closing, _ engine: any SQLEngine, _ timeMs: () -> UnixMs?, _ made: (Made) -> Void
    ) throws -> Closing? {
        var closing = begun
        var changes: [[UInt8]: Fen] = [:]
        var (postings, damaged, earlyEndMs) = (0, String?.none, UnixMs?.none)
        let horizonMs = try ClosedPeriod.read(engine)?.horizonMs
        let earliestEndMs = max(closing.openedMs + 1, horizonMs ?? 0)
        let scan = PostingScan(
            engine: engine, fromMs: closing.openedMs, beforeMs: closing.beforeMs,
            exportedBeforeMs: horizonMs)
        var firstMs: UnixMs?
        try scan.run { id, wallet, fen in
            postings += 1
            changes[Array(wallet), default: 0] &+= fen
            firstMs = firstMs ?? PostingScan.timeMs(ofID: id)
            guard changes.count > walletsAtOnce, earlyEndMs == nil else { return }
            let reachedMs = PostingScan.timeMs(ofID: id)
            if reachedMs >= earliestEndMs, reachedMs > firstMs ?? 0 { earlyEndMs = reachedMs }
        } unbalanced: {
            damaged = damaged ?? $0.id
        } afterPage: {
            guard let nowMs = timeMs() else { throw Interrupted() }
            if abs(nowMs - closing.touchedMs) > Self.leaseMs / 4 {
                try update(&closing, engine, timeMs)
            }
            return damaged == nil && earlyEndMs == nil
        }
        if let damaged {
            try update(&closing, engine, timeMs) { $0.state = .failed }
            throw Unbalanced(transfer: damaged)
        }
        if let earlyEndMs, earlyEndMs < closing.beforeMs {
            try update(&closing, engine, timeMs, lockingShards: true) {
                try engine.run(
                    "DELETE FROM closings WHERE closed_before = ?", [.integer($0.beforeMs)])
                $0.beforeMs = earlyEndMs
            }
            return closing
        }
        // Only a damaged id can have a time that lies outside its place in the order.
        guard earlyEndMs == nil else { throw StoreError.badRow("postings, transfer") }
        let changed = changes.filter { $0.value != 0 }
            .sorted { $0.key.lexicographicallyPrecedes($1.key) }
        for start in stride(from: 0, to: changed.count, by: rowsAtOnce) {
            try update(&closing, engine, timeMs) {
                try add(Array(changed[start...].prefix(rowsAtOnce)), to: $0, engine)
            }
        }
        try update(&closing, engine, timeMs) { $0.state = .closed }
        made(Made(beforeMs: closing.beforeMs, postings: postings, wallets: changed.count))
        return nil
    }

    /// Runs `change` in a transaction in which the closing is still open, and renews its lease.
    private func update(
        _ closing: inout Closing, _ engine: any SQLEngine, _ timeMs: () -> UnixMs?,
        lockingShards: Bool = false, _ change: (inout Closing) throws -> Void = { _ in }
    ) throws {
        guard let nowMs = timeMs() else { throw Interrupted() }
        try engine.yieldingTransaction {
            try Closing.lock(engine)
            if lockingShards { try Self.lockShards(engine) }
            guard let stored = try Closing.last(engine, locking: true), stored.state == .open,
                stored.attempt == closing.attempt
            else { throw Interrupted() }
            try change(&closing)
            closing.touchedMs = nowMs
            try closing.write(engine)
        }
    }

    private func add(
        _ changes: [(key: [UInt8], value: Fen)], to closing: Closing, _ engine: any SQLEngine
    ) throws {
        let names = changes.map { String(decoding: $0.key, as: UTF8.self) }
        let wallets = SQLChoice("wallet", names.map(SQLValue.text))
        var openings: [[UInt8]: Fen] = [:]
        try engine.read(
            "SELECT wallet, fen FROM closed_wallets\(engine.byKey) WHERE \(wallets.sql)"
                + engine.forUpdate, wallets.values
        ) { openings[Array($0.bytes(0))] = $0.integer(1) }
        let sums = changes.map { (openings[$0.key] ?? 0) &+ $0.value }
        try engine.write(Self.newBalances, rows: changes.count) { index, sink in
            sink.put(closing.beforeMs)
            sink.put(names[index])
            sink.put(openings[changes[index].key] ?? 0)
            sink.put(sums[index])
        }
        try Self.setSums(zip(names, sums).map { ($0, $1) }, engine)
    }
}
