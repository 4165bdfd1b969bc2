import EdgeLedger
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A request for a rain whose key is in its shard's filter of retired rains.
///
/// A core sends it as a reply of shape `archived`. The shell at the client's node looks the rain up
/// in the store, and gives the reply that the core would have given.
public struct RetiredQuestion: Sendable {
    /// What the shell does once the store has replied.
    public enum Answer: Sendable {
        case reply(Reply, Value?)
        /// The filter hit was a false positive, so the creation is sent to the home shard again.
        case create(Request, Payload)
    }

    public let pool: PoolKey
    /// An `EntryID`. A store that lacks this entry may lack the rain's record.
    public let last: Int64
    private let operation: Operation
    private let user: UserName
    private let requestHash: UInt64
    /// For ALTER, the fingerprint of its values; for RESOLVE, the resolution.
    private let argument: Int64
    /// For CREATE, the entry that it would write.
    private let creation: Entry?

    init(_ request: Request, _ payload: Payload?, last: Int64) {
        pool = request.pool
        self.last = last
        operation = request.operation
        user = payload?.userText.map(UserName.text) ?? .number(request.user)
        requestHash = request.requestHash
        if case .alteration(let opens, let closes, let limit, _) = payload {
            argument = PoolMachine.fingerprint(opens, closes, limit)
        } else {
            argument = request.quantity
        }
        if case .definition(let definition, let actor) = payload {
            creation = .poolCreated(definition, actor: actor)
        } else {
            creation = nil
        }
    }

    /// The query, encoded as the body of a reply.
    var value: Value {
        .array([
            .text("retired"), .integer(Int64(bitPattern: pool.rawValue)), .integer(last),
            .integer(Int64(operation.rawValue)), UserName.value(user.storedNumber, user.text),
            .integer(Int64(bitPattern: requestHash)), .integer(argument),
            .text(creation.map(JournalCodec.text(of:)) ?? ""),
        ])
    }

    /// Decodes a query; nil if the value is not one.
    public init?(_ value: Value) {
        guard case .array(let items) = value, items.count == 8, items[0] == .text("retired"),
            case .integer(let key) = items[1], case .integer(let last) = items[2], last >= 0,
            case .integer(let kind) = items[3], let raw = UInt8(exactly: kind),
            let operation = Operation(rawValue: raw), let user = UserName(value: items[4]),
            case .integer(let hash) = items[5], case .integer(let argument) = items[6],
            case .text(let text) = items[7]
        else { return nil }
        pool = PoolKey(rawValue: UInt64(bitPattern: key))
        self.last = last
        self.operation = operation
        self.user = user
        requestHash = UInt64(bitPattern: hash)
        self.argument = argument
        creation = JournalCodec.entry(text: text)
    }

    /// The query for the user's claims; nil if the reply needs none.
    public func claimsQuestion(_ rain: RetiredRain) -> ArchivedQuestion? {
        guard operation == .grab || operation == .claims else { return nil }
        let shard = EntryID.shard(of: last)
        return ArchivedQuestion(
            pool: rain.definition.name, user: user.storedNumber, isGrab: operation == .grab,
            requestHash: requestHash, limit: rain.terms.limit,
            first: EntryID.of(shard: shard, sequence: rain.openedAt),
            last: EntryID.of(shard: shard, sequence: rain.sealedAt), userText: user.text)
    }

    /// - Parameters:
    ///   - rain: the store's record; nil if it has none.
    ///   - claims: what `claimsQuestion` found.
    ///   - asOf: the store's watermark of the home shard, read together with the record.
    public func answer(
        _ ticket: Ticket, _ rain: RetiredRain?, _ claims: [ArchivedClaim], asOf: UInt64
    ) -> Answer {
        guard let rain else {
            guard case .poolCreated(let definition, let actor) = creation else {
                return error(ticket, .noRain, "no such rain")
            }
            let request = Request(
                ticket: ticket, operation: .poolCreate, pool: pool, quantity: Int64(asOf))
            return .create(request, .definition(definition, actor: actor))
        }
        if let question = claimsQuestion(rain) {
            if question.isGrab, rain.terms.limit > 1, requestHash == 0 {
                return error(ticket, .badArgument, "a request id is required where LIMIT > 1")
            }
            let refusal = Reply(
                ticket: ticket, shape: .archived, outcome: rain.isLost ? .lost : .closed,
                waitsForJournal: false, timeMs: rain.isLost ? 0 : rain.terms.closesMs)
            let (reply, body) = question.answer(refusal, claims)
            return .reply(reply, body)
        }
        return answerOperator(ticket, rain)
    }

    private func answerOperator(_ ticket: Ticket, _ rain: RetiredRain) -> Answer {
        let ok = Answer.reply(Reply(ticket: ticket, shape: .ok, waitsForJournal: false), nil)
        let name = rain.definition.name
        switch operation {
        case .poolInfo:
            let reply = Reply(ticket: ticket, shape: .body, waitsForJournal: false)
            return .reply(reply, .map(PoolInfo.fields(rain)))
        case .poolWarm, .poolClose: return ok
        case .poolCreate:
            guard case .poolCreated(var wanted, _) = creation else {
                return error(ticket, .tryAgain, "the command was damaged; send it again")
            }
            wanted.initial = wanted.initial.resolved(from: rain.createdMs)
            // The number of shards matters only to pools of several slices.
            if rain.definition.matches(wanted, shards: 1) { return ok }
            return error(ticket, .exists, PoolMachine.existsDetail(wanted, rain.definition))
        default: break
        }
        if let seen = rain.requests.first(where: { $0.hash == requestHash }) {
            guard isRetry(of: seen.value) else {
                return error(ticket, .mismatch, "the same request id came with other values before")
            }
            return ok
        }
        let isResolve = operation == .poolResolve
        return error(
            ticket, .badArgument,
            isResolve ? PoolTexts.nothingQuarantined(name) : PoolTexts.closed(name))
    }

    private func isRetry(of value: Int64) -> Bool {
        guard operation == .poolResolve else { return value == argument }
        guard let resolution = UInt8(exactly: argument).flatMap(Resolution.init) else {
            return false
        }
        let decision = Decision(resolution: resolution, requestHash: requestHash, actor: Text64())
        return value == decision.value(isDone: true) || value == decision.value(isDone: false)
    }

    private func error(_ ticket: Ticket, _ code: ErrorCode, _ detail: String) -> Answer {
        .reply(
            Reply(ticket: ticket, shape: .error, error: code, waitsForJournal: false), .text(detail)
        )
    }
}
