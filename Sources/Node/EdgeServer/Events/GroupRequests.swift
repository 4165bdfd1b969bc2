import EdgeTypes
import EventDelivery
import EventQueues
import EventRuntime

/// An `EVENTS.READ`, with its arguments checked.
struct GroupRead: Sendable {
    var group: String
    var reader = EventGroups.Reader()
    var count: Int
    var leaseMs: Int64
    var skipsHistory: Bool
    var deadline: ContinuousClock.Instant
    var wait: EventWait

    /// False if the group is missing, or lacks a type of the reader.
    func fits(_ terms: QueueTerms?) -> Bool {
        terms.map { reader.filter.map($0.lacks) != true } ?? false
    }
}

/// An `EVENTS.SET`. The options that are nil stay as they are.
struct GroupChange: Sendable {
    var group: String
    var filter: EventFilter?
    var attempts: Int?
    var isEarly: Bool?
    var mayNarrow: Bool
    /// Nil without `START`.
    var skipsHistory: Bool?
}
