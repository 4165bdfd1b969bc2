import EdgeMemory
import EdgeTypes

/// One slice of a rain, with the packets that it holds and the claims that it has granted.
///
/// Claims are a dense log in grant order. A user takes 8 bytes, and an index slot 4 bytes. The time
/// is stored once for all claims of the same millisecond, and the packet number is derived from the
/// runs of granted packets. Once the limit is above 1 or a request has an id, a second log chains
/// each user's claims and keeps their request ids.
public struct RainSlice: ~Copyable {
    public let pool: PoolKey
    public let slice: UInt32
    public let shard: ShardID
    /// The pool's number in its core's table.
    public private(set) var poolIndex: Int
    /// The shard's number among those of its core.
    public private(set) var localShard: Int
    public private(set) var control: PoolControl
    /// True if a crash may have lost the slice's latest claims. The slice grants nothing until an
    /// operator releases it.
    public private(set) var isQuarantined = false
    /// How many times the slice has been quarantined.
    public private(set) var quarantines: UInt32 = 0

    /// Keys the hash of users, so that an attacker cannot aim many ids at one bucket.
    @usableFromInline let salt: UInt64
    @usableFromInline var users = ChunkedLog<UInt64>()
    @usableFromInline var index = ClaimIndex()
    @usableFromInline var times = TimeMarks()
    @usableFromInline var repeats = RepeatLog()

    /// The packets that the slice may grant, in order. While the slice is quarantined, these are
    /// the quarantined packets.
    @usableFromInline var held: [UnitRange] = []
    @usableFromInline var headIndex = 0
    @usableFromInline var nextPacket: Int64 = 0
    @usableFromInline var headLeft: Int64 = 0
    /// The first claim and first packet of each run of consecutive granted packets.
    @usableFromInline var runs: [GrantRun] = []
    /// The packet that continues the last run.
    @usableFromInline var runEnd: Int64 = -1
    @usableFromInline var totals = SliceTotals()
    /// The amounts of eight packets from `aheadFirst` on. Each draw is a chain of dependent
    /// look-ups, and computing eight together lets the chains overlap.
    @usableFromInline var ahead = PacketRun(repeating: 0)
    @usableFromInline var aheadFirst: Int64 = -8

    public private(set) var creditedNumber: UInt32 = 0
    public private(set) var returnedNumber: UInt32 = 0
    /// The number of packets in the last allotment.
    private var lastCredit: Int64 = 0
    public private(set) var isSealed = false
    /// The last return of packets, and whether the home has acknowledged it.
    private(set) var lastReturn: UnitTransfer?
    private var isReturnTaken = true
    /// The last recall round that the slice replied to, whether it was empty from the previous
    /// round to that one, and whether it has stayed empty since. These fields are not journaled.
    private var sweptRound: UInt64 = 0
    private var wasQuiet = false
    private var isUntouched = false

    /// The sequences of the entries that opened and sealed the slice, and the time of sealing. All
    /// its claims lie between the two. `sealedAt` is 0 until the final return.
    public private(set) var openedAt: UInt64
    public private(set) var sealedAt: UInt64 = 0
    public private(set) var sealedMs: UnixMs = 0
    /// True once the slice's claims are only in the store. See `RainSlice+Archive.swift`.
    public internal(set) var isArchived = false
    private let passing = PassedByAddress()

    @usableFromInline
    struct GrantRun {
        @usableFromInline var firstClaim: Int
        @usableFromInline var firstPacket: Int64
        @usableFromInline
        init(firstClaim: Int, firstPacket: Int64) {
            self.firstClaim = firstClaim
            self.firstPacket = firstPacket
        }
    }

    public init(
        definition: PoolDefinition, pool: PoolKey, slice: UInt32, shard: ShardID, poolIndex: Int,
        localShard: Int, control: PoolControl, openedAt: UInt64
    ) {
        self.pool = pool
        self.slice = slice
        self.shard = shard
        self.poolIndex = poolIndex
        self.localShard = localShard
        self.control = control
        self.openedAt = openedAt
        salt = definition.seed.key(5)(0)
        // Reserve half of the slice's fair share before the load arrives. The last doubling happens
        // on demand, so a pool that ends half full does not hold twice the memory it needs.
        let share = Int(definition.units) / Int(max(1, definition.slices)) + 1
        index.reserve(min(share / 2, Limits.claimsPerSlice))
    }

    /// Swaps state with another copy of the same slice. Each keeps its pool and shard indices.
    public mutating func become(_ other: inout RainSlice) {
        precondition(other.pool == pool && other.slice == slice)
        swap(&self, &other)
        swap(&poolIndex, &other.poolIndex)
        swap(&localShard, &other.localShard)
    }

    /// Detaches the slice from its shard. O(1): the caller frees the returned tables.
    public mutating func free() -> ClaimTables {
        localShard = -1
        held = []
        return takeTables()
    }
}

// MARK: The hot path

/// The decision on a grab, before it is journaled.
@frozen
public enum GrabDecision: Sendable {
    /// The packet is granted. The caller journals and applies the claim.
    case grant(packet: Int64)
    /// The user already has this claim.
    case `repeat`(position: Int)
    case refuse(Outcome, timeMs: UnixMs)
    /// The slice's table is at its limit.
    case full
    /// The limit is above 1 and no request id was given.
    case needsRequest
}

extension RainSlice {
    @inlinable @inline(__always)
    public func hash(_ user: UserID) -> UInt64 { Hash64.keyed(user, salt: salt) }

    @inlinable @inline(__always)
    public func prefetch(_ hash: UInt64) { index.prefetch(hash) }

    /// Prefetches what the next claim is written to: see `ChunkedLog.prefetchEnd`.
    func prefetchEnd(isChunkKnown: Bool) { users.prefetchEnd(isChunkKnown: isChunkKnown) }

    /// Decides a grab and changes nothing. Retries are checked first, so they get their first
    /// result whatever has happened to the pool since.
    @inlinable
    public func decide(
        _ user: UserID, hash: UInt64, requestHash: UInt64, nowMs: UnixMs
    ) -> GrabDecision {
        let latest = index.find(hash) { users[$0] == user }
        if let latest {
            if requestHash != 0,
                let earlier = claim(of: user, from: latest, requestHash: requestHash)
            {
                return .repeat(position: earlier)
            }
            if control.terms.limit <= 1 { return .repeat(position: latest) }
            if requestHash == 0 { return .needsRequest }
        } else if control.terms.limit > 1 && requestHash == 0 {
            return .needsRequest
        }
        if isQuarantined { return .refuse(.lost, timeMs: 0) }
        if control.closing || (control.terms.closesMs != 0 && nowMs >= control.terms.closesMs) {
            return .refuse(.closed, timeMs: control.terms.closesMs)
        }
        if nowMs < control.terms.opensMs { return .refuse(.early, timeMs: control.terms.opensMs) }
        if control.paused { return .refuse(.paused, timeMs: 0) }
        if let latest, isAtLimit(latest: latest) { return .refuse(.limit, timeMs: 0) }
        if headLeft == 0 { return .refuse(.soldOut, timeMs: 0) }
        if users.count >= Limits.claimsPerSlice { return .full }
        return .grant(packet: nextPacket)
    }

    /// - Parameter latest: the position of a user's latest claim.
    @inlinable @inline(__always)
    func isAtLimit(latest: Int) -> Bool { claimCount(latest) >= control.terms.limit }

    /// The next packet's amount; nil if `lookAhead` has not computed it.
    @inlinable @inline(__always)
    public var nextAmount: Fen? {
        let lane = nextPacket &- aheadFirst
        return lane >= 0 && lane < 8 ? ahead[Int(lane)] : nil
    }

    /// The packet that is granted next. Valid only if `holdsPackets` is true.
    @inlinable @inline(__always)
    public var headPacket: Int64 { nextPacket }

    /// True if the slice has a packet to grant.
    @inlinable @inline(__always)
    public var holdsPackets: Bool { headLeft > 0 }

    /// True if there is a next packet and its amount is not computed yet.
    @inlinable @inline(__always)
    public var wantsLookAhead: Bool { headLeft > 0 && nextAmount == nil }

    /// Computes the amounts of the next eight packets.
    ///
    /// - Precondition: a packet is left.
    public mutating func lookAhead(_ amounts: borrowing PacketAmounts) {
        precondition(headLeft > 0)
        aheadFirst = nextPacket
        ahead = amounts.run(from: nextPacket)
    }

    /// Applies a claim that `decide` granted or the journal holds.
    ///
    /// - Precondition: `packet` is the next one.
    /// - Returns: true if a range of packets has ended, so the slice may be running low.
    @discardableResult
    @inlinable @inline(__always)
    public mutating func apply(
        _ user: UserID, hash: UInt64, requestHash: UInt64, packet: Int64, amountFen: Fen,
        timeMs: UnixMs
    ) -> Bool {
        precondition(headLeft > 0 && packet == nextPacket)
        let position = users.count
        if packet != runEnd { runs.append(GrantRun(firstClaim: position, firstPacket: packet)) }
        runEnd = packet &+ 1
        // A request id is stored under any limit, because the limit may be raised before the retry.
        if !repeats.isActive && requestHash == 0 && control.terms.limit <= 1 {
            index.insert(hash, position: position)
        } else {
            applyRepeated(user, hash: hash, requestHash: requestHash)
        }
        users.append(user)
        times.append(timeMs, at: position)
        nextPacket &+= 1
        headLeft &-= 1
        totals.held &-= 1
        totals.granted &+= 1
        totals.grantedFen &+= amountFen
        if headLeft > 0 { return false }
        takeNextRange()
        return true
    }

    @usableFromInline
    mutating func takeNextRange() {
        if headIndex < held.count {
            nextPacket = held[headIndex].start
            headLeft = held[headIndex].count
            headIndex += 1
        } else {
            held.removeAll(keepingCapacity: true)
            headIndex = 0
        }
    }

    /// The packet that the claim at `position` got. O(log runs).
    @inlinable @inline(__always)
    public func packet(of position: Int) -> Int64 {
        var low = 0
        var high = runs.count
        while high - low > 1 {
            let middle = (low + high) >> 1
            if runs[middle].firstClaim <= position { low = middle } else { high = middle }
        }
        return runs[low].firstPacket + Int64(position - runs[low].firstClaim)
    }

    /// When the claim at `position` was granted. O(log milliseconds).
    @inlinable @inline(__always)
    public func timeMs(of position: Int) -> UnixMs { times.time(of: position) }

    public var claimCount: Int { users.count }

    public func user(of position: Int) -> UserID { users[position] }
}

// MARK: Limits above 1

extension RainSlice {
    @usableFromInline
    func claim(of user: UserID, from latest: Int, requestHash: UInt64) -> Int? {
        repeats.find(requestHash, from: latest)
    }

    @usableFromInline
    func claimCount(_ latest: Int) -> UInt32 { repeats.count(at: latest) }

    @usableFromInline
    mutating func applyRepeated(_ user: UserID, hash: UInt64, requestHash: UInt64) {
        let position = users.count
        if !repeats.isActive { repeats.activate(at: position) }
        let latest = index.find(hash) { users[$0] == user }
        repeats.append(previous: latest, requestHash: requestHash)
        if let latest {
            index.update(hash, from: latest, to: position)
        } else {
            index.insert(hash, position: position)
        }
    }

    /// The positions of a user's claims, oldest first.
    public func claims(of user: UserID) -> [Int] {
        let latest = index.find(hash(user)) { users[$0] == user }
        guard var position = latest else { return [] }
        var found = [position]
        while let earlier = repeats.previous(of: position) {
            found.append(earlier)
            position = earlier
        }
        return found.reversed()
    }

    /// The hash of the request id of the claim at `position`; 0 if the claim had none.
    public func requestHash(of position: Int) -> UInt64 { repeats.requestHash(of: position) }
}

// MARK: Control and transfers

extension RainSlice {
    /// Applies a newer control. An older or equal version changes nothing.
    public mutating func apply(_ control: PoolControl) {
        guard control.version > self.control.version else { return }
        self.control = control
    }

    /// Adds an allotment from the treasury. A duplicate transfer changes nothing.
    ///
    /// Packets allotted to a quarantined slice are quarantined at once. That can happen if a crash
    /// comes between the slice's opening and its first allotment.
    /// - Parameter amountFen: the packets' total amount; used only if the slice is quarantined.
    public mutating func credit(_ transfer: UnitTransfer, amountFen: Fen) {
        guard transfer.number == creditedNumber + 1 else {
            precondition(transfer.number <= creditedNumber, "a lease is missing")
            return
        }
        precondition(!isSealed)
        creditedNumber = transfer.number
        lastCredit = transfer.units
        if isQuarantined {
            totals.credited += transfer.units
            totals.quarantined += transfer.units
            totals.quarantinedFen += amountFen
            for range in transfer.ranges where range.count > 0 { held.append(range) }
            if headLeft == 0 { takeNextRange() }
            return
        }
        isUntouched = false
        for range in transfer.ranges where range.count > 0 {
            held.append(range)
            totals.held += range.count
            totals.credited += range.count
        }
        cutLowMark(transfer.units)
        if headLeft == 0 { takeNextRange() }
    }

    /// Splits the held ranges at the allotment's low mark. The slice asks for more when a range
    /// ends, so the hot path needs no extra comparison.
    private mutating func cutLowMark(_ units: Int64) {
        var left = Self.lowMark(units)
        guard left >= Self.leastMark else { return }
        for index in held.indices.reversed() {
            guard held[index].count > left else {
                left -= held[index].count
                if left == 0 { return }
                continue
            }
            let range = held[index]
            held[index].count -= left
            held.insert(
                UnitRange(start: range.start + held[index].count, count: left), at: index + 1)
            return
        }
    }

    /// How many packets of an allotment are left when the slice asks for more. They last for a few
    /// milliseconds of grabs.
    static func lowMark(_ units: Int64) -> Int64 { units / 32 }

    /// Below this low mark the slice does not ask ahead, and later grabs wait for more packets.
    private static let leastMark: Int64 = 8

    /// True if the slice has reached the low mark of its last allotment and should ask for more.
    public var isLow: Bool {
        let mark = Self.lowMark(lastCredit)
        return mark >= Self.leastMark && totals.held <= mark
    }

    /// The held packets, or the quarantined packets of a quarantined slice, as ranges in order.
    public var heldRanges: [UnitRange] {
        var ranges: [UnitRange] = []
        if headLeft > 0 { ranges.append(UnitRange(start: nextPacket, count: headLeft)) }
        for range in held[headIndex...] {
            if let last = ranges.last, last.start + last.count == range.start {
                ranges[ranges.count - 1].count += range.count
            } else {
                ranges.append(range)
            }
        }
        return ranges
    }

    /// The transfer that returns all held packets and seals the slice.
    ///
    /// - Precondition: no earlier return is unacknowledged.
    public var finalReturn: UnitTransfer {
        precondition(isReturnTaken)
        return giving(isQuarantined ? [] : heldRanges, final: true)
    }

    /// The transfer that returns all held packets without sealing the slice; nil if there is
    /// nothing to return or an earlier return is unacknowledged.
    public var partialReturn: UnitTransfer? {
        guard totals.held > 0, isReturnTaken, !isSealed, !isQuarantined else { return nil }
        return giving(heldRanges, final: false)
    }

    private func giving(_ ranges: [UnitRange], final: Bool) -> UnitTransfer {
        UnitTransfer(
            pool: pool, slice: slice, number: returnedNumber + 1, final: final, ranges: ranges)
    }

    /// True if a journaled return is consistent with the slice's state.
    public func follows(_ transfer: UnitTransfer) -> Bool {
        !isSealed && transfer.number == returnedNumber + 1 && returnedNumber < .max
            && transfer.ranges == (isQuarantined ? [] : heldRanges)
            && (transfer.final || totals.held > 0)
    }

    /// Applies a return of all held packets. A duplicate transfer changes nothing.
    ///
    /// - Parameter header: the header of the return's entry.
    public mutating func giveBack(_ transfer: UnitTransfer, _ header: EntryHeader) {
        guard transfer.number == returnedNumber + 1 else {
            precondition(transfer.number <= returnedNumber, "a return is missing")
            return
        }
        returnedNumber = transfer.number
        isSealed = transfer.final
        if isSealed {
            sealedAt = header.sequence
            sealedMs = header.timeMs
        }
        lastReturn = transfer
        isReturnTaken = false
        guard !isQuarantined else { return }
        precondition(transfer.ranges == heldRanges)
        totals.returned += totals.held
        totals.held = 0
        headLeft = 0
        held = []
        headIndex = 0
    }

    /// True if the slice may make its final return: it is unsealed and no return is unacknowledged.
    public var canSeal: Bool { !isSealed && isReturnTaken }

    /// The return to resend because the home has not acknowledged it; nil if there is none.
    public var unacknowledgedReturn: UnitTransfer? { isReturnTaken ? nil : lastReturn }

    /// Records the home's acknowledgement of a return. This is not journaled, so the return is
    /// resent after a restart.
    public mutating func acknowledgeReturn(_ number: UInt32) {
        if number == returnedNumber { isReturnTaken = true }
    }

    /// Forgets the last return, which will never need to be resent.
    mutating func forgetReturn() {
        lastReturn = nil
        isReturnTaken = true
    }

    /// Records a recall round. The caller has already returned the slice's packets.
    ///
    /// - Returns: true if the slice is empty and has received nothing since it replied to the round
    ///   `after`.
    public mutating func sweep(_ round: UInt64, after: UInt64) -> Bool {
        let isEmpty = totals.held == 0 && isUntouched
        if sweptRound == round {
            wasQuiet = wasQuiet && isEmpty
        } else {
            wasQuiet = isEmpty && sweptRound == after && after != 0
            sweptRound = round
            isUntouched = totals.held == 0
        }
        return wasQuiet
    }

    /// True if `packet` is the packet that the slice would grant next.
    public func accepts(packet: Int64) -> Bool {
        headLeft > 0 && packet == nextPacket && !isSealed && !isQuarantined
    }

    /// Stops granting until an operator releases the slice, since the claims lost in a crash are
    /// unknown.
    ///
    /// - Parameter amountFen: the total amount of `heldRanges`.
    public mutating func quarantine(amountFen: Fen) {
        guard !isQuarantined else { return }
        isQuarantined = true
        quarantines += 1
        totals.quarantined += totals.held
        totals.quarantinedFen += amountFen
        totals.held = 0
    }

    /// True if an operator's decision applies to the slice. A sealed slice cannot be released.
    public func canResolve(_ resolution: Resolution) -> Bool {
        switch resolution {
        case .release: isQuarantined && !isSealed
        case .retire: totals.quarantined > 0
        }
    }

    /// Releases the quarantined packets for granting, or retires them from the pool. O(1).
    ///
    /// - Precondition: `canResolve`.
    public mutating func resolve(_ resolution: Resolution) {
        precondition(canResolve(resolution))
        switch resolution {
        case .release:
            isQuarantined = false
            isUntouched = isUntouched && totals.quarantined == 0
            totals.held = totals.quarantined
        case .retire:
            totals.retired += totals.quarantined
            totals.retiredFen += totals.quarantinedFen
            held = []
            headIndex = 0
            headLeft = 0
        }
        totals.quarantined = 0
        totals.quarantinedFen = 0
    }

    public var standing: SliceStanding {
        SliceStanding(quarantines: quarantines, isLost: isQuarantined, isArchived: isArchived)
    }

    public var books: SliceTotals { totals }

    mutating func restore(openedAt: UInt64, sealedAt: UInt64, sealedMs: UnixMs) {
        self.openedAt = openedAt
        self.sealedAt = sealedAt
        self.sealedMs = sealedMs
    }

    mutating func restore(
        books: SliceTotals, credited: UInt32, returned: UInt32, sealed: Bool, quarantined: Bool,
        quarantines: UInt32, held ranges: [UnitRange], returnedRanges: [UnitRange]
    ) {
        self.quarantines = quarantines
        totals = books
        creditedNumber = credited
        returnedNumber = returned
        isSealed = sealed
        isQuarantined = quarantined
        if returned > 0, !isArchived {
            lastReturn = UnitTransfer(
                pool: pool, slice: slice, number: returned, final: sealed, ranges: returnedRanges)
            isReturnTaken = false
        }
        held = ranges
        headIndex = 0
        headLeft = 0
        takeNextRange()
    }

    /// True if every credited packet is accounted for.
    public var isBalanced: Bool {
        totals.credited
            == totals.held + totals.granted + totals.returned + totals.quarantined
            + totals.retired
            && (isArchived ? users.count == 0 : totals.granted == Int64(users.count))
    }

    /// The bytes that the slice's tables have allocated.
    public var heldBytes: Int {
        users.heldBytes + index.heldBytes + times.heldBytes
            + repeats.heldBytes
    }
}
