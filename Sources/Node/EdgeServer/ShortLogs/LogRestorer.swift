import EdgeCore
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
final class LogRestorer: @unchecked Sendable {
    // SAFETY: `stored` is touched by one thread at a time.
    private let store: StoreURL
    private let loops: [NodeLoop]
    private let losses: LossBook
    private let log: Logger
    private var stored: StoredLog?

    /// Restoring pauses while this many bytes of the journal are not durable.
    private static let mostUnsyncedBytes: UInt64 = 16 << 20

    init(_ store: StoreURL, _ loops: [NodeLoop], _ losses: LossBook, _ log: Logger) {
        self.store = store
        self.loops = loops
        self.losses = losses
        self.log = log
    }

    /// Replays what the store has beyond the end of a shard's log. May be repeated after an error.
    ///
    /// - Returns: the last entry of the log.
    func restore(_ shard: ShardID) throws -> EntryHeader {
        let loop = loops[Int(shard) % loops.count]
        // After an error the next call connects anew.
        let source = try stored.take() ?? StoredLog(store)
        var end = try loop.eventLoop.submit { loop.core.standing(of: shard) }.wait()
        let first = end.sequence
        var restore = LogRestore(from: source)
        while let entries = try restore.next(after: end) {
            end = try loop.eventLoop.submit {
                loop.batch.replicas.append(.restored(shard, entries))
                loop.forceStep()
                return loop.core.standing(of: shard)
            }.wait()
            while try loop.eventLoop.submit({
                loop.lastPosition > loop.committed + Self.mostUnsyncedBytes
            }).wait() {
                Thread.sleep(forTimeInterval: 0.005)
            }
        }
        stored = source
        let facts: Logger.Metadata = [
            "shard": "\(shard)", "from": "\(first)", "to": "\(end.sequence)",
            "store": "\(source.ends[shard].sequence)",
        ]
        if end.sequence < source.ends[shard].sequence {
            log.error(
                "the store cannot give back all entries of a shard: an earlier release wrote them",
                metadata: facts)
        } else if end.sequence > first {
            log.info("restored a shard's entries from the store", metadata: facts)
        }
        let pools = try loop.eventLoop.submit { loop.core.poolNames(on: shard) }.wait()
        losses.update { $0.describe(shard, pools: pools, endMs: end.timeMs) }
        return end
    }
}
