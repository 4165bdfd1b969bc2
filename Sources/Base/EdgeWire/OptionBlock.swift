public import EdgeTypes

/// The tagged block that holds a pool's further options in the journal, on the bus and in snapshots.
///
/// An option that the pool has is its tag, its length and its value; the first two take one byte each.
/// Tags ascend. An unknown tag makes the block unreadable, because a node that skipped it would serve
/// the pool by other rules than its peers.
public enum OptionBlock {
    /// A released tag keeps its number and its encoding.
    private enum Tag: UInt8, CaseIterable {
        case regionRule = 1
        case maker = 2
        // These three have no value.
        case closesWhenSoldOut = 3
        case unpriced = 4
        case needsTags = 5
        case product = 6
    }

    /// Nil if the pool lacks the option.
    private static func value(_ tag: Tag, of pool: PoolDefinition) -> [UInt8]? {
        switch tag {
        case .regionRule: pool.needsRegionRules ? [pool.regionRule.rawValue] : nil
        case .maker: pool.recordedMaker.map { [$0.rawValue] }
        case .closesWhenSoldOut: pool.closesWhenSoldOut ? [] : nil
        case .unpriced: pool.isUnpriced ? [] : nil
        case .needsTags: pool.needsTags ? [] : nil
        case .product: pool.product.isEmpty ? nil : Array(pool.product.utf8)
        }
    }

    /// An invalid value needs no check here: `read` rejects a block that would be written otherwise.
    private static func set(_ tag: Tag, to value: ArraySlice<UInt8>, in pool: inout PoolDefinition)
    {
        switch tag {
        case .regionRule: pool.regionRule = RegionRule(rawValue: value.first ?? 0) ?? .optional
        case .maker: pool.recordedMaker = PoolMaker(rawValue: value.first ?? 0)
        case .closesWhenSoldOut: pool.closesWhenSoldOut = true
        case .unpriced: pool.isUnpriced = true
        case .needsTags: pool.needsTags = true
        case .product:
            pool.product = String(validating: value.prefix(Text64.capacity), as: UTF8.self) ?? ""
        }
    }

    /// Empty if the pool has none of the options.
    public static func bytes(of pool: PoolDefinition) -> [UInt8] {
        var bytes: [UInt8] = []
        for tag in Tag.allCases {
            guard let value = value(tag, of: pool) else { continue }
            bytes += [tag.rawValue, UInt8(value.count)] + value
        }
        return bytes
    }

    /// Gives a pool the options of a block.
    ///
    /// - Returns: false for an unknown tag and for a malformed block. The caller must then stop.
    public static func read(_ block: [UInt8], into pool: inout PoolDefinition) -> Bool {
        // An option of the block must not be stored in its earlier place too.
        guard bytes(of: pool).isEmpty else { return false }
        var rest = block[...]
        while let number = rest.popFirst() {
            guard let tag = Tag(rawValue: number), let count = rest.popFirst() else { return false }
            set(tag, to: rest.prefix(Int(count)), in: &pool)
            rest = rest.dropFirst(Int(count))
        }
        pool.hasOptionBlock = true
        return bytes(of: pool) == block
    }
}
