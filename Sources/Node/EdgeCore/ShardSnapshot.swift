import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// A shard's snapshot while the core copies it piece by piece.
public struct ShardSnapshot: ~Copyable, Sendable {
    /// The snapshot holds every entry up to this one, and none after it.
    public let header: EntryHeader
    /// What has been copied so far. It is complete once `EdgeNode.continueSnapshot` says so.
    public internal(set) var content: ByteSink
    public let totalBytes: Int
    var pools: PoolSnapshot
    private var domains: DomainSnapshot
    /// The encoded header.
    private let head: ByteSink

    /// True if state left memory before it was copied. The snapshot is useless then.
    public var isBroken: Bool { pools.isBroken }

    init(
        header: EntryHeader, spoken: UInt16, shards: Int, domains: DomainSnapshot,
        pools: consuming PoolSnapshot
    ) {
        var head = ByteSink(capacity: 32)
        head.append(integer: SnapshotVersion.written(spoken: spoken))
        head.append(integer: UInt32(shards))
        head.append(integer: header.epoch)
        head.append(integer: header.sequence)
        head.append(integer: header.timeMs)
        // Without a section, `DomainSnapshot` does not write their count.
        if domains.isEmpty { head.append(integer: UInt8(0)) }
        self.header = header
        totalBytes = head.count + domains.totalBytes + pools.totalBytes
        content = ByteSink(capacity: totalBytes)
        self.head = head
        self.domains = domains
        self.pools = pools
    }

    /// Copies about `bytes` of what precedes the pools.
    ///
    /// - Returns: how many of the bytes are left for the pools.
    mutating func copyHead(bytes: Int) -> Int {
        let done = content.count
        let count = min(bytes, max(0, head.count - done))
        if count > 0 {
            content.append(UnsafeRawBufferPointer(rebasing: head.bytes[done..<done + count]))
        }
        return domains.copy(bytes: bytes - count, into: &content)
    }
}
