import Checkpoints
import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMemory
import EdgeRecovery
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import NIOCore

extension StoredLog: StoredHistory {}

/// Extends short logs with the store's entries. It blocks, and is used by one thread at a time.
package final class LogRestorer: @unchecked Sendable {
    // SAFETY: a loop's state is touched only on its event loop.
    private let store: StoreURL
    private let loops: [NodeLoop]
    private let directory: JournalDirectory
    private let losses: LossBook
    private let log: Logger

    /// Restoring pauses while this many bytes of the journal are not durable.
    private static let mostUnsyncedBytes: UInt64 = 16 << 20

    package init(
        _ store: StoreURL, _ loops: [NodeLoop], _ directory: JournalDirectory, _ losses: LossBook,
        _ log: Logger
    ) {
        self.store = store
        self.loops = loops
        self.directory = directory
        self.losses = losses
        self.log = log
    }

    /// Replays what the store has beyond the end of a shard's log. May be repeated after an error.
    ///
    /// - Returns: the last entry of the log.
    package func restore(_ shard: ShardID) throws -> EntryHeader {
        let loop = loops[Int(shard) % loops.count]
        // A `StoredLog` ends where the store ended when it was opened, so none is used twice.
        let source = try StoredLog(store)
        var end = try loop.eventLoop.submit { loop.core.standing(of: shard) }.wait()
        let first = end.sequence
        end = try takeCheckpoint(after: end, from: source, loop)
        var restore = LogRestore(from: source)
        var failure: String?
        while let entries = try restore.next(after: end, failure: failure) {
            (end, failure) = try loop.eventLoop.submit {
                loop.batch.replicas.append(.restored(shard, entries))
                loop.forceStep()
                return (loop.core.standing(of: shard), loop.core.restoreFailures[shard])
            }.wait()
            while try loop.eventLoop.submit({
                loop.lastPosition > loop.committed + Self.mostUnsyncedBytes
            }).wait() {
                Thread.sleep(forTimeInterval: 0.005)
            }
        }
        let facts: Logger.Metadata = [
            "shard": "\(shard)", "from": "\(first)", "to": "\(end.sequence)",
            "store": "\(source.ends[shard].sequence)",
        ]
        if end.sequence < source.ends[shard].sequence {
            log.error(
                "the store cannot give back all entries of a shard: \(failure ?? "rows are missing")",
                metadata: facts)
        } else if end.sequence > first {
            log.info("restored a shard's entries from the store", metadata: facts)
        }
        let pools = try loop.eventLoop.submit { loop.core.poolNames(on: shard) }.wait()
        losses.update { $0.describe(shard, pools: pools, endMs: end.timeMs) }
        return end
    }

    /// Without replicas, `CheckedRecovery` has done this already.
    ///
    /// - Returns: the last entry of the log.
    private func takeCheckpoint(
        after end: EntryHeader, from source: StoredLog, _ loop: NodeLoop
    ) throws -> EntryHeader {
        let taking = loop.eventLoop.submit {
            loop.core.takesCheckpoint(end.shard) ? loop.core.configuration : nil
        }
        guard let configuration = try taking.wait(),
            let checkpoint = try source.checkpoint(after: end)
        else { return end }
        let image = try checkpoint.content.withUnsafeBytes {
            try ShardImage(of: end.shard, configuration, $0)
        }
        // The report comes first: with the checkpoint, the log may look complete.
        try losses.save()
        try checkpoint.save(to: directory)
        return try loop.eventLoop.submit {
            try loop.core.restore(checkpoint: image)
            return loop.core.standing(of: end.shard)
        }.wait()
    }
}
