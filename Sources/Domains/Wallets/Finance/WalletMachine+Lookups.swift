import EdgeMachine
import EdgeTypes

/// What memory knows of a request or a hold. The listener asks the store for the rest.
extension WalletMachine {
    /// Replies with a `SoughtRequest`.
    func seekRequest(_ command: Command, _ step: inout ShardStep) throws {
        let given = command.arguments
        let wallet = try given.wallet(at: 0, "wallet")
        let keys = try [false, true].map {
            try given.request(at: 1, of: wallet, isGift: $0, values: 0).key
        }
        let hold = holds.find(Int64(bitPattern: keys[0])).map { holds[$0].hold.id(on: step.shard) }
        let known = keys.compactMap { rememberedRequest($0) }.first
        let sought = SoughtRequest(
            keys: (known.map { [$0.key] } ?? keys).map { Int64(bitPattern: $0) },
            sinceMs: known.map { 1_000 * UnixMs($0.seconds) }, hold: hold?.description,
            seen: (step.shard, step.sequence))
        step.reply(command.ticket, sought.value)
    }

    /// Replies as `WALLET.HOLDINFO`, or with null if the hold is not in memory.
    mutating func seekHold(_ command: Command, _ step: inout ShardStep) {
        guard let row = try? row(of: command.arguments, &step) else {
            return step.reply(command.ticket, .null)
        }
        let cells = row.hold.cells(row.end?.how, endedMs: row.end?.timeMs ?? 0)
        step.reply(command.ticket, FinanceQueries.holdInfo(cells))
    }

    /// The id of a transfer that was made with `DETAILS`, while the shard remembers it.
    func id(of known: RequestLog.Entry, _ step: ShardStep) -> TransferID? {
        guard let found = finance.identified.find(known.key, step),
            found.timeMs / 1_000 == Int64(known.seconds)
        else { return nil }
        return TransferID(timeMs: found.timeMs, shard: step.shard, sequence: UInt64(found.result))
    }
}

/// What a wallet's shard knows of a request id.
public struct SoughtRequest: Sendable {
    /// The values of `transfers.request_key` that it may have. Gifts have keys of their own.
    public var keys: [Int64]
    /// The second in which it took effect; nil if the shard does not remember it.
    public var sinceMs: UnixMs?
    public var hold: String?
    /// A store that has this entry has the request's postings.
    public var seen: (shard: ShardID, sequence: UInt64)

    var value: Value {
        .array([
            .array(keys.map(Value.integer)), sinceMs.map(Value.integer) ?? .null,
            hold.map(Value.text) ?? .null, .integer(Int64(seen.shard)),
            .integer(Int64(seen.sequence)),
        ])
    }
}

extension SoughtRequest {
    public init?(_ value: Value) {
        guard case .array(let items) = value, items.count == 5, case .array(let keys) = items[0],
            case .integer(let shard) = items[3], case .integer(let sequence) = items[4]
        else { return nil }
        self.init(keys: [], seen: (ShardID(clamping: shard), UInt64(clamping: sequence)))
        for case .integer(let key) in keys { self.keys.append(key) }
        if case .integer(let timeMs) = items[1] { sinceMs = timeMs }
        if case .text(let id) = items[2] { hold = id }
    }
}
