import EdgeLedger
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A request for a pool whose key is in a shard's filter of retired pools.
///
/// A core sends it as a reply of shape `archived`. The shell at the client's node looks the pool up
/// in the store, and gives the reply that the core would have given.
public struct RetiredQuestion: Sendable {
    public let pool: PoolKey
    /// An `EntryID`. A store that lacks this entry may lack the pool's record or a later change.
    public let last: Int64
    let operation: Operation
    let user: UserName
    let requestHash: UInt64
    /// For ALTER, the fingerprint of its values; otherwise the request's `quantity`.
    let argument: Int64
    /// For CREATE, the entry that it would write.
    let creation: Entry?

    /// The cluster's number of shards; nil if the pool can only be a rain of one slice, and the
    /// request names no region. This and the following fields are not sent then.
    private(set) var shards: Int?
    private(set) var family = PoolFamily.rain
    private(set) var region: UInt32 = 0
    private(set) var actor = Text64()
    /// Only the home's `last` covers the record, so only then does a missing record prove anything.
    private(set) var isFromHome = true
    /// The visit that this query is the reply to.
    private(set) var visit: SliceVisit?
    /// The replies to `survey`, which the store must have too; nil if there was no survey.
    public var marks: [Int64]?

    init(_ request: Request, _ payload: Payload?, last: Int64, shards: Int?, isFromHome: Bool) {
        pool = request.pool
        self.last = last
        self.shards = shards
        self.isFromHome = isFromHome
        operation = request.operation
        family = request.family
        region = request.region
        visit = SliceVisit(request)
        user = payload?.userText.map(UserName.text) ?? .number(request.user)
        requestHash = request.requestHash
        if case .alteration(let opens, let closes, let limit, _) = payload {
            let terms = TermsRules.fingerprint(opens, closes, limit)
            argument =
                request.altersOffer ? TermsRules.fingerprint(terms, offerOf: request) : terms
        } else {
            argument = request.quantity
        }
        if case .definition(let definition, let actor) = payload {
            creation = .poolCreated(definition, actor: actor)
        } else {
            creation = nil
        }
        if case .actor(let name) = payload { actor = name }
        if case .resolved(_, let name) = payload { actor = name }
    }

    /// The error for a store that cannot be read: `unknown` once the request has written entries.
    public var failure: ErrorCode { (visit?.purpose ?? .look) == .look ? .tryAgain : .unknown }

    /// True if `last` may have been written just now, so that the store is worth waiting for.
    public var followsRefunds: Bool { SliceVisit.applies(to: operation, family) }

    /// The query, encoded as the body of a reply.
    var value: Value {
        let items: [Value] = [
            .text("retired"), .integer(Int64(bitPattern: pool.rawValue)), .integer(last),
            .integer(Int64(operation.rawValue)), UserName.value(user.storedNumber, user.text),
            .integer(Int64(bitPattern: requestHash)), .integer(argument),
            .text(creation.map(JournalCodec.text(of:)) ?? ""),
        ]
        guard let shards else { return .array(items) }
        let numbers: [Int64] = [
            Int64(shards), family == .stock ? 1 : 0, Int64(region), isFromHome ? 1 : 0,
            visit?.encoded ?? -1,
        ]
        return .array(items + numbers.map(Value.integer) + [.text(actor.description)])
    }

    /// Decodes a query; nil if the value is not one.
    public init?(_ value: Value) {
        guard case .array(let items) = value, items.count >= 8, items[0] == .text("retired"),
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
        if items.count == 8 { return }
        guard items.count == 14, case .integer(let count) = items[8], count >= 1,
            count <= Limits.shards,
            case .integer(let regionKey) = items[10], case .integer(let encoded) = items[12],
            case .text(let name) = items[13]
        else { return nil }
        shards = Int(count)
        family = items[9] == .integer(1) ? .stock : .rain
        region = UInt32(truncatingIfNeeded: regionKey)
        isFromHome = items[11] == .integer(1)
        actor = Text64(name.utf8) ?? Text64()
        visit = SliceVisit(encoded: encoded)
    }
}
