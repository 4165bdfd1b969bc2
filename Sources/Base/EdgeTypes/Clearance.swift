/// A request to the pools that may take effect only once its money is secured.
///
/// The pools check the request and pass it to the wallets of the same shard, which secure the money
/// and pass it back with a `Verdict`. If the pools then journal the request's entry, a
/// `PoolNotice.applied` settles the money. If they do not, the wallets give it back.
public struct Clearance: Sendable {
    public enum Need: Sendable {
        case rain(Text64, funder: WalletName, Fen)
        case payment(OrderID, buyer: WalletName, payee: WalletName, Fen)
        /// A refund, which needs money only if the order was paid from a wallet.
        case refund(OrderID, Fen)
        /// The request's `RefundStep`, which a purchase's wallets or an escrow pay.
        case refundStep(OrderSummary)
        /// A payment from a wallet for an order that has left memory. It can only be a retry.
        case archivedPayment(OrderID, payee: WalletName)
        /// A payment whose id the order has already. The first payment must have come the same way:
        /// into the wallet `payee`, or from outside if `payee` is nil.
        case repeatedPayment(OrderID, payee: WalletName?)
        /// No money: the wallets take the request's `OrderStep`, if it has one, and reply with the
        /// order and its books. `mayPay` is false if they have passed the step back once already.
        case books(OrderSummary, mayPay: Bool)
        /// No money: the wallets check a payment without `chargedFen` against the order's price, and
        /// set that to the price's total or else to `listedFen`.
        case total(listedFen: Fen)
    }

    public enum Verdict: Equatable, Sendable {
        case secured
        case insufficient
        /// No wallet's money is involved.
        case unneeded
        /// For `refundStep`: the order has changed meanwhile, so the pools must ask anew.
        case stale
        /// For `archivedPayment`: only the store can tell whether the payment is a retry, once it
        /// has applied the shard's entries up to this sequence.
        case stored(through: UInt64)
    }

    public var shard: ShardID
    /// Identifies the request. Its retries and its journal entry have the same subject, and all
    /// other requests have different ones.
    public var subject: UInt64
    public var need: Need
    public var request: Request
    public var payload: Payload

    public init(shard: ShardID, subject: UInt64, need: Need, request: Request, payload: Payload) {
        self.shard = shard
        self.subject = subject
        self.need = need
        self.request = request
        self.payload = payload
    }
}

/// A `Clearance` on its way back to the pools, and then their reply to the wallets.
public struct ClearedRequest: Sendable {
    public var clearance: Clearance
    public var verdict: Clearance.Verdict
    /// The outcome of a secured payment or refund, which the wallets must send to the client.
    public var outcome: Outcome?

    public init(_ clearance: Clearance, _ verdict: Clearance.Verdict) {
        self.clearance = clearance
        self.verdict = verdict
    }
}

/// The wallets' query about orders of their shard. The pools pass it back with only those orders
/// that are archived, and whose `sequence` the store has.
public struct ArchiveCheck: Sendable {
    public var shard: ShardID
    public var orders: [(order: OrderID, sequence: UInt64)]

    public init(shard: ShardID, orders: [(order: OrderID, sequence: UInt64)]) {
        self.shard = shard
        self.orders = orders
    }
}

/// What an entry of the pools means for the wallets of its shard.
///
/// Every replica derives it from the entry, so it is as durable as the entry itself.
public enum PoolNotice: Sendable {
    /// The pools have journaled the entry of a `Clearance`. `slices` is a new rain's number of
    /// slices.
    case applied(subject: UInt64, slices: UInt32, hasLocalWins: Bool = false)
    /// The next grant is paid into this wallet. Only the primary gets this notice; backups apply
    /// the wallets' record instead.
    case payee(escrow: WalletName, wallet: WalletName)
    case granted(escrow: WalletName, user: WalletName, Fen, isLocal: Bool)
    /// A slice will grant no more. The money of its quarantined packets stays in escrow.
    case sealed(escrow: WalletName, quarantinedFen: Fen)
    /// An operator has returned a slice's quarantined packets.
    case returned(escrow: WalletName, Fen, isSealed: Bool)
    /// In place of `sealed` and `returned`, for a rain with `PoolDefinition.hasLocalWins`.
    case report(escrow: WalletName, SliceMoney)
}

/// Where the money of a funded rain's slice has gone so far.
public struct SliceMoney: Equatable, Sendable {
    public var slice: UInt32
    /// True if the slice will grant no more.
    public var isSealed: Bool
    public var wonFen: Fen
    public var quarantinedFen: Fen
    /// The value of the quarantined packets that an operator has returned.
    public var returnedFen: Fen

    public init(slice: UInt32, isSealed: Bool, wonFen: Fen, quarantinedFen: Fen, returnedFen: Fen) {
        self.slice = slice
        self.isSealed = isSealed
        self.wonFen = wonFen
        self.quarantinedFen = quarantinedFen
        self.returnedFen = returnedFen
    }
}
