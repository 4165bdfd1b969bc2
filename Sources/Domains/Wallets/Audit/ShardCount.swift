import EdgeMachine
public import EdgeTypes

/// Finds the number of shards, which a store does not record, from the shards that wallets are on.
public struct ShardCount {
    private var candidates: [Int]

    /// - Parameter highest: the highest shard that is known to exist.
    public init(highest: ShardID) { candidates = Array(Int(highest) + 1...Limits.shards) }

    /// True once further entries cannot change `value`. A few dozen wallets are enough.
    public var isCertain: Bool { candidates.count == 1 }

    /// It places every wallet that was entered on its true shard, even while it is not certain.
    public var value: Int { candidates.first { $0.nonzeroBitCount == 1 } ?? candidates[0] }

    public mutating func enter(_ header: EntryHeader, _ entry: Entry) {
        guard case .record(let record) = entry, record.domain == WalletRecordType.domain else {
            return
        }
        for wallet in RecordCredits(record)?.changed ?? [] where wallet.kind != .escrow {
            let fitting = candidates.filter { wallet.shard(of: $0) == header.shard }
            if !fitting.isEmpty { candidates = fitting }
        }
    }
}
