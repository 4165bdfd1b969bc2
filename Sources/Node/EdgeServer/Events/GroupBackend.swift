import EdgeTypes
import EventDelivery
import EventQueues

/// An `EVENTS.READ`, with its arguments checked.
struct GroupRead: Sendable {
    var group: String
    var reader = EventGroups.Reader()
    var count: Int
    var leaseMs: Int64
    var skipsHistory: Bool
    var deadline: ContinuousClock.Instant
}

/// An `EVENTS.SET`. The options that are nil stay as they are.
struct GroupChange: Sendable {
    var group: String
    var filter: EventFilter?
    var attempts: Int?
    var isEarly: Bool?
    var mayNarrow: Bool
    var skipsHistory: Bool

    func apply(to groups: EventGroups, nowMs: UnixMs) throws -> Bool {
        try groups.configure(
            group, filter: filter, attempts: attempts, isEarly: isEarly, mayNarrow: mayNarrow,
            skipsHistory: skipsHistory, nowMs: nowMs)
    }
}

/// Where the events of consumer groups are leased: in the primaries' memory, or in SQL.
protocol GroupBackend: Sendable {
    /// Cancelling the task ends the wait.
    func read(_ read: GroupRead) async throws -> [DeliveredEvent]
    /// - Returns: the number of events to which the verdict applied.
    func settle(_ verdict: ReaderVerdict, _ entries: [Int64], of group: String) async throws -> Int
    /// - Returns: true if the group is new.
    func set(_ change: GroupChange) async throws -> Bool
    /// - Returns: false if there is no such group.
    func drop(_ group: String) async throws -> Bool
    /// Makes reads that wait reply now.
    func endWaits()
}
