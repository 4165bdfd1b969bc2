import EdgeMemory
import EdgeTypes

/// A shard's snapshot that is copied to a file or another node while the core keeps serving.
public final class ShardCopy: ShardContent, @unchecked Sendable {
    // SAFETY: only the core's thread mutates the copy, until it is complete and handed over.
    public var snapshot: ShardSnapshot
    /// The position in the core's journal lane that must be persisted before the copy is valid.
    public let position: UInt64
    /// The shard's incarnation on this core when the copy began. See `EdgeNode.incarnation(of:)`.
    let incarnation: UInt32

    public var shard: ShardID { snapshot.header.shard }

    /// Returns the copy's memory to the system, which takes 0.1 ms per megabyte. Any thread may
    /// call this once the bytes are no longer in use.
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
