import Audit
import Checkpoints
import EdgeBus
import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeServer
import EdgeStores
import EdgeTypes
import Logging
import NIOCore
import Synchronization

/// Writes checkpoints of the shards that this node serves to the store. The node that serves the
/// store's first shard also deletes the log behind all checkpoints.
struct Checkpointer {
    /// A checkpoint whose pieces are in the store, and which waits for the store to reach its entry.
    private typealias Draft = (checkpoint: StoredCheckpoint, incarnation: UInt32)

    private static let longestPauseMs: Int64 = 60_000

    private let runner: NodeRunner
    private let store: StoreURL
    private let started = ContinuousClock.now
    private var drafts: [ShardID: Draft] = [:]
    /// When the store's rows about all shards are read next.
    private var reviewDue: ContinuousClock.Instant
    /// What the node had at its last review, if that left nothing to do. Until it changes, an idle
    /// node needs no further review.
    private var settled: (served: [ShardID: UInt32], applied: UInt64)?
    /// True while the next step should follow soon.
    private var isUrgent = false
    /// An earlier process may have left rows behind the cuts.
    private var outcome = LogCutter.Outcome.unfinished
    private var cutPauseMs: Int64 = 0
    private var cutDue = ContinuousClock.now

    private var appliedEntries: UInt64 { UInt64(runner.reconciler?.status.appliedEntries ?? 0) }
    private var nowMs: UnixMs { runner.shared.time.now().wallMs }

    /// The shards that never reach the store, because it is the one in this node's data directory.
    private var absent: Set<ShardID> {
        guard runner.options.storeURL == nil, let plan = runner.options.cluster,
            plan.replicas == nil
        else { return [] }
        return Set(
            plan.owners.indices.filter { Int(plan.owners[$0]) != plan.own }.map { ShardID($0) })
    }

    /// The caller cancels the task without waiting for it, so a store that hangs delays no stop.
    static func start(_ runner: NodeRunner) -> Task<Void, Never>? {
        guard let store = try? NodeRunner.storeURL(runner.options) else { return nil }
        return Task {
            var checkpointer = Checkpointer(runner, store)
            await checkpointer.run()
        }
    }

    private init(_ runner: NodeRunner, _ store: StoreURL) {
        self.runner = runner
        self.store = store
        reviewDue = .now + Self.reviewPause(runner)
    }

    private mutating func run() async {
        let usualMs = min(10_000, runner.options.checkpointIntervalMs / 2)
        var pauseMs = usualMs
        while (try? await Task.sleep(for: .milliseconds(pauseMs))) != nil {
            // The reconciler warns of a store that fails.
            guard runner.reconciler?.status.consecutiveFailures == 0
            else { continue }
            do {
                if try await hasWork() { try await step() }
                pauseMs = isUrgent ? min(500, usualMs) : usualMs
            } catch {
                if Task.isCancelled { return }
                runner.isStoreLogHeld.store(true, ordering: .relaxed)
                isUrgent = true
                pauseMs = min(2 * pauseMs, Self.longestPauseMs)
                runner.log.log(
                    level: pauseMs < Self.longestPauseMs ? .debug : .warning,
                    "checkpoints fail, so the store's log is not cut",
                    metadata: ["error": "\(error)"])
            }
        }
    }

    private static func reviewPause(_ runner: NodeRunner) -> Duration {
        .milliseconds(min(600_000, runner.options.checkpointIntervalMs / 6))
    }

    private func hasWork() async throws -> Bool {
        if isUrgent { return true }
        if reviewDue <= .now {
            guard let settled, try await settled == (served(), appliedEntries) else { return true }
        }
        return try await background { try LogStanding.hasRequests($0) }
    }

    private mutating func step() async throws {
        let applied = appliedEntries
        var standing = try await background { try LogStanding($0) }
        let served = try await served()
        drafts = drafts.filter { served[$0.key] == $0.value.incarnation }
        let failure = try await draft(served.filter { isDue($0.key, standing) })
        if !drafts.isEmpty {
            try await publish()
            standing = try await background { try LogStanding($0) }
        }
        isUrgent = !drafts.isEmpty
        let isCovered = served.keys.allSatisfy {
            standing.checkpoints[$0]?.header.sequence ?? 0 == standing.ends[$0].sequence
        }
        settled = isCovered ? (served, applied) : nil
        var isHeld = false
        if let first = standing.ends.shards.first, served[first] != nil,
            !standing.checkpoints.isEmpty
        {
            settled = nil
            try await cut(standing)
            if outcome != .done, cutPauseMs < Self.longestPauseMs { isUrgent = true }
            isHeld = outcome != .done && cutPauseMs > 0
        }
        if let failure { throw failure }
        runner.isStoreLogHeld.store(isHeld, ordering: .relaxed)
        reviewDue = .now + Self.reviewPause(runner)
    }

    private func isDue(_ shard: ShardID, _ standing: LogStanding) -> Bool {
        guard drafts[shard] == nil else { return false }
        return CheckpointSchedule(intervalMs: runner.options.checkpointIntervalMs).isDue(
            stored: standing.ends[shard].sequence,
            last: standing.checkpoints[shard].map {
                ($0.header.sequence, $0.bytes, nowMs &- $0.madeMs)
            },
            requested: standing.requests[shard]?.sequence ?? 0,
            uptimeMs: Int64((ContinuousClock.now - started) / .milliseconds(1)))
    }

    /// The incarnation of each shard whose lease this node holds.
    private func served() async throws -> [ShardID: UInt32] {
        var all: [ShardID: UInt32] = [:]
        for loop in runner.loops {
            let own = try await loop.eventLoop.submit {
                loop.core.served(atNs: SystemClock.now().monotonicNs)
                    .map { ($0.shard, loop.core.incarnation(of: $0.shard)) }
            }.get()
            all.merge(own) { $1 }
        }
        return all
    }

    /// Holds one shard's copy in memory at a time.
    ///
    /// - Returns: the error of a snapshot that cannot be loaded, which must not hold up other shards.
    private mutating func draft(_ shards: [ShardID: UInt32]) async throws -> (any Error)? {
        var failure: (any Error)?
        for (shard, incarnation) in shards {
            let loop = runner.loops[Int(shard) % runner.loops.count]
            let configuration = try await loop.eventLoop.submit { loop.core.configuration }.get()
            let copy = try await loop.snapshot(shard).get()
            defer { copy.release() }
            try Task.checkCancellation()
            guard try await loop.holds(copy).get() else { continue }
            do {
                let checkpoint = try await background { [nowMs] store in
                    let content = copy.snapshot.content.bytes
                    _ = try ShardImage(of: shard, configuration, content)
                    return try CheckpointWriter(store).draft(
                        content, at: copy.snapshot.header, nowMs: nowMs)
                }
                drafts[shard] = (checkpoint, incarnation)
            } catch let error as SnapshotError {
                failure = error
            }
        }
        return failure
    }

    /// The store has only committed entries, and a primary's log has all of those. So a draft is
    /// committed if the store has reached it, and this node still serves the same log afterwards.
    private mutating func publish() async throws {
        let verdicts = try await background { [drafts] store in
            let log = try StoredLog(store)
            return try drafts.compactMapValues { try log.confirms($0.checkpoint.header) }
        }
        let served = try await served()
        let committed = verdicts.compactMap { shard, isConfirmed in
            let draft = drafts.removeValue(forKey: shard)
            return isConfirmed && draft?.incarnation == served[shard] ? draft?.checkpoint : nil
        }
        guard !committed.isEmpty else { return }
        try await background { store in
            let writer = try CheckpointWriter(store)
            for checkpoint in committed { _ = try writer.publish(checkpoint) }
        }
    }

    private mutating func cut(_ standing: LogStanding) async throws {
        let hasWork = standing.uncutShards > 0 || !standing.requests.isEmpty || outcome != .done
        guard hasWork, cutDue <= .now else { return }
        outcome = .unfinished
        let (found, later) = try await background {
            [nowMs, absent, shards = runner.options.shards] in
            let cutter = LogCutter(try CheckpointWriter($0), shards: shards, absent: absent)
            return (try cutter.run(nowMs: nowMs), try LogStanding($0))
        }
        outcome = found
        let hasMoved = later.cuts.shards.contains { later.cuts[$0] != standing.cuts[$0] }
        guard found == .awaitsCredits || found == .awaitsRepair, !hasMoved else {
            return cutPauseMs = 0
        }
        let previousMs = cutPauseMs
        cutPauseMs = min(max(250, 2 * cutPauseMs), Self.longestPauseMs)
        cutDue = .now + .milliseconds(cutPauseMs)
        guard cutPauseMs == Self.longestPauseMs, previousMs < cutPauseMs else { return }
        runner.log.warning(
            found == .awaitsRepair
                ? "the store's log grows until `downpour recover` has run"
                : "the store's log grows while credits stay in transit; run `downpour audit`")
    }

    /// Throws if the node has begun to stop meanwhile, because its event loops may be gone.
    private func background<Result: Sendable>(
        _ body: @escaping @Sendable (StoreURL) throws -> Result
    ) async throws -> Result {
        let result = try await BackgroundThread.run { [store] in
            try store.inBackgroundTurn { try body(store) }
        }
        try Task.checkCancellation()
        return result
    }
}

extension ServerShared {

    /// The cluster's protocol.
    package func spoken(_ options: NodeOptions) -> UInt16 {
        options.cluster == nil
            ? options.newestProtocol : cluster?.spoken ?? ProtocolVersion.oldestPeer
    }
}
