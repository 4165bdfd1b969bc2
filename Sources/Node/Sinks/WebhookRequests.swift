import EventDelivery

/// The requests to one webhook. A slow one outlives its `send`, so that it delays no other event.
actor WebhookRequests {
    /// Makes one request. Its report has the same outcome for all events.
    typealias Post = @Sendable ([QueuedEvent]) async -> SinkReport

    /// An event's identity. A restored store can use an id again.
    private struct Key: Hashable {
        let entry: Int64
        let timeMs: Int64

        init(_ event: QueuedEvent) { (entry, timeMs) = (event.entry, event.timeMs) }
    }

    /// A `send` ends after this time, so that progress is stored often.
    private static let roundTime = Duration.seconds(1)
    /// The result of an event that an operator has dropped is never collected.
    private static let resultLimit = 20_000
    /// Half of what nginx accepts by default.
    private static let batchBytes = 512 << 10

    private let batchSize: Int
    /// A `send` that has a free connection waits this long for its last requests. The events of later
    /// replies are copied to the retries, which is costly for a batch.
    private let graceTime: Duration
    private var running: Set<Key> = []
    private var requestCount = 0
    private var retryCount = 0
    private var results: [Key: (report: SinkReport, index: Int)] = [:]
    private var wakeUp: AsyncStream<Void>.Continuation?

    init(batchSize: Int) {
        self.batchSize = batchSize
        graceTime = batchSize > 1 ? Self.roundTime : .milliseconds(100)
    }

    func forgetResults() { results = [:] }

    func send(_ events: [QueuedEvent], concurrency: Int, with post: @escaping Post) async
        -> SinkReport
    {
        let (wakeUps, wakeUp) = AsyncStream<Void>.makeStream(bufferingPolicy: .bufferingNewest(1))
        self.wakeUp = wakeUp
        let ticker = Task {
            repeat { wakeUp.yield() } while (try? await Task.sleep(for: .milliseconds(50))) != nil
        }
        defer { ticker.cancel() }

        var report = SinkReport(count: events.count)
        let keys = events.map(Key.init)
        let isStarted = keys.map { running.contains($0) || results[$0] != nil }
        var awaited = events.indices.filter { isStarted[$0] }
        var unstarted = batches(events.indices.filter { !isStarted[$0] }, of: events)
        let deadline = ContinuousClock.now + Self.roundTime
        var lastStart = ContinuousClock.now
        var failedInARow = 0
        for await _ in wakeUps {
            awaited = awaited.filter { index in
                guard let result = results.removeValue(forKey: keys[index]) else { return true }
                report.outcomes[index] = result.report.outcomes[result.index]
                report.addCauses(of: result.report)
                if case .delivered = report.outcomes[index] {
                    failedInARow = 0
                } else {
                    failedInARow += 1
                }
                return false
            }
            if failedInARow >= SinkJudge.suspectLimit || report.retryAfterMs != nil {
                unstarted = []
            }
            while requestCount < concurrency {
                // Events that have failed before may hang again, so they get only half of the connections.
                let mayRetry = retryCount < max(1, concurrency / 2)
                guard
                    let next = unstarted.firstIndex(where: {
                        mayRetry || events[$0[0]].attempts == 0
                    })
                else { break }
                let batch = unstarted.remove(at: next)
                start(batch.map { events[$0] }, post)
                awaited += batch
                lastStart = .now
            }
            let isIdle = requestCount < concurrency && lastStart + graceTime <= .now
            if (awaited.isEmpty && unstarted.isEmpty) || isIdle || deadline <= .now { break }
        }
        for index in awaited { report.outcomes[index] = .pending }
        return report
    }

    /// Batches shrink with each attempt, so that an event that makes the receiver hang ends up alone.
    private func batches(_ indices: [Int], of events: [QueuedEvent]) -> [[Int]] {
        var (batches, bytes) = ([[Int]](), 0)
        for index in indices {
            let event = events[index]
            bytes += event.json.utf8.count
            if let first = batches.last?.first, events[first].attempts == event.attempts,
                batches[batches.count - 1].count < batchSize >> (3 * event.attempts),
                bytes <= Self.batchBytes
            {
                batches[batches.count - 1].append(index)
            } else {
                batches.append([index])
                bytes = event.json.utf8.count
            }
        }
        return batches
    }

    private func start(_ events: [QueuedEvent], _ post: @escaping Post) {
        let (keys, retries) = (events.map(Key.init), min(events[0].attempts, 1))
        running.formUnion(keys)
        requestCount += 1
        retryCount += retries
        Task {
            let report = await Self.deliver(events, post)
            if results.count >= Self.resultLimit { forgetResults() }
            for (index, key) in keys.enumerated() { results[key] = (report, index) }
            running.subtract(keys)
            requestCount -= 1
            retryCount -= retries
            wakeUp?.yield()
        }
    }

    /// Halves a batch that the receiver does not accept, until its bad events are alone.
    private static func deliver(_ events: [QueuedEvent], _ post: Post) async -> SinkReport {
        var report = SinkReport(count: events.count)
        var (parts, failedInARow) = ([events.indices], 0)
        while failedInARow < SinkJudge.suspectLimit, report.outage == nil,
            let part = parts.popLast()
        {
            let reply = await post(Array(events[part]))
            if reply.failure != nil, part.count > 1 {
                parts += [part.dropFirst(part.count / 2), part.prefix(part.count / 2)]
            } else {
                report.outcomes.replaceSubrange(part, with: reply.outcomes)
                report.addCauses(of: reply)
                failedInARow = reply.failure == nil ? 0 : failedInARow + 1
            }
        }
        return report
    }
}

extension SinkReport {
    fileprivate mutating func addCauses(of other: SinkReport) {
        outage = other.outage ?? outage
        failure = other.failure ?? failure
        if let ms = other.retryAfterMs { retryAfterMs = max(ms, retryAfterMs ?? 0) }
    }
}
