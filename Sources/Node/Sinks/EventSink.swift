import EventDelivery

/// A system to which events are pushed. `SinkWorker` decides what is sent, and when.
package protocol EventSink: Sendable {
    /// The most fresh events of one `send`.
    var pageCount: Int { get }
    /// True if a subject's later events must wait while one of its events is retried.
    var keepsOrder: Bool { get }
    /// The most nodes that send at the same time.
    var senderLimit: Int { get }

    /// Sends some or all of `events`. It is not called again before it has returned.
    ///
    /// - Parameter partitions: all that this node holds.
    func send(_ events: [QueuedEvent], holding partitions: Partitions) async -> SinkReport
    /// Makes a `send` in progress return soon. The node is stopping.
    func interrupt()
    /// Closes connections. A later `send` opens them again.
    func rest() async
}

/// The result of one `EventSink.send`.
package struct SinkReport: Sendable {
    enum Outcome: Sendable {
        case delivered
        /// Not attempted, or not acknowledged. The event keeps its place.
        case unsent
        /// The request goes on. A later `send` of the same event gives its result.
        case pending
        /// The sink says that it will never accept this event.
        case rejected(String)
        /// The cause may be the event or the sink.
        case failed(String)
        /// The sink seemed unavailable. The event is retried out of order.
        case deferred(String)
    }

    /// One for each event.
    var outcomes: [Outcome]
    /// Why the sink is unavailable. It is logged, so it holds no secret.
    var outage: String?
    /// The last `.failed` or `.rejected`, in words that can be logged.
    var failure: String?
    /// How long the sink has asked not to be called.
    var retryAfterMs: Int?

    init(count: Int) { outcomes = Array(repeating: .unsent, count: count) }
}
