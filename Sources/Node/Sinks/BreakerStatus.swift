import EdgeReconciler
import EdgeTypes

/// The state of the store or of one sink, as operators see it.
package struct BreakerStatus: Sendable {
    package struct Sink: Sendable {
        /// The first of `senders`; nil if none does, and for Redis, to which all nodes send.
        package var sender: String?
        package var senders: [String] = []
        package var retrying: Int64 = 0
        package var deadLetters: Int64
        /// Counted by this process.
        package var deliveredCount: UInt64
        package var deadCount: UInt64

        package init(
            sender: String? = nil, retrying: Int64 = 0, deadLetters: Int64, deliveredCount: UInt64,
            deadCount: UInt64
        ) {
            self.sender = sender
            self.retrying = retrying
            self.deadLetters = deadLetters
            self.deliveredCount = deliveredCount
            self.deadCount = deadCount
        }
    }

    /// `store`, `redis`, `kafka` or `webhook:NAME`.
    package var target: String
    package var state: CircuitBreaker.State
    package var failures: Int
    package var error: String?
    package var lagMs: Int64
    /// Nil for the store.
    package var sink: Sink?

    package init(
        target: String, state: CircuitBreaker.State, failures: Int, error: String? = nil,
        lagMs: Int64, sink: Sink? = nil
    ) {
        self.target = target
        self.state = state
        self.failures = failures
        self.error = error
        self.lagMs = lagMs
        self.sink = sink
    }
}
