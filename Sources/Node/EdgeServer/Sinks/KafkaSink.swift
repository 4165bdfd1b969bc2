import EdgeStores
import EdgeTypes
import NIOPosix
import Synchronization

/// Produces events to Kafka, on a thread of its own.
///
/// The producer is idempotent and stops at its first failed message, so each partition receives a
/// prefix of what was queued for it. After any failure the producer is discarded, and a new one
/// starts at the first event that was not acknowledged. Events can repeat, but none overtakes an
/// earlier one of its shard and subject.
// SAFETY: `producer` and `options` are used only on the pool's one thread.
final class KafkaSink: EventSink, @unchecked Sendable {
    /// Errors that a record itself causes: corrupt (2), of invalid size (4), too large (10, 18), and
    /// invalid (87). All others, such as a missing topic or permission, are outages.
    private static let recordErrors: Set<KafkaProducer.Code> = [2, 4, 10, 18, 87]
    /// How long one `send` goes on with single events.
    private static let isolationTime = Duration.seconds(2)

    let pageCount = 2_000
    let keepsOrder = true
    private var options: KafkaOptions
    private let timeoutMs: Int64
    private let thread = NIOThreadPool(numberOfThreads: 1)
    private let isInterrupted = Atomic(false)
    private var producer: KafkaProducer?

    init(_ options: KafkaOptions, timeoutMs: Int64) {
        self.options = options
        self.timeoutMs = timeoutMs
        thread.start()
    }

    func send(_ events: [SinkEvent]) async -> SinkReport {
        (try? await thread.runIfActive { self.deliver(events) }) ?? SinkReport(count: events.count)
    }

    /// Connects with other properties after the `send` in progress.
    func replace(_ options: KafkaOptions) throws {
        try options.check()
        thread.submit { [self] _ in (self.options, producer) = (options, nil) }
    }

    func interrupt() { isInterrupted.store(true, ordering: .relaxed) }

    func rest() async { _ = try? await thread.runIfActive { self.producer = nil } }

    private func deliver(_ events: [SinkEvent]) -> SinkReport {
        var report = SinkReport(count: events.count)
        guard let reason = attempt(Array(events.indices), of: events, &report) else {
            return report
        }
        if events.count == 1 {
            report.outcomes = [.rejected(reason)]
            return report
        }
        // A broker rejects a whole batch for one record, so the rest is sent one event at a time.
        let deadline = ContinuousClock.now + Self.isolationTime
        var held: Set<ShardID> = []
        for index in events.indices where !held.contains(events[index].shard) {
            guard case .unsent = report.outcomes[index] else { continue }
            if let reason = attempt([index], of: events, &report) {
                report.outcomes[index] = .rejected(reason)
                held.insert(events[index].shard)
            }
            if report.outage != nil || ContinuousClock.now >= deadline { break }
        }
        return report
    }

    /// Produces some events and waits for their acknowledgements.
    ///
    /// - Returns: the reason, if a record was rejected.
    private func attempt(
        _ indices: [Int], of events: [SinkEvent], _ report: inout SinkReport
    ) -> String? {
        let open: KafkaProducer
        do { open = try producer ?? options.makeProducer() } catch {
            report.outage = "\(error)"
            return nil
        }
        // Put back only if no message is left in it, and no error has stopped it.
        producer = nil
        var unqueued: KafkaProducer.Code?
        var pending = 0
        for index in indices {
            let code = open.produce(
                key: events[index].subject, value: events[index].json, tag: index)
            guard code == 0 else {
                unqueued = code
                break
            }
            pending += 1
        }
        var errors: [KafkaProducer.Code] = []
        let deadline = ContinuousClock.now + .milliseconds(timeoutMs)
        while pending > 0, ContinuousClock.now < deadline, !isInterrupted.load(ordering: .relaxed) {
            for (index, code) in open.poll(timeoutMs: 50) {
                pending -= 1
                if code == 0 { report.outcomes[index] = .delivered } else { errors.append(code) }
            }
        }
        if pending == 0, errors.isEmpty, unqueued.map(Self.recordErrors.contains) ?? true {
            open.lastError = nil
            producer = open
        }
        if pending == 0, let unqueued { errors.append(unqueued) }
        if let code = errors.first(where: Self.recordErrors.contains) { return open.text(of: code) }
        // The broker's codes are positive. The library's own follow from them.
        if let code = errors.max() {
            report.outage = "topic \(options.topic): \(open.text(of: code))"
        } else if pending > 0, !isInterrupted.load(ordering: .relaxed) {
            let cause = open.lastError ?? "check the brokers, and that \(options.topic) exists"
            report.outage = "no acknowledgement within \(timeoutMs) ms: \(cause)"
        }
        return nil
    }
}
