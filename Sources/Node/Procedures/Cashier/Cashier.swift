import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// The rules of payments, refunds and payouts at providers, as flows without I/O.
///
/// A flow may die after any step, and several may work on one trade. So each decision is a
/// compare-and-set of a trade, and the shard's `TradeDue` starts a new flow until the trade ends.
public struct Cashier: Sendable {
    typealias Next = @Sendable (Trade) -> Flow

    let shards: Int
    let nowMs: UnixMs
    /// The providers that can be called.
    let providers: Set<String>
    /// True if other providers' payments for orders are booked too.
    let booksOrders: Bool
    /// How long after its last attempt a refund or payout can no longer be on its way to the provider.
    let quietMs: Int64
    /// False without one store for all nodes. A wallet's top-ups cannot be traced then.
    public var hasAllPostings = true
    /// The account of each name in `providers`.
    public var accounts: [String: ProviderAccount] = [:]
    /// False until the cluster speaks `ProtocolVersion.providerFacts`.
    public var booksFacts = true
    /// True while this node knows of a `HistoryGap` whose pause is not recorded yet.
    public var isPausing = false
    public var hasStore = true
    /// True if a payout that its wallet cannot make uses up its request id.
    public var keepsRejectedPayouts = false
    private let digest: @Sendable ([UInt8]) -> [UInt8]

    /// - Parameter digest: a hash of at least 16 bytes whose collisions users cannot find.
    public init(
        shards: Int, nowMs: UnixMs, providers: Set<String>, booksOrders: Bool,
        quietMs: Int64 = 30 * 60_000, digest: @escaping @Sendable ([UInt8]) -> [UInt8]
    ) {
        (self.shards, self.nowMs, self.providers) = (shards, nowMs, providers)
        (self.booksOrders, self.quietMs, self.digest) = (booksOrders, quietMs, digest)
    }

    /// Does what can be done for a trade now, and replies with it.
    public func check(_ id: String) -> Flow { find(id, then: advance) }

    func advance(_ trade: Trade) -> Flow {
        guard trade.isOpen else { return show(trade) }
        return switch trade.kind {
        case .payment: watch(trade)
        case .receipt where trade.state == .due: refundOrSuspend(trade)
        case .receipt: count(trade) { _, receipt in show(receipt) }
        case .refund, .payout: send(trade)
        case .order, .charge, .repayment: resume(ofOrder: trade)
        case .case: recheck(trade)
        case .bill: run(BillRound(self, trade))
        case .claim, .fee: show(trade)
        }
    }

    /// Tries again to book the fact of a case.
    private func recheck(_ row: Trade) -> Flow {
        guard let fact = ProviderFact(case: row) else { return show(row) }
        return book(fact).then {
            if case .error = $0 { .reply($0) } else { find(row.id, then: show) }
        }
    }

    func show(_ trade: Trade) -> Flow {
        guard trade.kind == .payment, !trade.receipt.isEmpty else {
            return .reply(.body(trade.reply))
        }
        return load(trade.receipt) { receipt, _ in
            var shown = trade
            shown.refundedFen = receipt?.refundedFen ?? 0
            return .reply(.body(shown.reply))
        }
    }

    // MARK: Ids

    func hash(_ parts: [String]) -> String {
        digest(parts.flatMap { Array("\($0.utf8.count):\($0)".utf8) }).prefix(16)
            .map { String(0x100 + Int($0), radix: 16).dropFirst() }.joined()
    }

    /// - Parameter payer: a trade that debits a wallet lives on that wallet's shard.
    func id(_ kind: Trade.Kind, _ parts: [String], payer: String = "") -> String {
        let hash = hash(parts)
        let shard =
            WalletName(payer)?.shard(of: shards)
            ?? ShardID((Int(hash.prefix(8), radix: 16) ?? 0) % shards)
        return Trade.id(kind, hash: hash, shard: shard)
    }

    /// A provider's id as orders and postings hold it.
    func short(_ id: String) -> Text64 {
        Text64(id.utf8) ?? Text64("\(id.prefix(31))~\(hash([id]))")
    }

    // MARK: Steps

    /// Reads a trade from its shard, or else from the store. `then` also gets the entry that the
    /// store was known to have.
    func load(_ id: String, then: @escaping @Sendable (Trade?, Int64) -> Flow) -> Flow {
        Flow(
            .send(WalletCommand.tradeGet.declared, ["id": Array(id.utf8)]),
            body: { value in
                guard let seen = Self.place(value) else { return then(Trade(value), 0) }
                var query = RowQuery(
                    Trade.table, where: [("id", .equal, .text(id))], order: "id",
                    isDescending: false, limit: 1)
                query.seen = seen
                let read = ProcedureStep.read(query) { rows in
                    guard let row = rows.first else { return .body(.null) }
                    return Trade(row: row).map { .body($0.value) }
                        ?? .error(.tryAgain, "the store's row of trade \(id) is damaged")
                }
                return Flow(read, body: { then(Trade($0), Int64(seen.sequence)) })
            })
    }

    static func place(_ value: Value) -> (shard: ShardID, sequence: UInt64)? {
        guard case .array(let items) = value, items.count == 2, case .integer(let shard) = items[0],
            case .integer(let sequence) = items[1]
        else { return nil }
        return (ShardID(clamping: shard), UInt64(clamping: sequence))
    }

    func find(_ id: String, then: @escaping Next) -> Flow {
        load(id) { trade, _ in trade.map(then) ?? Self.missing(id) }
    }

    static func missing(_ id: String) -> Flow {
        .fail(.noOrder, "there is no payment, refund or payout \(id)")
    }

    /// Writes a trade unless it has changed since `old` was read. `then` gets nil if it has.
    func put(
        _ new: Trade, over old: Trade?, checked: Int64 = 0, keeping keptFen: Fen = 0,
        then: @escaping @Sendable (Trade?) -> Flow
    ) -> Flow {
        guard new != old else { return then(old) }
        var given = [
            "id": Array(new.id.utf8), "change": TradeChange(from: old, to: new).bytes,
            "checked": Array(String(checked).utf8),
        ]
        if keptFen > 0 { given["keep"] = Array(String(keptFen).utf8) }
        // The shard checks that the wallet's region exists.
        if new.wallet != old?.wallet, !new.wallet.isEmpty {
            given["wallet"] = Array(new.wallet.utf8)
        }
        return Flow(.send(WalletCommand.tradePut.declared, given), body: { then(Trade($0)) })
    }

    /// Changes a trade, and starts over with its newest version if another flow was quicker.
    func change(
        _ trade: Trade, checked: Int64 = 0, _ edit: @escaping @Sendable (inout Trade) -> Void,
        then: @escaping Next
    ) -> Flow {
        var new = trade
        edit(&new)
        return put(new, over: trade, checked: checked) {
            $0.map(then) ?? change(id: trade.id, edit, then: then)
        }
    }

    func change(id: String, _ edit: @escaping @Sendable (inout Trade) -> Void, then: @escaping Next)
        -> Flow
    {
        load(id) { trade, checked in
            trade.map { change($0, checked: checked, edit, then: then) } ?? Self.missing(id)
        }
    }

    /// Adds a trade. `then` gets the earlier one with its id instead, if there is one.
    ///
    /// - Parameter keptFen: what must stay in the balance of the wallet that pays.
    func add(_ new: Trade, checked: Int64 = 0, keeping keptFen: Fen = 0, then: @escaping Next)
        -> Flow
    {
        put(new, over: nil, checked: checked, keeping: keptFen) { added in
            added.map(then)
                ?? load(new.id) { known, checked in
                    known.map(then) ?? add(new, checked: checked, keeping: keptFen, then: then)
                }
        }
    }

    func ask(
        _ call: ProviderCall, _ trade: Trade, then: @escaping @Sendable (ProviderResult) -> Flow
    ) -> Flow {
        Flow(
            .provider(call, trade),
            body: {
                ProviderResult($0).map(then) ?? .fail(.unknown, "the provider's reply is malformed")
            })
    }

    /// Starts a trade at its provider. An earlier attempt may have succeeded, so a rejection
    /// counts only if a query finds nothing.
    func start(_ trade: Trade, then: @escaping @Sendable (ProviderResult) -> Flow) -> Flow {
        ask(.start, trade) { first in
            guard first.state == .absent else { return then(first) }
            return ask(.query, trade) { then($0.state == .absent ? first : $0) }
        }
    }

    static func order(_ text: String) -> OrderID? {
        Array(text.utf8).withUnsafeBytes { OrderID(text: $0) }
    }

    /// Reads an order. `then` gets its fields, or the lasting reason why `fen` cannot pay it.
    func inspect(
        order text: String, fen: Fen,
        then: @escaping @Sendable ([String: Value], CoreAnswer?) -> Flow
    ) -> Flow {
        guard let order = Self.order(text) else {
            return then([:], .error(.noOrder, "an order id has 13 letters and digits"))
        }
        let request = Request(
            ticket: .unassigned, operation: .orderInfo, family: .stock, order: order)
        return Flow(
            .pools(request, nil),
            next: { info in
                if case .error(.noOrder, _) = info {
                    return then([:], .error(.noOrder, "there is no order \(text)"))
                }
                guard case .body(.map(let list)) = info else { return .reply(info.ofRead) }
                let fields = Dictionary(list.map { ($0.key, $0.value) }) { first, _ in first }
                return then(fields, PaymentTake.mismatch(of: list, order: text, fen: fen))
            })
    }
}
