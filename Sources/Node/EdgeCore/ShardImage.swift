import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// A shard that has been read from a snapshot and checked, but is not part of a node yet.
///
/// Any thread can make one, so the shard's core serves its other shards meanwhile (40 ms for a
/// million claims). `EdgeNode.adopt` then only moves it into place.
public final class ShardImage: ShardContent, @unchecked Sendable {
    // SAFETY: one thread has it at a time: first the reader, then the core that empties it.
    let header: EntryHeader
    var domains = DomainImage()
    var pools: PoolImage

    /// Reads a snapshot. Complexity: O(bytes).
    ///
    /// - Parameter configuration: that of the core which is to hold the shard.
    public convenience init(
        of shard: ShardID, _ configuration: NodeConfiguration, _ bytes: UnsafeRawBufferPointer
    ) throws(SnapshotError) {
        var reader = SnapshotReader(bytes)
        do {
            try self.init(shard, configuration, &reader)
        } catch let error as SnapshotError {
            throw error
        } catch {
            throw SnapshotError(shard: shard, reason: "damaged: \(error)")
        }
    }

    private init(
        _ shard: ShardID, _ configuration: NodeConfiguration, _ reader: inout SnapshotReader
    ) throws {
        let (version, header) = try Self.readHead(shard, shards: configuration.shards, &reader)
        self.header = header
        if version >= SnapshotVersion.domains {
            domains = try DomainImage(
                reading: &reader, of: shard, shards: configuration.shards,
                domains: configuration.domains)
        }
        pools = try PoolImage(
            reading: &reader, version: version, header, touchedOrders: configuration.touchedOrders)
    }

    static func readHead(_ shard: ShardID, shards: Int, _ reader: inout SnapshotReader) throws
        -> (version: UInt32, header: EntryHeader)
    {
        let version: UInt32 = try reader.integer()
        guard (SnapshotVersion.plain...SnapshotVersion.newest).contains(version) else {
            throw SnapshotError(
                shard: shard, reason: "written by another release", isOfOtherRelease: true)
        }
        let shardCount: UInt32 = try reader.integer()
        guard shardCount == UInt32(shards) else {
            throw SnapshotError(shard: shard, reason: "of a cluster with \(shardCount) shards")
        }
        let header = try EntryHeader(
            shard: shard, epoch: reader.integer(), sequence: reader.integer(),
            timeMs: reader.integer())
        guard header.hasSoundTime, header.sequence < 1 << 62 else {
            throw SnapshotError(shard: shard, reason: "an impossible time or sequence")
        }
        return (version, header)
    }
}
