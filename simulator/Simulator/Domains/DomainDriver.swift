import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Sends the commands of the domains' workloads to random nodes, and brings the replies back.
///
/// A request is sometimes delivered twice, and a reply is sometimes lost.
final class DomainDriver {
    /// The connection slot of its tickets; `position` is the number of the call.
    static let slot = UInt32.max - 2
    private static let commands = Domain.all().flatMap(\.commands)

    unowned let world: World
    private(set) var workloads: [any DomainWorkload] = []
    /// Counts new primaries.
    var takeovers = 0
    /// By number: what is to be done with the reply; nil once that has been done.
    private var calls: [((Value?) -> Void)?] = []
    private var draws: UInt64 = 0

    init(_ world: World, _ names: [String]) {
        self.world = world
        for type in DomainWorkloads.all where names.contains(type.name) {
            workloads.append(type.init(self))
        }
    }

    var nowNs: UInt64 { world.nowNs }
    /// True while clients begin new work.
    var isBusy: Bool { nowNs < max(world.scenario.crowdEndNs, world.scenario.faultsEndNs) }
    var isFinished: Bool { workloads.allSatisfy(\.isFinished) }

    func below(_ bound: UInt64) -> UInt64 {
        draws += 1
        return world.random.below(bound, .domains, draws)
    }

    func after(ms: UInt64, _ action: @escaping () -> Void) {
        world.schedule(nowNs + ms * 1_000_000, .domains(action))
    }

    /// Sends a command once.
    ///
    /// - Parameter done: gets the reply; nil after an error, or if none has come in time.
    func call(_ words: [String], timeoutMs: UInt64 = 2_000, done: @escaping (Value?) -> Void) {
        guard let command = Self.commands.first(where: { $0.spec.name == words[0] }),
            let arguments = try? CommandArguments(
                command.spec, words: words.dropFirst().map { Array($0.utf8) })
        else { preconditionFailure("a workload wrote what is no command: \(words)") }
        let number = calls.count
        calls.append(done)
        world.note("call \(number): \(words.joined(separator: " "))")
        after(ms: below(4)) { [unowned self] in deliver(command, arguments, number) }
        if below(20) == 0 {
            after(ms: below(300)) { [unowned self] in deliver(command, arguments, number) }
        }
        after(ms: timeoutMs) { [unowned self] in calls[number].take()?(nil) }
    }

    /// Sends a command again and again until it has a reply.
    func insist(_ words: [String], done: @escaping (Value) -> Void) {
        call(words) { [unowned self] reply in
            if let reply { return done(reply) }
            after(ms: 50 + below(200)) { [unowned self] in insist(words, done: done) }
        }
    }

    private func deliver(_ command: DeclaredCommand, _ arguments: CommandArguments, _ number: Int) {
        let node = world.nodes[Int(below(UInt64(world.nodes.count)))]
        guard node.isRunning, node.acceptsConnections else { return }
        let core = Int(below(UInt64(node.cores.count)))
        let ticket = Ticket(
            core: UInt16(core), generation: 0, connection: Self.slot, position: UInt32(number))
        guard !node.cores[core].isHeldBack,
            let (request, payload) = try? command.request(arguments, ticket)
        else { return }
        node.cores[core].batch.append(request, command: payload)
        node.scheduleTick(core)
    }

    /// A node lets a reply go.
    func reply(_ reply: Reply, _ body: Value?) {
        let number = Int(reply.ticket.position)
        world.note("reply to call \(number): \(body ?? .null)")
        guard below(30) != 0 else { return }
        after(ms: below(4)) { [unowned self] in
            if reply.shape == .body { world.progressed(1) }
            calls[number].take()?(reply.shape == .body ? body : nil)
        }
    }
}

extension Value {
    /// An item of an array, or null.
    subscript(index: Int) -> Value {
        if case .array(let items) = self, index < items.count { items[index] } else { .null }
    }

    /// A field of a map, or null.
    subscript(key: String) -> Value {
        if case .map(let fields) = self {
            fields.first { $0.key == key }?.value ?? .null
        } else {
            .null
        }
    }

    var number: Int64? { if case .integer(let number) = self { number } else { nil } }
}
