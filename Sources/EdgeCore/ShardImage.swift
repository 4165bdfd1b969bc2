import EdgeCluster
import EdgeDomain
import EdgeMemory
public import EdgeTypes
import EdgeWire

/// A snapshot's bytes do not hold a shard.
public struct SnapshotError: Error, Sendable, CustomStringConvertible {
    public let shard: ShardID
    public let reason: String
    /// Nothing is wrong with it: another release wrote it.
    public var isOfOtherRelease = false

    public var description: String { "the snapshot of shard \(shard): \(reason)" }
}

/// A shard as a snapshot has it: read, checked, and part of no node yet.
///
/// Any thread can make it. That takes 40 ms for a million claims, in which the core of the shard goes on
/// with its others; `EdgeNode.adopt` then only puts it in its place.
public final class ShardImage: ShardContent, @unchecked Sendable {
    // SAFETY: one thread at a time has it: who reads it, then the core that empties it.
    let header: EntryHeader
    let retired: RetiredNames
    let treasuries: [Treasury]
    /// Slices of rains, and their definitions.
    var rains: SlotArray<RainSlice>
    let definitions: [PoolDefinition]
    var book: StockBook

    /// Reads a snapshot. Complexity: O(bytes).
    ///
    /// - Parameter configuration: of the core that is to have the shard.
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
        let version: UInt32 = try reader.integer()
        guard (EdgeNode.plainVersion...EdgeNode.retiredVersion).contains(version) else {
            throw SnapshotError(
                shard: shard, reason: "written by another release", isOfOtherRelease: true)
        }
        let shardCount: UInt32 = try reader.integer()
        guard shardCount == UInt32(configuration.shards) else {
            throw SnapshotError(shard: shard, reason: "of a cluster with \(shardCount) shards")
        }
        let epoch: UInt32 = try reader.integer()
        let sequence: UInt64 = try reader.integer()
        let timeMs: UnixMs = try reader.integer()
        header = EntryHeader(shard: shard, epoch: epoch, sequence: sequence, timeMs: timeMs)
        guard EntryRules.isSound(header), sequence < 1 << 62 else {
            throw SnapshotError(shard: shard, reason: "an impossible time or sequence")
        }
        retired =
            try version < EdgeNode.retiredVersion
            ? RetiredNames() : RetiredNames(reading: &reader, sequence: sequence)
        var treasuries: [Treasury] = []
        for _ in 0..<(try reader.count(limit: Limits.heldPools, itemBytes: 64)) {
            let (definition, control, seat) = try Self.pool(&reader, shard)
            guard seat == 0 || Holder.isBranch(seat) else {
                throw SnapshotError(shard: shard, reason: "a slice among treasuries")
            }
            treasuries.append(
                try Treasury(
                    reading: &reader, definition,
                    pool: PoolKey.of(definition.kind.family, definition.name), seat: seat,
                    control: control))
        }
        self.treasuries = treasuries
        var definitions: [PoolDefinition] = []
        rains = SlotArray()
        for index in 0..<(try reader.count(limit: Limits.heldPools * 16, itemBytes: 64)) {
            let (definition, control, slice) = try Self.pool(&reader, shard)
            guard definition.kind != .stock else {
                throw SnapshotError(shard: shard, reason: "a SKU among rains")
            }
            definitions.append(definition)
            rains.append(
                RainSlice(
                    definition: definition, pool: PoolKey.of(.rain, definition.name), slice: slice,
                    shard: shard, poolIndex: -1, localShard: -1, control: control,
                    openedAt: sequence))
            try rains[index].restore(from: &reader, units: definition.units)
        }
        self.definitions = definitions
        book = StockBook(shard: shard, touchLimit: configuration.touchedOrders)
        try book.loadSnapshot(reader.slice(reader.remaining), sequence: sequence)
    }

    /// A pool's definition and control as the journal writes them, and which slice of it follows.
    private static func pool(
        _ reader: inout SnapshotReader, _ shard: ShardID
    ) throws -> (PoolDefinition, PoolControl, UInt32) {
        let frame = try JournalFrame.parse(reader.rest)
        _ = try reader.slice(frame.length)
        guard case .sliceOpened(let definition, let slice, let control) = try frame.entry(),
            slice < definition.slices || definition.has(branch: slice)
        else { throw SnapshotError(shard: shard, reason: "a pool is malformed") }
        if let problem = EntryRules.problem(definition, control) {
            throw SnapshotError(shard: shard, reason: problem)
        }
        return (definition, control, slice)
    }
}
