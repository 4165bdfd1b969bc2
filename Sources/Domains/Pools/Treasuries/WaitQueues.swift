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
    /// The same for its last early ask.
    var askedEarly: (after: UInt32, atNs: UInt64)?
    /// The generation of the certificate that this slice has denied to the home because it holds
    /// units, or nil if there is none.
    var deniedGeneration: UInt32?
    var deniedNs: UInt64 = 0
    /// When the slice last asked the home for a certificate without any request waiting for it.
    var soughtNs: UInt64 = 0
    /// Until this time, by the monotonic clock, other cores may locally reject users who have no
    /// order on this slice. No user gets a first order here before then.
    var heldUntilNs: UInt64 = 0
    /// True while the queue is in `WaitQueues.active`, because a request waits or a denial is pending.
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

    var name: SliceName { SliceName(pool: key, slice: slice) }
    var place: SlicePlace { SlicePlace(pool: pool, local: local, slot: slot, isStock: isStock) }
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

/// The wait queues of one core's slices, with their limits and deadlines. A queue's index is called
/// `tail`. `PoolMachine+WaitQueues.swift` retries the requests.
struct WaitQueues: ~Copyable {
    /// The next deadline of any queue, by the monotonic clock.
    var dueNs = UInt64.max
    /// The latest time until which any SKU's slice must wait for other cores' filters to expire.
    private var heldUntilNs: UInt64 = 0
    /// True while queued requests are being retried.
    var isServing = false
    /// When the request being retried was first queued.
    var retriedSinceNs: UInt64?
    /// The queues that hold a request, or whose slice contradicts a sold-out certificate.
    private(set) var active: [Int] = []
    private var tails: [Tail] = []
    private var byName: [SliceName: Int] = [:]
    private var free: [Int] = []
    private(set) var waiterCount = 0

    /// The longest time that a request waits for units. It then fails with a retryable error:
    /// nothing was applied, and the reply does not claim that the pool is sold out.
    private static let waitNs: UInt64 = 1_000_000_000
    /// The minimum interval between scans of the queues and rounds for timeouts.
    static let scanNs: UInt64 = 5_000_000

    subscript(tail: Int) -> Tail {
        _read { yield tails[tail] }
    }

    var tickets: [Ticket] { tails.flatMap(\.tickets) }

    func find(_ name: SliceName) -> Int? { byName[name] }

    /// The slice's queue, which is created if there is none.
    mutating func tail(_ name: SliceName, _ place: SlicePlace) -> Int {
        if let known = byName[name] { return known }
        let tail = Tail(
            pool: place.pool, key: name.pool, slice: name.slice, local: place.local,
            slot: place.slot, isStock: place.isStock)
        let index = free.popLast() ?? tails.count
        if index == tails.count { tails.append(tail) } else { tails[index] = tail }
        byName[name] = index
        return index
    }

    /// The queue of a SKU's slice; nil if this core does not know the SKU.
    @inline(never)
    mutating func tail(
        stock slot: Int, _ local: Int, _ pools: borrowing PoolTable,
        _ books: borrowing SlotArray<StockBook>
    ) -> Int? {
        guard let pool = pools.find(stock: slot, local, books) else { return nil }
        let name = SliceName(
            pool: books[local].poolKey(slot: slot), slice: books[local].sliceNumber(slot: slot))
        return tail(name, SlicePlace(pool: pool, local: local, slot: slot, isStock: true))
    }

    /// Frees a slice's queue, in which no request may wait.
    mutating func remove(_ name: SliceName) {
        guard let tail = byName[name] else { return }
        precondition(tails[tail].count == 0)
        release(tail)
    }

    /// Frees the queues of a shard whose state was discarded. Its slices will be created anew.
    mutating func removeAll(_ local: Int) {
        for tail in tails.indices
        where tails[tail].local == local && byName[tails[tail].name] == tail {
            release(tail)
        }
    }

    private mutating func release(_ tail: Int) {
        byName[tails[tail].name] = nil
        active.removeAll { $0 == tail }
        free.append(tail)
    }

    private mutating func activate(_ tail: Int) {
        guard !tails[tail].isActive else { return }
        tails[tail].isActive = true
        active.append(tail)
    }

    // MARK: Requests

    /// Queues a request until the slice holds `units` units.
    ///
    /// - Returns: false if the queue or the core has reached its limit.
    mutating func append(
        _ request: Request, _ payload: Payload?, units: Int64, to tail: Int, nowNs: UInt64
    ) -> Bool {
        guard tails[tail].count < Limits.waitersPerSlice, waiterCount < Limits.waitersPerCore
        else { return false }
        waiterCount += 1
        var request = request
        if payload == nil { request.payload = -1 }
        request.userText = -1
        let sinceNs = retriedSinceNs ?? nowNs
        tails[tail].append(
            Waiter(request: request, payload: payload, units: units, sinceNs: sinceNs))
        dueNs = min(dueNs, sinceNs &+ Self.waitNs)
        activate(tail)
        return true
    }

    mutating func takeFirst(_ tail: Int) -> Waiter {
        waiterCount -= 1
        return tails[tail].removeFirst()
    }

    /// Removes the next requests to retry, now that the slice holds `held` units. A reservation may
    /// take several units, so a SKU's requests are retried one at a time.
    mutating func takeReady(_ tail: Int, held: Int64) -> [Waiter] {
        let count = tails[tail].isStock ? 1 : min(Int(held), tails[tail].count)
        var ready: [Waiter] = []
        for _ in 0..<count { ready.append(takeFirst(tail)) }
        return ready
    }

    /// Removes the requests that want more than `units` units, or all of them if `units` is nil. The
    /// queue's outstanding ask no longer counts.
    mutating func take(_ tail: Int, beyond units: Int64?) -> [Waiter] {
        let taken =
            if let units { tails[tail].remove(beyond: units) } else { tails[tail].removeAll() }
        waiterCount -= taken.count
        forgetAsk(tail)
        return taken
    }

    /// Fails the requests that have waited for `waitNs`.
    ///
    /// - Returns: true if there were any.
    mutating func failOverdue(
        _ tail: Int, _ pools: borrowing PoolTable, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let count = tails[tail].count
        while let next = tails[tail].next, log.now.monotonicNs &- next.sinceNs >= Self.waitNs {
            let ticket = takeFirst(tail).request.ticket
            log.counters.errors &+= 1
            effects.fail(
                ticket, .tryAgain, "what is left is not found yet",
                waits: !pools[tails[tail].pool].isMemory)
        }
        return tails[tail].count < count
    }

    // MARK: Asks and denials

    /// The ask for the units that the waiting requests want; nil if none is needed or one is
    /// outstanding.
    ///
    /// - Parameters:
    ///   - held: the units that the slice holds.
    ///   - after: the number of its last allotment.
    mutating func nextAsk(_ tail: Int, held: Int64, after: UInt32, nowNs: UInt64) -> UnitsAsked? {
        // If the slice has the units, the request only waits for rejection filters to expire.
        guard let next = tails[tail].next, tails[tail].askedAfter != after, held < next.units
        else { return nil }
        tails[tail].askedAfter = after
        tails[tail].askedNs = nowNs
        dueNs = min(dueNs, nowNs &+ Unconfirmed.resendNs)
        return UnitsAsked(
            pool: tails[tail].key, slice: tails[tail].slice, after: after,
            wanted: max(1, tails[tail].wanted - held), least: max(1, next.units - held))
    }

    /// The ask for a line of a cart that waits in another queue. It is never resent, and there is
    /// none if requests wait here, or if another cart has just asked.
    ///
    /// It is for all of the line's units, since a round takes those that the slice holds.
    mutating func earlyAsk(_ tail: Int, units: Int64, after: UInt32, nowNs: UInt64) -> UnitsAsked? {
        guard tails[tail].count == 0 else { return nil }
        if let last = tails[tail].askedEarly, last.after == after,
            nowNs &- last.atNs < Treasury.roundNs
        {
            return nil
        }
        tails[tail].askedEarly = (after, nowNs)
        var asked = UnitsAsked(
            pool: tails[tail].key, slice: tails[tail].slice, after: after, wanted: units,
            least: units)
        asked.isEarly = true
        return asked
    }

    mutating func forgetAsk(_ tail: Int) { tails[tail].askedAfter = nil }

    /// Records an ask for a certificate that no request waits for.
    ///
    /// - Returns: false if the last one was less than a round ago.
    mutating func seekCertificate(_ tail: Int, nowNs: UInt64) -> Bool {
        guard tails[tail].soughtNs == 0 || nowNs &- tails[tail].soughtNs >= Treasury.roundNs else {
            return false
        }
        tails[tail].soughtNs = max(1, nowNs)
        return true
    }

    /// Records that the slice denies a certificate.
    ///
    /// - Returns: false if it has denied that certificate already.
    mutating func deny(_ tail: Int, generation: UInt32, nowNs: UInt64) -> Bool {
        guard tails[tail].deniedGeneration != generation else { return false }
        tails[tail].deniedGeneration = generation
        tails[tail].deniedNs = nowNs
        dueNs = min(dueNs, nowNs &+ Unconfirmed.resendNs)
        activate(tail)
        return true
    }

    mutating func forgetDenial(_ tail: Int) { tails[tail].deniedGeneration = nil }

    // MARK: Waiting for filters to expire

    /// Blocks first orders on a slice until other cores' filters of its winners have expired.
    mutating func hold(_ tail: Int, untilNs: UInt64) {
        tails[tail].heldUntilNs = max(tails[tail].heldUntilNs, untilNs)
        heldUntilNs = max(heldUntilNs, untilNs)
    }

    /// True if a SKU's slice must not grant its units yet, because another core may still trust a
    /// filter that lacks the user who would get them.
    @inline(__always)
    mutating func isHeld(
        stock slot: Int, _ local: Int, _ pools: borrowing PoolTable,
        _ books: borrowing SlotArray<StockBook>, nowNs: UInt64
    ) -> Bool {
        guard nowNs < heldUntilNs, let tail = tail(stock: slot, local, pools, books) else {
            return false
        }
        return isHeld(tail, nowNs: nowNs)
    }

    /// True if the queue's slice must not grant yet. Schedules a scan for the end of that time.
    mutating func isHeld(_ tail: Int, nowNs: UInt64) -> Bool {
        guard nowNs < tails[tail].heldUntilNs else { return false }
        dueNs = min(dueNs, tails[tail].heldUntilNs)
        return true
    }

    /// - Returns: true if the slice was held, and that time has just ended.
    mutating func endHold(_ tail: Int, nowNs: UInt64) -> Bool {
        let untilNs = tails[tail].heldUntilNs
        guard untilNs != 0 else { return false }
        guard nowNs >= untilNs else {
            if tails[tail].count > 0 { dueNs = min(dueNs, untilNs) }
            return false
        }
        tails[tail].heldUntilNs = 0
        return true
    }

    // MARK: Scans

    /// Schedules a scan for the queue's next timeout or resend.
    mutating func schedule(_ tail: Int) {
        if let next = tails[tail].next {
            dueNs = min(
                dueNs, next.sinceNs &+ Self.waitNs, tails[tail].askedNs &+ Unconfirmed.resendNs)
        }
        if tails[tail].deniedGeneration != nil {
            dueNs = min(dueNs, tails[tail].deniedNs &+ Unconfirmed.resendNs)
        }
    }

    /// Removes the queues without a request or a denial from `active`.
    mutating func deactivateIdle() {
        for tail in active {
            tails[tail].isActive = tails[tail].count > 0 || tails[tail].deniedGeneration != nil
        }
        active = active.filter { tails[$0].isActive }
    }
}
