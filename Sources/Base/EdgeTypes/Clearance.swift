/// A request to the pools that may take effect only once its money is secured.
///
/// The pools check the request and pass it to the wallets of the same shard, which secure the money
/// and pass it back with a `Verdict`. If the pools then journal the request's entry, a
/// `PoolNotice.applied` settles the money. If they do not, the wallets give it back.
public struct Clearance: Sendable {
    public enum Need: Sendable {
        case rain(Text64, funder: WalletName, Fen)
        case payment(OrderID, buyer: WalletName, payee: WalletName, Fen)
        /// It needs money only if the order was paid from a wallet.
        case refund(OrderID, Fen)
        /// A payment from a wallet for an order that has left memory. It can only be a retry.
        case archivedPayment(OrderID, payee: WalletName)
        /// The order has this payment id already. It must have come the same way: into `payee`, or
        /// from outside if that is nil.
        case repeatedPayment(OrderID, payee: WalletName?)
    }

    public enum Verdict: Equatable, Sendable {
        case secured
        case insufficient
        /// No money of a wallet is involved.
        case unneeded
        /// For `archivedPayment`: only a store that has this sequence knows whether it is a retry.
        case stored(through: UInt64)
    }

    public var shard: ShardID
    /// The same for a request, its retries and its entry, and different for all others.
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
    /// The entry of a `Clearance`. `slices` is a new rain's number of slices.
    case applied(subject: UInt64, slices: UInt32, hasLocalWins: Bool = false)
    /// The next grant is paid into this wallet. Only the primary gets it; backups apply the record.
    case payee(escrow: WalletName, wallet: WalletName)
    case granted(escrow: WalletName, user: WalletName, Fen, isLocal: Bool)
    /// A slice will grant no more. What is quarantined there stays in escrow.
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
    /// What was quarantined, and an operator has returned.
    public var returnedFen: Fen

    public init(slice: UInt32, isSealed: Bool, wonFen: Fen, quarantinedFen: Fen, returnedFen: Fen) {
        self.slice = slice
        self.isSealed = isSealed
        self.wonFen = wonFen
        self.quarantinedFen = quarantinedFen
        self.returnedFen = returnedFen
    }
}
