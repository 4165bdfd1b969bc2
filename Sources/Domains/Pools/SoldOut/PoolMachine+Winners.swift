import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A Bloom filter of the winners of a slice that this core serves.
struct WinnersFilter: Sendable {
    let pool: Int
    let slice: UInt32
    let local: Int
    let slot: Int
    let isStock: Bool
    /// The certificate under which the filter is built. `shardEpoch` is the shard's epoch then.
    let soldOut: SoldOut
    let shardEpoch: UInt32
    let mark: UInt64
    /// The number of the slice's claims, or of the shard's orders, when the build began. `next`
    /// counts those that have been scanned.
    let count: Int
    var next = 0
    /// For a SKU, the users who have orders. `inserted` counts those already in the filter.
    var users: [UserID] = []
    var inserted = 0
    /// The filter, or nil if it has not been started or there are too many winners.
    var filter: BlockedBloom?
    var isDone = false
    /// The queries that wait for the filter to be complete.
    var questions: [WinnersAsked] = []
    var usedNs: UInt64
}

/// The filters that a core has built of its slices' winners.
struct ToldWinners: Sendable {
    fileprivate var filters: [WinnersFilter] = []
    fileprivate var sizeBytes = 0
    /// True while some filter is still being built.
    fileprivate(set) var isMaking = false
    fileprivate var count: UInt64 = 0
    fileprivate var tidiedNs: UInt64 = 0
    /// When this process started, by the monotonic clock, or 0 if that has not been set yet.
    var startedNs: UInt64 = 0
    /// The latest time until which any SKU's slice must wait for other cores' filters to expire.
    fileprivate var doorsUntilNs: UInt64 = 0
    /// When each SKU's slice last went from empty to holding units through another primary's entry,
    /// keyed by local shard and slot. A filter that this primary sent just before then may still be
    /// trusted.
    fileprivate var woken: [UInt64: UInt64] = [:]

    /// Drops the filter of a SKU's slice, because a user is about to win there.
    @inline(__always)
    mutating func forget(_ local: Int, _ slot: Int) {
        if !filters.isEmpty { drop { $0.local == local && $0.slot == slot && $0.isStock } }
    }

    /// Drops the filters of a shard's slices.
    mutating func forget(_ local: Int) { drop { $0.local == local } }

    @inline(never)
    mutating func drop(where isGone: (WinnersFilter) -> Bool) {
        for filter in filters where isGone(filter) { sizeBytes -= filter.filter?.sizeBytes ?? 0 }
        filters.removeAll(where: isGone)
    }
}

/// Sends other cores and nodes a filter of a slice's winners, so that they need not forward the
/// requests of other users: see `PoolMachine+LocalRejection.swift`.
///
/// A filter is built from all of a slice's claims (for a SKU, all of its orders in any state) while
/// a certificate says that no units are left, the slice holds none, and the shard's lease is valid.
/// No other process can therefore have claims that are missing here. Like every message, the filter
/// is sent only after those claims are committed. It is dropped when the certificate changes, when
/// this core stops serving the shard, or when a claim is added.
///
/// A SKU's slice that has sent a filter accepts no user who may be missing from it until the filter
/// expires, so requests for units that came back wait until then. A new primary does not know which
/// filters its predecessor sent, only that it sent none while the slice held units. A slice
/// therefore also waits if it is empty at the takeover, or if replicated entries show that it was
/// empty within a filter's lifetime.
extension PoolMachine {
    /// The most claims or orders that one step scans for one filter.
    private static let filterStep = 16_384
    /// A SKU's filter is built only if its shard has at most this many orders.
    private static let mostOrders = 1 << 21
    private static let mostWinners =
        Limits.winnersBytes / (BlockedBloom.blockWords * 8) * BlockedBloom.keysPerBlock
    /// The most queries that can wait for one filter. Further ones are dropped and later resent.
    private static let mostQuestions = 4_096
    /// A filter's lifetime plus one sixteenth, since one clock may run that much faster than
    /// another.
    private static let doorGateNs = doorNs + doorNs / 16

    // MARK: Replying to queries

    /// Handles a forwarding core's query for the winners of a slice that this core serves.
    mutating func tellWinners(
        _ asked: WinnersAsked, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let pool = pools.find(asked.pool), Int(asked.slice) < pools[pool].slots.count,
            Int(asked.node) < log.nodes, Int(asked.back) < placement.shards
        else { return }
        let soldOut = pools[pool].soldOut[pools[pool].part(of: asked.slice)]
        guard closesDoors(pool, soldOut), soldOut.epoch == asked.epoch,
            soldOut.generation == asked.generation
        else { return }
        guard let index = filter(pool, asked.slice, soldOut, log) else { return }
        told.filters[index].usedNs = log.now.monotonicNs
        if told.filters[index].isDone { return tell(index, asked, &log, into: &effects) }
        if told.filters[index].questions.count < Self.mostQuestions {
            told.filters[index].questions.append(asked)
        }
        make(index, &log, into: &effects)
    }

    /// Returns the index of a slice's filter, starting to build it if there is none. Returns nil if
    /// no filter can be built now.
    private mutating func filter(
        _ pool: Int, _ slice: UInt32, _ soldOut: SoldOut, _ log: borrowing ShardLog
    ) -> Int? {
        let known = told.filters.firstIndex { $0.pool == pool && $0.slice == slice }
        if let known, isExact(told.filters[known], log) { return known }
        if known != nil { told.drop { $0.pool == pool && $0.slice == slice } }
        let shard = placement.shard(of: pools[pool].key, slice: slice)
        let slot = Int(pools[pool].slots[Int(slice)])
        guard slot >= 0, log.isLocal(shard) else { return nil }
        let local = placement.localIndex(of: shard)
        let isStock = pools[pool].definition.kind == .stock
        let count = isStock ? books[local].loggedOrders : slices[slot].claimCount
        told.count &+= 1
        let place = UInt64(configuration.node) << 32 | UInt64(configuration.core)
        let time = Hash64.mix(UInt64(bitPattern: log.now.wallMs), log.now.monotonicNs)
        var made = WinnersFilter(
            pool: pool, slice: slice, local: local, slot: slot, isStock: isStock,
            soldOut: soldOut, shardEpoch: log.shards[local].epoch,
            mark: Hash64.mix(time, Hash64.mix(told.count, place)) | 1,
            count: has(.filterWithoutLatest) ? max(0, count - 1) : count,
            usedNs: log.now.monotonicNs)
        guard isExact(made, log), count <= (isStock ? Self.mostOrders : Self.mostWinners) else {
            return nil
        }
        if !isStock {
            made.filter = BlockedBloom(capacity: count)
            guard hasRoom(for: BlockedBloom.sizeBytes(capacity: count), log) else { return nil }
        }
        told.filters.append(made)
        told.isMaking = true
        return told.filters.count - 1
    }

    /// Reserves memory for a filter, and returns false if there is not enough. To make room, it
    /// evicts filters that have not been queried recently, at most once a second.
    private mutating func hasRoom(for bytes: Int, _ log: borrowing ShardLog) -> Bool {
        let nowNs = log.now.monotonicNs
        if told.sizeBytes + bytes > Limits.winnersBytesPerCore,
            told.tidiedNs == 0 || nowNs &- told.tidiedNs >= 1_000_000_000
        {
            told.tidiedNs = max(1, nowNs)
            told.drop { nowNs &- $0.usedNs >= 10_000_000_000 }
        }
        guard told.sizeBytes + bytes <= Limits.winnersBytesPerCore else { return false }
        told.sizeBytes += bytes
        return true
    }

    /// True if the filter's inputs still cover every winner of the slice.
    private func isExact(_ filter: WinnersFilter, _ log: borrowing ShardLog) -> Bool {
        let pool = filter.pool
        guard pools[pool].soldOut[Int(filter.soldOut.part)] == filter.soldOut,
            filter.soldOut.stands, log.shards[filter.local].epoch == filter.shardEpoch,
            log.isLocal(log.shards[filter.local].id), log.isLeased(log.shards[filter.local].id),
            Int(pools[pool].slots[Int(filter.slice)]) == filter.slot
        else { return false }
        if filter.isStock {
            return books[filter.local].holdings(slot: filter.slot) == 0
                && !books[filter.local].isSealed(slot: filter.slot)
                && !books[filter.local].isQuarantined(slot: filter.slot)
        }
        return slices[filter.slot].books.held == 0 && !slices[filter.slot].isSealed
            && !slices[filter.slot].isQuarantined
            && (slices[filter.slot].claimCount == filter.count || has(.filterWithoutLatest))
    }

    private mutating func tell(
        _ index: Int, _ asked: WinnersAsked, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let told = self.told.filters[index]
        guard let filter = told.filter else { return }
        let shard = log.shards[told.local].id
        let version =
            told.isStock
            ? books[told.local].control(slot: told.slot).version
            : slices[told.slot].control.version
        if told.isStock { holdDoors(told, log) }
        let frame = ShardMessage.winners(
            Winners(
                pool: asked.pool, slice: asked.slice, number: asked.number, epoch: asked.epoch,
                generation: asked.generation, shardEpoch: told.shardEpoch, version: version,
                mark: told.mark, validNs: told.isStock ? Self.doorNs : .max,
                words: asked.mark == told.mark ? [] : filter.words))
        log.counters.winnersTold &+= 1
        var route = Route.node(Int(asked.node))
        if Int(asked.node) == configuration.node {
            route = .core(placement.core(of: asked.back))
            if route.core == configuration.core { return }
        }
        effects.frames.append(
            OutboundFrame(
                to: route, shard: asked.back, frame: frame, stream: stream(of: shard, frame, log)))
    }

    // MARK: Building filters

    /// Continues to build the filters that are incomplete.
    mutating func makeFilters(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        var index = 0
        while index < told.filters.count {
            if told.filters[index].isDone || !make(index, &log, into: &effects) { index += 1 }
        }
        told.isMaking = told.filters.contains { !$0.isDone }
        if told.isMaking { effects.nextDeadlineMs = min(effects.nextDeadlineMs, log.now.wallMs) }
    }

    /// Scans more claims or orders, and replies to the waiting queries once the filter is complete.
    ///
    /// - Returns: true if the filter was dropped, because a user has won since the build began or
    ///   the slice is no longer sold out.
    @discardableResult
    private mutating func make(
        _ index: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        guard isExact(told.filters[index], log) else {
            let gone = told.filters[index].mark
            told.drop { $0.mark == gone }
            return true
        }
        let mark = told.filters[index].mark
        if told.filters[index].isStock { collect(index, log) } else { insertClaims(index) }
        // Making room for the filter may have evicted others, and so moved this one.
        guard let index = told.filters.firstIndex(where: { $0.mark == mark }) else { return true }
        guard told.filters[index].isDone else { return false }
        let questions = told.filters[index].questions
        told.filters[index].questions = []
        for asked in questions { tell(index, asked, &log, into: &effects) }
        return false
    }

    private mutating func insertClaims(_ index: Int) {
        var filter = told.filters[index].filter.take() ?? BlockedBloom(capacity: 0)
        let first = told.filters[index].next
        let end = min(told.filters[index].count, first + Self.filterStep)
        let key = pools[told.filters[index].pool].key
        let slot = told.filters[index].slot
        for position in first..<end {
            filter.insert(Self.key(slices[slot].user(of: position), key))
        }
        told.filters[index].filter = filter
        told.filters[index].next = end
        told.filters[index].isDone = end == told.filters[index].count
    }

    /// Advances a SKU's filter: first collects the users who have orders, then inserts them.
    private mutating func collect(_ index: Int, _ log: borrowing ShardLog) {
        var made = told.filters[index]
        // Drop the other references, so that the arrays grow in place without being copied.
        told.filters[index].users = []
        told.filters[index].filter = nil
        let end = min(made.count, made.next + Self.filterStep)
        while made.next < end {
            if let user = books[made.local].user(ofOrderAt: made.next, slot: made.slot) {
                made.users.append(user)
            }
            made.next += 1
        }
        if made.next == made.count, !made.isDone {
            let isFirst = made.filter == nil
            if isFirst {
                let bytes = BlockedBloom.sizeBytes(capacity: made.users.count)
                if made.users.count > Self.mostWinners || !hasRoom(for: bytes, log) {
                    made.users = []
                    made.isDone = true
                } else {
                    made.filter = BlockedBloom(capacity: made.users.count)
                }
            }
            if var filter = made.filter.take() {
                let key = pools[made.pool].key
                let last = min(made.users.count, made.inserted + Self.filterStep)
                for user in made.users[made.inserted..<last] { filter.insert(Self.key(user, key)) }
                made.inserted = last
                made.isDone = last == made.users.count
                if made.isDone { made.users = [] }
                made.filter = filter
            }
        }
        // Evictions in `hasRoom` may have changed the filter's index.
        if let place = told.filters.firstIndex(where: { $0.mark == made.mark }) {
            told.filters[place] = made
        }
    }

    // MARK: Waiting for filters to expire

    /// Blocks first orders on a slice until the filter that is being sent has expired everywhere.
    private mutating func holdDoors(_ filter: WinnersFilter, _ log: borrowing ShardLog) {
        holdDoors(filter.local, filter.slot, untilNs: log.now.monotonicNs &+ Self.doorGateNs, log)
    }

    private mutating func holdDoors(
        _ local: Int, _ slot: Int, untilNs: UInt64, _ log: borrowing ShardLog
    ) {
        guard untilNs > log.now.monotonicNs, !has(.doorsNotAwaited),
            let tail = stockTail(slot, local)
        else { return }
        tails[tail].doorsUntilNs = max(tails[tail].doorsUntilNs, untilNs)
        told.doorsUntilNs = max(told.doorsUntilNs, untilNs)
    }

    /// True if the slice must not grant its units yet, because another core may still trust a
    /// filter that lacks the user who would get them.
    @inline(__always)
    mutating func awaitsDoors(_ local: Int, _ slot: Int, _ log: borrowing ShardLog) -> Bool {
        log.now.monotonicNs < told.doorsUntilNs && awaitsDoorsNow(local, slot, log)
    }

    @inline(never)
    private mutating func awaitsDoorsNow(_ local: Int, _ slot: Int, _ log: borrowing ShardLog)
        -> Bool
    {
        guard let tail = stockTail(slot, local),
            log.now.monotonicNs < tails[tail].doorsUntilNs
        else { return false }
        tailDueNs = min(tailDueNs, tails[tail].doorsUntilNs)
        return true
    }

    /// Records that another primary's entry has given units to an empty slice of a SKU.
    mutating func noteWoken(_ local: Int, _ slot: Int, _ log: borrowing ShardLog) {
        told.woken[Self.place(local, slot)] = log.now.monotonicNs
    }

    private static func place(_ local: Int, _ slot: Int) -> UInt64 {
        UInt64(local) << 32 | UInt64(slot)
    }

    /// Makes the SKU slices of a newly served shard wait until any filters that its previous
    /// primary sent have expired.
    mutating func awaitEarlierDoors(_ local: Int, _ log: borrowing ShardLog) {
        guard hasDoors(log) else { return }
        let nowNs = log.now.monotonicNs
        let startNs = told.startedNs == 0 ? nowNs : told.startedNs
        for slot in 0..<books[local].sliceCount {
            var sinceNs = startNs
            if books[local].holdings(slot: slot) == 0 { sinceNs = nowNs }
            if let wokenNs = told.woken[Self.place(local, slot)] { sinceNs = max(sinceNs, wokenNs) }
            holdDoors(local, slot, untilNs: sinceNs &+ Self.doorGateNs, log)
        }
    }
}
