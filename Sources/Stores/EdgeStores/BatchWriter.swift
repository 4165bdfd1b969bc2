import EdgeLedger
import EdgeReconciler
import Foundation
import MySQLClient

/// One connection that batches are written through, each in one transaction.
final class BatchWriter {
    let engine: any SQLEngine
    private let extraEvents: ExtraEvents
    private var writer: LedgerWriter
    var installation: Installation?
    var source: StoreFence.Writer?

    init(_ engine: any SQLEngine, _ extraEvents: ExtraEvents) {
        self.engine = engine
        (engine as? MySQLEngine)?.pipelines = true
        self.extraEvents = extraEvents
        writer = LedgerWriter(engine, extraEvents)
    }

    func apply(
        _ batch: EntryBatch, cursors: [(lane: String, cursor: SourceCursor)]
    ) throws(StoreError) -> StoreChanges {
        try write { writer in
            writer.installation = installation
            let changes = try writer.apply(batch, from: source)
            try writer.keep(cursors)
            return changes
        }
    }

    func keep(_ cursors: [(lane: String, cursor: SourceCursor)]) throws(StoreError) {
        try write { try $0.keep(cursors) }
    }

    func noteEvents(of node: String) throws(StoreError) {
        let makesEvents = extraEvents.contains(.rainClaimed)
        do { try ClaimEventMarks.note(node: node, makesEvents: makesEvents, engine) } catch {
            throw error as? StoreError ?? .io("\(error)")
        }
    }

    /// Runs `body` in a transaction; once more where the server has just refused rows in bulk, and so
    /// taken nothing: they go as text from then on.
    private func write<T>(_ body: (LedgerWriter) throws -> T) throws(StoreError) -> T {
        let tookBulk = takesBulk
        do {
            return try transaction(body)
        } catch {
            guard tookBulk, !takesBulk else { throw error }
            return try transaction(body)
        }
    }

    /// True if the rows in the store do not fit the batch that should follow them.
    private static func isContradiction(_ error: any Error) -> Bool {
        switch StoreError.of(error) {
        case .history: true
        case .engine(let code, _): MySQLFailure(code: code) == .duplicateKey
        default: false
        }
    }

    private var takesBulk: Bool { (engine as? MySQLEngine)?.takesBulk ?? false }

    private func transaction<T>(_ body: (LedgerWriter) throws -> T) throws(StoreError) -> T {
        do {
            return try engine.transaction(.write) { try body(writer) }
        } catch {
            // What a failed batch has cached may not be in the store.
            writer = LedgerWriter(engine, extraEvents)
            if error as? StoreError == .renouncedServer, let mysql = engine as? MySQLEngine {
                MySQLHosts.reconsider(mysql.address)
            }
            if Self.isContradiction(error), let mysql = engine as? MySQLEngine,
                let setting = try? mysql.rowSkippingSetting()
            {
                throw .badRow(
                    "the tables contradict the journal, most likely because the server has \(setting) "
                        + "and replicated part of a batch; remove that setting, and restore a backup"
                )
            }
            if case StoreError.engine(let code, let text) = error,
                MySQLFailure(code: code) == .duplicateKey,
                let table = (engine as? MySQLEngine)?.failedTable
            {
                throw .badRow(
                    "table \(table) is ahead of the watermarks, as after a restore while nodes were writing; "
                        + "set read_only = 1 and restore the backup again (\(text))")
            }
            throw StoreError.of(error)
        }
    }
}

/// A part of a batch that another thread writes.
///
/// SAFETY: `result` is written by that thread alone, and read once it has ended; the writer is not
/// used by anybody else meanwhile.
final class ConcurrentPart: @unchecked Sendable {
    private let writer: BatchWriter
    private let batch: EntryBatch
    private var thread: pthread_t?
    private var result: Result<StoreChanges, StoreError>?

    /// Begins. The thread has the caller's priority.
    init(_ writer: BatchWriter, _ batch: EntryBatch, stackBytes: Int = 2 << 20) {
        self.writer = writer
        self.batch = batch
        thread = start(stackBytes)
    }

    /// - Returns: nil where the system has no thread left.
    private func start(_ stackBytes: Int) -> pthread_t? {
        var attributes = pthread_attr_t()
        pthread_attr_init(&attributes)
        defer { pthread_attr_destroy(&attributes) }
        pthread_attr_setstacksize(&attributes, stackBytes)
        var thread = pthread_t()
        let part = Unmanaged.passRetained(self)
        let code = pthread_create(
            &thread, &attributes,
            { argument in
                // SAFETY: the pointer is the one retained above, and is taken once.
                let part = Unmanaged<ConcurrentPart>.fromOpaque(argument!).takeRetainedValue()
                part.write()
                return nil
            }, part.toOpaque())
        guard code == 0 else {
            part.release()
            return nil
        }
        return thread
    }

    private func write() {
        result = Result { () throws(StoreError) in try writer.apply(batch, cursors: []) }
    }

    /// Blocks until it is written. Called once.
    func wait() -> Result<StoreChanges, StoreError> {
        if let thread { pthread_join(thread, nil) } else { write() }
        return result!
    }
}
