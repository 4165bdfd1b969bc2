/// A consumer group's events, at least once and without end.
///
/// Asking for the next event marks the previous one as processed. Processed events are acknowledged
/// before the next page is read. If the loop ends or throws, the events of its current page are
/// delivered again when their lease ends. Outages are waited out; other errors end the sequence.
public struct EventStream: AsyncSequence, Sendable {
    /// A read goes on waiting after its client has gone, and would lease events. So waits are short.
    private static let wait = Duration.seconds(2)

    fileprivate let client: DownpourClient
    fileprivate let group: String
    fileprivate let read: Command<[Event]>

    fileprivate init(
        _ client: DownpourClient, _ group: String, count: Int, lease: Duration, start: EventStart
    ) {
        self.client = client
        self.group = group
        read = .eventsRead(group, count: count, wait: EventStream.wait, lease: lease, start: start)
    }

    public func makeAsyncIterator() -> Iterator { Iterator(stream: self) }

    public struct Iterator: AsyncIteratorProtocol {
        fileprivate let stream: EventStream
        private var page: [Event] = []
        private var position = 0

        fileprivate init(stream: EventStream) { self.stream = stream }

        /// - Returns: nil once the task is cancelled or the client is closed.
        public mutating func next() async throws -> Event? {
            while position == page.count {
                guard let error = await turnPage() else { continue }
                if error.code == .cancelled || error.code == .closed { return nil }
                guard error.isTemporary else { throw error }
                let jitter = Duration.milliseconds(Int.random(in: 100...300))
                try? await Task.sleep(for: (error.retryAfter ?? .zero) + jitter)
            }
            position += 1
            return Task.isCancelled ? nil : page[position - 1]
        }

        /// Acknowledges the page and reads the next one.
        private mutating func turnPage() async -> DownpourError? {
            do {
                if !page.isEmpty {
                    try await stream.client.call(.eventsAck(stream.group, ids: page.map(\.id)))
                    (page, position) = ([], 0)
                }
                page = try await stream.client.call(stream.read)
            } catch {
                return error
            }
            for event in page { stream.client.apply(event) }
            return nil
        }
    }
}

extension DownpourClient {
    /// The events of a consumer group. Each is applied to the cache before it is returned.
    ///
    /// Readers of one group share its events. Deduplicate by `id`.
    ///
    /// - Parameters:
    ///   - count: the most events of a page, up to 1,000.
    ///   - lease: the time to process a page, after which another reader may get its events.
    public func events(
        group: String, count: Int = 100, lease: Duration = .seconds(30), start: EventStart = .oldest
    ) -> EventStream {
        EventStream(self, group, count: count, lease: lease, start: start)
    }

    /// Applies events to the cache until the task is cancelled or the client is closed.
    ///
    /// - Parameter group: a name that only this process uses, and that it keeps when it restarts.
    public func keepCacheFresh(group: String) async throws {
        for try await _ in events(group: group, count: 1_000, lease: .seconds(5), start: .next) {}
    }
}
