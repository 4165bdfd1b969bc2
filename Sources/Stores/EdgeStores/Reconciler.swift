import EdgeLedger
public import EdgeReconciler
public import EdgeTypes
import Foundation
import Synchronization

/// Carries committed entries from a node's journal to a store, in a thread of its own.
///
/// It holds one batch and nothing else. Whatever fails, it goes back to what the store says: the
/// watermarks decide what is applied, so a crash, a lost answer, a second reconciler or a store
/// that was restored cost time and never a row. `wake` never blocks; nothing else is called from
/// event loops.
public final class Reconciler: Sendable {
    private struct Shared {
        var status = ReconcilerStatus()
        var thread: Thread?
        var wantsRestart = false
        /// When the current step began, in monotonic ms; nil between steps.
        var stepBeganMs: Int?
        /// True until the store's connections have been counted for `countConnections`.
        var wantsCount = false
        /// True until the store has opened, cannot be reached, or has failed twice in a row for
        /// another reason than a lock.
        var isOpening = true
        /// The error of the latest attempt to open the store, unless that was an outage.
        var openingError: StoreError?
    }

    private let configuration: ReconcilerConfiguration
    private let openSources: @Sendable () throws -> [any EntrySource]
    private let openStore: @Sendable () throws -> any LedgerStore
    private let follow: @Sendable (StoreChanges) -> Void
    private let committed: @Sendable () -> [(shard: ShardID, sequence: UInt64)]
    private let journaled: @Sendable () -> [(shard: ShardID, sequence: UInt64)]
    private let witness: @Sendable () -> StoreWitness
    private let report: @Sendable (String?) -> Void
    private let clock: (@Sendable () -> Int64)?
    private let shared = Mutex(Shared())
    private let signal = ReconcilerSignal()
    private let uncounted = UncountedCommits()

    /// - Parameters:
    ///   - openSources: called in the reconciler's thread, again after it has failed.
    ///   - openStore: likewise; also called again after the store has failed.
    ///   - follow: is given, in that thread, what each batch has made of the store.
    ///   - committed: how far the shards are committed whose entries are shipped from here, where
    ///     shards may move.
    ///   - journaled: see `ReconcilerCycle`. May block.
    ///   - nowMs: the node's time; nil for the wall clock.
    ///   - report: is told in that thread why the store does not follow, once for each reason, and nil when
    ///     it does again.
    public init(
        configuration: ReconcilerConfiguration = ReconcilerConfiguration(),
        openSources: @escaping @Sendable () throws -> [any EntrySource],
        openStore: @escaping @Sendable () throws -> any LedgerStore,
        follow: @escaping @Sendable (StoreChanges) -> Void = { _ in },
        committed: @escaping @Sendable () -> [(shard: ShardID, sequence: UInt64)] = { [] },
        journaled: @escaping @Sendable () -> [(shard: ShardID, sequence: UInt64)] = { [] },
        witness: @escaping @Sendable () -> StoreWitness = { StoreWitness() },
        nowMs: (@Sendable () -> Int64)? = nil,
        report: @escaping @Sendable (String?) -> Void = { _ in }
    ) {
        clock = nowMs
        self.witness = witness
        self.committed = committed
        self.journaled = journaled
        self.report = report
        self.configuration = configuration
        self.openSources = openSources
        self.openStore = openStore
        self.follow = follow
    }

    /// With the lag of this moment: a store may not answer for long.
    public var status: ReconcilerStatus {
        // Read first: a step publishes its lag before it forgets the commits that it has counted.
        let uncountedMs = uncounted.ageMs
        var (status, stepBeganMs) = shared.withLock { ($0.status, $0.stepBeganMs) }
        status.stepMs = stepBeganMs.map { Int64(ReconcilerSignal.monotonicMs() - $0) } ?? 0
        status.lagEntries = max(status.lagEntries, status.proof?.lackingEntries ?? 0)
        // A healthy reconciler looks once in `gatherMs`, so younger commits are no sign of lag.
        if let uncountedMs, uncountedMs > 2 * configuration.gatherMs, status.state != .stopped {
            status.lagEntries = max(status.lagEntries, 1)
            status.lagMs = max(status.lagMs, Int64(uncountedMs))
        }
        if let sinceMs = status.laggingSinceMs {
            status.lagMs = max(status.lagMs, self.nowMs - sinceMs)
        }
        return status
    }

    /// Throws while the breaker is open because the store cannot be reached. Other users of the store
    /// call this first, so that the reconciler's probe is their node's only call.
    public func checkBreaker() throws(StoreError) {
        guard shared.withLock({ $0.status.breaker != .closed && $0.status.isUnreachable }) else {
            return
        }
        throw .unreachable("its breaker is open")
    }

    private var nowMs: Int64 { clock?() ?? Int64(Date().timeIntervalSince1970 * 1_000) }

    /// - Precondition: called once.
    public func start() {
        // The journal may hold entries from before the start.
        uncounted.note()
        shared.withLock { shared in
            precondition(shared.thread == nil, "started twice")
            let thread = Thread { [self] in
                BackgroundPriority.take(as: "store")
                run()
                signal.end()
            }
            thread.stackSize = 2 << 20
            shared.thread = thread
            shared.status.state = .running
            thread.start()
        }
    }

    private func run() {
        weak var store: SQLStore?
        var countAtMs = 0
        var cycle = ReconcilerCycle(
            configuration: configuration, openSources: openSources,
            openStore: { [self] in
                let opened = try open()
                store = opened as? SQLStore
                countAtMs = 0
                return opened
            },
            publish: publish, follow: follow, committed: committed, journaled: journaled,
            witness: witness())
        var reported: String?
        running: while true {
            if takeRestart() { cycle.restart() }
            let beganMs = ReconcilerSignal.monotonicMs()
            let before = shared.withLock { shared in
                shared.stepBeganMs = beganMs
                return shared.status.appliedEntries
            }
            let turn = uncounted.counting { cycle.step(nowMs: self.nowMs) }
            reportChange(&reported)
            let isCountDue = shared.withLock {
                $0.status.consecutiveFailures == 0 && ($0.wantsCount || beganMs >= countAtMs)
            }
            if isCountDue, !signal.isStopping {
                countAtMs = beganMs + Self.countConnectionsMs
                // The next step reports a store that fails.
                if let found = try? store?.connections() { publish { $0.connections = found } }
                if let found = try? store?.replicationWarnings() {
                    publish { $0.replicationWarnings = found }
                }
                shared.withLock { $0.wantsCount = false }
            }
            shared.withLock { $0.stepBeganMs = nil }
            switch turn {
            case .more: continue
            case .idle:
                if signal.isStopping { break running }
                signal.waitForWake(atMostMs: configuration.pollMs)
                // While a batch was applied, the next one has gathered.
                let busyMs = ReconcilerSignal.monotonicMs() - beganMs
                let applied = shared.withLock { $0.status.appliedEntries } - before
                signal.pause(configuration.intervalMs(afterEntries: applied) - busyMs)
            case .failed(let waitMs):
                if signal.isOverdue { break running }
                // A node with an open breaker makes no proofs, and a former primary may hold a lock
                // for good. So once a probe has failed, the next ones go through the address.
                if shared.withLock({ $0.status.consecutiveFailures }) > CircuitBreaker.threshold {
                    store?.retireConnections()
                }
                guard waitMs > 0 else { continue }
                let wait = waitMs / 2 + Int.random(in: 0...(waitMs - waitMs / 2))
                if signal.isStopping {
                    signal.pauseWhileStopping(wait)
                } else {
                    signal.pause(wait)
                }
            }
        }
        cycle.close()
        publish { $0.state = .stopped }
    }

    private func open() throws -> any LedgerStore {
        do {
            let opened = try openStore()
            shared.withLock { ($0.isOpening, $0.openingError) = (false, nil) }
            return opened
        } catch {
            let failure = StoreError.of(error)
            shared.withLock { shared in
                defer { shared.openingError = failure.isOutage ? nil : failure }
                // Another node may be making the tables.
                if case .locked = failure { return }
                if failure.isOutage || shared.openingError != nil { shared.isOpening = false }
            }
            throw error
        }
    }

    /// Waits until the store has its tables, or has failed.
    ///
    /// - Returns: the error that keeps the store from opening, unless it is an outage.
    public func awaitStore(within limit: Duration) async -> StoreError? {
        await wait(within: limit) { !$0.isOpening }
        return shared.withLock { $0.isOpening ? nil : $0.openingError }
    }

    /// Brings `status.connections` up to date, if the store is a server that replies in time.
    public func countConnections(within limit: Duration) async {
        guard status.connections != nil else { return }
        shared.withLock { $0.wantsCount = true }
        signal.wake()
        await wait(within: limit) { !$0.wantsCount || $0.status.consecutiveFailures > 0 }
    }

    private func wait(within limit: Duration, until isDone: (Shared) -> Bool) async {
        let deadline = ContinuousClock.now + limit
        while !shared.withLock({ isDone($0) }), ContinuousClock.now < deadline, !Task.isCancelled {
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    private static let countConnectionsMs = 60_000

    /// A single failure is usual where several nodes feed a store.
    private func reportChange(_ reported: inout String?) {
        let status = shared.withLock { $0.status }
        if status.state == .running, reported != nil {
            reported = nil
            report(nil)
        } else if status.state == .failing, status.consecutiveFailures > 1,
            status.lastError != reported
        {
            reported = status.lastError
            report(reported)
        }
    }

    /// Says that entries were committed. Any thread; takes no lock.
    public func wake() {
        uncounted.note()
        signal.wake()
    }

    /// Says that other shards are shipped from here than before: the journal is read again. Any
    /// thread; takes no more than a free lock.
    public func restart() {
        shared.withLock { $0.wantsRestart = true }
        signal.wake()
    }

    private func takeRestart() -> Bool {
        shared.withLock { shared in
            defer { shared.wantsRestart = false }
            return shared.wantsRestart
        }
    }

    /// For a statement that is under way when the time is over.
    private static let graceMs = 2_000

    /// Applies what is committed now, then ends the thread. Blocks: not for event loops.
    ///
    /// - Parameter withinMs: how long it may keep trying a store that fails. Where one stands still, the
    ///   thread ends by itself once it answers, or its timeout is over.
    /// - Returns: whether the store has everything that was committed.
    public func stop(withinMs: Int = 10_000) -> Bool {
        guard shared.withLock({ $0.thread != nil }) else { return false }
        signal.stop(withinMs: withinMs)
        return signal.waitForEnd(atMostMs: withinMs + Self.graceMs) && status.lagEntries == 0
    }

    func note(_ proof: StoreProofStatus) { shared.withLock { $0.status.proof = proof } }

    private func publish(_ change: (inout ReconcilerStatus) -> Void) {
        shared.withLock { change(&$0.status) }
    }
}
