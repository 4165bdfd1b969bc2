import EdgeMachine
import EdgeReconciler
import EdgeTypes
import EventDelivery
import EventQueues

/// What has become of an `EVENTS` command.
enum EventReply: Sendable {
    case page([DeliveredEvent], isCounted: Bool)
    case number(Int)
    /// The node runs too many commands of this kind.
    case busy(EventCommand)
    case failure(any Error)

    init<Found>(_ result: Result<Found, any Error>, _ reply: (Found) -> EventReply) {
        switch result {
        case .success(let value): self = reply(value)
        case .failure(let error): self = .failure(error)
        }
    }

    /// This makes the texts of a page's events, so call it on the client's thread and not on the hub's.
    var answer: CoreAnswer {
        switch self {
        case .page(let events, let isCounted):
            let rows: [Value] = events.map {
                let json = isCounted ? CloudEvent.json($0.json, deliveries: $0.number) : $0.json
                return .array([.text(EventRow.name(of: $0.entry)), .text(json)])
            }
            return .body(.array(rows))
        case .number(let number): return .body(.integer(Int64(number)))
        case .busy(let command):
            let what = command == .read ? "reads of events" : "EVENTS commands"
            return .error(.tryAgain, "this node is running \(EventFeed.commandLimit) \(what)")
        case .failure(let error): return Self.answer(to: error)
        }
    }

    private static func answer(to error: any Error) -> CoreAnswer {
        switch error {
        case let error as EventGroups.WouldNarrow:
            // The clients' consumers recognise this error by the word NARROW.
            .error(
                .badArgument,
                "the group gets \(error.type), which these TYPES leave out; use another group, "
                    + "or send EVENTS.SET with NARROW yes")
        case let error as EventFilter.UnknownType: .error(.badArgument, error.description)
        case let error as ArgumentError: .error(.badArgument, error.description)
        case is EventGroups.TooManyGroups:
            .error(
                .full,
                "the store has \(EventGroups.groupLimit) groups; remove one with EVENTS.DROP")
        case is ConsumerGroups.ShardUnserved:
            .error(.tryAgain, "the shard of some of these events has no primary; try again")
        case StoreError.unknownOutcome:
            .error(.unknown, "the connection to the store broke while it was committing")
        default: .error(.tryAgain, "the store is down or busy; try again")
        }
    }
}
