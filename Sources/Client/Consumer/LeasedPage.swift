import Synchronization

#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The events of one read, until each is acknowledged or given back.
final class LeasedPage: Sendable {
    typealias Delivery = (id: String, json: String)

    private struct State {
        /// The batches that the handler has not got yet.
        var waiting: ArraySlice<[Event]> = []
        var running: [String] = []
        /// Handled, but not acknowledged yet.
        var done: [String] = []
        /// The page's age when the lease of the running events began.
        var leasedAt = Duration.zero
        var fittingCount: Int?
    }

    private let consumer: GroupConsumer
    private let deliveries: [Delivery]
    private let began = ContinuousClock.now
    private let state = Mutex(State())

    init(_ consumer: GroupConsumer, _ deliveries: [Delivery]) {
        self.consumer = consumer
        self.deliveries = deliveries
    }

    /// How many events take half of a page's time, at this page's pace. Nil if it was empty.
    var fittingCount: Int? { state.withLock { $0.fittingCount } }

    private var group: String { consumer.group }
    private var age: Duration { .now - began }

    func handle(batches: Bool, _ handler: ([Event]) async throws -> Void)
        async throws(DownpourError)
    {
        guard !deliveries.isEmpty else { return }
        let events = await decodedEvents()
        var waiting = events.map { [$0] }
        if batches {
            var byType = Dictionary(grouping: events, by: \.type)
            waiting = events.compactMap { byType.removeValue(forKey: $0.type) }
        }
        state.withLock { $0.waiting = waiting[...] }
        await withDiscardingTaskGroup { tasks in
            tasks.addTask { await self.keepLeases() }
            let count = await work(handler) + deliveries.count - events.count
            let fitting = Double(count) * (consumer.pageTime / 2 / max(age, .milliseconds(1)))
            state.withLock { $0.fittingCount = Int(fitting) }
            tasks.cancelAll()
        }
        await returnWaiting()
        await acknowledge()
        let done = state.withLock { $0.done }
        if !done.isEmpty { try await consumer.persist(.eventsAck(group, ids: done)) }
    }

    /// An event that cannot be decoded fails alone.
    private func decodedEvents() async -> [Event] {
        let decoder = JSONDecoder()
        var events: [Event] = []
        for (id, json) in deliveries {
            do {
                let event = try decoder.decode(Event.self, from: Data(json.utf8))
                consumer.client.apply(event)
                events.append(event)
            } catch {
                await fail(id, "unreadable", error, delay: consumer.retryDelay.upperBound)
            }
        }
        return events
    }

    /// - Returns: how many events were handled or have failed.
    private func work(_ handler: ([Event]) async throws -> Void) async -> Int {
        var count = 0
        while !Task.isCancelled, let batch = takeNext() {
            do {
                try consumer.requireType(of: batch[0])
                try await handler(batch)
                state.withLock { $0.done += exchange(&$0.running, with: []) }
            } catch {
                state.withLock { $0.running = [] }
                guard batch.count == 1, !Task.isCancelled else {
                    state.withLock { $0.waiting = batch.map { [$0] } + $0.waiting }
                    continue
                }
                let (event, number) = (batch[0], batch[0].deliveries ?? 1)
                let delay = consumer.retryDelay.lowerBound * (1 << max(0, min(number - 1, 30)))
                await fail(
                    event.id, "\(event.type) of \(event.subject), delivery \(number)", error,
                    delay: min(delay, consumer.retryDelay.upperBound))
            }
            count += batch.count
        }
        return count
    }

    private func takeNext() -> [Event]? {
        // The lease of a waiting event is never extended, so by now another consumer may have it.
        guard age < consumer.lease else { return nil }
        return state.withLock {
            let batch = $0.waiting.popFirst()
            $0.running = batch?.map(\.id) ?? []
            return batch
        }
    }

    private func fail(_ id: String, _ about: String, _ error: any Error, delay: Duration) async {
        consumer.log("group \(group) failed to handle event \(id) (\(about)): \(error)")
        // After the lease, giving the event back would take it from its next reader.
        guard age < state.withLock({ $0.leasedAt }) + consumer.lease else { return }
        let reason = String("\(error)".unicodeScalars.prefix(200))
        await attempt(.eventsNack(group, ids: [id], delay: delay, reason: reason))
    }

    /// Runs beside a slow handler, so that it holds only the events that it is working on.
    private func keepLeases() async {
        while (try? await Task.sleep(for: consumer.pageTime)) != nil {
            let (running, age) = (state.withLock { $0.running }, age)
            let extensionDue = state.withLock { $0.leasedAt } + consumer.lease / 3
            let isOverdue = age >= consumer.longestHandling
            if age >= extensionDue, !running.isEmpty, !isOverdue,
                await attempt(.eventsExtend(group, ids: running, lease: consumer.lease))
            {
                state.withLock { $0.leasedAt = age }
            }
            await returnWaiting()
            await acknowledge()
            if isOverdue, let id = running.first {
                return consumer.log(
                    "group \(group) has been handling event \(id) for over "
                        + "\(consumer.longestHandling); it will be delivered again")
            }
        }
    }

    private func returnWaiting() async {
        let ids = state.withLock { exchange(&$0.waiting, with: []) }.joined().map(\.id)
        guard !ids.isEmpty, age < consumer.lease else { return }
        await attempt(.eventsNack(group, ids: ids, untried: true))
    }

    private func acknowledge() async {
        let ids = state.withLock { $0.done }
        guard !ids.isEmpty, await attempt(.eventsAck(group, ids: ids)) else { return }
        state.withLock { $0.done.removeFirst(ids.count) }
    }

    /// Also runs in a cancelled task. If it fails, the events come again when their lease ends.
    @discardableResult
    private func attempt(_ command: Command<Int>) async -> Bool {
        await Task { (try? await consumer.client.call(command, timeout: .seconds(3))) != nil }.value
    }
}
