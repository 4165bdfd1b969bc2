import EventQueues

/// The requests to one webhook. A slow one outlives its `send`, so that it delays no other event.
actor WebhookRequests {
    typealias Post = @Sendable (SinkEvent) async -> SinkReport

    /// A `send` ends after this time, so that progress is stored often.
    private static let roundTime = Duration.seconds(1)
    /// A `send` that has a free connection waits this long for its last requests.
    private static let graceTime = Duration.milliseconds(100)
    /// The result of an event that an operator has dropped is never collected.
    private static let resultLimit = 1_000

    private let concurrency: Int
    /// Both by the event's text, because a restored store can use an id again.
    private var running: [String: SinkEvent] = [:]
    private var results: [String: SinkReport] = [:]
    private var wakeUp: AsyncStream<Void>.Continuation?

    init(concurrency: Int) { self.concurrency = concurrency }

    func forgetResults() { results = [:] }

    func send(_ events: [SinkEvent], with post: @escaping Post) async -> SinkReport {
        let (wakeUps, wakeUp) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        self.wakeUp = wakeUp
        let ticker = Task {
            repeat { wakeUp.yield() } while (try? await Task.sleep(for: Self.graceTime / 2)) != nil
        }
        defer { ticker.cancel() }
        var report = SinkReport(count: events.count)
        var awaited = events.indices.filter {
            running[events[$0].json] != nil || results[events[$0].json] != nil
        }
        var unstarted = events.indices.filter { !awaited.contains($0) }
        let deadline = ContinuousClock.now + Self.roundTime
        var lastStart = ContinuousClock.now
        var failedInARow = 0
        for await _ in wakeUps {
            for index in awaited {
                guard let result = results.removeValue(forKey: events[index].json) else { continue }
                awaited.removeAll { $0 == index }
                failedInARow = result.failure ?? result.outage == nil ? 0 : failedInARow + 1
                report.add(result, at: index)
            }
            if failedInARow >= SinkJudge.suspectLimit || report.retryAfterMs != nil {
                unstarted = []
            }
            while let place = nextToStart(among: unstarted, of: events) {
                let index = unstarted.remove(at: place)
                start(events[index], post)
                awaited.append(index)
                lastStart = .now
            }
            let isIdle = running.count < concurrency && lastStart + Self.graceTime <= .now
            if (awaited.isEmpty && unstarted.isEmpty) || isIdle || deadline <= .now { break }
        }
        for index in awaited { report.outcomes[index] = .pending }
        return report
    }

    /// Events that have failed before may hang again, so they get only half of the connections.
    private func nextToStart(among indices: [Int], of events: [SinkEvent]) -> Int? {
        guard running.count < concurrency else { return nil }
        let mayRetry = running.values.count { $0.attempts > 0 } < max(1, concurrency / 2)
        return indices.firstIndex { mayRetry || events[$0].attempts == 0 }
    }

    private func start(_ event: SinkEvent, _ post: @escaping Post) {
        running[event.json] = event
        Task {
            let result = await post(event)
            if results.count >= Self.resultLimit { forgetResults() }
            running[event.json] = nil
            results[event.json] = result
            wakeUp?.yield()
        }
    }
}

extension SinkReport {
    /// Takes in the report of a single event.
    fileprivate mutating func add(_ one: SinkReport, at index: Int) {
        outcomes[index] = one.outcomes[0]
        outage = one.outage ?? outage
        failure = one.failure ?? failure
        if let ms = one.retryAfterMs { retryAfterMs = max(ms, retryAfterMs ?? 0) }
    }
}
