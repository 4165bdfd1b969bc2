import EdgeMemory
public import EdgeTypes

/// A domain as a core and the listeners know it: its commands, and how to make its machines.
public struct Domain: Sendable {
    public let id: DomainID
    /// In the plural, for metrics and errors: `locks`.
    public let name: String
    /// One sentence for the command line's help.
    public let help: String
    /// A command's place in this list is its number on the bus, so new ones go at the end.
    public let commands: [DeclaredCommand]
    /// False if it writes no records, so that its replies wait for nothing.
    public let isDurable: Bool
    /// The most items that one core takes.
    public let itemLimit: Int
    private(set) var makeMachine: @Sendable () -> AnyMachine

    public init<Machine: ShardStateMachine & ~Copyable & SendableMetatype>(
        id: DomainID, name: String, help: String, commands: [CommandSpec], isDurable: Bool = true,
        itemLimit: Int, machine: @escaping @Sendable () -> Machine
    ) {
        precondition(id != ShardOutbox.domain)
        self.id = id
        self.name = name
        self.help = help
        self.commands = commands.indices.map { DeclaredCommand(commands[$0], id, UInt8($0)) }
        self.isDurable = isDurable
        self.itemLimit = itemLimit
        makeMachine = { MachineBox(machine()) }
    }

    /// The same domain with another machine, such as a faulty wrapper in the simulator.
    public func with<Machine: ShardStateMachine & ~Copyable & SendableMetatype>(
        machine: @escaping @Sendable () -> Machine
    ) -> Domain {
        var domain = self
        domain.makeMachine = { MachineBox(machine()) }
        return domain
    }

    /// The hash that places a name on a shard. It is the same in all domains, and never changes.
    static func routingKey(_ name: Text64) -> PoolKey {
        PoolKey(rawValue: Hash64.text(name, salt: 0x646f_6d61_696e))
    }
}

/// A domain's command as a listener submits it. It is a class so that passing it copies no spec.
public final class DeclaredCommand: Sendable {
    public let spec: CommandSpec
    private let domain: DomainID
    private let verb: UInt8

    fileprivate init(_ spec: CommandSpec, _ domain: DomainID, _ verb: UInt8) {
        self.spec = spec
        self.domain = domain
        self.verb = verb
    }

    /// The request for the shard of the first argument.
    public func request(
        _ arguments: CommandArguments, _ ticket: Ticket
    ) throws(ArgumentError) -> (Request, Payload) {
        let key = Domain.routingKey(arguments.firstName)
        return (Request(ticket: ticket, operation: .domain, pool: key), try payload(arguments))
    }

    /// The request for one shard's part of a listing.
    public func request(
        _ arguments: CommandArguments, _ ticket: Ticket, shard: ShardID, page: Command.Page
    ) throws(ArgumentError) -> (Request, Payload) {
        let request = Request(
            ticket: ticket, operation: .domain, user: UserID(shard) + 1,
            quantity: Int64(page.count), requestHash: UInt64(page.position))
        return (request, try payload(arguments))
    }

    private func payload(_ arguments: CommandArguments) throws(ArgumentError) -> Payload {
        guard arguments.encoded.count <= DomainRecord.byteLimit else {
            throw ArgumentError("the arguments exceed \(DomainRecord.byteLimit) bytes in all")
        }
        return .command(DomainCommand(domain: domain, verb: verb, arguments: arguments.encoded))
    }
}
