import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Pools
import Procedures
import Testing

/// Commands of pools as a client writes them, with what a listener adds.
extension DomainCore {
    static let seed = Bits256(1, 2, 3, 4)

    /// - Parameter tag: makes it a user's own request, with a token that has this tag.
    @discardableResult
    func pool(_ line: String, tag: String? = nil, isSalted: Bool = false) throws -> CoreAnswer {
        var (request, payload) = try Self.parse(line, isSalted: isSalted)
        request.ownOnly = tag != nil
        while true {
            let number = send(request, payload)
            let body = replies[number] ?? .null
            if let creation = GroupedCreation(body, .unassigned) {
                (request, payload) = (creation.request, creation.payload)
            } else if let check = EligibilityCheck(body, .unassigned) {
                (request, payload) = check.decide(
                    hasTag: { $0 == tag }, isSubscribed: { _ in false })
            } else {
                return try #require(answers[number], "\(line) has no reply")
            }
        }
    }

    /// Restarts from a journal that ends with a pool's creation, as an earlier release stored it.
    func createStored(_ line: String, edit: (inout PoolDefinition) -> Void) throws {
        let first = journal.count
        try #require(try word(line) == "ok")
        guard case .poolCreated(var definition, let actor) = journal[first].entry else {
            preconditionFailure("a creation begins with another entry")
        }
        edit(&definition)
        journal[first...] = [(journal[first].header, .poolCreated(definition, actor: actor))]
        // The slices of a draw of 0.3.0 got all their units at its creation.
        if definition.draw?.keepsEveryEntry == false, definition.slices > 1 {
            var header = journal[first].header
            let key = PoolKey.of(.rain, definition.name)
            for share in Treasury(definition, pool: key, createdMs: 0).firstAllotments() {
                header.sequence += 1
                journal.append((header, .poolLeased(share)))
            }
        }
        try restart(fromSnapshots: false)
        step { _ in }
    }

    /// Creates a draw of release 0.3.0, which keeps only its best entries.
    func createBeforeUpgrade(_ line: String) throws {
        try createStored(line) { $0.draw?.keepsEveryEntry = false }
    }

    /// The outcome of a command, `ok`, or the code of its error.
    func word(_ line: String, tag: String? = nil) throws -> String {
        switch try pool(line, tag: tag) {
        case .grab(let outcome, _, _, _), .reserve(let outcome, _, _), .outcome(let outcome):
            outcome.text
        case .ok: "ok"
        case .error(let code, _): "\(code)"
        case .body(let value): "\(value.parts.count) items"
        }
    }

    /// The order of a reservation that has succeeded, now or earlier.
    func order(_ line: String) throws -> String {
        guard case .reserve(_, let order?, _) = try pool(line) else { return "none" }
        return order.text
    }

    /// Runs a domain's command, and delivers what it sends to other shards.
    @discardableResult
    func delivered(_ line: String) throws -> Value {
        let number = try send(line)
        deliver()
        return try #require(replies[number])
    }

    func deliver() {
        while !messages.isEmpty {
            let frames = exchange(&messages, with: [])
            step { for frame in frames { $0.frames.append(frame) } }
        }
    }

    /// The users who have got a packet or an order from a pool, in the order of the journal.
    func winners(_ id: String) -> [String] {
        let keys = [PoolKey.of(.rain, Text64(id)), .of(.stock, Text64(id))]
        return journal.compactMap {
            switch $0.entry {
            case .claim(let claim) where keys.contains(claim.pool):
                claim.userText?.description ?? "\(claim.user)"
            case .orderReserved(let order, _) where keys.contains(order.pool):
                order.userText?.description ?? "\(order.user)"
            default: nil
            }
        }
    }

    func info(_ line: String, _ key: String) throws -> Value? {
        guard case .body(.map(let fields)) = try pool(line) else { return nil }
        return fields.first { $0.key == key }?.value
    }

    static func parse(_ line: String, isSalted: Bool) throws -> (Request, Payload?) {
        let words = line.split(separator: " ")
        let text = "*\(words.count)\r\n" + words.map { "$\($0.utf8.count)\r\n\($0)\r\n" }.joined()
        let bytes = Array(text.utf8)
        var arguments = RESPArguments()
        _ = RESPDecoder().decode(bytes.span.bytes, from: 0, into: &arguments)
        let named = PoolCommand.named(bytes.span.bytes, arguments)
        let command = try #require(named)
        switch command.parse(bytes.span.bytes, arguments, ticket: .unassigned, actor: "test") {
        case .request(let request): return (request, nil)
        case .payload(let request, let payload): return (request, payload)
        case .refused(let refusal): throw refusal
        case .create(let request, let draft):
            var definition = PoolDefinition(
                name: draft.name, kind: draft.kind, units: draft.units, amountFen: draft.amountFen,
                minFen: draft.minFen, maxFen: draft.maxFen, holdMs: draft.holdMs,
                slices: draft.slices, regions: draft.regions, seed: seed, seedWasGiven: !isSalted,
                commitment: .zero, durability: .journal, initial: draft.terms)
            draft.addOptions(to: &definition)
            return (request, .definition(definition, actor: "test"))
        }
    }
}
