import Audit
import EdgeLedger
import EdgeReconciler
import EdgeStores
import Foundation
import Synchronization

/// The store's watermarks, read in a thread of its own while the node replays its journal.
final class StoreMarks: Sendable {
    private let marks = Mutex<WatermarkTable?>(nil)
    private let failed = Atomic(false)
    private let done = MonotonicSemaphore()

    init(_ store: StoreURL) {
        Thread { [self] in
            let found = try? Self.read(store)
            marks.withLock { $0 = found }
            failed.store(found == nil, ordering: .relaxed)
            done.signal()
        }.start()
    }

    var hasFailed: Bool { failed.load(ordering: .relaxed) }

    /// Blocks until the store has replied. A second call may block for all of its time.
    ///
    /// - Returns: nil if the store failed, or took longer.
    func wait(seconds: Int) -> WatermarkTable? {
        _ = done.wait(timeout: .now() + .seconds(seconds))
        return marks.withLock { $0 }
    }

    static func read(_ store: StoreURL) throws -> WatermarkTable {
        if case .sqlite(let path) = store, !FileManager.default.fileExists(atPath: path) {
            return WatermarkTable()
        }
        do {
            return try StoreAudit.watermarks(store: store)
        } catch StoreError.olderSchema(let found, _, _) {
            guard found > 0 else { return WatermarkTable() }
            let opened = try store.open()
            defer { opened.close() }
            return try opened.watermarks()
        }
    }
}
