import EdgeTypes

/// What an operator may set about wallets.
public struct WalletSettings: Sendable {
    /// How long request ids, ended holds and providers' payments stay in memory.
    public var retentionMs: Int64 = 24 * 3_600_000
    /// The most request ids that one event loop remembers, those of its backups included.
    public var requestLimit = 50_000_000

    public init() {}
}

public enum WalletLimits {
    /// The most wallets, holds, payments and paid orders in the memory of one event loop.
    public static let itemsPerCore = 50_000_000
    public static let memoBytes = 256
    public static let holdSeconds: UInt64 = 90 * 24 * 3_600
    public static let gifts = 256
    public static let giftNameBytes = 64
    public static let giftCount: UInt64 = 100_000
    public static let giftPriceFen: Fen = 100_000_000_000
    public static let historyPage: UInt64 = 1_000

    /// The most that the external wallets of one shard may owe, and the most that its callbacks may
    /// ever have paid in. All money comes from these two, so no sum of balances exceeds 2^62.
    public static func issuedFen(shards: Int) -> Fen { (1 << 61) / Fen(shards) }
}
