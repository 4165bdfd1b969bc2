import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// A shard as bytes: a header, then the state of its machines.
extension EdgeNode {
    /// The shards of this core.
    public var shardIDs: [ShardID] { (0..<log.shards.count).map { log.shards[$0].id } }

    /// The last entry that a snapshot of the shard would hold if it began now.
    public func standing(of shard: ShardID) -> EntryHeader {
        let state = log.shards[placement.localIndex(of: shard)]
        return EntryHeader(
            shard: shard, epoch: state.epoch, sequence: state.sequence, timeMs: state.timeMs)
    }

    /// How many shards are served here, and about how many bytes their snapshots have.
    ///
    /// Complexity: O(shards and slices of the core).
    public func served() -> (shards: Int, bytes: Int) {
        ((0..<log.shards.count).count { log.shards[$0].isServing }, pools.servedBytes(log))
    }

    /// Begins a snapshot that is shared with the thread that saves or sends it.
    ///
    /// - Parameter position: the journal must hold the lane up to here before the copy counts.
    public mutating func beginCopy(of shard: ShardID, position: UInt64 = 0) -> ShardCopy {
        ShardCopy(
            beginSnapshot(of: shard), position: position, incarnation: incarnation(of: shard))
    }

    /// False if the copy has broken, or the shard has been dropped since it began.
    public func holds(_ copy: ShardCopy) -> Bool {
        !copy.snapshot.isBroken && incarnation(of: copy.shard) == copy.incarnation
    }

    /// Begins a snapshot of what the shard holds now.
    ///
    /// Complexity: O(pools and slices of the shard). `continueSnapshot` copies the rest.
    public mutating func beginSnapshot(of shard: ShardID) -> ShardSnapshot {
        let sections = domains.beginSnapshot(placement.localIndex(of: shard), log)
        return ShardSnapshot(
            header: standing(of: shard), spoken: spoken, shards: placement.shards,
            domains: sections,
            pools: pools.beginSnapshot(of: shard, log))
    }

    /// Copies about `bytes` more of a snapshot. Entries applied since it began are not in it.
    ///
    /// - Returns: true if all is copied, or the snapshot has broken.
    public func continueSnapshot(_ snapshot: inout ShardSnapshot, bytes: Int) -> Bool {
        let room = snapshot.copyHead(bytes: max(1, bytes))
        guard pools.continueSnapshot(&snapshot.pools, bytes: room, into: &snapshot.content) else {
            return false
        }
        // A snapshot of another length could not be loaded.
        precondition(
            snapshot.content.count == snapshot.totalBytes || snapshot.isBroken)
        return true
    }

    /// Appends a complete snapshot at once. O(what the shard holds).
    public mutating func writeSnapshot(_ shard: ShardID, into sink: inout ByteSink) {
        var snapshot = beginSnapshot(of: shard)
        while !continueSnapshot(&snapshot, bytes: .max) {}
        sink.append(snapshot.content.bytes)
    }

    /// Loads a shard of which this core holds nothing.
    public mutating func loadSnapshot(
        _ shard: ShardID, _ bytes: UnsafeRawBufferPointer
    ) throws(SnapshotError) {
        try adopt(ShardImage(of: shard, configuration, bytes))
    }

    /// Moves an image into a shard of which this core holds nothing. The image is empty afterwards.
    ///
    /// Complexity: O(pools and slices of the shard), however many claims and orders it holds.
    mutating func adopt(_ image: ShardImage) throws(SnapshotError) {
        let header = image.header
        guard let local = log.local(header.shard), log.shards[local].sequence == 0,
            log.isLocal(header.shard) || log.isReplicated
        else { throw SnapshotError(shard: header.shard, reason: "not an empty shard of this core") }
        try pools.adopt(&image.pools, header, log)
        domains.adopt(&image.domains, local, &log)
        log.shards[local].epoch = header.epoch
        log.shards[local].sequence = header.sequence
        log.shards[local].stepStart = header.sequence
        log.shards[local].timeMs = header.timeMs
    }
}
