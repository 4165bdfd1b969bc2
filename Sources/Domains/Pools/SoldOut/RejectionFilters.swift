import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A forwarding core's filter for the local rejection of requests to one remote slice.
private struct Door: Sendable {
    let name: SliceName
    let pool: Int
    /// The number of the outstanding query, or 0 if there is none. `epoch` and `generation`
    /// identify the certificate that the query refers to.
    var number: UInt32 = 0
    var epoch: UInt32 = 0
    var generation: UInt32 = 0
    /// When the query was first sent, when it was last sent, and when this entry was last used, all
    /// by the monotonic clock.
    var askedNs: UInt64 = 0
    var sentNs: UInt64 = 0
    var usedNs: UInt64
    /// The last reply, without its filter.
    var told: Winners?
    var filter: BlockedBloom?
    /// Until this time, no user outside the filter can win on the slice.
    var validUntilNs: UInt64 = 0
    /// How many more requests are forwarded before the filter is worth fetching.
    var missesLeft: Int64 = 0
}

/// Local rejection: once a pool is sold out, the core that receives a request for a remote slice
/// replies `soldout` itself, without forwarding, unless the user may have won something.
///
/// A rejection equals the reply that the slice would have given at some moment between the request
/// and the reply, because all of these conditions hold:
/// - A certificate says that no units are left anywhere, and it is still trusted (`beliefNs`). From
///   halfway through that time, the first core to notice asks the home to broadcast it again, so
///   that the certificate does not expire on all cores at once under load.
/// - The user is not in the Bloom filter of the slice's winners. The slice's owner built the filter
///   from all claims under the same certificate, while the slice held no units and the shard's
///   lease was valid. In a rain, no user can win after that: granted packets never come back, and a
///   rain with quarantined packets, which an operator may release, is not rejected locally
///   (`SoldOut.isFinal`). A SKU's units do come back, so its filter is valid only for
///   `stockLifetimeNs` from the time of the query, and until then the slice accepts no user who may
///   be missing from the filter (`WinnersFilters`). This is a lease as in Gray and Cheriton,
///   "Leases: An Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency", 1989.
/// - The slice's shard has the same epoch as when the filter was built, the pool has the same terms
///   as the slice had, and under those terms the pool is open by this core's clock.
///
/// In all other cases the request is forwarded. A filter that is lost, late, too large or in doubt
/// costs one hop and never causes a wrong reply. O(1) per request.
struct RejectionFilters: ~Copyable {
    /// A request's remote slice, and the certificate that this core has for it.
    struct Target {
        let pool: Int
        let slice: UInt32
        let part: Int
        let soldOut: SoldOut
        /// The time since the certificate was received.
        let ageNs: UInt64
    }

    /// Indexed by `KnownPool.doors`.
    private var list: [Door?] = []
    private var free: [Int] = []
    /// The total size of the filters.
    private var sizeBytes = 0
    private var lastNumber: UInt32 = 0
    /// When idle filters were last evicted.
    private var tidiedNs: UInt64 = 0
    private let placement: Placement
    private let settings: PoolSettings

    private static let mostFilters = 65_536
    /// Forwarding one request costs about as much as fetching the filter of this many winners.
    private static let winnersPerMiss: Int64 = 512
    /// From this size on, the filters of a pool without a layout are not worth a copy on each core.
    private static let manyWinners: Int64 = 200_000
    /// How long a SKU's filter is valid.
    static let stockLifetimeNs: UInt64 = 400_000_000
    /// The time after which a query without a reply is resent.
    private static let askAgainNs: UInt64 = 100_000_000
    /// A filter that has been unused for this long may be evicted to make room.
    private static let idleNs: UInt64 = 10_000_000_000

    init(_ settings: PoolSettings, _ placement: Placement) {
        self.settings = settings
        self.placement = placement
    }

    /// The slice and certificate of a request that may be rejected locally; nil if the request must
    /// be forwarded.
    func target(
        of request: Request, _ payload: Payload?, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog
    )
        -> Target?
    {
        guard request.operation == .grab || request.operation == .reserve,
            let pool = pools.find(request.pool),
            let slice = pools[pool].slice(of: request, payload)
        else { return nil }
        let part = pools[pool].part(of: slice)
        let soldOut = pools[pool].soldOut[part]
        guard pools[pool].allowsLocalRejection(soldOut),
            pools[pool].wouldReplySoldOut(to: request, log)
        else { return nil }
        return Target(
            pool: pool, slice: slice, part: part, soldOut: soldOut,
            ageNs: log.now.monotonicNs &- pools[pool].soldOutNs[part])
    }

    /// The core of this node that keeps a slice's filter. The cores divide the filters of a large
    /// pool among them, if it has enough slices to give each a part.
    func keeper(of target: Target, _ pools: borrowing PoolTable, _ log: borrowing ShardLog) -> Int {
        let pool = target.pool
        guard settings.cores > 1, pools[pool].slots.count > 2 * settings.cores,
            pools[pool].layout != nil || pools[pool].definition.units >= Self.manyWinners,
            let route = log.route(to: pools[pool].shard(ofSlice: target.slice, placement))
        else { return settings.core }
        return route.isCore ? route.core : Int(target.slice) % settings.cores
    }

    /// Replies `soldout` if a valid filter shows that the user is not a winner. Queries the slice's
    /// owner if the filter is missing or about to expire.
    ///
    /// - Returns: false if the request must be forwarded.
    mutating func reject(
        _ request: Request, _ target: Target, _ pools: inout PoolTable, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard target.ageNs < PoolMachine.beliefNs,
            let door = door(target.pool, target.slice, &pools, log)
        else { return false }
        if list[door]?.missesLeft != 0 {
            list[door]?.missesLeft -= 1
            return false
        }
        let soldOut = target.soldOut
        let isGood = isGood(door, soldOut, log.now.monotonicNs, pools, log)
        if !isGood || isAging(door, log) { ask(door, soldOut, pools, &log, into: &effects) }
        guard isGood, list[door]?.filter?.contains(Self.key(request.user, request.pool)) == false
        else {
            return false
        }
        log.counters.doorRefusals &+= 1
        let shape: ReplyShape
        if request.operation == .grab {
            shape = .grab
            log.counters.grabs[Int(Outcome.soldOut.rawValue)] &+= 1
        } else {
            shape = .reserve
            log.counters.orders[Int(Outcome.soldOut.rawValue)] &+= 1
        }
        effects.replies.append(
            Reply(
                ticket: request.ticket, shape: shape, outcome: .soldOut, waitsForJournal: false))
        return true
    }

    /// True if this core would locally reject the user's requests for a remote slice. O(1).
    func wouldReject(
        _ user: UserID, _ key: PoolKey, slice: UInt32, now: Instant, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog
    ) -> Bool {
        guard let pool = pools.find(key), Int(slice) < pools[pool].doors.count,
            !log.isLocal(placement.shard(of: key, slice: slice, pools)), !pools[pool].isClosed,
            pools[pool].control.state(nowMs: now.wallMs) == .open
        else { return false }
        let part = pools[pool].part(of: slice)
        let soldOut = pools[pool].soldOut[part]
        let door = Int(pools[pool].doors[Int(slice)])
        guard pools[pool].allowsLocalRejection(soldOut), door >= 0,
            now.monotonicNs &- pools[pool].soldOutNs[part] < PoolMachine.beliefNs,
            isGood(door, soldOut, now.monotonicNs, pools, log)
        else { return false }
        return list[door]?.filter?.contains(Self.key(user, key)) == false
    }

    /// The key that represents a user in a filter.
    static func key(_ user: UserID, _ pool: PoolKey) -> UInt64 {
        Hash64.keyed(user, salt: pool.rawValue)
    }

    // MARK: The certificate

    /// The age at which this core asks for a certificate to be renewed. It differs between cores,
    /// so that they do not all ask at once.
    private var renewalNs: UInt64 {
        PoolMachine.beliefNs / 2
            + Hash64.reduce(Hash64.mix(settings.coreID, 1), below: PoolMachine.beliefNs / 4)
    }

    /// Asks the home to broadcast an ageing certificate again, at most once every `askAgainNs`.
    ///
    /// - Returns: true if the home is on this core, so that the caller must broadcast it.
    func renew(
        _ target: Target, _ pools: inout PoolTable, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard target.ageNs >= renewalNs else { return false }
        let lastNs = pools[target.pool].renewedNs[target.part]
        guard lastNs == 0 || log.now.monotonicNs &- lastNs >= Self.askAgainNs else { return false }
        pools[target.pool].renewedNs[target.part] = max(1, log.now.monotonicNs)
        let key = pools[target.pool].key
        let home = placement.home(of: key)
        if log.isLocal(home) { return true }
        guard let route = log.route(to: home) else { return false }
        effects.frames.append(
            OutboundFrame(to: route, shard: home, frame: .renew(key, part: UInt16(target.part))))
        return false
    }

    // MARK: Filters

    /// Returns the index of a slice's `Door`, creating it if needed, or nil if there is no room.
    private mutating func door(
        _ pool: Int, _ slice: UInt32, _ pools: inout PoolTable, _ log: borrowing ShardLog
    ) -> Int? {
        if pools[pool].doors.isEmpty {
            pools[pool].doors = Array(
                repeating: -1, count: Int(pools[pool].definition.slices))
        }
        let known = Int(pools[pool].doors[Int(slice)])
        if known >= 0 {
            list[known]?.usedNs = log.now.monotonicNs
            return known
        }
        if list.count - free.count >= Self.mostFilters { evictIdle(&pools, log) }
        guard list.count - free.count < Self.mostFilters else { return nil }
        let door = Door(
            name: SliceName(pool: pools[pool].key, slice: slice), pool: pool,
            usedNs: log.now.monotonicNs,
            missesLeft: pools[pool].definition.units / Int64(pools[pool].slots.count)
                / Self.winnersPerMiss)
        let place: Int
        if let unused = free.popLast() {
            place = unused
            list[unused] = door
        } else {
            place = list.count
            list.append(door)
        }
        pools[pool].doors[Int(slice)] = Int32(place)
        return place
    }

    /// True if the filter contains every user who has won on the slice or can win before the reply.
    private func isGood(
        _ index: Int, _ soldOut: SoldOut, _ nowNs: UInt64, _ pools: borrowing PoolTable,
        _ log: borrowing ShardLog
    ) -> Bool {
        guard let door = list[index], let told = door.told else { return false }
        let shard = placement.shard(of: door.name.pool, slice: door.name.slice, pools)
        let isCurrent =
            nowNs < door.validUntilNs && told.epoch == soldOut.epoch
            && told.generation == soldOut.generation
        let isOwners = !settings.isReplicated || log.epochs[Int(shard)] == told.shardEpoch
        return isCurrent && isOwners
            && pools[door.pool].control.version == told.version
    }

    /// True if a valid filter will expire soon and should be refreshed.
    private func isAging(_ index: Int, _ log: borrowing ShardLog) -> Bool {
        guard let door = list[index], door.validUntilNs != .max else { return false }
        return door.validUntilNs < log.now.monotonicNs &+ Self.stockLifetimeNs / 2
    }

    /// Queries a slice's owner for its winners. A query is resent at most once every `askAgainNs`.
    private mutating func ask(
        _ index: Int, _ soldOut: SoldOut, _ pools: borrowing PoolTable, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard var door = list[index] else { return }
        let nowNs = log.now.monotonicNs
        let isOpen =
            door.number != 0 && door.epoch == soldOut.epoch
            && door.generation == soldOut.generation
        if isOpen, nowNs &- door.sentNs < Self.askAgainNs { return }
        let shard = placement.shard(of: door.name.pool, slice: door.name.slice, pools)
        guard let route = log.route(to: shard) else { return }
        // A reply may belong to the first transmission, so validity counts from then. If such a
        // reply would already have expired, start a new query.
        let isStock = pools[door.pool].definition.kind == .stock
        if !isOpen || isStock && nowNs &- door.askedNs >= Self.stockLifetimeNs {
            lastNumber = max(1, lastNumber &+ 1)
            door.number = lastNumber
            door.askedNs = nowNs
        }
        door.sentNs = nowNs
        door.epoch = soldOut.epoch
        door.generation = soldOut.generation
        list[index] = door
        log.counters.winnersAsked &+= 1
        let asked = WinnersAsked(
            pool: door.name.pool, slice: door.name.slice, node: UInt16(settings.node),
            back: ShardID(settings.core), number: door.number, epoch: soldOut.epoch,
            generation: soldOut.generation, mark: door.filter == nil ? 0 : door.told?.mark ?? 0)
        effects.frames.append(
            OutboundFrame(to: route, shard: shard, frame: .askWinners(asked)))
    }

    /// Stores the filter of winners that a slice's owner has sent. A reply that does not match the
    /// outstanding query is ignored.
    mutating func learn(_ winners: Winners, _ pools: inout PoolTable, _ log: inout ShardLog) {
        guard let pool = pools.find(winners.pool), Int(winners.slice) < pools[pool].doors.count
        else { return }
        let index = Int(pools[pool].doors[Int(winners.slice)])
        guard index >= 0, var door = list[index], door.number == winners.number,
            door.epoch == winners.epoch, door.generation == winners.generation
        else { return }
        if winners.words.isEmpty {
            guard door.filter != nil, door.told?.mark == winners.mark else { return }
        } else {
            guard winners.words.count * 8 <= Limits.winnersBytes,
                let filter = BlockedBloom(words: winners.words)
            else { return log.rejectFrame() }
            sizeBytes -= door.filter?.sizeBytes ?? 0
            door.filter = nil
            list[index] = door
            if sizeBytes + filter.sizeBytes > Limits.winnersBytesPerCore { evictIdle(&pools, log) }
            // A late reply can evict its own entry, whose index is then free for another slice.
            guard list[index] != nil else { return }
            guard sizeBytes + filter.sizeBytes <= Limits.winnersBytesPerCore else { return }
            sizeBytes += filter.sizeBytes
            door.filter = filter
        }
        door.number = 0
        door.told = winners
        door.told?.words = []
        let (untilNs, isForGood) = door.askedNs.addingReportingOverflow(winners.validNs)
        door.validUntilNs = isForGood ? .max : untilNs
        list[index] = door
    }

    /// Evicts filters that have been unused for `idleNs`, at most once a second. O(filters).
    private mutating func evictIdle(_ pools: inout PoolTable, _ log: borrowing ShardLog) {
        let nowNs = log.now.monotonicNs
        guard tidiedNs == 0 || nowNs &- tidiedNs >= 1_000_000_000 else { return }
        tidiedNs = max(1, nowNs)
        for index in list.indices {
            guard let door = list[index], nowNs &- door.usedNs >= Self.idleNs else {
                continue
            }
            release(index)
            let slice = Int(door.name.slice)
            if slice < pools[door.pool].doors.count,
                pools[door.pool].doors[slice] == Int32(index)
            {
                pools[door.pool].doors[slice] = -1
            }
        }
    }

    /// Frees the filters of a pool that this core forgets.
    ///
    /// - Parameter indices: the pool's `doors`.
    mutating func remove(_ indices: [Int32]) {
        for index in indices where index >= 0 { release(Int(index)) }
    }

    private mutating func release(_ index: Int) {
        let bytes = list[index]?.filter?.sizeBytes ?? 0
        sizeBytes -= bytes
        list[index] = nil
        free.append(index)
    }
}
