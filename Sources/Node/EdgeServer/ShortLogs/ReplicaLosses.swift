import EdgeCluster
import EdgeCore
import EdgeLedger
import EdgeRecovery
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import NIOCore
import NIOPosix
import Synchronization

/// The file and the store's thread for short logs on a node with replicas.
package final class ReplicaLosses: Sendable {
    let book: LossBook
    let facts: LogFacts
    private let loops: [NodeLoop]
    private let disk: DiskThread
    private let store: StoreURL
    private let restorer: LogRestorer
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let isEnding = Atomic(false)
    private let log: Logger

    package init(
        _ book: LossBook, _ facts: LogFacts, _ parts: ReplicaParts, _ loops: [NodeLoop],
        _ log: Logger
    ) {
        self.book = book
        self.facts = facts
        self.loops = loops
        self.log = log
        (disk, store) = (parts.disk, parts.store)
        restorer = LogRestorer(parts.store, loops, parts.disk.directory, book, log)
        thread._start(threadNamePrefix: "losses-")
    }

    func end() async throws {
        isEnding.store(true, ordering: .relaxed)
        try await thread.shutdownGracefully()
    }

    func notePools(on shard: ShardID) {
        let loop = loops[Int(shard) % loops.count]
        loop.eventLoop.execute { [book] in
            let pools = loop.core.poolNames(on: shard)
            book.update { $0.describe(shard, pools: pools, endMs: nil) }
        }
    }

    /// Extends a shard's log from the store, and tries again until the store has given all of it.
    /// Other shards have their turn in between.
    func restore(_ shard: ShardID, _ done: @escaping @Sendable (ReplicaAgent.Held) -> Void) {
        thread.submit { [self] state in
            guard case .active = state, !isEnding.load(ordering: .relaxed) else { return }
            do {
                let end = try restorer.restore(shard)
                done(ReplicaAgent.Held(logEpoch: end.epoch, last: end.sequence))
            } catch {
                log.warning(
                    "a shard waits for its entries from the store",
                    metadata: ["shard": "\(shard)", "error": "\(error)"])
                Thread.sleep(forTimeInterval: 2)
                restore(shard, done)
            }
        }
    }

    /// - Parameter done: gets nil if the store has failed.
    func readMarks(
        fencing forgotten: [String: UInt64], _ done: @escaping @Sendable (WatermarkTable?) -> Void
    ) {
        thread.submit { [self] state in
            guard case .active = state, !isEnding.load(ordering: .relaxed) else { return }
            do {
                done(try StoreFence.raise(forgotten, in: store))
            } catch {
                log.warning(
                    "the shards of forgotten nodes wait for the store",
                    metadata: ["error": "\(error)"])
                Thread.sleep(forTimeInterval: 2)
                done(nil)
            }
        }
    }

    func save() {
        if book.needsSaving { disk.attempt { [book] in try book.save() } }
    }
}
