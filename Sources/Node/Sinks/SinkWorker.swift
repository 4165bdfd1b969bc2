import EdgeReconciler
import EdgeTypes
import EventQueues
import Logging
import NodeBasics

/// Carries events from the store's outbox to one sink.
///
/// Every node runs a worker for each sink, and the one that holds the sink's lease sends. The others
/// take the lease once they have seen it unchanged for `leaseTime` on their own clocks.
package actor SinkWorker {
    private static let pollMs = 100
    private static let tickMs = 500
    private static let renewalTime = Duration.seconds(2)
    /// A sender starts nothing this long after its last renewal.
    private static let sendingTime = Duration.seconds(5)
    private static let leaseTime = Duration.seconds(8)
    /// The sink's connections are closed after this long without an event.
    private static let restTime = Duration.seconds(300)

    private let name: String
    private let node: String
    private let sink: any EventSink
    private let store: SinkStore
    private let time: NodeTime
    private let log: Logger
    private let deadLimit: Int
    /// In a cluster, a sender whose breaker has been open this long lets another node try, since
    /// the fault may be in its own network.
    private let patience: Duration?
    /// The time from which the sink gets events, if the store does not have it.
    private var startMs: UnixMs

    private var judge: SinkJudge
    private var health = SinkHealth()
    private var sender: String?
    /// Set while this node holds the lease.
    private var renewedAt: ContinuousClock.Instant?
    private var seen: (beat: Int64, since: ContinuousClock.Instant)?
    private var claimsFrom = ContinuousClock.now
    private var retriesFrom = ContinuousClock.now
    private var random = SystemRandomNumberGenerator()
    private var openSince: ContinuousClock.Instant?
    private var lastSend: ContinuousClock.Instant?
    private var storeFailures = 0
    private var storeError: String?
    private var deliveredCount: UInt64 = 0
    private var deadCount: UInt64 = 0
    private var isStopping = false
    private var isInterrupted = false
    /// True once the store has the sink, so that no later event is skipped.
    private(set) var isRegistered = false
    private(set) var hasEnded = false

    init(
        name: String, sink: any EventSink, filter: EventFilter, store: SinkStore,
        options: SinkOptions, node: String, isInCluster: Bool, time: NodeTime, startedMs: UnixMs,
        log: Logger
    ) {
        self.name = name
        self.sink = sink
        self.store = store
        self.time = time
        self.log = log
        self.node = node
        deadLimit = options.deadLimit
        patience = isInCluster ? .milliseconds(6 * options.timeoutMs) : nil
        startMs = options.startsWithOldest ? 0 : startedMs
        judge = SinkJudge(options, filter)
    }

    package var status: BreakerStatus {
        var status = BreakerStatus(
            target: name, state: judge.breaker.state, failures: judge.breaker.failures,
            error: judge.error ?? storeError, lagMs: health.lagMs)
        status.sink = BreakerStatus.Sink(
            sender: sender, retrying: health.retrying, deadLetters: health.deadLetters,
            deliveredCount: deliveredCount, deadCount: deadCount)
        return status
    }

    /// Runs until `stop`, and then releases the lease.
    func run() async {
        async let leasing: Void = keepLease()
        await deliver()
        await leasing
        await release()
        await sink.rest()
        await store.close()
        hasEnded = true
    }

    func stop() { isStopping = true }

    func interrupt() {
        isInterrupted = true
        sink.interrupt()
    }

    private nonisolated var nowMs: UnixMs { time.now().wallMs }

    /// Ends early at a stop, and when this node gains or loses the lease.
    private func pause(_ ms: Int) async {
        let end = ContinuousClock.now + .milliseconds(ms)
        let wasSender = renewedAt != nil
        while !isStopping, wasSender == (renewedAt != nil), ContinuousClock.now < end {
            try? await Task.sleep(for: min(end - ContinuousClock.now, .milliseconds(Self.pollMs)))
        }
    }

    private func noteStore(_ error: any Error) {
        storeFailures += 1
        // Failures are usual while another thread or node creates the store's tables.
        guard storeFailures >= CircuitBreaker.threshold else { return }
        if storeError == nil {
            log.warning(
                "a sink waits for the store", metadata: ["sink": "\(name)", "error": "\(error)"])
        }
        storeError = "\(error)"
    }

    // MARK: The lease

    private func keepLease() async {
        while !isStopping {
            do {
                if renewedAt == nil { try await watch() } else { try await renew() }
                storeFailures = 0
                storeError = nil
            } catch {
                noteStore(error)
            }
            await pause(Self.tickMs)
        }
    }

    private func watch() async throws {
        // A sink that was dropped while this node runs starts again from the present.
        if isRegistered { startMs = self.nowMs }
        let row = try await store.run { [startMs] in try $0.row(startMs: startMs) }
        isRegistered = true
        health = row.health
        sender = row.sender
        judge.adopt(row.health)
        let now = ContinuousClock.now
        if seen?.beat != row.beat { seen = (row.beat, now) }
        let isFree = row.sender == nil || row.sender == node
        guard isFree || now - (seen?.since ?? now) >= Self.leaseTime, now >= claimsFrom,
            try await store.run({ try $0.claim(row, nowMs: self.nowMs) })
        else { return }
        renewedAt = now
        sender = node
        openSince = nil
        log.info("this node sends a sink's events", metadata: ["sink": "\(name)"])
    }

    private func renew() async throws {
        health = try await store.run { try $0.measure(nowMs: self.nowMs) }
        let now = ContinuousClock.now
        guard let last = renewedAt, now - last >= Self.renewalTime else { return }
        let isKept = try await report(releases: false)
        if renewedAt != nil { renewedAt = isKept ? now : nil }
    }

    private func release() async {
        guard renewedAt != nil else { return }
        renewedAt = nil
        claimsFrom = ContinuousClock.now + Self.renewalTime
        _ = try? await report(releases: true)
    }

    private func report(releases: Bool) async throws -> Bool {
        health.failures = judge.breaker.failures
        health.error = judge.error
        return try await store.run { [health] in
            try $0.report(health, releases: releases, nowMs: self.nowMs)
        }
    }

    // MARK: Sending

    private func deliver() async {
        while !isStopping {
            let now = ContinuousClock.now
            var waitMs = Self.pollMs
            if let renewedAt, now - renewedAt < Self.sendingTime { waitMs = await sendPage() }
            if let last = lastSend, renewedAt == nil || now - last >= Self.restTime {
                lastSend = nil
                await sink.rest()
            }
            await pause(waitMs)
            if let patience, let since = openSince, ContinuousClock.now - since >= patience {
                openSince = nil
                await release()
            }
        }
        // A reply that is not stored makes the next sender repeat its event.
        while !judge.pending.isEmpty, !isInterrupted, await sendPage() == 0 {}
    }

    /// - Returns: the pause before the next page.
    private func sendPage() async -> Int {
        let wasClosed = judge.breaker.state == .closed
        // Any retry can serve as the probe.
        let dueMs = wasClosed ? self.nowMs : UnixMs.max
        let horizonMs = self.nowMs + judge.longestWaitMs + TimeVerdict.toleranceMs
        let page: SinkPage
        do {
            page = try await store.run { [sink] in
                try $0.page(
                    count: sink.pageCount, dueMs: dueMs, horizonMs: horizonMs,
                    keepsOrder: sink.keepsOrder)
            }
        } catch {
            noteStore(error)
            return Self.tickMs
        }
        if page.fresh.isEmpty, page.retries.isEmpty { return Self.pollMs }
        let scope: SinkJudge.Scope = isStopping ? .none : retriesFrom <= .now ? .all : .fresh
        let events = judge.choose(from: page, scope)
        var report = SinkReport(count: 0)
        if !events.isEmpty {
            report = await sink.send(events)
            lastSend = ContinuousClock.now
        }
        let verdict = judge.judge(
            report, of: events, from: page, nowMs: self.nowMs, random: &random)
        if let waitMs = verdict.retryWaitMs { retriesFrom = .now + .milliseconds(waitMs) }
        if events.isEmpty, verdict.progress.isEmpty { return Self.pollMs }
        deliveredCount += UInt64(verdict.deliveredCount)
        noteBreaker(wasClosed: wasClosed)
        let isStored = await commit(verdict.progress, of: page)
        return max(verdict.waitMs, isStored ? 0 : Self.tickMs)
    }

    private func commit(_ progress: SinkProgress, of page: SinkPage) async -> Bool {
        if progress.isEmpty { return true }
        do {
            let buried = try await store.run { [deadLimit] in
                try $0.commit(progress, of: page, deadLimit: deadLimit, nowMs: self.nowMs)
            }
            guard let buried else { return false }
            judge.stored(progress, of: page)
            deadCount += UInt64(buried)
            if buried > 0 {
                log.warning(
                    "events became dead letters; see `downpour outbox list`",
                    metadata: ["sink": "\(name)", "count": "\(buried)"])
            }
            return true
        } catch {
            noteStore(error)
            return false
        }
    }

    private func noteBreaker(wasClosed: Bool) {
        let isClosed = judge.breaker.state == .closed
        openSince = isClosed ? nil : openSince ?? ContinuousClock.now
        guard isClosed != wasClosed else { return }
        if isClosed {
            log.info("a sink's breaker has closed", metadata: ["sink": "\(name)"])
        } else {
            let error = judge.error ?? ""
            log.warning(
                "a sink's breaker has opened; its events wait in the store",
                metadata: ["sink": "\(name)", "error": "\(error)"])
        }
    }
}
