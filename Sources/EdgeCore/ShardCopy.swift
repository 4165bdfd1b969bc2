import EdgeMemory
import EdgeTypes

/// A shard's snapshot on its way to a file or to another node, while its core serves.
public final class ShardCopy: ShardContent, @unchecked Sendable {
    // SAFETY: only its core's thread changes it, until it is whole and somebody else's.
    public var snapshot: ShardSnapshot
    /// The lane's position that the journal must hold before the copy counts.
    public let position: UInt64
    /// Of what the core holds of the shard: see `EdgeNode.incarnation`.
    let incarnation: UInt32

    public var shard: ShardID { snapshot.header.shard }

    /// Gives its bytes back to the system, 0.1 ms a megabyte. On any thread, once nobody needs them.
    public func release() {
        snapshot.content.bytes.discardPages()
        snapshot.content = ByteSink(capacity: 1)
    }

    init(_ snapshot: consuming ShardSnapshot, position: UInt64, incarnation: UInt32) {
        self.snapshot = snapshot
        self.position = position
        self.incarnation = incarnation
    }
}
