import EdgeReconciler
import EdgeStores
import EdgeTypes

/// The state of the store or of one sink, as operators see it.
package struct BreakerStatus: Sendable {
    package struct Sink: Sendable {
        /// The node that sends the events; nil if none does, and for Redis, to which all nodes send.
        package var sender: String?
        package var retrying: Int64 = 0
        package var deadLetters: Int64
        /// Counted by this process.
        package var deliveredCount: UInt64
        package var deadCount: UInt64
    }

    /// `store`, `redis`, `kafka` or `webhook:NAME`.
    package var target: String
    package var state: CircuitBreaker.State
    package var failures: Int
    package var error: String?
    package var lagMs: Int64
    /// Nil for the store.
    package var sink: Sink?
}

extension NodeRunner {
    package func breakers() async -> [BreakerStatus] {
        var found: [BreakerStatus] = []
        if let store = reconciler?.status {
            found.append(
                BreakerStatus(
                    target: "store", state: store.breaker, failures: store.consecutiveFailures,
                    error: store.currentError, lagMs: store.lagMs))
        }
        if let redis = follower?.status {
            let failures = redis.consecutiveFailures
            let counts = BreakerStatus.Sink(
                deadLetters: redis.deadLetters, deliveredCount: redis.publishedEvents,
                deadCount: redis.buriedEvents)
            found.append(
                BreakerStatus(
                    target: "redis", state: CircuitBreaker.State(failures: failures),
                    failures: failures, error: redis.currentError, lagMs: redis.lagMs, sink: counts)
            )
        }
        for worker in sinks.workers { found.append(await worker.status) }
        return found
    }
}
