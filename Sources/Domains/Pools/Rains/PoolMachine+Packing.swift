import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A core's state for small rains.
struct SmallRains: ~Copyable {
    /// The keys of unpacked small rains from `first` on, oldest first. Some may be gone.
    private var queue: [PoolKey] = []
    private var first = 0
    private let mostUnpacked: Int
    /// When the next sweep for unneeded pools is due, by the monotonic clock, and where it resumes.
    var sweepNs = UInt64.max
    var sweepCursor = 0
    var packed: PackedRains
    var scratch = ByteSink(capacity: 1)

    init(_ settings: SmallRainSettings, shards: Int) {
        mostUnpacked = settings.unpacked
        packed = PackedRains(shards: shards)
    }

    /// How many rains are due to be packed.
    var excess: Int { queue.count - first - mostUnpacked }

    mutating func push(_ key: PoolKey) { queue.append(key) }

    mutating func pop() -> PoolKey {
        let key = queue[first]
        first += 1
        if first * 2 >= queue.count {
            queue.removeFirst(first)
            first = 0
        }
        return key
    }
}

/// Packing stores an idle small rain as one block of bytes, a quarter of its working size.
///
/// Packing is local to a core and is not journaled. A rain is packed only at rest: its treasury and
/// its slice agree, and no request waits for it. A new primary therefore only has to quarantine it
/// if needed and watch its closing time. Any request, message or entry that names the rain unpacks
/// it first, in a few microseconds.
extension PoolMachine {
    /// The most rains that one step packs.
    static let packsPerStep = 4_096

    /// Unpacks a rain if it is packed.
    @inline(__always)
    mutating func unpack(_ key: PoolKey, _ log: borrowing ShardLog) {
        if small.packed.count > 0, let index = small.packed.find(key) { unpack(at: index, log) }
    }

    /// Unpacks a rain for a request, if this core serves it.
    ///
    /// - Returns: its number in `pools`; nil if nothing was unpacked.
    @inline(never) @discardableResult
    mutating func unpackServed(_ key: PoolKey, _ log: borrowing ShardLog) -> Int? {
        guard small.packed.count > 0, log.isLocal(placement.home(of: key)),
            let index = small.packed.find(key)
        else { return nil }
        unpack(at: index, log)
        return pools.find(key)
    }

    /// Unpacks the rain that an entry changes. Replay at restart runs no steps, so this also packs
    /// idle rains.
    @inline(never)
    mutating func unpack(forReplayOf entry: Entry, _ log: borrowing ShardLog) {
        if small.excess > 0 { packIdle(atMost: Self.packsPerStep) }
        switch entry {
        case .claim(let claim): unpack(claim.pool, log)
        case .poolCreated(let definition, _), .sliceOpened(let definition, _, _):
            unpack(.of(definition.kind.family, definition.name), log)
        case .poolControlled(let key, _, _, _, _, _), .poolSoldOut(let key, _),
            .poolClosed(let key),
            .poolResolved(let key, _, _, _, _), .branch(let key, _, _):
            unpack(key, log)
        case .sliceControlled(let key, _, _), .sliceQuarantined(let key, _),
            .sliceResolved(let key, _, _, _, _), .sliceArchived(let key, _, _):
            unpack(key, log)
        case .poolLeased(let transfer), .poolTookBack(let transfer), .sliceCredited(let transfer),
            .sliceReturned(let transfer):
            unpack(transfer.pool, log)
        default: break
        }
    }

    @inline(never)
    mutating func unpack(at index: Int, _ log: borrowing ShardLog) {
        let key = small.packed.items[index].key
        let home = placement.home(of: key)
        let rain = small.packed.remove(index, placement.localIndex(of: home))
        let treasury = rain.treasury()
        let pool = pools.add(treasury.definition, key: key, control: rain.control)
        // `closings` has kept the rain's closing time.
        place(treasury, pool, watchesClosing: false, log)
        pools.setClosed(pool, rain.isClosed)
        pools[pool].recordedAt = rain.recordedAt
        let header = EntryHeader(shard: home, epoch: 0, sequence: 0, timeMs: 0)
        openSlice(treasury.definition, key, 0, rain.control, header, log)
        guard let slot = pools[pool].held(0) else { preconditionFailure("the slice is not open") }
        rain.restore(&slices[slot], units: treasury.definition.units)
        exemptIfSpent(slot)
    }

    /// Packs the rains that were unpacked longest ago. The caller must not hold the index of a
    /// pool, a slice or a treasury across this call.
    @inline(never)
    mutating func packIdle(atMost most: Int) {
        for _ in 0..<max(0, min(most, small.excess)) {
            let key = small.pop()
            // A rain with a sold-out certificate stays unpacked, because other nodes query it.
            guard let pool = pools.only(key), let slot = pools[pool].held(0),
                pools[pool].definition.isSmallRain, pools[pool].treasury >= 0,
                treasuries[pools[pool].treasury].parts[0].soldOut.generation == 0
            else { continue }
            guard isAtRest(pool, slot) else {
                small.push(key)
                continue
            }
            var treasury = treasuries[pools[pool].treasury]
            treasury.confirmOnlySlice()
            var rain = PackedRain(treasury, &slices[slot], &small.scratch)
            rain.recordedAt = pools[pool].recordedAt
            let local = slices[slot].localShard
            removeParts(pool, on: placement.home(of: key))
            small.packed.add(rain, local)
        }
    }

    private func isAtRest(_ pool: Int, _ slot: Int) -> Bool {
        let index = pools[pool].treasury
        let treasury = treasuries[index]
        guard treasury.control == slices[slot].control, !treasury.owesTotals,
            treasury[0].allotmentNumber == slices[slot].creditedNumber,
            treasury[0].returnNumber == slices[slot].returnedNumber,
            treasury.isClosed || (!treasury.control.closing && treasury.unallotted == 0),
            treasury.isClosed || treasury.doubtfulUnits == 0
        else { return false }
        if let tail = queues.find(SliceName(pool: treasury.pool, slice: 0)), queues[tail].isActive {
            return false
        }
        return !commands.isWaiting(for: index) && !treasuries.isRecalling(for: index)
    }

    // MARK: Whole shards

    /// Unpacks the shard's open rains of these durabilities, so that they can be quarantined.
    mutating func unpackOpen(_ local: Int, _ durabilities: [Durability], _ log: borrowing ShardLog)
    {
        for index in small.packed.sorted[local].map(Int.init).reversed()
        where !small.packed.items[index].isClosed
            && durabilities.contains(small.packed.items[index].durability)
        {
            unpack(at: index, log)
        }
    }

    /// True if one of the shard's packed rains grants without waiting for the journal.
    func hasPackedMemoryRain(_ local: Int) -> Bool {
        small.packed.sorted[local].contains { small.packed.items[Int($0)].durability == .memory }
    }

    /// Drops the packed and retired rains of a shard that this core no longer holds.
    mutating func discardSmallRains(_ local: Int, _ log: borrowing ShardLog) {
        small.packed.removeAll(local)
        retired.replace(local, with: RetiredShard())
        archive.winners.forget(local)
        scheduleSweep(log)
    }
}
