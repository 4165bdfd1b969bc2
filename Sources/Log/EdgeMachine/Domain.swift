import EdgeMemory
public import EdgeTypes
public import EdgeWire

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
    /// The most bytes that one core takes, where items differ much in size.
    public let byteLimit: Int
    /// True for the one domain that gets the pools' notices and clearances.
    public var holdsMoney = false
    private(set) var makeMachine: @Sendable () -> AnyMachine

    public init<Machine: ShardStateMachine & ~Copyable & SendableMetatype>(
        id: DomainID, name: String, help: String, commands: [CommandSpec], isDurable: Bool = true,
        itemLimit: Int, byteLimit: Int = .max, machine: @escaping @Sendable () -> Machine
    ) {
        precondition(id != ShardOutbox.domain && id != TimeSetBack.domain)
        self.id = id
        self.name = name
        self.help = help
        self.commands = commands.indices.map { DeclaredCommand(commands[$0], id, UInt8($0)) }
        self.isDurable = isDurable
        self.itemLimit = itemLimit
        self.byteLimit = byteLimit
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
        PoolKey(rawValue: name.hash(salt: 0x646f_6d61_696e))
    }
}

/// A domain's command as a listener submits it. It is a class so that passing it copies no spec.
public final class DeclaredCommand: Sendable {
    public let spec: CommandSpec
    // What each request reads of the spec.
    public let role: RESPRole
    public let effect: CommandSpec.Effect
    public let isListing: Bool
    public let inListener: ListenerCommand?
    /// True if it has the option `WAIT`, which lengthens its deadline.
    public let mayWait: Bool
    public let recordsActor: Bool
    let arguments: [CommandSpec.Argument]
    let protocolVersion: UInt16
    let locate: CommandSpec.Locator?
    /// The arguments that may name a region.
    let regionPlaces: [(index: Int, place: CommandSpec.Argument.RegionPlace)]
    private let userPlaces: [CommandSpec.UserPlace]
    private let arity: Int
    private let domain: DomainID
    private let verb: UInt8

    fileprivate init(_ spec: CommandSpec, _ domain: DomainID, _ verb: UInt8) {
        self.spec = spec
        (role, effect, isListing) = (spec.role, spec.effect, spec.isListing)
        (arguments, protocolVersion, arity) = (spec.arguments, spec.protocolVersion, spec.arity)
        (locate, inListener, recordsActor) = (spec.locate, spec.inListener, spec.recordsActor)
        regionPlaces = spec.arguments.indices.compactMap { index in
            spec.arguments[index].regionPlace.map { (index, $0) }
        }
        userPlaces = spec.userPlaces
        mayWait = spec.arguments.contains { $0.name == "wait" }
        self.domain = domain
        self.verb = verb
    }

    /// A command of no domain, which never reaches a shard.
    public convenience init(inListener spec: CommandSpec) {
        precondition(spec.inListener != nil)
        self.init(spec, ShardOutbox.domain, 0)
    }

    /// As `CommandSpec.accepts`.
    public func accepts(_ count: Int) -> Bool { arity >= 0 ? count == arity : count >= -arity }

    /// Reads the words that follow the command's name in RESP. Except for `checkUsers`, their values
    /// are left to the shard's primary, which checks them anyway.
    ///
    /// - Parameters:
    ///   - storage: an empty array, from `RequestBatch.spareArguments`.
    ///   - word: the range in `bytes` of the word with an index below `count`.
    public func arguments(
        _ bytes: UnsafeRawBufferPointer, count: Int, storage: consuming [UInt8],
        word: (Int) -> Range<Int>
    ) throws(ArgumentError) -> CommandArguments {
        let read = try CommandArguments(
            arguments, bytes, count: count, storage: storage, word: word, usage: { spec.usage })
        if isListing || inListener != nil { try read.check() }
        try read.checkUsers(at: userPlaces)
        return read
    }

    /// The request for the shard of the first argument.
    public func request(
        _ arguments: CommandArguments, _ ticket: Ticket
    ) throws(ArgumentError) -> (Request, DomainCommand) {
        let key = Domain.routingKey(arguments.firstName)
        return (Request(ticket: ticket, operation: .domain, pool: key), try command(arguments))
    }

    /// The request for one shard's part of a listing.
    public func request(
        _ arguments: CommandArguments, _ ticket: Ticket, shard: ShardID, page: Command.Page
    ) throws(ArgumentError) -> (Request, DomainCommand) {
        let request = Request(
            ticket: ticket, operation: .domain, user: UserID(shard) + 1,
            quantity: Int64(page.count), requestHash: UInt64(page.position))
        return (request, try command(arguments))
    }

    private func command(_ arguments: CommandArguments) throws(ArgumentError) -> DomainCommand {
        guard arguments.encoded.count <= DomainRecord.byteLimit else {
            throw ArgumentError("the arguments exceed \(DomainRecord.byteLimit) bytes in all")
        }
        return DomainCommand(domain: domain, verb: verb, arguments: arguments.encoded)
    }
}
