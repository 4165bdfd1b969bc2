public import EdgeTypes

/// The formats of a shard's snapshot. A node reads all of them, and writes the newest that
/// every node of its cluster can read.
///
/// The formats that are not named here only allowed new content, which carries its own flags.
/// README.md of this layer lists them.
public enum SnapshotVersion {
    /// The format of the first release.
    public static let plain: UInt32 = 5
    /// Adds the filter of retired rains after the header.
    public static let retiredRains: UInt32 = 8
    /// Adds the sections of domains (`DomainSnapshot`) between the header and the pools.
    public static let domains: UInt32 = 9
    /// Adds the filter of retired sales.
    public static let lifecycle: UInt32 = 12
    /// Adds draws and groups after the pools.
    public static let draws: UInt32 = 14
    /// The format of the previous release.
    public static let previous: UInt32 = 20
    public static let newest: UInt32 = 21

    /// The format for a cluster that speaks this protocol.
    public static func written(spoken: UInt16) -> UInt32 {
        spoken > ProtocolVersion.oldestPeer ? newest : previous
    }
}

/// A snapshot's bytes do not hold a shard.
public struct SnapshotError: Error, Sendable, CustomStringConvertible {
    public let shard: ShardID
    public let reason: String
    /// True if it is not damaged, but was written by another release.
    public let isOfOtherRelease: Bool

    public init(shard: ShardID, reason: String, isOfOtherRelease: Bool = false) {
        self.shard = shard
        self.reason = reason
        self.isOfOtherRelease = isOfOtherRelease
    }

    public var description: String { "the snapshot of shard \(shard): \(reason)" }
}
