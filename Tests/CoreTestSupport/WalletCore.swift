import EdgeCore
import EdgeMemory
import EdgeTypes
import Testing

/// What the tests of wallets ask of a core.
extension DomainCore {
    /// Delivers messages and lets time pass until nothing is in transit.
    func settle() {
        repeat {
            let frames = messages
            messages = []
            step { $0.frames = frames }
            pass(ms: 100)
        } while !messages.isEmpty
    }

    func settled(_ line: String) throws -> Value {
        let number = try send(line)
        settle()
        return try #require(replies[number])
    }

    func settled(_ request: Request, _ payload: Payload? = nil) throws -> Value {
        let number = send(request, payload)
        settle()
        return try #require(replies[number])
    }

    /// A wallet's balance and what is held of it.
    func money(_ wallet: String) throws -> [Fen] {
        try ask("wallet.info \(wallet)").parts.map {
            if case .integer(let fen) = $0 { fen } else { .min }
        }
    }

    static func request(
        _ operation: Operation, _ family: PoolFamily, _ name: Text64, user: UserID = 0
    ) -> Request {
        Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            operation: operation,
            family: family, pool: .of(family, name), user: user,
            quantity: operation == .reserve ? 1 : 0,
            requestHash: operation == .reserve ? 1 : 0)
    }

    func create(
        _ kind: PoolKind, _ name: Text64, fen: Fen, slices: UInt32 = 1, funder: String? = nil
    ) throws -> Value {
        try settled(
            Self.request(.poolCreate, kind.family, name),
            Self.definition(kind, name, fen: fen, slices: slices, funder: funder))
    }

    static func definition(
        _ kind: PoolKind, _ name: Text64, fen: Fen, slices: UInt32 = 1, funder: String? = nil
    ) -> Payload {
        var definition = PoolDefinition(
            name: name, kind: kind, units: 10, amountFen: fen, minFen: kind == .stock ? 0 : 1,
            maxFen: 0, holdMs: kind == .stock ? 60_000 : 0, slices: slices, regions: [],
            seed: Bits256(1, 2, 3, 4), seedWasGiven: true, commitment: .zero, durability: .journal,
            initial: PoolTerms())
        definition.funder = funder.flatMap { WalletName($0) }
        return .definition(definition, actor: "test")
    }

    /// A request about a new order of the SKU `sku`.
    func order(of user: UserID, then operation: Operation) throws -> Request {
        guard case .integer(let id) = try settled(Self.request(.reserve, .stock, "sku", user: user))
        else { throw CancellationError() }
        var request = Self.request(operation, .stock, "")
        request.order = OrderID(rawValue: UInt64(bitPattern: id))
        return request
    }

    /// A core that has crashed with only the first entries of this one's journal on its disk.
    func crashed(after entries: Int) throws -> DomainCore {
        let core = DomainCore(shards: configuration.shards, domains: configuration.domains)
        (core.journal, core.now) = (Array(journal[..<entries]), now)
        try core.restart(fromSnapshots: false)
        return core
    }
}
