import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Chooses a sink's next events, and turns its reports into progress, retries and breaker states.
///
/// It tells an outage from a bad event. An unavailable sink opens the breaker and costs no event a
/// delivery. A failure that could be either counts against the event, until `suspectLimit` new
/// events have failed in a row: that is an outage too, and their dead letters are revived.
struct SinkJudge: Sendable {
    struct Verdict: Sendable {
        var progress = SinkProgress()
        var deliveredCount = 0
        /// The pause before the next send.
        var waitMs = 0
    }

    static let suspectLimit = 5
    private static let deliveredLimit = 100_000

    private(set) var breaker: CircuitBreaker
    /// The breaker's last failure; nil after a success.
    private(set) var error: String?
    private let rules: RetryRules
    private let filter: EventFilter
    /// Entries of the new events that have failed since the last delivery.
    private var suspects: [Int64] = []
    /// Entries that were delivered, while the store does not show it yet. They are not sent again.
    private var delivered: Set<Int64> = []

    /// No retry is scheduled further ahead.
    var longestWaitMs: Int64 { Int64(rules.longestMs) }

    init(_ rules: RetryRules, _ filter: EventFilter) {
        self.rules = rules
        self.filter = filter
        breaker = CircuitBreaker(firstWaitMs: rules.firstMs, longestWaitMs: rules.longestMs)
    }

    /// Continues from the state that the sender has stored.
    mutating func adopt(_ health: SinkHealth) {
        breaker.reset(failures: health.failures)
        error = health.error
    }

    /// The events to send: all that need it, or one probe if the breaker is open.
    mutating func choose(from page: SinkPage) -> [SinkEvent] {
        let fresh = page.fresh.filter { needsSending($0) }
        let retries = page.retries.filter { needsSending($0) }
        guard breaker.state != .closed else { return retries + fresh }
        // An event that has failed before may fail again although the sink works.
        guard let probe = fresh.first ?? retries.first else { return [] }
        breaker.beginCall()
        return [probe]
    }

    private func needsSending(_ event: SinkEvent) -> Bool {
        !delivered.contains(event.entry) && (event.isRetry || filter.matches(event.type))
    }

    mutating func judge(
        _ report: SinkReport, of sent: [SinkEvent], from page: SinkPage, nowMs: UnixMs
    ) -> Verdict {
        precondition(report.outcomes.count == sent.count)
        var verdict = Verdict()
        if !sent.isEmpty { updateBreaker(report, sent, &verdict) }
        if delivered.count > Self.deliveredLimit { delivered = [] }
        for (original, outcome) in zip(sent, report.outcomes) {
            var event = original
            let reason: String
            switch outcome {
            case .unsent: continue
            case .delivered:
                delivered.insert(event.entry)
                verdict.deliveredCount += 1
                continue
            case .rejected(let text):
                reason = text
                event.rejections += 1
            case .failed(let text):
                reason = text
                if breaker.state == .closed { event.rejections += 1 }
            case .deferred(let text): reason = text
            }
            event.attempts += 1
            let dueMs = nowMs + Int64(rules.idleMs(deliveries: event.attempts))
            let isFinal =
                event.rejections > original.rejections && event.rejections >= rules.deliveries
            verdict.progress.failures.append(
                SinkProgress.Failure(event, reason: reason, dueMs: dueMs, isFinal: isFinal))
        }
        advance(&verdict.progress, over: page)
        return verdict
    }

    private mutating func updateBreaker(
        _ report: SinkReport, _ sent: [SinkEvent], _ verdict: inout Verdict
    ) {
        var isWorking = false
        for (event, outcome) in zip(sent, report.outcomes) {
            switch outcome {
            case .delivered, .rejected:
                isWorking = true
                suspects = []
            case .failed:
                if !event.isRetry, breaker.state == .closed { suspects.append(event.entry) }
            case .unsent, .deferred: break
            }
        }
        if isWorking {
            breaker.recordSuccess()
            error = nil
        }
        let looksDown = suspects.count >= Self.suspectLimit
        if looksDown {
            verdict.progress.revived = suspects
            suspects = []
        }
        if looksDown || report.retryAfterMs != nil {
            breaker.trip()
        } else if report.outage != nil || breaker.state == .halfOpen {
            breaker.recordFailure()
        } else {
            return
        }
        error = report.outage ?? report.failure ?? error
        verdict.waitMs = report.retryAfterMs ?? breaker.waitMs
    }

    /// Moves each shard's position up to its first event that still has to be sent.
    private func advance(_ progress: inout SinkProgress, over page: SinkPage) {
        let failed = Set(progress.failures.map(\.event.entry))
        var stopped: Set<ShardID> = []
        for event in page.fresh where !stopped.contains(event.shard) {
            if needsSending(event), !failed.contains(event.entry) {
                stopped.insert(event.shard)
            } else {
                progress.positions[event.shard] = event.sequence
            }
        }
        progress.finished = page.retries.map(\.entry).filter { delivered.contains($0) }
    }

    /// Notes that the store has `progress`.
    mutating func stored(_ progress: SinkProgress, of page: SinkPage) {
        delivered.subtract(progress.finished)
        for event in page.fresh where event.sequence <= progress.positions[event.shard] ?? 0 {
            delivered.remove(event.entry)
        }
    }
}
