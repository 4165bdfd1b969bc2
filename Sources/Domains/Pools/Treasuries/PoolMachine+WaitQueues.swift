import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// A request that waits until its slice has units again.
struct Waiter: Sendable {
    var request: Request
    var payload: Payload?
    /// The number of units that the slice must hold before the request is worth retrying.
    var units: Int64
    var sinceNs: UInt64
}

/// A slice's wait queue: the requests that wait for units, and the ask sent to the treasury for
/// them. It is created when first needed, usually when the slice first runs out of units.
struct Tail: Sendable {
    let pool: Int
    let key: PoolKey
    let slice: UInt32
    let local: Int
    let slot: Int
    let isStock: Bool
    private(set) var waiters: [Waiter] = []
    private var first = 0
    /// The total number of units that the waiting requests want.
    private(set) var wanted: Int64 = 0
    /// The number of the slice's last allotment when it asked, or nil if no ask is outstanding.
    var askedAfter: UInt32?
    var askedNs: UInt64 = 0
    /// The generation of the certificate that this slice has denied to the home because it holds
    /// units, or nil if there is none.
    var deniedGeneration: UInt32?
    var deniedNs: UInt64 = 0
    /// When the slice last asked the home for a certificate without any request waiting for it.
    var soughtNs: UInt64 = 0
    /// Until this time, by the monotonic clock, other cores may locally reject users who have no
    /// order on this slice. No user gets a first order here before then.
    var doorsUntilNs: UInt64 = 0
    /// True while the queue is in `activeTails`, because a request waits or a denial is pending.
    var isActive = false

    init(
        pool: Int, key: PoolKey, slice: UInt32, local: Int, slot: Int, isStock: Bool
    ) {
        self.pool = pool
        self.key = key
        self.slice = slice
        self.local = local
        self.slot = slot
        self.isStock = isStock
    }

    var count: Int { waiters.count - first }
    var next: Waiter? { first < waiters.count ? waiters[first] : nil }
    var tickets: [Ticket] { waiters[first...].map(\.request.ticket) }

    mutating func append(_ waiter: Waiter) {
        waiters.append(waiter)
        wanted += waiter.units
    }

    mutating func removeFirst() -> Waiter {
        let waiter = waiters[first]
        wanted -= waiter.units
        first += 1
        if first == waiters.count || first >= 256 && first * 2 > waiters.count {
            waiters.removeFirst(first)
            first = 0
        }
        return waiter
    }

    mutating func removeAll() -> [Waiter] {
        let all = Array(waiters[first...])
        waiters = []
        first = 0
        wanted = 0
        return all
    }

    /// Removes and returns the requests that want more than `units` units.
    mutating func remove(beyond units: Int64) -> [Waiter] {
        let all = removeAll()
        for waiter in all where waiter.units <= units { append(waiter) }
        return all.filter { $0.units > units }
    }
}

struct SliceName: Hashable, Sendable {
    var pool: PoolKey
    var slice: UInt32
}

/// The location of a slice on this core.
struct SlicePlace {
    let pool: Int
    let local: Int
    let slot: Int
    let isStock: Bool
}

/// The wait queues of slices that have run out of units. Requests wait until the treasury finds
/// units elsewhere or certifies that none are left.
extension PoolMachine {
    /// The longest time that a request waits for units. It then fails with a retryable error:
    /// nothing was applied, and the reply does not claim that the pool is sold out.
    static let waitNs: UInt64 = 1_000_000_000
    /// The minimum interval between scans of the wait queues and rounds for timeouts.
    private static let lookNs: UInt64 = 5_000_000
    /// How long a certificate is trusted after it was received; then the home is asked again. The
    /// limit exists because a node that missed a withdrawal may repeat the withdrawn certificate.
    public static let beliefNs: UInt64 = 1_000_000_000
    /// A certificate that may have been in transit from its home for this long is dropped as stale.
    public static let certificateNs: UInt64 = 2_000_000_000

    /// True if a message from another node should be delivered to a core, given that it may have
    /// been sent up to `afterNs` ago. A late sold-out certificate is dropped: the pool may have
    /// been refilled since, and a core that needs the certificate asks again.
    public static func isNews(_ frame: ShardMessage, afterNs: UInt64) -> Bool {
        guard case .soldOut(_, let soldOut) = frame, soldOut.stands else { return true }
        return afterNs < certificateNs
    }

    /// True if a slice that holds fewer than `units` units may still receive them. In that case the
    /// request must not get a `soldout` reply.
    func mayGetMore(
        _ pool: Int, _ slice: UInt32, hasCredit: Bool, units: Int64, _ log: borrowing ShardLog
    ) -> Bool {
        let part = pools[pool].part(of: slice)
        let soldOut = pools[pool].soldOut[part]
        if soldOut.stands, soldOut.left < units,
            log.now.monotonicNs &- pools[pool].soldOutNs[part] < Self.beliefNs
                || has(.soldOutBelieved)
        {
            return false
        }
        // A pool's only slice holds all of the pool's units once it has received an allotment.
        return pools[pool].definition.slices > 1 || !hasCredit
    }

    @inline(never)
    func mayGetMore(rain slot: Int, _ log: borrowing ShardLog) -> Bool {
        !slices[slot].isSealed && slices[slot].books.held == 0
            && mayGetMore(
                slices[slot].poolIndex, slices[slot].slice,
                hasCredit: slices[slot].creditedNumber > 0, units: 1, log)
    }

    func mayGetMore(stock slot: Int, _ local: Int, units: Int64, _ log: borrowing ShardLog) -> Bool
    {
        guard let pool = pool(ofStock: slot, local), books[local].holdings(slot: slot) < units
        else { return false }
        return mayGetMore(
            pool, books[local].sliceNumber(slot: slot),
            hasCredit: books[local].creditNumber(slot: slot) > 0, units: units, log)
    }

    // MARK: Waiting

    @inline(never)
    mutating func queue(
        _ request: Request, _ payload: Payload?, rain slot: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let name = SliceName(pool: slices[slot].pool, slice: slices[slot].slice)
        let place = SlicePlace(
            pool: slices[slot].poolIndex, local: slices[slot].localShard, slot: slot,
            isStock: false)
        queue(request, payload, units: 1, tail(name, place), &log, into: &effects)
    }

    mutating func queue(
        _ request: Request, _ payload: Payload?, units: Int64, stock slot: Int, _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let tail = stockTail(slot, local) else { return }
        queue(request, payload, units: units, tail, &log, into: &effects)
    }

    private mutating func queue(
        _ request: Request, _ payload: Payload?, units: Int64, _ tail: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard tails[tail].count < Limits.waitersPerSlice, waiterCount < Limits.waitersPerCore
        else {
            log.counters.errors &+= 1
            let waits = !pools[tails[tail].pool].isMemory
            return effects.fail(
                request.ticket, .tryAgain, "too many wait for what is left", waits: waits)
        }
        waiterCount += 1
        var request = request
        if payload == nil { request.payload = -1 }
        request.userText = -1
        let sinceNs = waitingSinceNs ?? log.now.monotonicNs
        tails[tail].append(
            Waiter(request: request, payload: payload, units: units, sinceNs: sinceNs))
        tailDueNs = min(tailDueNs, sinceNs &+ Self.waitNs)
        activate(tail)
        ask(tail, &log, into: &effects)
        // Deliver local messages now, so that results do not depend on where a batch ends.
        if !localFrames.isEmpty, !isServing { settle(&log, into: &effects) }
    }

    mutating func activate(_ tail: Int) {
        guard !tails[tail].isActive else { return }
        tails[tail].isActive = true
        activeTails.append(tail)
    }

    mutating func tail(_ name: SliceName, _ place: SlicePlace) -> Int {
        if let known = tailIndex[name] { return known }
        let tail = Tail(
            pool: place.pool, key: name.pool, slice: name.slice, local: place.local,
            slot: place.slot, isStock: place.isStock)
        if let free = freeTails.popLast() {
            tails[free] = tail
            tailIndex[name] = free
            return free
        }
        tailIndex[name] = tails.count
        tails.append(tail)
        return tails.count - 1
    }

    mutating func stockTail(_ slot: Int, _ local: Int) -> Int? {
        let key = books[local].poolKey(slot: slot)
        guard let pool = pool(ofStock: slot, local) else { return nil }
        return tail(
            SliceName(pool: key, slice: books[local].sliceNumber(slot: slot)),
            SlicePlace(pool: pool, local: local, slot: slot, isStock: true))
    }

    // MARK: Asking

    private func held(_ tail: Int) -> Int64 {
        tails[tail].isStock
            ? books[tails[tail].local].holdings(slot: tails[tail].slot)
            : slices[tails[tail].slot].books.held
    }

    private func credited(_ tail: Int) -> UInt32 {
        tails[tail].isStock
            ? books[tails[tail].local].creditNumber(slot: tails[tail].slot)
            : slices[tails[tail].slot].creditedNumber
    }

    /// Asks the treasury for the units that the waiting requests want, unless an ask is
    /// outstanding.
    private mutating func ask(_ tail: Int, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        guard let next = tails[tail].next else { return }
        let after = credited(tail)
        guard tails[tail].askedAfter != after else { return }
        let held = held(tail)
        // If the slice has the units, the request only waits for rejection filters to expire.
        guard held < next.units else { return }
        tails[tail].askedAfter = after
        tails[tail].askedNs = log.now.monotonicNs
        tailDueNs = min(tailDueNs, log.now.monotonicNs &+ Self.resendNs)
        log.counters.asks &+= 1
        tellTreasury(
            .ask(
                UnitsAsked(
                    pool: tails[tail].key, slice: tails[tail].slice, after: after,
                    wanted: max(1, tails[tail].wanted - held), least: max(1, next.units - held))),
            log, into: &effects)
    }

    /// Asks again after a slice has returned units that were too few for its waiting requests,
    /// which now lack more. The ask must precede the return, or the treasury would send the same
    /// units straight back.
    private mutating func askAnew(
        _ name: SliceName, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let tail = tailIndex[name] else { return }
        tails[tail].askedAfter = nil
        ask(tail, &log, into: &effects)
    }

    /// Asks for more packets if few are left. It is called when a rain slice has used up a range.
    @inline(never)
    mutating func ranLow(_ slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer) {
        let pool = slices[slot].poolIndex
        guard slices[slot].isLow, pools[pool].definition.slices > 1 else { return }
        askAhead(
            pool, slices[slot].slice, after: slices[slot].creditedNumber, &log, into: &effects)
        if !localFrames.isEmpty, !isServing { settle(&log, into: &effects) }
    }

    /// Asks for more stock if little is left. It is called after a reservation has taken units.
    mutating func ranLow(
        stock slot: Int, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard books[local].isLow(slot: slot),
            let pool = pool(ofStock: slot, local), pools[pool].definition.slices > 1
        else { return }
        askAhead(
            pool, books[local].sliceNumber(slot: slot),
            after: books[local].creditNumber(slot: slot), &log, into: &effects)
    }

    /// Asks for units before any request waits. This ask is never resent: if the units turn out to
    /// be needed, a waiting request causes a new ask.
    private mutating func askAhead(
        _ pool: Int, _ slice: UInt32, after: UInt32, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let part = pools[pool].part(of: slice)
        guard !pools[pool].soldOut[part].stands else { return }
        let key = pools[pool].key
        log.counters.asks &+= 1
        tellTreasury(
            .ask(UnitsAsked(pool: key, slice: slice, after: after, wanted: 0, least: 0)),
            log, into: &effects)
    }

    // MARK: Serving

    /// Retries a slice's waiting requests in order, after the slice has received units.
    mutating func serve(_ name: SliceName, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        guard let tail = tailIndex[name] else { return }
        serve(tail, &log, into: &effects)
    }

    private mutating func serve(
        _ tail: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard log.now.monotonicNs >= tails[tail].doorsUntilNs else {
            tailDueNs = min(tailDueNs, tails[tail].doorsUntilNs)
            return
        }
        while let next = tails[tail].next, held(tail) >= next.units {
            if tails[tail].isStock {
                again([takeFirst(tail)], &log, into: &effects)
            } else {
                var ready: [Waiter] = []
                while ready.count < Int(held(tail)), tails[tail].count > 0 {
                    ready.append(takeFirst(tail))
                }
                again(ready, &log, into: &effects)
            }
        }
        if has(.waiterForgotten), tails[tail].count == 1 { _ = takeFirst(tail) }
        ask(tail, &log, into: &effects)
    }

    private mutating func takeFirst(_ tail: Int) -> Waiter {
        waiterCount -= 1
        return tails[tail].removeFirst()
    }

    /// Retries requests that have waited. The slice's current state decides their replies.
    private mutating func again(
        _ waiters: [Waiter], _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !waiters.isEmpty else { return }
        let wasServing = isServing
        isServing = true
        var batch = RequestBatch(capacity: waiters.count)
        batch.storageIsFull = log.isStorageFull
        for waiter in waiters {
            if let payload = waiter.payload {
                batch.append(waiter.request, payload: payload)
            } else {
                batch.requests.append(waiter.request)
            }
        }
        for index in waiters.indices {
            waitingSinceNs = waiters[index].sinceNs
            if batch.requests[index].operation == .grab {
                grabAgain(batch, index, &log, into: &effects)
            } else {
                dispatch(batch.requests[index], batch, &log, into: &effects)
            }
        }
        waitingSinceNs = nil
        isServing = wasServing
    }

    /// Retries all waiting requests of a slice, after its terms or its owner have changed.
    mutating func release(
        _ name: SliceName, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let tail = tailIndex[name], tails[tail].count > 0 else { return }
        let all = tails[tail].removeAll()
        waiterCount -= all.count
        tails[tail].askedAfter = nil
        again(all, &log, into: &effects)
    }

    /// Redirects the waiting requests of a shard that this core no longer serves to its new owner.
    mutating func releaseAll(_ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer)
    {
        for tail in activeTails where tails[tail].local == local {
            tails[tail].deniedGeneration = nil
            release(
                SliceName(pool: tails[tail].key, slice: tails[tail].slice), &log, into: &effects)
        }
    }

    /// Frees the wait queues of a shard whose state was discarded. Its slices will be created anew.
    mutating func forgetTails(_ local: Int) {
        for tail in tails.indices where tails[tail].local == local {
            let name = SliceName(pool: tails[tail].key, slice: tails[tail].slice)
            guard tailIndex[name] == tail else { continue }
            tailIndex[name] = nil
            activeTails.removeAll { $0 == tail }
            freeTails.append(tail)
        }
    }

    // MARK: Certificates

    /// Applies the home's certificate of how many units are left for a part, or its withdrawal.
    mutating func learn(
        _ key: PoolKey, _ soldOut: SoldOut, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let pool = pools.find(key), Int(soldOut.part) < pools[pool].parts.count else {
            return
        }
        let part = Int(soldOut.part)
        if soldOut.isNewer(than: pools[pool].soldOut[part]) {
            pools[pool].soldOut[part] = soldOut
        }
        guard pools[pool].soldOut[part] == soldOut, soldOut.stands else { return }
        pools[pool].soldOutNs[part] = log.now.monotonicNs
        learn(soldOut, atBranchOf: pool, &log, into: &effects)
        for tail in activeTails
        where tails[tail].pool == pool && pools[pool].parts[part].contains(tails[tail].slice) {
            let hopeless = tails[tail].remove(beyond: soldOut.left)
            waiterCount -= hopeless.count
            tails[tail].askedAfter = nil
            again(hopeless, &log, into: &effects)
            ask(tail, &log, into: &effects)
        }
        for slice in pools[pool].localSlices where pools[pool].parts[part].contains(slice) {
            deny(pool, slice, log, into: &effects)
        }
    }

    /// Serves waiting requests and denies any certificate after an order has released its units.
    mutating func freed(
        _ local: Int, _ slot: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let key = books[local].poolKey(slot: slot)
        let slice = books[local].sliceNumber(slot: slot)
        guard let pool = pool(ofStock: slot, local) else { return }
        serve(SliceName(pool: key, slice: slice), &log, into: &effects)
        deny(pool, slice, log, into: &effects)
    }

    /// Serves waiting requests and denies any certificate after quarantined units may have been
    /// released.
    mutating func cameBack(
        _ place: SlicePlace, _ slice: UInt32, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        serve(SliceName(pool: pools[place.pool].key, slice: slice), &log, into: &effects)
        deny(place.pool, slice, log, into: &effects)
    }

    /// Reports to the home that the standing certificate is wrong, if the slice holds units.
    mutating func deny(
        _ pool: Int, _ slice: UInt32, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        let soldOut = pools[pool].soldOut[pools[pool].part(of: slice)]
        guard soldOut.stands else { return }
        let slot = Int(pools[pool].slots[Int(slice)])
        let shard = placement.shard(of: pools[pool].key, slice: slice)
        guard slot >= 0, log.isLocal(shard) else { return }
        let local = placement.localIndex(of: shard)
        let isStock = pools[pool].definition.kind == .stock
        let held = isStock ? books[local].holdings(slot: slot) : slices[slot].books.held
        guard held > 0 else { return }
        let tail = tail(
            SliceName(pool: pools[pool].key, slice: slice),
            SlicePlace(pool: pool, local: local, slot: slot, isStock: isStock))
        guard tails[tail].deniedGeneration != soldOut.generation else { return }
        tails[tail].deniedGeneration = soldOut.generation
        tails[tail].deniedNs = log.now.monotonicNs
        tailDueNs = min(tailDueNs, log.now.monotonicNs &+ Self.resendNs)
        activate(tail)
        send(
            .freed(pools[pool].key, slice: slice, generation: soldOut.generation),
            to: placement.home(of: pools[pool].key), log, into: &effects)
    }

    // MARK: Recalls

    /// Handles a recall: this core's slices of the part return their units, and one reply covers
    /// them all.
    mutating func sweep(_ recall: Recall, _ log: inout ShardLog, into effects: inout EffectBuffer) {
        guard let pool = pools.find(recall.pool), Int(recall.part) < pools[pool].parts.count,
            recall.round != 0
        else { return }
        let part = pools[pool].parts[Int(recall.part)]
        let isStock = pools[pool].definition.kind == .stock
        var answers: [SweptSlice] = []
        for slice in pools[pool].localSlices where part.contains(slice) {
            let shard = placement.shard(of: recall.pool, slice: slice)
            let slot = Int(pools[pool].slots[Int(slice)])
            guard slot >= 0, log.isLocal(shard), log.isLeased(shard) else { continue }
            let local = placement.localIndex(of: shard)
            // A pool's only slice keeps its units, since the treasury would just send them back.
            let isAlone = pools[pool].definition.slices == 1
            let transfer =
                isAlone
                ? nil
                : isStock ? books[local].returning(slot: slot) : slices[slot].partialReturn
            let isForgotten = has(.recallForgetsSlice) && slice == part.last
            if let transfer, !isForgotten {
                let entry = Entry.sliceReturned(transfer)
                let header = log.append(entry, to: shard, into: &effects)
                if isStock {
                    let applied = books[local].apply(entry, header)
                    precondition(applied)
                } else {
                    slices[slot].giveBack(transfer, header)
                }
                unconfirmed.returned(transfer)
                isUnconfirmed = true
                log.counters.returns &+= 1
                askAnew(SliceName(pool: recall.pool, slice: slice), &log, into: &effects)
                tellTreasury(.returned(transfer), log, into: &effects)
            }
            answers.append(
                SweptSlice(
                    slice: slice,
                    returnNumber: isStock
                        ? books[local].returnNumber(slot: slot) : slices[slot].returnedNumber,
                    isQuiet: isQuiet(slot, local, isStock, recall) || isForgotten,
                    isFinal: !isStock && slices[slot].books.quarantined == 0
                        && log.spoken >= ProtocolVersion.finalSoldOut))
        }
        guard !answers.isEmpty else { return }
        log.counters.sweeps &+= 1
        tellTreasury(
            .swept(
                Sweep(
                    pool: recall.pool, part: recall.part, round: recall.round, slices: answers)),
            log, into: &effects)
    }

    private mutating func isQuiet(
        _ slot: Int, _ local: Int, _ isStock: Bool, _ recall: Recall
    ) -> Bool {
        isStock
            ? books[local].sweep(slot: slot, recall.round, after: recall.after)
            : slices[slot].sweep(recall.round, after: recall.after)
    }

    // MARK: Time

    /// Handles the timeouts and resends of wait queues, denials and recall rounds.
    mutating func passTails(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        let nowNs = log.now.monotonicNs
        guard nowNs >= tailDueNs else { return tellTailDeadline(log, into: &effects) }
        tailDueNs = .max
        for tail in activeTails {
            if tails[tail].doorsUntilNs != 0 { passDoors(tail, &log, into: &effects) }
            refuseLate(tail, &log, into: &effects)
            if tails[tail].count > 0, nowNs >= tails[tail].askedNs &+ Self.resendNs {
                tails[tail].askedAfter = nil
                ask(tail, &log, into: &effects)
            }
            if tails[tail].deniedGeneration != nil,
                nowNs >= tails[tail].deniedNs &+ Self.resendNs
            {
                tails[tail].deniedGeneration = nil
                deny(tails[tail].pool, tails[tail].slice, log, into: &effects)
            }
            if let next = tails[tail].next {
                tailDueNs = min(
                    tailDueNs, next.sinceNs &+ Self.waitNs,
                    tails[tail].askedNs &+ Self.resendNs)
            }
            if tails[tail].deniedGeneration != nil {
                tailDueNs = min(tailDueNs, tails[tail].deniedNs &+ Self.resendNs)
            }
        }
        for tail in activeTails {
            tails[tail].isActive =
                tails[tail].count > 0 || tails[tail].deniedGeneration != nil
        }
        activeTails.removeAll { !tails[$0].isActive }
        passRounds(&log, into: &effects)
        settle(&log, into: &effects)
        // Do not scan at every step, because thousands of requests may be waiting.
        if tailDueNs != .max { tailDueNs = max(tailDueNs, nowNs &+ Self.lookNs) }
        tellTailDeadline(log, into: &effects)
    }

    private func tellTailDeadline(_ log: borrowing ShardLog, into effects: inout EffectBuffer) {
        guard tailDueNs != .max else { return }
        let leftNs = tailDueNs > log.now.monotonicNs ? tailDueNs - log.now.monotonicNs : 0
        // The wall clock may jump. The resend timer triggers another check in that case.
        effects.nextDeadlineMs = min(
            effects.nextDeadlineMs, log.now.wallMs + Int64(leftNs / 1_000_000) + 1)
    }

    /// Retries a slice's waiting requests once other cores' rejection filters have expired.
    private mutating func passDoors(
        _ tail: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let untilNs = tails[tail].doorsUntilNs
        guard log.now.monotonicNs >= untilNs else {
            if tails[tail].count > 0 { tailDueNs = min(tailDueNs, untilNs) }
            return
        }
        tails[tail].doorsUntilNs = 0
        serve(tail, &log, into: &effects)
    }

    private mutating func refuseLate(
        _ tail: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        var hasRefused = false
        while let next = tails[tail].next,
            log.now.monotonicNs &- next.sinceNs >= Self.waitNs
        {
            let waiter = takeFirst(tail)
            hasRefused = true
            log.counters.errors &+= 1
            effects.fail(
                waiter.request.ticket, .tryAgain, "what is left is not found yet",
                waits: !pools[tails[tail].pool].isMemory)
        }
        // The next request may need fewer units.
        if hasRefused {
            tails[tail].askedAfter = nil
            ask(tail, &log, into: &effects)
        }
    }
}
