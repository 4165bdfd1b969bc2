import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Turns the words of a workload's command into a request, as a listener does.
enum DomainCall {
    private static let commands = Domain.all().flatMap(\.commands)
    private static let noTicket = Ticket(core: 0, generation: 0, connection: 0, position: 0)

    /// The caller gives the request its ticket.
    static func parse(_ words: [String], _ world: World) -> (Request, Payload?) {
        guard let command = commands.first(where: { $0.spec.name == words[0] }) else {
            return parsePoolCommand(words, world)
        }
        let given = words.dropFirst().map { Array($0.utf8) }
        guard let arguments = try? CommandArguments(command.spec, words: given),
            let (request, payload) = try? command.request(arguments, noTicket)
        else { preconditionFailure("a workload wrote an invalid command: \(words)") }
        return (request, .command(payload))
    }

    private static func parsePoolCommand(_ words: [String], _ world: World) -> (Request, Payload?) {
        let bytes = RESPCommandText.encode(words)
        var arguments = RESPArguments()
        _ = RESPDecoder().decode(bytes.span.bytes, from: 0, into: &arguments)
        guard let command = RESPRequests.command(bytes.span.bytes, arguments) else {
            preconditionFailure("a workload wrote an unknown command: \(words)")
        }
        let parsed = RESPRequests.parse(
            command, bytes.span.bytes, arguments, ticket: noTicket, actor: "operator")
        switch parsed {
        case .request(let request): return (request, nil)
        case .payload(let request, let payload): return (request, payload)
        case .create(let request, let draft):
            let seed = Bits256(world.random.word(.seeds, request.pool.rawValue, 0), 1, 2, 3)
            return (
                request, .definition(world.definition(of: draft, seed: seed), actor: "operator")
            )
        case .local, .refused:
            preconditionFailure("a workload wrote an invalid command: \(words), \(parsed)")
        }
    }
}

/// A reply as a client reads it.
enum CallResult {
    case value(Value)
    case error(ErrorCode, String)

    init(_ reply: Reply, _ body: Value?) {
        let outcome = Value.text("\(reply.outcome)")
        self =
            switch reply.shape {
            case .body: .value(body ?? .null)
            case .ok: .value(.array([.text("OK")]))
            case .outcome: .value(.array([outcome]))
            case .grab: .value(.array([outcome, .integer(reply.fen)]))
            case .reserve: .value(.array([outcome, .text(reply.order.text)]))
            case .error: .error(reply.error, body?.text ?? "")
            case .archived: .error(.tryAgain, "the pool is archived")
            }
    }

    var value: Value? { if case .value(let value) = self { value } else { nil } }
}

/// Sees what happens to a call at the nodes, including its duplicates and its lost replies.
protocol CallWatcher: AnyObject {
    /// A node has taken a copy of the request.
    func delivered()
    /// A node has sent a reply to one of the copies.
    func replied(_ result: CallResult)
}
