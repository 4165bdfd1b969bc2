import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// The rules of payments, refunds and payouts, as procedures without I/O.
///
/// A procedure may die after any step, and several may work on one record. So each decision is a
/// compare-and-set, and the shard's `TradeDue` starts a new procedure until the record ends.
public struct Cashier: Sendable {
    let shards: Int
    let nowMs: UnixMs
    /// The providers that can be called, each with its account.
    let accounts: [String: ProviderAccount]
    /// True if other providers' payments for orders are booked too.
    let booksOrders: Bool
    let hasStore: Bool
    /// False without one store for all nodes. A wallet's top-ups cannot be traced then.
    let hasAllPostings: Bool
    /// True while this node knows of a `HistoryGap` whose pause is not recorded yet.
    let isPausing: Bool
    /// How long after its last attempt a refund or payout can no longer be on its way to the provider.
    let quietMs: Int64
    let salt: SaltKnowledge
    private let digest: @Sendable ([UInt8]) -> [UInt8]

    /// When a surplus whose refund was rejected is sent again.
    static let resendMs: Int64 = 24 * 3_600_000

    /// - Parameter digest: a hash of at least 16 bytes whose collisions users cannot find.
    public init(
        shards: Int, nowMs: UnixMs,
        accounts: [String: ProviderAccount], booksOrders: Bool, hasStore: Bool = true,
        hasAllPostings: Bool = true, isPausing: Bool = false, quietMs: Int64 = 30 * 60_000,
        salt: SaltKnowledge = .known(""), digest: @escaping @Sendable ([UInt8]) -> [UInt8]
    ) {
        (self.shards, self.nowMs, self.salt) = (shards, nowMs, salt)
        (self.accounts, self.booksOrders) = (accounts, booksOrders)
        (self.hasStore, self.hasAllPostings) = (hasStore, hasAllPostings)
        (self.isPausing, self.quietMs, self.digest) = (isPausing, quietMs, digest)
    }

    var providers: some Collection<String> { accounts.keys }

    /// Does what can be done for a trade now, and replies with it.
    public func check(_ id: String) -> CashierProcedure {
        CashierProcedure(self) { try $0.show($0.advance($0.find(id))) }
    }

    // MARK: Ids

    private func hash(_ parts: [String]) -> String { Trade.hash(parts, digest: digest) }

    /// - Parameter payer: a trade that debits a wallet lives on that wallet's shard.
    func id(_ kind: Trade.Kind, _ parts: [String], payer: String = "") -> String {
        let hash = hash(parts)
        let shard =
            WalletName(payer)?.shard(of: shards)
            ?? Trade.shard(ofHash: hash, of: shards)
        return Trade.id(kind, hash: hash, shard: shard)
    }

    /// A provider's id as orders and postings hold it.
    func short(_ id: String) -> Text64 {
        Text64(id.utf8) ?? Text64("\(id.prefix(31))~\(hash([id]))")
    }

    /// It is on the shard of the order's escrow wallet.
    func id(_ kind: Trade.Kind, of order: String, _ parts: String...) -> String {
        id(kind, ["order", order] + parts, payer: OrderAccount.escrow(of: order))
    }

    func receiptID(_ provider: String, _ transaction: String) -> String {
        let shard = Trade.shard(provider: Text64(provider), payment: short(transaction), of: shards)
        return Trade.id(.receipt, hash: hash([provider, transaction]), shard: shard)
    }

    static func order(_ text: String) -> OrderID? { OrderID(text: text) }
}

extension Clerk {
    /// Does what can be done for a trade now.
    func advance(_ trade: Trade) throws -> Trade {
        guard trade.isOpen else { return trade }
        switch trade.kind {
        case .payment: return try watch(decode(Payment.self, trade)).trade
        case .receipt: return try advance(receipt: decode(PaymentReceipt.self, trade)).trade
        case .refund, .payout: return try send(decode(Outgoing.self, trade)).trade
        case .charge: return try resume(decode(OrderCharge.self, trade)).trade
        case .repayment: return try repay(decode(Repayment.self, trade)).trade
        case .bill: return try reconcile(decode(BillCursor.self, trade)).trade
        case .case:
            try recheck(decode(CashierCase.self, trade))
            return try find(trade.id)
        case .order, .claim, .fee: return trade
        }
    }

    /// A payment is shown with the refunds of its receipt.
    func show(_ trade: Trade) throws -> CoreAnswer {
        var shown = trade
        if trade.kind == .payment, !trade.receipt.isEmpty {
            let receipt = try load(PaymentReceipt.self, trade.receipt)
            shown.refundedFen = receipt?.refundedFen ?? 0
            // The payment of one priced order ends a step before its money is booked.
            if let receipt, receipt.state == .pending, trade.state == .paid {
                _ = try apply(receipt)
            }
        }
        return .body(shown.reply)
    }
}
