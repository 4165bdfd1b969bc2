import EdgeCluster
import EdgeMemory
import EdgeTypes

/// A pool's state on its home shard: the operators' changes, the units that no slice holds, and
/// what each slice has been sent and has confirmed.
///
/// Journaled state (the `apply…` methods) is kept apart from the rest. Confirmations need no
/// journal: every message may safely arrive twice, so they are requested again after a restart.
/// Asks and recall rounds are in `Treasury+Rounds.swift`. The same type serves as the treasury of
/// another region (a branch): see `Treasury+Branch.swift`.
public struct Treasury: Sendable {
    public let definition: PoolDefinition
    public let pool: PoolKey
    /// The `Holder` on whose shard this treasury is stored: a branch, or 0 for the home.
    public let seat: UInt32
    public let createdMs: UnixMs
    public private(set) var control: PoolControl
    /// The total of units ever added, less those that were withdrawn. For a branch, units that the
    /// home has recalled are deducted.
    public internal(set) var funded: Int64
    /// Units that came back when the pool closed.
    public private(set) var returned: Int64 = 0
    public private(set) var isClosed = false
    /// True from just before the pool closes until its `PoolTotals` are journaled.
    public internal(set) var owesTotals = false
    /// The units that it held when its log lost its end. It may have allotted them in that part.
    public internal(set) var doubtfulUnits: Int64 = 0
    /// Operators' request ids and what they asked for.
    public private(set) var operatorRequests: [OperatorRequest] = []
    /// Oldest first. `PoolTimeline` adds those that an earlier release has stored.
    public internal(set) var events: [PoolEvent] = []
    var shows = PausingShows()
    /// The request ids of the refills and withdrawals that have a `CorrectionStamp`.
    var corrections = CorrectionLog()
    /// The units that withdrawals have left pending. They are taken before any unit is allotted.
    public internal(set) var pendingUnits: Int64 = 0
    /// The slices and branches that this treasury allots units to, in ascending order.
    public let holders: [UInt32]
    /// One link per slice number. A branch uses the link of the slice whose shard it shares.
    var links: [Link]
    public internal(set) var parts: [Part]
    /// The state of the exchange with the home. Only a branch uses it.
    public internal(set) var uplink = Uplink()

    /// The units that the withdrawal in progress still lacks; 0 if there is none. Not journaled.
    var unitsToWithdraw: Int64 = 0
    /// By part; empty unless the pool has a draw that keeps every entry.
    var draws: [PartDraw] = []
    private let map: SliceMap
    // These counts avoid a scan of thousands of slices for every message.
    private var unsettled: Int
    private var finals = 0

    /// What the treasury has sent to one holder, and what the holder has confirmed.
    public struct Link: Sendable {
        public var allotmentNumber: UInt32 = 0
        public var returnNumber: UInt32 = 0
        public var leased: Int64 = 0
        /// True once the holder has returned all of its units and grants no more.
        public var isFinal = false
        // Not journaled.
        /// The allotments that were sent and are not confirmed yet, oldest first.
        public var inFlight: [UnitTransfer] = []
        public var hasOpened = false
        public var confirmedVersion: UInt32 = 0
        /// The number of the last allotment that an operator's command waits for.
        var awaited: UInt32 = 0
        /// True while the holder waits for units. `wanted` is the total that its waiting requests
        /// want, and `least` is the smallest amount that would help.
        var isAsking = false
        var wanted: Int64 = 0
        var least: Int64 = 0
        /// As in `UnitsAsked`.
        var isEarly = false
        /// The last round that the holder has replied to.
        var sweptRound: UInt64 = 0
    }

    /// One region's share of a pool, or the whole pool if it has no regions.
    public struct Part: Sendable {
        /// The part's slices, or the branch that serves them. In a branch's treasury, only the
        /// branch's own part has holders.
        public let holders: PartSlices
        /// The part's units that no slice holds.
        public internal(set) var unallotted: UnitStore
        /// The part's latest sold-out certificate.
        public internal(set) var soldOut: SoldOut
        // Not journaled.
        /// The number of unconfirmed allotments.
        var inFlight = 0
        /// The asking slices, in order of arrival. Those before `firstAsk` have been served.
        var asks: [UInt32] = []
        var firstAsk = 0
        var round: Round?
        /// The last round that all slices have replied to.
        var lastRound: UInt64 = 0
        /// When the last round other than a confirming one began, or 0 if none has.
        var beganNs: UInt64 = 0
        /// When the certificate was last broadcast, or 0 if this process has not broadcast it.
        public internal(set) var toldNs: UInt64 = 0
        /// True if the part's slices also had no quarantined units when it was found empty.
        var isFinal = false
        /// True if no units moved or were in flight during the last round, so that a second round
        /// may confirm that the slices are empty.
        var mayConfirm = false
        /// The interval, by the home's clock, in which rounds have shown that only the treasury
        /// held units. It is nil if no round has shown that, or if units have moved since.
        public internal(set) var empty: ClosedRange<UInt64>?
        /// True if another part wants the units that this part's slices may return.
        var isSought = false
        /// True if the part has reported that it is running low and has received no units since.
        var isLow = false
        /// The parts that are running low and get this part's spare units after its next round.
        var takers: [Int] = []

        public var branch: UInt32? { holders.first.flatMap { Holder.isBranch($0) ? $0 : nil } }
    }

    public struct OperatorRequest: Hashable, Sendable {
        public var hash: UInt64
        public var value: Int64

        public init(hash: UInt64, value: Int64) {
            self.hash = hash
            self.value = value
        }
    }

    public init(_ definition: PoolDefinition, pool: PoolKey, seat: UInt32 = 0, createdMs: UnixMs) {
        precondition(seat == 0 || definition.has(branch: seat))
        self.seat = seat
        self.definition = definition
        self.pool = pool
        self.createdMs = createdMs
        control = PoolControl(version: 1, terms: definition.initial)
        funded = seat == 0 ? definition.units : 0
        links = Array(repeating: Link(), count: Int(definition.slices))
        map = SliceMap(definition, pool: pool)
        let shares = map.shares(of: funded)
        let seats = map.seats(definition)
        parts = map.parts.enumerated().map { number, slices in
            var unallotted = UnitStore(isStock: definition.kind == .stock)
            unallotted.put(shares[number])
            let instead = PartSlices(seat == 0 ? [seats[number]] : [])
            return Part(
                holders: seats[number] == seat ? slices : instead, unallotted: unallotted,
                soldOut: SoldOut(part: UInt16(number), epoch: 0, generation: 0, left: -1))
        }
        holders = parts.flatMap(\.holders).sorted()
        unsettled = holders.count
        if definition.keepsEveryEntry { draws = parts.map { _ in PartDraw() } }
    }

    /// - Precondition: `has(holder)`.
    public internal(set) subscript(holder: UInt32) -> Link {
        _read { yield links[Int(Holder.slice(holder))] }
        _modify { yield &links[Int(Holder.slice(holder))] }
    }

    /// True if this treasury allots units to the slice or branch. O(regions · log slices).
    public func has(_ holder: UInt32) -> Bool { parts.contains { $0.holders.contains(holder) } }

    /// The index of a holder's part. O(regions), or O(1) if the definition lists each slice's
    /// region.
    public func part(of holder: UInt32) -> Int {
        let slice = Holder.slice(holder)
        if !definition.sliceRegions.isEmpty { return Int(definition.sliceRegions[Int(slice)]) }
        guard let part = parts.firstIndex(where: { $0.holders.contains(slice) }) else {
            preconditionFailure("a slice of no part")
        }
        return part
    }

    /// The number of units that no slice holds, in all parts.
    public var unallotted: Int64 { parts.reduce(0) { $0 + $1.unallotted.count } }

    /// True if every holder has confirmed its opening, the latest control and the allotments that
    /// operators' commands wait for, or if the pool is closed.
    public var isSettled: Bool { isClosed || unsettled == 0 }

    /// False while its units are for a pending withdrawal, and once its holders seal.
    var allots: Bool { !control.seals && !control.withholds }

    /// True if the treasury is settled and no allotment or return is in flight.
    public var isConfirmed: Bool {
        isSettled && (isClosed || parts.allSatisfy { $0.inFlight == 0 }) && openReturn == nil
    }

    /// True if the current control must be sent to the holder. A closing holder accepts no more
    /// allotments and messages can be lost, so a closing control is sent only after the holder has
    /// confirmed all of its allotments. So is one that withholds, or the units would be stranded.
    public func owesControl(to holder: UInt32) -> Bool {
        let link = self[holder]
        return (link.hasOpened || control.version > 1) && link.confirmedVersion < control.version
            && (!(control.seals || control.withholds) || link.inFlight.isEmpty || link.isFinal)
    }

    public func request(_ hash: UInt64) -> OperatorRequest? {
        if let value = corrections[hash] { return OperatorRequest(hash: hash, value: value) }
        return operatorRequests.first { $0.hash == hash }
    }

    public func state(nowMs: UnixMs) -> PoolState {
        if isClosed { return .closed }
        return control.state(nowMs: nowMs)
    }

    // MARK: Journaled state

    public mutating func apply(
        _ control: PoolControl, requestHash: UInt64, value: Int64, event: PoolEvent? = nil
    ) {
        precondition(control.version == self.control.version + 1)
        if let event { events.append(event) }
        if !control.paused { shows = PausingShows() }
        remember(requestHash, value)
        follow(control)
    }

    mutating func follow(_ control: PoolControl) {
        self.control = control
        if !control.takesWithdrawals { (pendingUnits, unitsToWithdraw) = (0, 0) }
        if control.seals { stopServing() }
        recount()
    }

    public mutating func applyFunding(
        _ units: Int64, requestHash: UInt64, stamp: CorrectionStamp? = nil
    ) {
        funded += units
        // Only stock can be refilled, and its units are interchangeable, so ranges may repeat.
        for (part, share) in map.shares(of: units).enumerated() where share.count > 0 {
            parts[part].unallotted.put(share)
            parts[part].isLow = false
            parts[part].takers = []
            stir(part)
        }
        guard let stamp, requestHash != 0 else { return remember(requestHash, units) }
        corrections.put(requestHash, value: units, stamp)
    }

    /// Records the progress of a RESOLVE or a WITHDRAW. A later value replaces an earlier one.
    public mutating func applyDecision(_ requestHash: UInt64, value: Int64) {
        if let known = operatorRequests.firstIndex(where: { $0.hash == requestHash }) {
            operatorRequests[known].value = value
        } else {
            remember(requestHash, value)
        }
    }

    private mutating func remember(_ hash: UInt64, _ value: Int64) {
        guard hash != 0 else { return }
        operatorRequests.append(OperatorRequest(hash: hash, value: value))
    }

    /// Applies an allotment by removing its ranges from the front of the part's unallotted units.
    public mutating func applyAllotment(_ transfer: UnitTransfer) {
        let slice = transfer.slice
        precondition(transfer.number == self[slice].allotmentNumber + 1)
        let part = part(of: transfer.slice)
        let isTaken = parts[part].unallotted.take(transfer.ranges)
        precondition(isTaken, "a lease exceeds the treasury")
        stir(part)
        // A holder that asks for another allotment has accepted the previous one. So has a branch
        // that is sent one without asking.
        let isAsked = links.count > 1
        if isAsked { parts[part].inFlight -= self[slice].inFlight.count }
        parts[part].inFlight += 1
        change(transfer.slice) { link in
            if isAsked { link.inFlight = [] }
            link.allotmentNumber = transfer.number
            link.leased += transfer.units
            link.inFlight.append(transfer)
            link.isAsking = false
        }
    }

    /// True if the allotment has the holder's next number and the part has the units to cover it.
    public func canApplyAllotment(_ transfer: UnitTransfer) -> Bool {
        guard has(transfer.slice),
            transfer.number == self[transfer.slice].allotmentNumber + 1
        else { return false }
        return parts[part(of: transfer.slice)].unallotted.follows(transfer.ranges)
    }

    /// Takes units back from a holder. The units of a final return are never allotted again; those
    /// of other returns can be.
    ///
    /// - Returns: false if the transfer is a duplicate, in which case nothing changes.
    @discardableResult
    public mutating func applyReturn(_ transfer: UnitTransfer) -> Bool {
        let slice = transfer.slice
        guard transfer.number == self[slice].returnNumber + 1 else {
            precondition(transfer.number <= self[slice].returnNumber, "a return is missing")
            return false
        }
        self[slice].returnNumber = transfer.number
        self[slice].leased -= transfer.units
        if transfer.final {
            if !self[slice].isFinal { finals += 1 }
            self[slice].isFinal = true
            returned += transfer.units
        } else {
            let part = part(of: transfer.slice)
            for range in transfer.ranges { parts[part].unallotted.put(range) }
            stir(part)
        }
        return true
    }

    /// True if the return has the holder's next number and no more units than it was allotted.
    public func canApplyReturn(_ transfer: UnitTransfer) -> Bool {
        guard has(transfer.slice) else { return false }
        let link = self[transfer.slice]
        guard !link.isFinal, transfer.number == link.returnNumber + 1 else { return false }
        var left = link.leased
        for range in transfer.ranges {
            guard range.start >= 0, range.count >= 0, range.count <= left else { return false }
            left -= range.count
        }
        return true
    }

    /// True if the units may be added. Only stock can be refilled, up to a total of
    /// `Limits.unitsPerPool`.
    public func canApplyFunding(_ units: Int64) -> Bool {
        definition.kind == .stock && !control.closing && units >= 1
            && units <= Limits.unitsPerPool - funded
    }

    /// Applies a sold-out certificate or its withdrawal.
    public mutating func apply(_ soldOut: SoldOut) {
        precondition(canApply(soldOut))
        parts[Int(soldOut.part)].soldOut = soldOut
    }

    /// True if the certificate is the next one for its part.
    public func canApply(_ soldOut: SoldOut) -> Bool {
        guard Int(soldOut.part) < parts.count, soldOut.left >= -1 else { return false }
        let last = parts[Int(soldOut.part)].soldOut
        return last.generation < .max && soldOut.generation == last.generation + 1
            && soldOut.epoch >= last.epoch
    }

    public var canClose: Bool { control.closing && !isClosed && finals == holders.count }

    public mutating func applyClosed() {
        precondition(canClose)
        isClosed = true
        // Nothing needs resending: a slice's final return acknowledges all of its allotments.
        for slice in links.indices { links[slice].inFlight = [] }
        for part in parts.indices { parts[part].inFlight = 0 }
    }

    // MARK: Restoring a snapshot

    mutating func restore(_ control: PoolControl) { self.control = control }

    mutating func restore(funded: Int64, returned: Int64, isClosed: Bool) {
        self.funded = funded
        self.returned = returned
        self.isClosed = isClosed
    }

    mutating func restore(_ soldOut: SoldOut, _ unallotted: [UnitRange], part: Int) {
        parts[part].soldOut = soldOut
        parts[part].unallotted = UnitStore(isStock: definition.kind == .stock)
        for range in unallotted { parts[part].unallotted.put(range) }
    }

    mutating func restore(_ request: OperatorRequest) { operatorRequests.append(request) }

    mutating func restore(_ links: [Link]) {
        precondition(links.count == self.links.count)
        self.links = links
        finals = links.count(where: \.isFinal)
        for (slice, link) in links.enumerated() {
            parts[part(of: UInt32(slice))].inFlight += link.inFlight.count
        }
        recount()
    }

    // MARK: State that is not journaled

    /// Makes operators' commands wait for all allotments made so far. For a branch they wait only
    /// for its first share, so that a region that is cut off does not block a refill.
    public mutating func awaitAllotments() {
        let shares = map.shares(of: definition.units)
        for holder in holders {
            let most: UInt32 =
                !Holder.isBranch(holder) ? .max : shares[part(of: holder)].count > 0 ? 1 : 0
            self[holder].awaited = min(self[holder].allotmentNumber, most)
        }
        recount()
    }

    public mutating func confirmOpened(_ slice: UInt32) {
        change(slice) { $0.hasOpened = true }
    }

    public mutating func confirm(_ slice: UInt32, version: UInt32) {
        // A slice can be ahead only if this shard lost entries. It must still get the next control.
        let version = min(version, control.version)
        change(slice) { $0.confirmedVersion = max($0.confirmedVersion, version) }
    }

    public mutating func confirm(_ slice: UInt32, allotment number: UInt32) {
        let before = self[slice].inFlight.count
        change(slice) { $0.inFlight.removeAll { $0.number <= number } }
        parts[part(of: slice)].inFlight -= before - self[slice].inFlight.count
    }

    private mutating func change(_ slice: UInt32, _ change: (inout Link) -> Void) {
        let wasSettled = isSettled(self[slice])
        change(&self[slice])
        if wasSettled != isSettled(self[slice]) { unsettled += wasSettled ? 1 : -1 }
    }

    private func isSettled(_ link: Link) -> Bool {
        link.hasOpened && link.confirmedVersion >= control.version
            && (link.inFlight.first.map { $0.number > link.awaited } ?? true)
    }

    private mutating func recount() { unsettled = holders.count { !isSettled(self[$0]) } }

    // MARK: Unsolicited allotments

    /// The initial allotments, which spread most of each part over its holders. The units
    /// kept back serve slices with above-average demand: they cover random variation plus a margin.
    ///
    /// A treasury keeps back nothing of other regions' shares, so that those regions have their
    /// units even if this one is cut off.
    public func firstAllotments() -> [UnitTransfer] {
        guard !control.closing else { return [] }
        let firstShares = map.shares(of: definition.units)
        return parts.enumerated().flatMap { number, part -> [UnitTransfer] in
            // These units follow the entrants, once a round is sealed.
            if definition.keepsEveryEntry, links.count > 1, part.branch == nil { return [] }
            let units = part.unallotted.count
            let isHere = definition.sliceRegions.isEmpty || number == ownPart
            // Each slice of a bounded draw needs its whole share before the first round.
            let keeps = isHere && definition.draw == nil
            let kept = keeps ? Self.kept(units, slices: part.holders.count) : 0
            // If a branch's share was empty, its first credit is not its initial share. Those units
            // are allotted only on demand.
            guard units == firstShares[number].count, part.unallotted.all.count == 1,
                let first = part.unallotted.all.first?.start
            else {
                return []
            }
            let shares = map.split(
                UnitRange(start: first, count: units - kept), among: part.holders)
            return zip(part.holders, shares).compactMap { slice, share in
                allotment(
                    slice,
                    [
                        UnitRange(
                            start: definition.kind == .stock ? 0 : share.start, count: share.count)
                    ])
            }
        }
    }

    /// The number of a part's units that are kept back from the initial allotments.
    ///
    /// With users hashed to n slices, one slice's demand varies by √(units / n) in either
    /// direction, and the demand above the average adds up to 0.4 · √(units · n) over all slices. A
    /// single slice gets all units.
    static func kept(_ units: Int64, slices: Int) -> Int64 {
        guard slices > 1 else { return 0 }
        return min(units / 2, units / 32 + root(units * Int64(slices)))
    }

    /// Computes ⌊√value⌋ by Newton's method.
    private static func root(_ value: Int64) -> Int64 {
        guard value > 1 else { return value }
        var guess = Int64(1) << ((65 - Int64(value.leadingZeroBitCount)) / 2)
        while true {
            let next = (guess + value / guess) / 2
            if next >= guess { return guess }
            guess = next
        }
    }

    /// Allots all unallotted units of a single-slice pool, since no other slice can need them.
    public func dueAllotments() -> [UnitTransfer] {
        guard !isClosed, allots, links.count == 1, unallotted > 0 else { return [] }
        let all = parts[0].unallotted.front(unallotted, most: Limits.rangesPerSlice)
        return allotment(0, all).map { [$0] } ?? []
    }

    /// Allots to each branch the units that the home holds for its region, provided that no holder
    /// is waiting. These are the region's share of a refill, and recalled units that were not
    /// needed. A branch gets an allotment only after it has confirmed the previous one.
    public func branchAllotments() -> [UnitTransfer] {
        guard definition.hasBranches, allots, !parts.indices.contains(where: isAsked),
            !parts.contains(where: \.soldOut.stands)
        else { return [] }
        return parts.compactMap { part in
            guard let branch = part.branch, part.inFlight == 0 else { return nil }
            return allotment(branch, part.unallotted.front(.max, most: Limits.rangesPerSlice))
        }
    }

    func allotment(_ slice: UInt32, _ ranges: [UnitRange]) -> UnitTransfer? {
        let transfer = UnitTransfer(
            pool: pool, slice: slice, number: self[slice].allotmentNumber + 1, final: false,
            ranges: ranges)
        return transfer.units > 0 ? transfer : nil
    }
}

extension PoolControl {
    /// True while a pause has stopped a draw's clock. Resuming moves the closing time.
    var suspendsClosing: Bool { drawClock.pausedAtMs != 0 && !closing }

    /// The state of a pool under this control, assuming that it has not finished closing.
    public func state(nowMs: UnixMs) -> PoolState {
        if closing || (terms.closesMs != 0 && nowMs >= terms.closesMs && !suspendsClosing) {
            return .closing
        }
        if nowMs < terms.opensMs { return .scheduled }
        return paused ? .paused : .open
    }
}
