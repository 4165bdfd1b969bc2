import EdgeLedger
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Moves the old rows of a closed period to files, a batch at a time.
///
/// It keeps no position in the store: after an interruption, it looks for the rows that are left.
package final class PeriodExport {
    /// Another node has the lease, or this node no longer trusts its clock.
    struct Interrupted: Error {}

    static let rowsAtOnce = 1_024
    /// A reconciler can change old rows of these tables, so it must wait while they are deleted.
    private static let changingTables: Set = ["orders", "pools", "rooms", "wallets"]

    let engine: any SQLEngine
    let ends: WatermarkTable
    /// The rows that have left the store.
    private(set) var rows = 0
    private var period: ClosedPeriod
    private let settings: LedgerRetention
    private let files: LedgerExports
    private let timeMs: () -> UnixMs?

    var beforeMs: UnixMs { period.beforeMs }

    init(
        _ period: ClosedPeriod, _ settings: LedgerRetention, _ engine: any SQLEngine,
        _ files: LedgerExports, timeMs: @escaping () -> UnixMs?
    ) throws {
        self.period = period
        self.settings = settings
        self.engine = engine
        self.files = files
        self.timeMs = timeMs
        ends = try ClosedPeriod.ends(engine)
    }

    func run() throws {
        try moveWalletRows()
        try PoolExport(self).run()
        period.isExported = true
        try engine.transaction(.write) { try renewLease() }
    }

    /// Writes the rows that `read` gives to their files, and then deletes them.
    ///
    /// Files are written outside the transaction, so that a slow disk does not hold up the store.
    /// `read` is therefore called again inside the transaction, and must give the same rows.
    ///
    /// - Parameter alongside: makes further changes in the transaction that deletes the rows.
    /// - Returns: the rows that were moved, without empty tables.
    @discardableResult
    func move(
        _ read: () throws -> [TableRows], alongside: (TableRows) throws -> Void = { _ in }
    ) throws -> [TableRows] {
        for _ in 0..<8 {
            try keepLease()
            let found = try engine.transaction(.snapshot, read)
            let batch = found.filter { !$0.rows.isEmpty }
            if batch.isEmpty { return [] }
            let written = try batch.map { try files.write($0, folder: period.folder) }
            var isUnchanged = false
            try engine.yieldingTransaction {
                try renewLease()
                if batch.contains(where: { Self.changingTables.contains($0.table.name) }) {
                    try engine.lockAllShards()
                }
                isUnchanged = try read() == found
                guard isUnchanged else { return }
                for (table, file) in zip(batch, written) {
                    try table.delete(engine)
                    try alongside(table)
                    try files.store(file)
                }
            }
            guard isUnchanged else { continue }
            for file in written { files.advance(to: file) }
            rows += batch.reduce(0) { $0 + $1.rows.count }
            return batch
        }
        throw StoreError.locked("rows of the closed period keep changing")
    }

    /// Renews the lease once half of it has passed.
    func keepLease() throws {
        guard try trustedTimeMs() > period.leasedUntilMs - settings.leaseMs / 2 else { return }
        try engine.transaction(.write) { try renewLease() }
    }

    private func renewLease() throws {
        guard let stored = try ClosedPeriod.read(engine, locking: true),
            stored.exporter == settings.node, stored.beforeMs == beforeMs
        else { throw Interrupted() }
        period.leasedUntilMs = try trustedTimeMs() + settings.leaseMs
        try period.write(engine)
    }

    private func trustedTimeMs() throws -> UnixMs {
        guard let nowMs = timeMs(), beforeMs <= nowMs - settings.retentionMs else {
            throw Interrupted()
        }
        return nowMs
    }
}
