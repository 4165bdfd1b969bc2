import EdgeCluster
import EdgeDomain
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A shard as bytes: its treasuries, its rain slices and its stock book.
///
/// Definitions and controls are written as the journal writes them; the rest is flat arrays.
extension EdgeNode {
    static let snapshotVersion: UInt32 = 6
    /// Version 6 with a rain's `userSecret` or orders of text users; written only if it has them.
    static let textUsersVersion: UInt32 = 7
    /// Version 7 with the filter of retired rains after the header; written only if one has retired,
    /// or if the stock book holds a settled payment.
    static let retiredVersion: UInt32 = 8
    /// Before orders could be archived. Read; and written where nobody needs to know more.
    static let plainVersion: UInt32 = 5

    /// Whether a snapshot of a shard has to say which orders are archived, or since when slices have
    /// been closed. An earlier release cannot read such a one: none is in the cluster then.
    private func isPlain(_ local: Int) -> Bool {
        !books[local].hasArchived && !books[local].hasTextUsers && !books[local].hasSettlements
            && (!archivesOrders || spoken < ProtocolVersion.archiveOrders)
    }

    /// The oldest format that can hold a shard. O(pools and slices of the core).
    private func version(of shard: ShardID, homes: [Int], isPlain: Bool) -> UInt32 {
        let local = placement.localIndex(of: shard)
        if retired.shards[local].recordedAt > 0 || books[local].hasSettlements {
            return Self.retiredVersion
        }
        var hasSecret =
            homes.contains { treasuries[$0].definition.userSecret != nil }
            || small.packed.sorted[local].contains { small.packed.items[Int($0)].hasSecret }
        for slot in 0..<slices.count where !hasSecret && slices[slot].localShard == local {
            hasSecret = pools[slices[slot].poolIndex].definition.userSecret != nil
        }
        if hasSecret || books[local].hasTextUsers { return Self.textUsersVersion }
        return isPlain ? Self.plainVersion : Self.snapshotVersion
    }

    /// The shards of this core.
    public var shardIDs: [ShardID] { (0..<shards.count).map { shards[$0].id } }

    /// What a snapshot of the shard made now stands for.
    public func standing(of shard: ShardID) -> EntryHeader {
        let state = shards[placement.localIndex(of: shard)]
        return EntryHeader(
            shard: shard, epoch: state.epoch, sequence: state.sequence, timeMs: state.timeMs)
    }

    /// The shards that are served here, and about how many bytes copies of all of them have.
    ///
    /// Complexity: O(shards and slices of the core).
    public func served() -> (shards: Int, bytes: Int) {
        var (count, bytes) = (0, 0)
        for local in 0..<shards.count where shards[local].isServing {
            count += 1
            bytes += books[local].counts.allocatedBytes + small.packed.sizeBytes[local]
        }
        for slot in 0..<slices.count {
            let local = slices[slot].localShard
            guard local >= 0, shards[local].isServing else { continue }
            for log in RainSlice.Log.allCases {
                bytes += slices[slot].count(of: log) * log.elementBytes
            }
        }
        return (count, bytes)
    }

    /// Begins a copy of what the shard holds now, for whoever takes it piece by piece.
    ///
    /// - Parameter position: what the journal must hold before the copy counts.
    public mutating func beginCopy(of shard: ShardID, position: UInt64 = 0) -> ShardCopy {
        ShardCopy(
            beginSnapshot(of: shard), position: position, incarnation: incarnation(of: shard))
    }

    /// Whether a copy is of what the shard still holds: neither was that dropped, nor has the copy
    /// broken.
    public func holds(_ copy: ShardCopy) -> Bool {
        !copy.snapshot.isBroken && incarnation(of: copy.shard) == copy.incarnation
    }

    /// Begins a snapshot of what the shard holds now.
    ///
    /// Complexity: O(pools and slices of the shard); its claims and orders are left to
    /// `continueSnapshot`.
    public mutating func beginSnapshot(of shard: ShardID) -> ShardSnapshot {
        let local = placement.localIndex(of: shard)
        let header = standing(of: shard)
        var sink = ByteSink()
        var parts: [ShardSnapshot.Part] = []
        let isPlain = isPlain(local)
        var homes: [Int] = []
        for index in treasuries.indices where lies(index, on: shard) { homes.append(index) }
        let version = version(of: shard, homes: homes, isPlain: isPlain)
        sink.append(integer: version)
        sink.append(integer: UInt32(placement.shards))
        sink.append(integer: header.epoch)
        sink.append(integer: header.sequence)
        sink.append(integer: header.timeMs)
        if version >= Self.retiredVersion { retired.shards[local].write(into: &sink) }
        let packed = small.packed.sorted[local].map(Int.init)
        sink.append(integer: UInt32(homes.count + packed.count))
        for index in packed { small.packed.items[index].writeTreasury(into: &sink) }
        for index in homes {
            Self.write(
                treasuries[index].definition, treasuries[index].control, treasuries[index].seat,
                into: &sink)
            treasuries[index].write(into: &sink)
        }
        var count = UInt32(packed.count)
        for slot in 0..<slices.count where slices[slot].localShard == local { count += 1 }
        sink.append(integer: count)
        for index in packed { small.packed.items[index].writeSlice(into: &sink) }
        for slot in 0..<slices.count where slices[slot].localShard == local {
            let pool = slices[slot].poolIndex
            Self.write(
                pools[pool].definition, slices[slot].control, slices[slot].slice, into: &sink)
            // A small rain may be packed or retired before its turn would come.
            if configuration.smallRains != nil, pools[pool].definition.isSmallRain {
                slices[slot].writeWhole(into: &sink)
                continue
            }
            slices[slot].writeHead(into: &sink, forgetsArchive: has(.archivedMarkForgotten))
            parts.append(.fixed(end: sink.count))
            for log in RainSlice.Log.allCases {
                parts.append(
                    .log(slot: slot, slices[slot].pool, log, count: slices[slot].count(of: log)))
            }
        }
        parts += [.fixed(end: sink.count), .book]
        let book = books[local].beginCopy(
            isPlain: isPlain, forgetsArchive: has(.archivedOrdersForgotten))
        return ShardSnapshot(header: header, fixed: sink, parts: parts, book: book)
    }

    /// Copies some more of a snapshot. Entries may have been applied since it began: none of
    /// them is in it.
    ///
    /// - Parameter bytes: about how many to copy at most.
    /// - Returns: whether all is copied, or it broke (`ShardSnapshot.isBroken`).
    public func continueSnapshot(_ snapshot: inout ShardSnapshot, bytes: Int) -> Bool {
        var room = max(1, bytes)
        while room > 0, snapshot.part < snapshot.parts.count {
            switch snapshot.parts[snapshot.part] {
            case .fixed(let end):
                let count = min(room, end - snapshot.fixedDone)
                snapshot.copyFixed(count)
                room -= count
                if snapshot.fixedDone == end { snapshot.part += 1 }
            case .log(let slot, let pool, let log, let counted):
                let count = has(.snapshotCopiesLater) ? slices[slot].count(of: log) : counted
                guard slices[slot].count(of: log) >= count, count == 0 || slices[slot].pool == pool
                else {
                    snapshot.isBroken = true
                    return true
                }
                let first = snapshot.offset
                let end = min(count, first + max(1, room / log.elementBytes))
                slices[slot].write(log, first..<end, into: &snapshot.content)
                room -= (end - first) * log.elementBytes
                snapshot.offset = end
                if end == count {
                    snapshot.offset = 0
                    snapshot.part += 1
                }
            case .book:
                let local = placement.localIndex(of: snapshot.header.shard)
                snapshot.copyBook(books[local], bytes: room, isLate: has(.snapshotOrdersLater))
                room = 0
            }
        }
        guard snapshot.part == snapshot.parts.count else { return snapshot.isBroken }
        // Of another length, nobody could load it.
        precondition(snapshot.content.count == snapshot.totalBytes || configuration.mutant != .none)
        return true
    }

    /// Appends a whole snapshot at once. O(what the shard holds).
    public mutating func writeSnapshot(_ shard: ShardID, into sink: inout ByteSink) {
        var snapshot = beginSnapshot(of: shard)
        while !continueSnapshot(&snapshot, bytes: .max) {}
        sink.append(snapshot.content.bytes)
    }

    /// Loads a shard of a node that has nothing of it.
    public mutating func loadSnapshot(
        _ shard: ShardID, _ bytes: UnsafeRawBufferPointer
    ) throws(SnapshotError) {
        try adopt(ShardImage(of: shard, configuration, bytes))
    }

    /// Takes over what was read of a shard that it has nothing of. The image is empty then.
    ///
    /// Complexity: O(pools and slices of the shard), however many claims and orders it holds.
    mutating func adopt(_ image: ShardImage) throws(SnapshotError) {
        let header = image.header
        let shard = header.shard
        let local = placement.localIndex(of: shard)
        guard placement.core(of: shard) == configuration.core, shards[local].sequence == 0,
            isLocal(shard) || configuration.replica != nil
        else {
            throw SnapshotError(shard: shard, reason: "not an empty shard of this core")
        }
        retired.shards[local] = image.retired
        for treasury in image.treasuries {
            unpack(treasury.pool)
            if let problem = treasuryProblem(
                treasury.definition, treasury.pool, treasury.control, seat: treasury.seat, shard)
            {
                throw SnapshotError(shard: shard, reason: problem)
            }
            restore(treasury)
        }
        for index in 0..<image.rains.count {
            let definition = image.definitions[index]
            let key = image.rains[index].pool
            unpack(key)
            let slice = image.rains[index].slice
            let control = image.rains[index].control
            if let problem = openingProblem(definition, key, slice, control, shard) {
                throw SnapshotError(shard: shard, reason: problem)
            }
            openSlice(definition, key, slice, control, header)
            guard let (_, slot) = pools.find(key, slice: slice) else {
                preconditionFailure("a slice that was just opened is not there")
            }
            slices[slot].become(&image.rains[index])
        }
        swap(&books[local], &image.book)
        try adoptBook(local)
        if has(.snapshotForgetsHolds) { books[local].forgetHolds() }
        shards[local].epoch = header.epoch
        shards[local].sequence = header.sequence
        shards[local].stepStart = header.sequence
        shards[local].timeMs = header.timeMs
        packIdle(atMost: .max)
    }

    private mutating func restore(_ treasury: Treasury) {
        let index = pools.add(
            treasury.definition, key: treasury.pool, control: treasury.control)
        place(treasury, index)
        guard !treasury.isBranch else { return }
        pools[index].control = treasury.control
        pools.setClosed(index, treasury.isClosed)
        pools[index].soldOut = treasury.parts.map(\.soldOut)
    }

    /// The pool table learns of the slices that a loaded stock book holds.
    private mutating func adoptBook(_ local: Int) throws(SnapshotError) {
        for slot in 0..<books[local].sliceCount {
            let definition = books[local].definition(slot: slot)
            let key = books[local].poolKey(slot: slot)
            if let problem = EntryRules.problem(definition, books[local].control(slot: slot)) {
                throw SnapshotError(shard: shards[local].id, reason: problem)
            }
            let pool = pools.add(
                definition, key: key, control: books[local].control(slot: slot))
            place(slot, pool, books[local].sliceNumber(slot: slot), local)
            // When it was empty last is not in a snapshot.
            noteWoken(local, slot)
        }
    }

    static func write(
        _ definition: PoolDefinition, _ control: PoolControl, _ slice: UInt32,
        into sink: inout ByteSink
    ) {
        let header = EntryHeader(shard: 0, epoch: 0, sequence: 0, timeMs: 0)
        JournalCodec.encode(
            .sliceOpened(definition, slice: slice, control), header: header, into: &sink)
    }
}
