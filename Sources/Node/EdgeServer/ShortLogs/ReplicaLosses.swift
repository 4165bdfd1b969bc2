import EdgeCluster
import EdgeCore
import EdgeRecovery
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import NIOCore
import NIOPosix
import Synchronization

/// Does what a node's agent wants done about short logs: reports, and restores from the store.
final class ReplicaLosses: Sendable {
    let book: LossBook
    let facts: LogFacts
    private let loops: [NodeLoop]
    private let disk: DiskThread
    private let restorer: LogRestorer
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let isEnding = Atomic(false)
    private let log: Logger

    init(
        _ book: LossBook, _ facts: LogFacts, _ parts: ReplicaParts, _ loops: [NodeLoop],
        _ log: Logger
    ) {
        self.book = book
        self.facts = facts
        self.loops = loops
        self.log = log
        disk = parts.disk
        restorer = LogRestorer(parts.store, loops, parts.disk.directory, book, log)
        thread.start()
    }

    func end() async throws {
        isEnding.store(true, ordering: .relaxed)
        try await thread.shutdownGracefully()
    }

    /// What the agent checks the disk's logs against.
    func evidence(_ lives: DirectoryLives, _ held: HeldAtStart) -> LogEvidence {
        book.update { $0.evidence(facts, lives, held) }
    }

    /// Reports a possible loss. The disk's thread writes the report before the record that lets the
    /// shard serve.
    func report(_ row: ShardConfiguration, _ reason: ShortLogReason, isAccepted: Bool) {
        book.update { $0.mayHaveLost(row, reason, isAccepted: isAccepted, facts) }
        save()
        notePools(on: row.shard)
    }

    private func notePools(on shard: ShardID) {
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

    /// A shard is opened from this disk.
    func opened(_ row: ShardConfiguration, last: UInt64? = nil) {
        book.update { $0.opened(row, last: last, facts) }
        save()
    }

    func mayCopy(_ shard: ShardID) -> Bool { book.update { $0.mayCopy(shard, facts) } }

    /// Brings the book up to date with the agent, and saves it.
    func follow(_ agent: ReplicaAgent, _ shipping: ShippingTable) {
        let quarantined = book.update { $0.follow(agent, facts) { shipping.committed } }
        for shard in quarantined { notePools(on: shard) }
        save()
    }

    private func save() {
        if book.needsSaving { disk.attempt { [book] in try book.save() } }
    }
}
