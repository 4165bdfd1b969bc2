import Cashier
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Wallets

/// What a workload's client sends, as a listener takes it.
struct DomainCall {
    enum Work {
        /// The driver gives the request its ticket.
        case request(Request, Payload?)
        /// A command that the coordinator runs.
        case command(DeclaredCommand, CommandArguments)
        /// Makes the procedure for one copy of the call.
        case procedure(() throws -> any Procedure)
        /// The same, with the cashier of the node that gets the copy.
        case cashier((Cashier) throws -> any Procedure)
    }

    private static let commands =
        Domain.all().flatMap(\.commands) + TradeCommand.all + OrderCommand.all

    /// For traces and failures.
    let text: String
    let name: DeclaredName
    let work: Work
    /// The tag and the subscription of the user who sends it; nil for a back end.
    var profile: Eligibility?

    /// A viewer's call or a provider's callback. `text` begins with the name of the viewer's method.
    init(_ text: String, procedure: @escaping () throws -> any Procedure) {
        self.text = text
        name = .method(String(text.prefix { $0 != " " }))
        work = .procedure(procedure)
    }

    /// A provider's notification, or a node's own work for the cashier.
    init(ofCashier text: String, procedure: @escaping (Cashier) -> any Procedure) {
        self.text = text
        name = .method(String(text.prefix { $0 != " " }))
        work = .cashier(procedure)
    }

    /// A command of a domain or of the pools.
    ///
    /// - Parameter person: the member of staff who sends a domain's command.
    init(_ words: [String], by person: String? = nil, _ world: World) {
        text = words.joined(separator: " ")
        name = .command(words[0].lowercased())
        guard let command = Self.commands.first(where: { $0.spec.name == words[0] }) else {
            let (request, payload) = Self.parsePoolCommand(words, world)
            work = .request(request, payload)
            return
        }
        let given = words.dropFirst().map { Array($0.utf8) }
        var parsed = try? CommandArguments(command.spec, words: given)
        if let person { parsed?.attribute(to: Array(person.utf8)) }
        guard let arguments = parsed,
            let (request, payload) = try? command.request(arguments, .unassigned)
        else { preconditionFailure("a workload wrote an invalid command: \(words)") }
        work =
            command.inListener == nil
            ? .request(request, .command(payload)) : .command(command, arguments)
    }

    private static func parsePoolCommand(_ words: [String], _ world: World) -> (Request, Payload?) {
        let bytes = RESPCommandText.encode(words)
        var arguments = RESPArguments()
        _ = RESPDecoder().decode(bytes.span.bytes, from: 0, into: &arguments)
        guard let command = PoolCommand.named(bytes.span.bytes, arguments) else {
            preconditionFailure("a workload wrote an unknown command: \(words)")
        }
        let parsed = command.parse(
            bytes.span.bytes, arguments, ticket: .unassigned, actor: "operator")
        switch parsed {
        case .request(let request): return (request, nil)
        case .payload(let request, let payload): return (request, payload)
        case .create(let request, let draft):
            let seed = Bits256(world.random.word(.seeds, request.pool.rawValue, 0), 1, 2, 3)
            return (
                request, .definition(world.definition(of: draft, seed: seed), actor: "operator")
            )
        case .refused:
            preconditionFailure("a workload wrote an invalid command: \(words), \(parsed)")
        }
    }
}

/// A reply as a client reads it.
enum CallResult {
    case value(Value)
    case error(ErrorCode, String)

    init(_ answer: CoreAnswer) {
        self =
            switch answer {
            case .body(let body): .value(body)
            case .ok: .value(.array([.text("OK")]))
            case .outcome(let outcome): .value(.array([.text("\(outcome)")]))
            case .grab(.entered, _, _, let drawMs), .reserve(.entered, _, let drawMs):
                .value(.array([.text("entered"), .null, .integer(drawMs)]))
            case .grab(let outcome, let fen, _, _):
                .value(.array([.text("\(outcome)"), .integer(fen)]))
            case .reserve(let outcome, let order, _):
                .value(.array([.text("\(outcome)"), order.map { .text($0.text) } ?? .null]))
            case .error(let code, let text): .error(code, text)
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
