import EdgeMachine
public import EdgeTypes

/// A `TransitAudit` with the place that it has reached in each log. The store keeps one, so that the
/// audit comes to the same verdict after the entries before those places are deleted.
public struct TransitSummary {
    private static let version: UInt8 = 1

    public var audit: TransitAudit
    /// By shard: the audit has had every entry up to this sequence.
    public var positions: [ShardID: UInt64] = [:]

    public init(shards: Int, part: TransitAudit.Part = .all) {
        audit = TransitAudit(shards: shards, part: part)
    }

    /// Keeps only the wallets of `part`. Nil if the bytes are malformed.
    public init?(_ bytes: [UInt8], part: TransitAudit.Part = .all) {
        var reader = FieldReader(bytes)
        guard reader.byte() == Self.version else { return nil }
        audit = TransitAudit(reading: &reader, part: part)
        for (shard, sequence) in reader.items({ ($0.shardID(), $0.integer(in: 0...(1 << 48) - 1)) })
        {
            positions[shard] = UInt64(sequence)
        }
        guard reader.isComplete else { return nil }
    }

    public var bytes: [UInt8] {
        var fields = FieldWriter()
        fields.put(byte: Self.version)
        audit.write(to: &fields)
        fields.put(items: positions) {
            $0.put(Int64($1.key))
            $0.put(bits: $1.value)
        }
        return fields.bytes
    }

    /// True while a repair may have to look for a lost period's receipts, in any shard's log.
    public var awaitsRepair: Bool { audit.awaitsRepair }

    /// By shard: the last entry that may be deleted. Credits that have only one end in the logs stay,
    /// because a repair needs their receipts if the other end is lost.
    public var cutLimits: [ShardID: UInt64] {
        guard !awaitsRepair else { return [:] }
        return positions.merging(audit.firstUnsettled.map { ($0.shard, max(1, $0.sequence) - 1) }) {
            min($0, $1)
        }
    }
}

extension FieldWriter {
    mutating func put<Item>(items: some Collection<Item>, _ write: (inout Self, Item) -> Void) {
        put(Int64(items.count))
        for item in items { write(&self, item) }
    }

    mutating func put(amounts: [WalletName: Fen]) {
        put(items: amounts) {
            $0.put($1.key)
            $0.put($1.value)
        }
    }
}

extension FieldReader {
    mutating func items<Item>(_ read: (inout Self) -> Item) -> [Item] {
        let count = integer()
        var items: [Item] = []
        while isIntact, items.count < count { items.append(read(&self)) }
        return items
    }

    mutating func amounts(of part: TransitAudit.Part) -> [WalletName: Fen] {
        let all = items { ($0.wallet(), Fen(bitPattern: $0.bits())) }
        return Dictionary(all.filter { part.contains($0.0) }) { first, _ in first }
    }

    mutating func shardID() -> ShardID { ShardID(integer(in: 0...Int64(Limits.shards - 1))) }
}
