import EdgeReconciler
import EdgeTypes
import EventDelivery
import EventQueues
import Logging
import NodeBasics

/// Carries events to one sink.
///
/// Every node runs a worker for each sink. Those that have one of its seats share its partitions.
package actor SinkWorker {
    private enum StoreUse: CaseIterable { case seat, page, commit, measure }

    private static let pollMs = 100
    private static let tickMs = 500

    /// The sink's connections are closed after this long without an event.
    private static let restTime = Duration.seconds(300)

    private let name: String
    private let node: String
    private let sink: any EventSink
    private var desk: any SinkDesk
    /// Takes the place of `desk` once the cluster delivers events from memory.
    private var nextDesk: (desk: any SinkDesk, isDue: @Sendable () -> Bool)?
    private let time: NodeTime
    private let log: Logger
    /// In a cluster, a sender whose breaker has been open this long lets another node try, since
    /// the fault may be in its own network.
    private let patience: Duration?
    /// The time from which the sink gets events, if the store does not have it.
    private var startMs: UnixMs

    private var judge: SinkJudge
    private var health = SinkHealth()
    private var seats: SinkSeats
    /// Set while this node is a sender.
    private var seat: (number: Int, renewedAt: ContinuousClock.Instant)?
    private var releasedAt: ContinuousClock.Instant?
    private var retriesFrom = ContinuousClock.now
    private var random = SystemRandomNumberGenerator()
    private var openSince: ContinuousClock.Instant?
    private var lastSend: ContinuousClock.Instant?
    /// The failures in a row of each use of the store. One can keep failing while the others work.
    private var storeFailures: [StoreUse: (count: Int, error: String)] = [:]
    private var deliveredCount: UInt64 = 0
    private var deadCount: UInt64 = 0
    private var isStopping = false
    private var isInterrupted = false
    /// True once the store has the sink, so that no later event is skipped.
    private(set) var isRegistered = false
    private(set) var hasEnded = false

    init(
        name: String, sink: any EventSink, filter: EventFilter, desk: any SinkDesk,
        nextDesk: (desk: any SinkDesk, isDue: @Sendable () -> Bool), options: SinkOptions,
        node: String, isInCluster: Bool, time: NodeTime,
        startedMs: UnixMs,
        log: Logger
    ) {
        self.name = name
        self.sink = sink
        self.desk = desk
        self.nextDesk = nextDesk
        seats = SinkSeats(node: node)
        self.time = time
        self.log = log
        self.node = node
        patience = isInCluster ? .milliseconds(6 * options.timeoutMs) : nil
        startMs = options.startsWithOldest ? 0 : startedMs
        judge = SinkJudge(options, filter)
    }

    package var status: BreakerStatus {
        var status = BreakerStatus(
            target: name, state: judge.breaker.state, failures: judge.breaker.failures,
            error: judge.error ?? storeError,
            lagMs: health.lagMs)
        for other in seats.others.map(\.health) where other.failures > status.failures {
            (status.failures, status.error) = (other.failures, other.error)
            status.state = CircuitBreaker.State(failures: other.failures)
        }
        var senders = seats.others.compactMap(\.sender)
        if let seat { senders.insert(node, at: seats.others.count { $0.seat < seat.number }) }
        status.sink = BreakerStatus.Sink(
            sender: senders.first, retrying: health.retrying, deadLetters: health.deadLetters,
            deliveredCount: deliveredCount, deadCount: deadCount)
        status.sink?.senders = senders
        return status
    }

    /// Runs until `stop`, and then gives up the seat.
    func run(isUpgraded: @escaping @Sendable () -> Bool) async {
        await changeDesk()
        async let sitting: Void = keepSeat(isUpgraded: isUpgraded)
        async let measuring: Void = measure()
        await deliver()
        await sitting
        await measuring
        await release()
        await sink.rest()
        await desk.close()
        hasEnded = true
    }

    /// Call it between two pages.
    private func changeDesk() async {
        guard let next = nextDesk, next.isDue() else { return }
        nextDesk = nil
        await release()
        let former = exchange(&desk, with: next.desk)
        (seat, releasedAt, seats) = (nil, nil, SinkSeats(node: node))
        Task { await former.close() }
    }

    func stop() { isStopping = true }

    func interrupt() {
        isInterrupted = true
        sink.interrupt()
    }

    private nonisolated var nowMs: UnixMs { time.now().wallMs }

    /// Ends early at a stop, and when this node gains or loses a seat.
    private func pause(_ ms: Int) async {
        let end = ContinuousClock.now + .milliseconds(ms)
        let wasSender = seat != nil
        while !isStopping, wasSender == (seat != nil), ContinuousClock.now < end {
            try? await Task.sleep(for: min(end - ContinuousClock.now, .milliseconds(Self.pollMs)))
        }
    }

    /// A few failures are usual while another thread or node creates the store's tables.
    private var storeError: String? {
        StoreUse.allCases.compactMap { storeFailures[$0] }.first {
            $0.count >= CircuitBreaker.threshold
        }?.error
    }

    private func note(_ error: any Error, of use: StoreUse) {
        let wasKnown = storeError != nil
        storeFailures[use] = ((storeFailures[use]?.count ?? 0) + 1, "\(error)")
        guard !wasKnown, storeError != nil else { return }
        log.warning(
            "a sink waits for the store", metadata: ["sink": "\(name)", "error": "\(error)"])
    }

    // MARK: The seat

    private func keepSeat(isUpgraded: @Sendable () -> Bool) async {
        while !isStopping {
            do {
                try await renew()
                try await watch()
                try await claim(limit: isUpgraded() ? sink.senderLimit : 1)
                storeFailures[.seat] = nil
            } catch is SinkLedger.Moved {
                (isRegistered, seat) = (true, nil)
            } catch {
                note(error, of: .seat)
            }
            await pause(Self.tickMs)
        }
    }

    private func renew() async throws {
        let now = ContinuousClock.now
        guard let held = seat, now - held.renewedAt >= SinkSeats.renewalTime else { return }
        if try await report(seat: held.number, releases: false) {
            seat?.renewedAt = now
        } else {
            seat = nil
        }
    }

    private func watch() async throws {
        // A sink that was dropped while this node runs starts again from the present.
        if isRegistered { startMs = self.nowMs }
        let rows = try await desk.seats(startMs: startMs, nowMs: nowMs)
        isRegistered = true
        if let held = seat, rows[held.number].sender != node {
            _ = try await report(seat: held.number, releases: true)
            seat = nil
        }
        seats.observe(rows, at: .now)
        if seat?.number != 0 { health = rows[0].health }
        guard seat == nil else { return }
        judge.adopt(seats.others.isEmpty ? rows[0].health : SinkHealth())
        storeFailures = storeFailures.filter { $0.key == .seat }
    }

    private func claim(limit: Int) async throws {
        let now = ContinuousClock.now
        // A node that could not reach the sink waits longer if another node is sending.
        let absence = seats.others.isEmpty ? SinkSeats.renewalTime : (patience ?? .zero) * 10
        if releasedAt.map({ now - $0 >= absence }) ?? true,
            let row = seats.vacancy(holding: seat?.number, limit: limit),
            try await desk.assign(row, to: node, nowMs: nowMs)
        {
            let former = seat
            (seat, openSince, releasedAt) = ((row.seat, now), nil, nil)
            log.info("this node sends a sink's events", metadata: ["sink": "\(name)"])
            if let former { _ = try await report(seat: former.number, releases: true) }
        }
        // That frees their partitions too.
        for row in seats.abandoned {
            _ = try await desk.assign(row, to: nil, nowMs: nowMs)
        }
    }

    private func release() async {
        guard let held = seat.take() else { return }
        releasedAt = .now
        _ = try? await report(seat: held.number, releases: true)
    }

    private func report(seat: Int, releases: Bool) async throws -> Bool {
        health.failures = judge.breaker.failures
        health.error = judge.error
        return try await desk.report(health, seat: seat, releases: releases, nowMs: nowMs)
    }

    /// Takes about a tenth of the connection's time at most.
    private func measure() async {
        while !isStopping {
            let start = ContinuousClock.now
            if seat?.number == 0 {
                do {
                    if let standing = try await desk.measure(nowMs: nowMs) {
                        health.lagMs = standing.lagMs
                        health.retrying = Int64(standing.retrying)
                        health.deadLetters = Int64(standing.deadLetters)
                    }
                    storeFailures[.measure] = nil
                } catch {
                    note(error, of: .measure)
                }
            }
            await pause(
                min(Self.tickMs + Int(start.duration(to: .now) / .microseconds(100)), 5_000))
        }
    }

    // MARK: Sending

    private func deliver() async {
        while !isStopping {
            await changeDesk()
            let now = ContinuousClock.now
            var waitMs: Int? = Self.pollMs
            if let seat, now - seat.renewedAt < SinkSeats.sendingTime { waitMs = await sendPage() }
            if let last = lastSend, seat == nil || now - last >= Self.restTime {
                lastSend = nil
                await sink.rest()
            }
            if let waitMs { await pause(waitMs) } else { await desk.awaitEvents(ms: Self.pollMs) }
            if let patience, let since = openSince, ContinuousClock.now - since >= patience {
                openSince = nil
                await release()
            }
        }
        // A reply that is not stored makes the next sender repeat its event.
        while !judge.pending.isEmpty, !isInterrupted, await sendPage() == 0 {}
    }

    /// - Returns: the pause before the next page; nil if there was no event.
    private func sendPage() async -> Int? {
        let wasClosed = judge.breaker.state == .closed
        // Any retry can serve as the probe. While retries pause, only the untried ones are read.
        let skipsRetries =
            !wasClosed && retriesFrom > .now && !sink.keepsOrder && judge.pending.isEmpty
        let dueMs = wasClosed ? self.nowMs : skipsRetries ? 0 : UnixMs.max
        let horizonMs = self.nowMs + judge.longestWaitMs + TimeVerdict.toleranceMs
        let page: SinkPage
        do {
            let request = SinkRequest(
                count: sink.pageCount, dueMs: dueMs, horizonMs: horizonMs,
                keepsOrder: sink.keepsOrder)
            page = try await desk.page(request, busy: Partitions(entries: judge.pending))
        } catch {
            note(error, of: .page)
            return Self.tickMs
        }
        storeFailures[.page] = nil
        if page.fresh.isEmpty, page.retries.isEmpty {
            storeFailures[.commit] = nil
            // The events that this node has failed on are now another sender's.
            if !wasClosed, !skipsRetries, !seats.others.isEmpty, !page.isSkipped, !page.isPartial {
                judge.adopt(SinkHealth())
                openSince = nil
            }
            return page.isSkipped ? 0 : nil
        }
        let scope: SinkJudge.Scope = isStopping ? .none : retriesFrom <= .now ? .all : .fresh
        let events = judge.choose(from: page, scope)
        var report = SinkReport(count: 0)
        if !events.isEmpty {
            report = await sink.send(events, holding: page.partitions)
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

    private func commit(_ progress: QueueProgress, of page: SinkPage) async -> Bool {
        if progress.isEmpty { return true }
        do {
            let buried = try await desk.commit(progress, of: page, nowMs: nowMs)
            storeFailures[.commit] = nil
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
            note(error, of: .commit)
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
                "a sink's breaker has opened; its events wait",
                metadata: ["sink": "\(name)", "error": "\(error)"])
        }
    }
}
