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

extension Command<[Event]> {
    /// `EVENTS.READ`: delivers events to a group, which its first read creates.
    ///
    /// - Parameters:
    ///   - wait: how long to wait if there is no event, up to 30 s.
    ///   - lease: when the events are delivered again unless they are acknowledged; 30 s by default.
    ///     The events of a reply that was lost also come again after this time.
    public static func eventsRead(
        _ group: String, count: Int? = nil, wait: Duration? = nil, lease: Duration? = nil,
        start: EventStart? = nil
    ) -> Self {
        let command = Request("EVENTS.READ", .idempotent).with(group).option("COUNT", count)
            .option("WAIT", wait?.wholeMs).option("LEASE", lease?.wholeMs)
            .option("START", start?.rawValue).waiting(wait)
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
}

extension Command<Bool> {
    /// `EVENTS.DROP`: deletes a group. Returns false if there was none.
    public static func eventsDrop(_ group: String) -> Self {
        Self(Request("EVENTS.DROP", .atMostOnce).with(group)) { try $0.integer() != 0 }
    }
}
