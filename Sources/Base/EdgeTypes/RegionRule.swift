/// How a pool treats the region of a request. The rule is fixed when the pool or its group is
/// created.
public enum RegionRule: UInt8, Sendable {
    /// A request may name a region or not. If the pool has several regions, a user who sends both
    /// kinds of request can reach two slices, and win in each.
    case optional = 0
    /// The user alone decides the slice.
    case ignored = 1
    /// A request without a region is rejected.
    case required = 2

    /// True for the value of `REGIONS` that stands for all regions of the cluster.
    public static func isAll(_ text: String) -> Bool { text.lowercased() == "all" }
}

extension PoolDefinition {
    /// True if the encoding has the rule.
    public var needsRegionRules: Bool { regionRule != .optional }

    /// The rule that the flags of an encoded definition hold.
    public var flaggedRegionRule: RegionRule { hasOptionBlock ? .optional : regionRule }

    /// True if its creator gave `REGIONS all`.
    public var hasAllRegions: Bool {
        regionRule == .required && (regions.isEmpty || hasDefaultRegions)
    }
}
