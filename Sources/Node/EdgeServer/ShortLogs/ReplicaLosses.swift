import EdgeCluster
import EdgeCore
import EdgeLedger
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
    private let facts: LogFacts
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
        restorer = LogRestorer(parts.store, loops, book, log)
        thread.start()
    }

    func end() async throws {
        isEnding.store(true, ordering: .relaxed)
        try await thread.shutdownGracefully()
    }

    /// What the agent checks the disk's logs against.
    func evidence(_ lives: DirectoryLives, lost: some Sequence<ShardID>) -> LogEvidence {
        var evidence = LogEvidence(
            lives: lives, stored: facts.ends.map { facts.stored($0.shard).sequence })
        for shard in Array(lost) + facts.dropped { evidence.short[shard] = .filesMissing }
        for one in book.file.diverged { evidence.short[one.shard] = .storeAhead }
        evidence.storedEpochs = facts.ends.map { facts.stored($0.shard).epoch }
        evidence.accepted = Set(book.pending.map(\.shard))
        evidence.isCut = facts.isCut
        evidence.acceptsLoss = facts.acceptsLoss
        return evidence
    }

    /// Whether the agent is about to find that a shard has to wait.
    func expectsWaiting(_ rows: [ShardConfiguration], _ lives: DirectoryLives, node: UInt64) -> Bool
    {
        rows.contains { row in
            guard row.members.count == 1, row.primary.node == node,
                Int(row.shard) < facts.ends.count
            else { return false }
            return !lives.contains(row.primary.boot)
                || facts.stored(row.shard).sequence > facts.ends[Int(row.shard)].sequence
        }
    }

    /// Reports a possible loss. The disk's thread writes the report before the record that lets the
    /// shard serve.
    func report(_ row: ShardConfiguration, _ reason: ShortLogReason, isAccepted: Bool) {
        var report = facts.describe(row.shard, reason, isAccepted: isAccepted)
        report.epoch = row.epoch
        book.report(report)
        save()
        notePools(on: row.shard)
    }

    private func notePools(on shard: ShardID) {
        let loop = loops[Int(shard) % loops.count]
        loop.eventLoop.execute { [book] in
            book.describe(shard, pools: loop.core.poolNames(on: shard), endMs: nil)
        }
    }

    /// Extends a shard's log from the store, and tries again until the store replies.
    func restore(_ shard: ShardID, _ done: @escaping @Sendable (ReplicaAgent.Held) -> Void) {
        thread.submit { [self] state in
            guard case .active = state else { return }
            while !isEnding.load(ordering: .relaxed) {
                do {
                    let end = try restorer.restore(shard)
                    return done(ReplicaAgent.Held(logEpoch: end.epoch, last: end.sequence))
                } catch {
                    log.warning(
                        "a shard waits for its entries from the store",
                        metadata: ["shard": "\(shard)", "error": "\(error)"])
                    Thread.sleep(forTimeInterval: 2)
                }
            }
        }
    }

    /// A shard is opened from this disk. The store is asked once more, because it may have been
    /// down at the start, or have received entries from the old primary since.
    func opened(_ row: ShardConfiguration, last: UInt64) {
        let known = max(last, facts.stored(row.shard).sequence)
        book.serveUnverified(
            EntryHeader(shard: row.shard, epoch: row.epoch, sequence: known, timeMs: 0),
            isKept: facts.marks == nil)
        if facts.marks == nil { save() }
    }

    func opened(_ row: ShardConfiguration) {
        opened(row, last: facts.ends[Int(row.shard)].sequence)
    }

    /// False for a log that was empty at a start without the store, until the store has confirmed it.
    /// A backup would continue such a log without its fence. Copies of other logs are admitted only
    /// once the store has their entries.
    func mayCopy(_ shard: ShardID) -> Bool {
        facts.marks != nil || book.unverifiedEnd(of: shard) != 0
    }

    /// Brings the book up to date with the agent, and saves it.
    func follow(_ agent: ReplicaAgent, _ shipping: ShippingTable) {
        book.setWaiting(agent.waitingShards.map { facts.describe($0.shard, $0.reason) })
        let pending = book.pending
        let committed = pending.isEmpty ? [] : shipping.committed
        for one in pending {
            let row = Int(one.shard) < agent.rows.count ? agent.rows[Int(one.shard)] : nil
            let hasMoved = row.map { $0.epoch > one.epoch && $0.primary.node != agent.me.node }
            let isDurable = committed.contains {
                $0.shard == one.shard && $0.sequence > max(one.entries, one.stored)
            }
            if isDurable { notePools(on: one.shard) }
            if hasMoved == true || isDurable { book.quarantined(one.shard) }
        }
        if book.needsSaving { save() }
    }

    private func save() { disk.attempt { [book] in try book.save() } }
}
