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

/// Builds filters of the winners of this core's slices for other cores and nodes, so that they need
/// not forward the requests of other users: see `RejectionFilters`.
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
struct WinnersFilters: ~Copyable {
    /// A query whose filter is complete.
    typealias Ready = (filter: WinnersFilter, asked: WinnersAsked)

    private var filters: [WinnersFilter] = []
    /// True while some filter is incomplete.
    private(set) var isBuilding = false
    /// When this process started, by the monotonic clock, or 0 if that has not been set yet.
    var startedNs: UInt64 = 0
    private var sizeBytes = 0
    /// The number of filters that this core has begun.
    private var builds: UInt64 = 0
    private var tidiedNs: UInt64 = 0
    /// When each SKU's slice last went from empty to holding units through another primary's entry,
    /// keyed by local shard and slot. A filter that this primary sent just before then may still be
    /// trusted.
    private var woken: [UInt64: UInt64] = [:]
    private let placement: Placement
    private let settings: PoolSettings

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
    private static let holdNs =
        RejectionFilters.stockLifetimeNs + RejectionFilters.stockLifetimeNs / 16

    init(_ settings: PoolSettings, _ placement: Placement) {
        self.settings = settings
        self.placement = placement
    }

    // MARK: Dropping filters

    /// Drops the filter of a SKU's slice, because a user is about to win there.
    @inline(__always)
    mutating func forget(_ local: Int, _ slot: Int) {
        if !filters.isEmpty { drop { $0.local == local && $0.slot == slot && $0.isStock } }
    }

    /// Drops the filters of a shard's slices.
    mutating func forget(_ local: Int) { drop { $0.local == local } }

    /// Drops the filters of a shard's SKUs, which depend on the positions of its orders.
    mutating func forgetStock(_ local: Int) { drop { $0.isStock && $0.local == local } }

    mutating func forget(pool: Int) { drop { $0.pool == pool } }

    @inline(never)
    private mutating func drop(where isGone: (WinnersFilter) -> Bool) {
        for filter in filters where isGone(filter) { sizeBytes -= filter.filter?.sizeBytes ?? 0 }
        filters.removeAll(where: isGone)
    }

    // MARK: Replying to queries

    /// Handles a forwarding core's query for the winners of a slice that this core serves.
    ///
    /// - Returns: the queries that can be replied to now.
    mutating func receive(
        _ asked: WinnersAsked, _ pools: borrowing PoolTable,
        _ slices: borrowing SlotArray<RainSlice>, _ books: borrowing SlotArray<StockBook>,
        _ log: borrowing ShardLog
    ) -> [Ready] {
        guard let pool = pools.find(asked.pool), Int(asked.slice) < pools[pool].slots.count,
            Int(asked.node) < log.nodes, Int(asked.back) < placement.shards
        else { return [] }
        let soldOut = pools[pool].soldOut[pools[pool].part(of: asked.slice)]
        guard pools[pool].allowsLocalRejection(soldOut), soldOut.epoch == asked.epoch,
            soldOut.generation == asked.generation,
            let index = filter(pool, asked.slice, soldOut, pools, slices, books, log)
        else { return [] }
        filters[index].usedNs = log.now.monotonicNs
        if filters[index].isDone { return [(filters[index], asked)] }
        if filters[index].questions.count < Self.mostQuestions {
            filters[index].questions.append(asked)
        }
        return build(index, pools, slices, books, log) ?? []
    }

    /// Returns the index of a slice's filter, starting to build it if there is none. Returns nil if
    /// no filter can be built now.
    private mutating func filter(
        _ pool: Int, _ slice: UInt32, _ soldOut: SoldOut, _ pools: borrowing PoolTable,
        _ slices: borrowing SlotArray<RainSlice>, _ books: borrowing SlotArray<StockBook>,
        _ log: borrowing ShardLog
    ) -> Int? {
        let known = filters.firstIndex { $0.pool == pool && $0.slice == slice }
        if let known, isExact(filters[known], pools, slices, books, log) { return known }
        if known != nil { drop { $0.pool == pool && $0.slice == slice } }
        let shard = placement.shard(of: pools[pool].key, slice: slice, pools)
        let slot = Int(pools[pool].slots[Int(slice)])
        guard slot >= 0, log.isLocal(shard) else { return nil }
        let local = placement.localIndex(of: shard)
        let isStock = pools[pool].definition.kind == .stock
        let count = isStock ? books[local].loggedOrders : slices[slot].claimCount
        builds &+= 1
        let time = Hash64.mix(UInt64(bitPattern: log.now.wallMs), log.now.monotonicNs)
        var made = WinnersFilter(
            pool: pool, slice: slice, local: local, slot: slot, isStock: isStock,
            soldOut: soldOut, shardEpoch: log.shards[local].epoch,
            mark: Hash64.mix(time, Hash64.mix(builds, settings.coreID)) | 1,
            count: count,
            usedNs: log.now.monotonicNs)
        guard isExact(made, pools, slices, books, log),
            count <= (isStock ? Self.mostOrders : Self.mostWinners)
        else {
            return nil
        }
        if !isStock {
            made.filter = BlockedBloom(capacity: count)
            guard hasRoom(for: BlockedBloom.sizeBytes(capacity: count), log) else { return nil }
        }
        filters.append(made)
        isBuilding = true
        return filters.count - 1
    }

    /// Reserves memory for a filter, and returns false if there is not enough. To make room, it
    /// evicts filters that have not been queried recently, at most once a second.
    private mutating func hasRoom(for bytes: Int, _ log: borrowing ShardLog) -> Bool {
        let nowNs = log.now.monotonicNs
        if sizeBytes + bytes > Limits.winnersBytesPerCore,
            tidiedNs == 0 || nowNs &- tidiedNs >= 1_000_000_000
        {
            tidiedNs = max(1, nowNs)
            drop { nowNs &- $0.usedNs >= 10_000_000_000 }
        }
        guard sizeBytes + bytes <= Limits.winnersBytesPerCore else { return false }
        sizeBytes += bytes
        return true
    }

    /// True if the filter's inputs still cover every winner of the slice.
    private func isExact(
        _ filter: WinnersFilter, _ pools: borrowing PoolTable,
        _ slices: borrowing SlotArray<RainSlice>, _ books: borrowing SlotArray<StockBook>,
        _ log: borrowing ShardLog
    ) -> Bool {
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
            && slices[filter.slot].claimCount == filter.count
    }

    /// Sends a complete filter to the core that asked for it. A SKU's slice then accepts no new user
    /// until the filter has expired there.
    func reply(
        _ ready: Ready, _ queues: inout WaitQueues, _ messenger: borrowing PoolMessenger,
        _ pools: borrowing PoolTable, _ slices: borrowing SlotArray<RainSlice>,
        _ books: borrowing SlotArray<StockBook>, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let (built, asked) = ready
        guard let filter = built.filter else { return }
        let version =
            built.isStock
            ? books[built.local].control(slot: built.slot).version
            : slices[built.slot].control.version
        if built.isStock {
            hold(built.local, built.slot, sinceNs: log.now.monotonicNs, &queues, pools, books, log)
        }
        let frame = ShardMessage.winners(
            Winners(
                pool: asked.pool, slice: asked.slice, number: asked.number, epoch: asked.epoch,
                generation: asked.generation, shardEpoch: built.shardEpoch, version: version,
                mark: built.mark, validNs: built.isStock ? RejectionFilters.stockLifetimeNs : .max,
                words: asked.mark == built.mark ? [] : filter.words))
        log.counters.winnersTold &+= 1
        var route = Route.node(Int(asked.node))
        if Int(asked.node) == settings.node {
            route = .core(placement.core(of: asked.back))
            if route.core == settings.core { return }
        }
        let stream = messenger.stream(of: log.shards[built.local].id, frame, pools, log)
        effects.frames.append(
            OutboundFrame(to: route, shard: asked.back, frame: frame, stream: stream))
    }

    // MARK: Building filters

    /// Continues to build the filters that are incomplete.
    ///
    /// - Returns: the queries that can be replied to now.
    mutating func buildSome(
        _ pools: borrowing PoolTable, _ slices: borrowing SlotArray<RainSlice>,
        _ books: borrowing SlotArray<StockBook>, _ log: borrowing ShardLog
    ) -> [Ready] {
        var ready: [Ready] = []
        var index = 0
        while index < filters.count {
            if !filters[index].isDone {
                guard let more = build(index, pools, slices, books, log) else { continue }
                ready += more
            }
            index += 1
        }
        isBuilding = filters.contains { !$0.isDone }
        return ready
    }

    /// Scans more claims or orders for one filter.
    ///
    /// - Returns: the waiting queries once the filter is complete; nil if it was dropped, because a
    ///   user has won since the build began or the slice is no longer sold out.
    private mutating func build(
        _ index: Int, _ pools: borrowing PoolTable, _ slices: borrowing SlotArray<RainSlice>,
        _ books: borrowing SlotArray<StockBook>, _ log: borrowing ShardLog
    ) -> [Ready]? {
        let mark = filters[index].mark
        guard isExact(filters[index], pools, slices, books, log) else {
            drop { $0.mark == mark }
            return nil
        }
        if filters[index].isStock {
            collect(index, pools, books, log)
        } else {
            insertClaims(index, pools, slices)
        }
        // Making room for the filter may have evicted others, and so moved this one.
        guard let index = filters.firstIndex(where: { $0.mark == mark }) else { return nil }
        guard filters[index].isDone else { return [] }
        let questions = filters[index].questions
        filters[index].questions = []
        let built = filters[index]
        return questions.map { (built, $0) }
    }

    private mutating func insertClaims(
        _ index: Int, _ pools: borrowing PoolTable, _ slices: borrowing SlotArray<RainSlice>
    ) {
        var filter = filters[index].filter.take() ?? BlockedBloom(capacity: 0)
        let first = filters[index].next
        let end = min(filters[index].count, first + Self.filterStep)
        let key = pools[filters[index].pool].key
        let slot = filters[index].slot
        slices[slot].insertUsers(first..<end, of: key, into: &filter)
        filters[index].filter = filter
        filters[index].next = end
        filters[index].isDone = end == filters[index].count
    }

    /// Advances a SKU's filter: first collects the users who have orders, then inserts them.
    private mutating func collect(
        _ index: Int, _ pools: borrowing PoolTable, _ books: borrowing SlotArray<StockBook>,
        _ log: borrowing ShardLog
    ) {
        var made = filters[index]
        // Drop the other references, so that the arrays grow in place without being copied.
        filters[index].users = []
        filters[index].filter = nil
        let end = min(made.count, made.next + Self.filterStep)
        books[made.local].appendUsers(made.next..<end, slot: made.slot, to: &made.users)
        made.next = end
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
                for user in made.users[made.inserted..<last] {
                    filter.insert(RejectionFilters.key(user, key))
                }
                made.inserted = last
                made.isDone = last == made.users.count
                if made.isDone { made.users = [] }
                made.filter = filter
            }
        }
        // Evictions in `hasRoom` may have changed the filter's index.
        if let place = filters.firstIndex(where: { $0.mark == made.mark }) {
            filters[place] = made
        }
    }

    // MARK: Waiting for filters to expire

    /// Blocks first orders on a SKU's slice until a filter sent at `sinceNs` has expired everywhere.
    private func hold(
        _ local: Int, _ slot: Int, sinceNs: UInt64, _ queues: inout WaitQueues,
        _ pools: borrowing PoolTable, _ books: borrowing SlotArray<StockBook>,
        _ log: borrowing ShardLog
    ) {
        let untilNs = sinceNs &+ Self.holdNs
        guard untilNs > log.now.monotonicNs,
            let tail = queues.tail(stock: slot, local, pools, books)
        else { return }
        queues.hold(tail, untilNs: untilNs)
    }

    /// Records that another primary's entry has given units to an empty slice of a SKU.
    mutating func noteWoken(_ local: Int, _ slot: Int, _ log: borrowing ShardLog) {
        woken[Self.place(local, slot)] = log.now.monotonicNs
    }

    private static func place(_ local: Int, _ slot: Int) -> UInt64 {
        UInt64(local) << 32 | UInt64(slot)
    }

    /// Makes the SKU slices of a newly served shard wait until any filters that its previous
    /// primary sent have expired.
    func awaitEarlierFilters(
        _ local: Int, _ queues: inout WaitQueues, _ pools: borrowing PoolTable,
        _ books: borrowing SlotArray<StockBook>, _ log: borrowing ShardLog
    ) {
        guard settings.forwardsRequests(log) else { return }
        let nowNs = log.now.monotonicNs
        let startNs = startedNs == 0 ? nowNs : startedNs
        for slot in 0..<books[local].sliceCount {
            var sinceNs = startNs
            if books[local].holdings(slot: slot) == 0 { sinceNs = nowNs }
            if let wokenNs = woken[Self.place(local, slot)] { sinceNs = max(sinceNs, wokenNs) }
            hold(local, slot, sinceNs: sinceNs, &queues, pools, books, log)
        }
    }
}

extension RainSlice {
    /// Inserts the users of the claims at these positions.
    func insertUsers(
        _ positions: Range<Int>, of pool: PoolKey, into filter: inout BlockedBloom
    ) {
        for position in positions { filter.insert(RejectionFilters.key(user(of: position), pool)) }
    }
}

extension StockBook {
    /// Appends the users of those orders at these positions that belong to the slice.
    fileprivate func appendUsers(_ positions: Range<Int>, slot: Int, to users: inout [UserID]) {
        for position in positions {
            if let user = self.user(ofOrderAt: position, slot: slot) { users.append(user) }
        }
    }
}

extension PoolSettings {
    /// True if a request can arrive at a core other than the one that serves its slice.
    func forwardsRequests(_ log: borrowing ShardLog) -> Bool { cores > 1 || log.nodes > 1 }
}
