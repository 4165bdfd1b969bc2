import EdgeTypes

/// Which events of a queue some readers on one node want.
struct ReaderInterest: Hashable, Sendable {
    /// Nil for all of the queue's types.
    var takes: EventTypes?
    var partitions = Partitions.all
}

/// What one node has for an interest.
enum Supply: UInt8, Comparable, Sendable {
    case empty
    /// A sink has retries there, and no new event.
    case retrying
    /// The next events are in the store, which fails.
    case blocked
    /// It does not know yet, and will say so.
    case loading
    case ready

    static func < (one: Self, other: Self) -> Bool { one.rawValue < other.rawValue }
}

/// What a group's reader says about some events.
package enum ReaderVerdict: Equatable, Sendable {
    case acknowledge
    case extend(leaseMs: Int64)
    /// `failure` is nil if the reader has not tried the events.
    case giveBack(delayMs: Int64, failure: String?)
}

/// A verdict on the events of one shard, and a sink's further progress in one of its tracks.
struct ShardVerdict: Equatable, Sendable {
    struct Failure: Equatable, Sendable {
        var sequence: UInt64
        var isRetry: Bool
        var event: OpenEvent
    }

    var track: Track
    var sequences: [UInt64] = []
    /// The sink has sent or listed in `failures` every wanted event after `after`, up to `passed`.
    var after: UInt64 = 0
    var passed: UInt64 = 0
    var revived: [UInt64] = []
    var failures: [Failure] = []

    var shard: ShardID { track.shard }
}

/// What a sink's sender asks of each primary.
package struct SinkRequest: Equatable, Sendable {
    /// The most fresh events, and the most retries.
    package var count: Int
    /// Retries that are due by this time are included.
    package var dueMs: UnixMs
    /// So are those that are due after this one, which a wrong clock has scheduled.
    package var horizonMs: UnixMs
    /// True if a retry that is not due holds up the later events of its subject.
    package var keepsOrder: Bool

    package init(count: Int, dueMs: UnixMs, horizonMs: UnixMs, keepsOrder: Bool) {
        self.count = count
        self.dueMs = dueMs
        self.horizonMs = horizonMs
        self.keepsOrder = keepsOrder
    }
}

/// A node that runs a sink, as it describes itself to the others.
package struct SinkSender: Equatable, Sendable {
    package var sink: String
    package var node: String
    /// Nil if it does not send.
    package var seat: Int?
    package var beat: Int64 = 0
    package var partitions: Partitions = []
    package var health = SinkHealth()
    /// Nil from a node of 0.9.0 that has yet to learn its cluster's protocol.
    package var wish: SinkWish?

    package init(sink: String, node: String) {
        self.sink = sink
        self.node = node
    }
}

/// What the hubs of two nodes say to each other. A node sends the same messages to itself.
package struct EventMessage: Sendable {
    enum Body: Sendable {
        /// The store has changed. If the message has terms, their queue may have been dropped.
        case announce(isDropped: Bool)
        case noted

        /// The receiver replies with `supply` now, and whenever that changes.
        case watch(ReaderInterest)
        case supply(ReaderInterest, Supply)
        case pull(ReaderInterest, count: Int, leaseMs: Int64)
        case page([DeliveredEvent], Supply)
        /// A sink's page leases nothing.
        case peek(ReaderInterest, SinkRequest)
        case sinkPage(SinkPage, Supply)
        case settle(ReaderVerdict, [ShardVerdict])
        /// `unserved` are the shards that the sender cannot change now.
        case settled(SettledEvents, unserved: [ShardID])

        case share([CursorImage], isOfWins: Bool)
        /// About the queue of the message's terms, or else about all groups.
        case measure
        /// `shards` counts those that the figures cover.
        case standings([QueueStanding], shards: Int)
        case sender(SinkSender)
    }

    /// Pairs a reply with its request; 0 if there is neither.
    var id: UInt64 = 0
    var isReply = false
    var terms: QueueTerms?
    var body: Body

    /// The events that it leases to a reader, for the simulator's oracle.
    package var deliveries: (queue: QueueName, events: [DeliveredEvent])? {
        guard case .page(let events, _) = body, let terms else { return nil }
        return (terms.name, events)
    }
}

package struct SettledEvents: Equatable, Sendable {
    /// The events to which the verdict applied.
    package var count = 0
    package var newDeadLetters = 0
    /// True if a sink's progress did not continue its cursor, as after a restore of the store.
    package var isRefused = false

    mutating func add(_ other: SettledEvents) {
        count += other.count
        newDeadLetters += other.newDeadLetters
        isRefused = isRefused || other.isRefused
    }
}
