public import EdgeTypes

/// Credits for one wallet, from one shard, that did not arrive exactly once.
public struct WalletDiscrepancy: Hashable, Sendable {
    public enum Kind: String, Sendable {
        /// Debited and not credited for too long. The credit may still arrive, so do not correct it.
        case stuck
        /// Debited, and the credit will never arrive.
        case missing
        /// Credited twice, or credited although the debit was lost.
        case doubled
    }

    public var kind: Kind
    public var wallet: WalletName
    /// The shard that sent the credits.
    public var sender: ShardID
    /// The wallet's shard.
    public var receiver: ShardID
    /// What the wallet lacks, compared with its postings. Negative if it has too much.
    public var fen: Fen

    public init(kind: Kind, wallet: WalletName, sender: ShardID, receiver: ShardID, fen: Fen) {
        self.kind = kind
        self.wallet = wallet
        self.sender = sender
        self.receiver = receiver
        self.fen = fen
    }
}

/// What is known about a shard beside the entries that the store has of it.
public struct ShardEvidence: Hashable, Sendable {
    public enum Extent: Sendable {
        /// The shard may have entries that the store lacks.
        case partial
        /// At some moment after the store was read, the shard had no further entry.
        case complete
        /// Neither the store nor a journal has any entry of the shard.
        case absent
    }

    public var extent: Extent
    /// The store has all that the shard did until this time, and the shard was running then.
    public var untilMs: UnixMs

    public init(_ extent: Extent, untilMs: UnixMs) {
        self.extent = extent
        self.untilMs = untilMs
    }
}

/// What became of all credits, as of one cut through the shards' logs.
public struct TransitVerdict: Sendable {
    /// Sorted by sender, receiver and wallet.
    public var discrepancies: [WalletDiscrepancy] = []
    /// For each wallet with credits in transit, a discrepancy or a repair: what its postings add up to,
    /// less its balance and holds.
    public var unarrivedFen: [WalletName: Fen] = [:]
    /// Credits whose debit is in the cut, and which are on their way.
    public var awaitedFen: Fen = 0
    /// Credits that are in the cut, while their debit has yet to reach the store.
    public var earlyFen: Fen = 0
    /// The shards on which the credits of those two sums depend: the store has less of them than of
    /// their peers.
    public var awaitedShards: Set<ShardID> = []
    /// Shards that have exchanged credits with others, and of which the store has nothing.
    public var absentShards: Set<ShardID> = []

    public init() {}
}
