import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A forwarding core's filter for the local rejection of requests to one remote slice.
struct Door: Sendable {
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
}

/// All of a core's filters for local rejection.
struct Doors: Sendable {
    var list: [Door?] = []
    var free: [Int] = []
    /// The total size of the filters.
    var sizeBytes = 0
    var lastNumber: UInt32 = 0
    /// When idle filters were last evicted.
    var tidiedNs: UInt64 = 0

    static let most = 65_536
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
///   (`SoldOut.isFinal`). A SKU's units do come back, so its filter is valid only for `doorNs` from
///   the time of the query, and until then the slice accepts no user who may be missing from the
///   filter (`PoolMachine+Winners.swift`). This is a lease as in Gray and Cheriton, "Leases: An
///   Efficient Fault-Tolerant Mechanism for Distributed File Cache Consistency", 1989.
/// - The slice's shard has the same epoch as when the filter was built, the pool has the same terms
///   as the slice had, and under those terms the pool is open by this core's clock.
///
/// In all other cases the request is forwarded. A filter that is lost, late, too large or in doubt
/// costs one hop and never causes a wrong reply. O(1) per request.
extension PoolMachine {
    /// How long a SKU's filter is valid.
    static let doorNs: UInt64 = 400_000_000
    /// The time after which a query without a reply is resent.
    private static let askAgainNs: UInt64 = 100_000_000
    /// A filter that has been unused for this long may be evicted to make room.
    private static let idleNs: UInt64 = 10_000_000_000

    /// Rejects a request for a remote slice if the pool is sold out and the user is not a winner.
    ///
    /// - Returns: false if the request must be forwarded.
    @inline(never)
    mutating func isRefusedAtDoor(
        _ request: Request, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        guard request.operation == .grab || request.operation == .reserve,
            let pool = pools.find(request.pool),
            let slice = pools[pool].map.slice(of: request.user, region: request.region)
        else { return false }
        let part = pools[pool].part(of: slice)
        let soldOut = pools[pool].soldOut[part]
        guard closesDoors(pool, soldOut), isPlain(request, pool, log) else { return false }
        let ageNs = log.now.monotonicNs &- pools[pool].soldOutNs[part]
        if ageNs >= renewalNs { renew(pool, part, &log, into: &effects) }
        guard ageNs < Self.beliefNs, let door = door(pool, slice, log) else { return false }
        let isGood = isGood(door, soldOut, log.now.monotonicNs, log)
        if !isGood || isAging(door, log) { ask(door, soldOut, &log, into: &effects) }
        guard isGood, doors.list[door]?.filter?.contains(Self.key(request)) == false else {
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

    /// True if a request can arrive at a core other than the one that serves its slice.
    func hasDoors(_ log: borrowing ShardLog) -> Bool { configuration.cores > 1 || log.nodes > 1 }

    /// True if this core would locally reject the user's requests for a remote slice. Simulators
    /// use it to check that such a user never wins. O(1).
    package func refusesAtDoor(
        _ user: UserID, _ key: PoolKey, slice: UInt32, now: Instant, _ log: borrowing ShardLog
    ) -> Bool {
        guard let pool = pools.find(key), Int(slice) < pools[pool].doors.count,
            !log.isLocal(placement.shard(of: key, slice: slice)), !pools[pool].isClosed,
            pools[pool].control.state(nowMs: now.wallMs) == .open
        else { return false }
        let part = pools[pool].part(of: slice)
        let soldOut = pools[pool].soldOut[part]
        let door = Int(pools[pool].doors[Int(slice)])
        guard closesDoors(pool, soldOut), door >= 0,
            now.monotonicNs &- pools[pool].soldOutNs[part] < Self.beliefNs,
            isGood(door, soldOut, now.monotonicNs, log)
        else { return false }
        return doors.list[door]?.filter?.contains(Self.key(user, key)) == false
    }

    /// True if the certificate allows local rejection: no units are left, and any units that can
    /// come back are held until the filters expire.
    func closesDoors(_ pool: Int, _ soldOut: SoldOut) -> Bool {
        soldOut.stands && soldOut.left == 0
            && (soldOut.isFinal || pools[pool].definition.kind == .stock
                || has(.doorsOfQuarantined))
    }

    private static func key(_ request: Request) -> UInt64 {
        key(request.user, request.pool)
    }

    /// The key that represents a user in a filter.
    static func key(_ user: UserID, _ pool: PoolKey) -> UInt64 {
        Hash64.keyed(user, salt: pool.rawValue)
    }

    /// True if the sold-out slice would reply `soldout` to this request from a user who has won
    /// nothing, under the terms that this core knows.
    private func isPlain(_ request: Request, _ pool: Int, _ log: borrowing ShardLog) -> Bool {
        let control = pools[pool].control
        guard !pools[pool].isClosed, control.state(nowMs: log.now.wallMs) == .open else {
            return false
        }
        let limit = min(control.terms.limit, Limits.perUser)
        if request.operation == .grab {
            return pools[pool].definition.kind != .stock && (limit <= 1 || request.requestHash != 0)
        }
        return pools[pool].definition.kind == .stock && request.quantity >= 1
            && request.quantity <= Int64(min(limit, Limits.unitsPerOrder))
    }

    // MARK: The certificate

    /// The age at which this core asks for a certificate to be renewed. It differs between cores,
    /// so that they do not all ask at once.
    private var renewalNs: UInt64 {
        let place = UInt64(configuration.node) << 32 | UInt64(configuration.core)
        return Self.beliefNs / 2 + Hash64.reduce(Hash64.mix(place, 1), below: Self.beliefNs / 4)
    }

    /// Asks the home to broadcast the certificate again, at most once every `askAgainNs`.
    private mutating func renew(
        _ pool: Int, _ part: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let sinceNs = log.now.monotonicNs &- pools[pool].renewedNs[part]
        guard pools[pool].renewedNs[part] == 0 || sinceNs >= Self.askAgainNs else { return }
        pools[pool].renewedNs[part] = max(1, log.now.monotonicNs)
        let key = pools[pool].key
        let home = placement.home(of: key)
        if log.isLocal(home) {
            repeatSoldOut(key, part, &log, into: &effects)
        } else if let route = log.route(to: home) {
            effects.frames.append(
                OutboundFrame(
                    to: route, shard: home, frame: .renew(key, part: UInt16(part))))
        }
    }

    // MARK: Filters

    /// Returns the index of a slice's `Door`, creating it if needed, or nil if there is no room.
    private mutating func door(_ pool: Int, _ slice: UInt32, _ log: borrowing ShardLog) -> Int? {
        if pools[pool].doors.isEmpty {
            pools[pool].doors = Array(
                repeating: -1, count: Int(pools[pool].definition.slices))
        }
        let known = Int(pools[pool].doors[Int(slice)])
        if known >= 0 {
            doors.list[known]?.usedNs = log.now.monotonicNs
            return known
        }
        if doors.list.count - doors.free.count >= Doors.most { tidyDoors(log) }
        guard doors.list.count - doors.free.count < Doors.most else { return nil }
        let door = Door(
            name: SliceName(pool: pools[pool].key, slice: slice), pool: pool,
            usedNs: log.now.monotonicNs)
        let place: Int
        if let free = doors.free.popLast() {
            place = free
            doors.list[free] = door
        } else {
            place = doors.list.count
            doors.list.append(door)
        }
        pools[pool].doors[Int(slice)] = Int32(place)
        return place
    }

    /// True if the filter contains every user who has won on the slice or can win before the reply.
    private func isGood(
        _ index: Int, _ soldOut: SoldOut, _ nowNs: UInt64, _ log: borrowing ShardLog
    ) -> Bool {
        guard let door = doors.list[index], let told = door.told else { return false }
        let shard = placement.shard(of: door.name.pool, slice: door.name.slice)
        let isCurrent =
            nowNs < door.validUntilNs && told.epoch == soldOut.epoch
            && told.generation == soldOut.generation
        let isOwners = !configuration.isReplicated || log.epochs[Int(shard)] == told.shardEpoch
        return (isCurrent || has(.filterBelieved)) && isOwners
            && pools[door.pool].control.version == told.version
    }

    /// True if a valid filter will expire soon and should be refreshed.
    private func isAging(_ index: Int, _ log: borrowing ShardLog) -> Bool {
        guard let door = doors.list[index], door.validUntilNs != .max else { return false }
        return door.validUntilNs < log.now.monotonicNs &+ Self.doorNs / 2
    }

    /// Queries a slice's owner for its winners. A query is resent at most once every `askAgainNs`.
    private mutating func ask(
        _ index: Int, _ soldOut: SoldOut, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard var door = doors.list[index] else { return }
        let nowNs = log.now.monotonicNs
        let isOpen =
            door.number != 0 && door.epoch == soldOut.epoch
            && door.generation == soldOut.generation
        if isOpen, nowNs &- door.sentNs < Self.askAgainNs { return }
        let shard = placement.shard(of: door.name.pool, slice: door.name.slice)
        guard let route = log.route(to: shard) else { return }
        // A reply may belong to the first transmission, so validity counts from then. If such a
        // reply would already have expired, start a new query.
        let isStock = pools[door.pool].definition.kind == .stock
        if !isOpen || isStock && nowNs &- door.askedNs >= Self.doorNs {
            doors.lastNumber = max(1, doors.lastNumber &+ 1)
            door.number = doors.lastNumber
            door.askedNs = nowNs
        }
        door.sentNs = nowNs
        door.epoch = soldOut.epoch
        door.generation = soldOut.generation
        doors.list[index] = door
        log.counters.winnersAsked &+= 1
        let asked = WinnersAsked(
            pool: door.name.pool, slice: door.name.slice, node: UInt16(configuration.node),
            back: ShardID(configuration.core), number: door.number, epoch: soldOut.epoch,
            generation: soldOut.generation, mark: door.filter == nil ? 0 : door.told?.mark ?? 0)
        effects.frames.append(
            OutboundFrame(to: route, shard: shard, frame: .askWinners(asked)))
    }

    /// Stores the filter of winners that a slice's owner has sent. A reply that does not match the
    /// outstanding query is ignored.
    mutating func learn(_ winners: Winners, _ log: inout ShardLog) {
        guard let pool = pools.find(winners.pool), Int(winners.slice) < pools[pool].doors.count
        else { return }
        let index = Int(pools[pool].doors[Int(winners.slice)])
        guard index >= 0, var door = doors.list[index], door.number == winners.number,
            door.epoch == winners.epoch, door.generation == winners.generation
        else { return }
        if winners.words.isEmpty {
            guard door.filter != nil, door.told?.mark == winners.mark else { return }
        } else {
            guard winners.words.count * 8 <= Limits.winnersBytes,
                let filter = BlockedBloom(words: winners.words)
            else { return refuseFrame(&log) }
            doors.sizeBytes -= door.filter?.sizeBytes ?? 0
            door.filter = nil
            doors.list[index] = door
            if doors.sizeBytes + filter.sizeBytes > Limits.winnersBytesPerCore { tidyDoors(log) }
            guard doors.sizeBytes + filter.sizeBytes <= Limits.winnersBytesPerCore else { return }
            doors.sizeBytes += filter.sizeBytes
            door.filter = filter
        }
        door.number = 0
        door.told = winners
        door.told?.words = []
        let (untilNs, isForGood) = door.askedNs.addingReportingOverflow(winners.validNs)
        door.validUntilNs = isForGood ? .max : untilNs
        doors.list[index] = door
    }

    /// Evicts filters that have been unused for `idleNs`, at most once a second. O(filters).
    private mutating func tidyDoors(_ log: borrowing ShardLog) {
        let nowNs = log.now.monotonicNs
        guard doors.tidiedNs == 0 || nowNs &- doors.tidiedNs >= 1_000_000_000 else { return }
        doors.tidiedNs = max(1, nowNs)
        for index in doors.list.indices {
            guard let door = doors.list[index], nowNs &- door.usedNs >= Self.idleNs else {
                continue
            }
            doors.sizeBytes -= door.filter?.sizeBytes ?? 0
            doors.list[index] = nil
            doors.free.append(index)
            let slice = Int(door.name.slice)
            if slice < pools[door.pool].doors.count,
                pools[door.pool].doors[slice] == Int32(index)
            {
                pools[door.pool].doors[slice] = -1
            }
        }
    }
}
