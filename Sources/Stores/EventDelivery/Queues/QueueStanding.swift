import EdgeTypes

/// How far a consumer group or sink is behind.
package struct QueueStanding: Sendable {
    package var name: String
    /// Events that it has not read. A large number is an upper bound: it counts entries without an event.
    package var waiting = 0
    /// Events in their first delivery.
    package var leased = 0
    package var retrying = 0
    package var deadLetters = 0
    /// The age of the oldest event that is neither done nor a dead letter.
    package var lagMs: Int64 = 0
    /// A group's options.
    package var types = "*"
    package var attemptLimit: Int?
    package var isEarly = false

    package init(name: String) { self.name = name }

    /// The events that count against `QueueLimits.open`.
    package var open: Int { leased + retrying }

    /// Takes the time of an event that is not done into `lagMs`.
    package mutating func note(_ eventMs: UnixMs?, nowMs: UnixMs) {
        if let eventMs { lagMs = max(lagMs, nowMs - eventMs) }
    }

    /// Adds the figures of other shards.
    package mutating func add(_ other: QueueStanding) {
        waiting += other.waiting
        leased += other.leased
        retrying += other.retrying
        deadLetters += other.deadLetters
        lagMs = max(lagMs, other.lagMs)
    }
}
