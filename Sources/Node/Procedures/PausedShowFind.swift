import EdgeMachine
import EdgeTypes
import Rooms

/// Asks the rooms whose shows have paused a pool whether it may run again. It changes nothing.
///
/// It replies `ok` if it may, and `badArgument` if one of the shows is still paused.
public struct PausedShowFind: Procedure {
    private let pool: Text64
    /// The rooms that have not replied yet.
    private var rooms: ArraySlice<Text64>

    public init(_ pool: Text64, in rooms: [Text64]) { (self.pool, self.rooms) = (pool, rooms[...]) }

    public func start() -> ProcedureStep {
        guard let room = rooms.first else { return .reply(.ok) }
        return .send(GiftCommand.pause.declared, ["room": room.bytes])
    }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        let room = rooms.removeFirst()
        guard case .body(let value) = answer else {
            let text = "room \(room) does not say whether its show is still paused; try again"
            return .reply(.error(.tryAgain, text))
        }
        guard let pause = ShowPause(value), pause.holdsPools else { return start() }
        let text = "\(pause.actor) has paused the show of room \(room), and with it '\(pool)'; "
        return .reply(.error(.badArgument, text + "resume that show"))
    }
}
