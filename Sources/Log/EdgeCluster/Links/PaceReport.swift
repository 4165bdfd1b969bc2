/// A node's report to its peers about its disk and its leases.
public struct PaceReport: Hashable, Sendable {
    /// The duration of its recent syncs. All fast disks report one value, so that reports seldom
    /// change.
    public var syncMs: UInt16 = 0
    /// True shortly after its leases lapsed, or an event loop was late.
    public var hasFaltered = false
    /// True while it is slow or unsteady, or has stepped aside.
    public var isLagging = false
    /// True while its copies should be replaced.
    public var isAside = false
    /// False while it has any other fault, or is stopping.
    public var takesShards = true
    /// False if its share of one more node's copies would nearly fill its memory.
    public var hasRoom = true

    public init() {}

    /// Nil if the bytes are too few. Later versions may add flags and bytes.
    public init?(_ bytes: some Collection<UInt8>) {
        let bytes = Array(bytes.prefix(3))
        guard bytes.count == 3 else { return nil }
        syncMs = UInt16(bytes[0]) | (UInt16(bytes[1]) << 8)
        hasFaltered = bytes[2] & 1 != 0
        isLagging = bytes[2] & 2 != 0
        isAside = bytes[2] & 4 != 0
        takesShards = bytes[2] & 8 != 0
        hasRoom = bytes[2] & 16 != 0
    }

    public var bytes: [UInt8] {
        var flags: UInt8 = 0
        for (bit, isSet) in [hasFaltered, isLagging, isAside, takesShards, hasRoom].enumerated()
        where isSet {
            flags |= (1 << UInt8(bit))
        }
        return [UInt8(truncatingIfNeeded: syncMs), UInt8(syncMs >> 8), flags]
    }
}
