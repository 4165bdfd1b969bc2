public import EdgeTypes

/// Entries of one shard that a restored store will never have. An operator has accepted that, and
/// the store has gone on from a snapshot of the shard.
public struct StoreGap: Hashable, Sendable {
    /// A kind of row that may have changed in the gap and that the snapshot could not bring back,
    /// because it had left the node's memory. The raw value is the name of its table.
    public enum Loss: String, Sendable {
        case orders, trades, reversals
        case providerPayments = "provider_payments"
        case retiredPools = "retired_rains"
    }

    public let shard: ShardID
    public let sequences: ClosedRange<UInt64>
    /// From the last entry before the gap to the last one in it.
    public let timesMs: ClosedRange<UnixMs>
    /// The number of the shard's first order after the gap.
    public let nextOrder: UInt64
    public let losses: Set<Loss>
    /// True once the wallets' postings add up to their balances again.
    public let isBalanced: Bool

    public init(
        shard: ShardID, sequences: ClosedRange<UInt64>, timesMs: ClosedRange<UnixMs>,
        nextOrder: UInt64, losses: Set<Loss>, isBalanced: Bool = false
    ) {
        self.shard = shard
        self.sequences = sequences
        self.timesMs = timesMs
        self.nextOrder = nextOrder
        self.losses = losses
        self.isBalanced = isBalanced
    }

    /// The `EntryID` of the first missing entry.
    public var id: Int64 { EntryID.of(shard: shard, sequence: sequences.lowerBound) }
}

/// A lookup throws the gap in place of a result that may be wrong.
extension StoreGap: Error, CustomStringConvertible {
    /// The beginning of every description.
    public static let prefix = "the store has a gap"

    public var description: String {
        "\(Self.prefix) in shard \(shard): entries \(sequences.lowerBound) to "
            + "\(sequences.upperBound) are missing, \(Self.text(of: timesMs))"
    }

    /// A period in words. It begins at 0 for a shard of which the store had nothing.
    public static func text(of timesMs: ClosedRange<UnixMs>) -> String {
        (timesMs.lowerBound > 0 ? "from \(ChinaTime.text(timesMs.lowerBound)) " : "")
            + "until \(ChinaTime.text(timesMs.upperBound)) (UTC+8)"
    }

    /// The period that covers all these gaps; nil if there is none.
    public static func period(of gaps: [StoreGap]) -> ClosedRange<UnixMs>? {
        guard let fromMs = gaps.map(\.timesMs.lowerBound).min(),
            let toMs = gaps.map(\.timesMs.upperBound).max()
        else { return nil }
        return fromMs...toMs
    }
}
