/// The versions of everything that nodes exchange: gossip, messages on the bus and journal entries.
///
/// A node reads all versions that it knows. It uses a version's new formats only once every node of
/// the cluster has reported that it knows that version, because until then any node may be rolled
/// back to the previous executable. From then on, that version is the cluster's floor; see
/// `SpokenVersions`.
///
/// Snapshots, and so copies of shards, have their own format numbers; see `SnapshotVersion`.
public enum ProtocolVersion {
    /// The lowest number in files and handshakes. A stored floor with this number means "no floor".
    public static let oldest: UInt16 = 1
    /// The protocol of the previous release, 0.9.0. A node rejects a peer that cannot speak it, so
    /// every running cluster speaks at least this version. An unknown protocol counts as this one.
    public static let oldestPeer: UInt16 = 26
    public static let newest: UInt16 = 27
}

/// The protocol versions that a member speaks, both ends included.
public struct ProtocolRange: BitwiseCopyable, Hashable, Sendable {
    public var oldest: UInt16
    public var newest: UInt16

    @inlinable
    public init(oldest: UInt16, newest: UInt16) {
        self.oldest = oldest
        self.newest = newest
    }

    /// True if the two ranges have a version in common.
    @inlinable
    public func meets(_ other: ProtocolRange) -> Bool {
        oldest <= other.newest && other.oldest <= newest
    }
}
