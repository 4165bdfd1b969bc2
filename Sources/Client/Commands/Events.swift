#if canImport(FoundationEssentials)
    import FoundationEssentials
#else
    import Foundation
#endif

/// The event that a new consumer group starts with. An existing group goes on where it was.
public enum EventStart: String, Sendable {
    /// The oldest one that the store has.
    case oldest
    /// The next one that reaches the store.
    case next
}

/// When a consumer group gets an event.
public enum EventHorizon: String, Sendable {
    /// Once the database has it, so that its row is in the views.
    case store
    /// Once it is replicated and on disk, whatever the database does.
    case commit
}

extension Command<[Event]> {
    /// `EVENTS.READ`: delivers events to a group, which its first read creates.
    ///
    /// - Parameters:
    ///   - wait: how long to wait if there is no event, up to 30 s.
    ///   - lease: when the events are delivered again unless they are acknowledged; 30 s by default.
    ///     The events of a reply that was lost also come again after this time.
    ///   - counted: sets `Event.deliveries`.
    ///   - after: the group's horizon, if this read creates it.
    public static func eventsRead(
        _ group: String, count: Int? = nil, wait: Duration? = nil, lease: Duration? = nil,
        start: EventStart? = nil, counted: Bool = false, after: EventHorizon? = nil
    ) -> Self {
        let command = Request("EVENTS.READ", .idempotent).with(group).option("COUNT", count)
            .option("WAIT", wait?.wholeMs).option("LEASE", lease?.wholeMs)
            .option("START", start?.rawValue).option("COUNTED", counted ? "yes" : nil)
            .option("AFTER", after?.rawValue).waiting(wait)
        return Self(command) { reply in
            let decoder = JSONDecoder()
            return try reply.array().map {
                try decoder.decode(Event.self, from: Data($0[1].text().utf8))
            }
        }
    }
}

extension Command<Int> {
    /// `EVENTS.ACK`: acknowledges 1 to 1,000 events, and returns how many were not acknowledged yet.
    public static func eventsAck(_ group: String, ids: [String]) -> Self {
        let command = Request("EVENTS.ACK", .idempotent).with(group)
            .with(ids.joined(separator: ","))
        return Self(command) { try $0.count() }
    }

    /// `EVENTS.EXTEND`: starts a new lease for 1 to 1,000 events, and returns how many got one.
    public static func eventsExtend(_ group: String, ids: [String], lease: Duration? = nil) -> Self
    {
        let command = Request("EVENTS.EXTEND", .idempotent).with(group)
            .with(ids.joined(separator: ",")).option("LEASE", lease?.wholeMs)
        return Self(command) { try $0.count() }
    }

    /// `EVENTS.NACK`: gives back 1 to 1,000 events, and returns how many a reader had.
    ///
    /// - Parameters:
    ///   - delay: when they are delivered again, up to an hour.
    ///   - reason: what operators see if they become dead letters.
    ///   - untried: the reader has not begun them, so this delivery does not count.
    public static func eventsNack(
        _ group: String, ids: [String], delay: Duration? = nil, reason: String? = nil,
        untried: Bool = false
    ) -> Self {
        let command = Request("EVENTS.NACK", .atMostOnce).with(group)
            .with(ids.joined(separator: ",")).option("DELAY", delay?.wholeMs)
            .option("REASON", reason).option("UNTRIED", untried ? "yes" : nil)
        return Self(command) { try $0.count() }
    }
}

extension Command<Bool> {
    /// `EVENTS.SET`: creates or changes a group; a nil setting stays. Returns true if it is new.
    ///
    /// - Parameters:
    ///   - types: such as `order.paid`, `refund.*` or `*`.
    ///   - attempts: the deliveries after which an event is a dead letter, or 0 for never.
    ///   - narrow: lets `types` leave out a type that the group gets now.
    public static func eventsSet(
        _ group: String, types: [String]? = nil, attempts: Int? = nil, start: EventStart? = nil,
        narrow: Bool = false, after: EventHorizon? = nil
    ) -> Self {
        let command = Request("EVENTS.SET", .idempotent).with(group)
            .option("TYPES", types?.joined(separator: ",")).option("ATTEMPTS", attempts).option(
                "NARROW", narrow ? "yes" : nil
            )
            .option("START", start?.rawValue).option("AFTER", after?.rawValue)
        return Self(command) { try $0.integer() != 0 }
    }

    /// `EVENTS.DROP`: deletes a group. Returns false if there was none.
    public static func eventsDrop(_ group: String) -> Self {
        Self(Request("EVENTS.DROP", .atMostOnce).with(group)) { try $0.integer() != 0 }
    }
}
