import EdgeMachine
import EdgeTypes
import Rooms
import Wallets

/// A request of several steps, as a state machine without I/O. The server and the simulator only
/// carry its steps out, one at a time.
///
/// A procedure lives in the memory of one listener, and may be lost after any step. The client then
/// sends its request again, so each step must be safe to repeat.
public protocol Procedure: Sendable {
    /// The first step.
    func start() -> ProcedureStep

    /// Takes the reply to the last step, and returns the next step.
    ///
    /// - Precondition: the last step was not `reply`.
    mutating func resume(with answer: CoreAnswer) -> ProcedureStep
}

/// What a `Procedure` needs next.
public enum ProcedureStep: Sendable {
    /// Send a domain's command to its shard.
    case command(DeclaredCommand, CommandArguments)
    /// Send a request to the pools. The caller sets its ticket.
    case pools(Request, Payload?)
    /// Send a call to a room's home.
    case room(RoomCall)
    /// Read the store. The step's reply is made of the rows, or is `CoreAnswer.storeIsDown`.
    case read(RowQuery, reply: @Sendable ([[Projection.Cell]]) -> CoreAnswer)
    /// Call a trade's provider. The step's reply is a `ProviderResult.answer`, or an error.
    case provider(ProviderCall, Trade)
    /// Take a turn to send a refund or payout. The reply is `ok`, or an error if it has to wait.
    case turn(Trade)
    /// Reply to the client. The procedure is over.
    case reply(CoreAnswer)

    /// The step that sends a command, or the reply that rejects its arguments.
    public static func send(_ command: DeclaredCommand, _ given: [String: [UInt8]]) -> ProcedureStep
    {
        do { return .command(command, try CommandArguments(command.spec, named: given)) } catch {
            return .reply(.error(.badArgument, error.description))
        }
    }
}

extension Ticket {
    /// Stands in for the ticket of a request until it is submitted.
    public static let unassigned = Ticket(core: 0, generation: 0, connection: 0, position: 0)
}

/// What the cashier asks of a provider. Each call is safe to repeat, because it has the trade's id.
public enum ProviderCall: Sendable {
    /// Starts a payment, or sends a refund or a payout.
    case start
    /// For a receipt, it asks which payment has the provider's id `transaction`.
    case query
    /// Closes a payment, or cancels a payout. A provider that cannot cancel replies as to a query.
    case close
}
