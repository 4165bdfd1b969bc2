import EdgeCluster
import EdgeMemory
import EdgeTypes

/// A pool's home: what operators did to it, the units no slice holds, and what every slice was
/// sent and has confirmed.
///
/// What is journaled (`apply…`) and what is not are apart: confirmations are asked for again
/// after a restart, since every frame may come twice. Who asks for units, and the rounds that call
/// them back, are in `Treasury+Rounds.swift`. The treasury of another region is one of these, too:
/// `Treasury+Branch.swift`.
public struct Treasury: Sendable {
    public let definition: PoolDefinition
    public let pool: PoolKey
    /// The `Holder` whose shard it lies on: a branch, or 0 for the home.
    public let seat: UInt32
    public let createdMs: UnixMs
    public private(set) var control: PoolControl
    /// Units ever put in; of a branch, less what the home has called back.
    public internal(set) var funded: Int64
    /// Units that came back when the pool closed.
    public private(set) var returned: Int64 = 0
    public private(set) var isClosed = false
    /// Operators' request ids and what they asked for.
    public private(set) var operatorRequests: [OperatorRequest] = []
    /// Whom it leases to: slices and branches, ascending.
    public let holders: [UInt32]
    /// By slice; a branch has that of the slice beside it.
    var links: [Link]
    public internal(set) var parts: [Part]
    /// Of a branch.
    public internal(set) var uplink = Uplink()

    private let map: SliceMap
    // Counted, so that nobody looks through thousands of slices at each frame.
    private var unsettled: Int
    private var finals = 0

    /// What one slice was sent, and has confirmed.
    public struct Link: Sendable {
        public var allotmentNumber: UInt32 = 0
        public var returnNumber: UInt32 = 0
        public var leased: Int64 = 0
        /// It gave everything back and grants no more.
        public var isFinal = false
        // Not journaled.
        /// Sent and not confirmed, oldest first.
        public var inFlight: [UnitTransfer] = []
        public var hasOpened = false
        public var confirmedVersion: UInt32 = 0
        /// The last lease that an operator's command waits for.
        var awaited: UInt32 = 0
        /// Whether it waits for units, what those who wait there want, and the least of it that
        /// helps.
        var isAsking = false
        var wanted: Int64 = 0
        var least: Int64 = 0
        /// The last round that it answered.
        var sweptRound: UInt64 = 0
    }

    /// A region's share of a pool; all of it where the pool tells no regions apart.
    public struct Part: Sendable {
        /// Its slices, or the branch that has them; in a branch, nobody but of its own part.
        public let holders: PartSlices
        /// What no slice holds.
        public internal(set) var unallotted: UnitStore
        /// The last certificate.
        public internal(set) var soldOut: SoldOut
        // Not journaled.
        /// Leases that are not confirmed.
        var inFlight = 0
        /// Slices that ask, first come first; those before `firstAsk` were served.
        var asks: [UInt32] = []
        var firstAsk = 0
        var round: Round?
        /// The last round that all slices have answered.
        var lastRound: UInt64 = 0
        /// When the last round began; 0: none did.
        var beganNs: UInt64 = 0
        /// When everybody was told last what is left; 0: not by this process.
        public internal(set) var toldNs: UInt64 = 0
        /// Where it was found empty: nothing of its slices was out of play either.
        var isFinal = false
        /// The last round brought nothing and met nothing on its way: another may tell that
        /// nothing is left.
        var mayConfirm = false
        /// From when to when rounds have found that nothing is left but what the treasury has, by
        /// the home's clock; nil: nothing was found, or something has moved since.
        public internal(set) var empty: ClosedRange<UInt64>?
        /// Another part wants what the slices of this one may give back.
        var isSought = false
        /// It has said that it is running low, and nothing has come since.
        var isLow = false
        /// Parts that are running low, and get what this one can spare after its next round.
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
    }

    /// - Precondition: `has(holder)`.
    public internal(set) subscript(holder: UInt32) -> Link {
        _read { yield links[Int(Holder.slice(holder))] }
        _modify { yield &links[Int(Holder.slice(holder))] }
    }

    /// Whether it leases to that slice or branch. O(regions · log slices).
    public func has(_ holder: UInt32) -> Bool { parts.contains { $0.holders.contains(holder) } }

    /// The number of a holder's part. O(regions), and O(1) where slices lie with their region.
    public func part(of holder: UInt32) -> Int {
        let slice = Holder.slice(holder)
        if !definition.sliceRegions.isEmpty { return Int(definition.sliceRegions[Int(slice)]) }
        guard let part = parts.firstIndex(where: { $0.holders.contains(slice) }) else {
            preconditionFailure("a slice of no part")
        }
        return part
    }

    /// What no slice holds.
    public var unallotted: Int64 { parts.reduce(0) { $0 + $1.unallotted.count } }

    /// Whether every slice is open under the latest control and has what operators' commands
    /// leased it; or gave it all back for good.
    public var isSettled: Bool { isClosed || unsettled == 0 }

    /// Whether, beyond that, nothing is on its way.
    public var isConfirmed: Bool {
        isSettled && (isClosed || parts.allSatisfy { $0.inFlight == 0 }) && openReturn == nil
    }

    /// Whether a holder is to be sent the control. One that closes takes no more leases, and frames get lost:
    /// so it hears of that only once it has confirmed them all.
    public func owesControl(to holder: UInt32) -> Bool {
        let link = self[holder]
        return (link.hasOpened || control.version > 1) && link.confirmedVersion < control.version
            && (!control.closing || link.inFlight.isEmpty || link.isFinal)
    }

    public func request(_ hash: UInt64) -> OperatorRequest? {
        operatorRequests.first { $0.hash == hash }
    }

    public func state(nowMs: UnixMs) -> PoolState {
        if isClosed { return .closed }
        return control.state(nowMs: nowMs)
    }

    // MARK: What is journaled

    public mutating func apply(_ control: PoolControl, requestHash: UInt64, value: Int64) {
        precondition(control.version == self.control.version + 1)
        remember(requestHash, value)
        follow(control)
    }

    mutating func follow(_ control: PoolControl) {
        self.control = control
        if control.closing { stopServing() }
        recount()
    }

    public mutating func applyFunding(_ units: Int64, requestHash: UInt64) {
        funded += units
        // Units of stock are alike; packets are never added.
        for (part, share) in map.shares(of: units).enumerated() where share.count > 0 {
            parts[part].unallotted.put(share)
            parts[part].isLow = false
            parts[part].takers = []
            stir(part)
        }
        remember(requestHash, units)
    }

    /// What an operator has decided about quarantined units; a later value replaces an earlier one.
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

    /// A lease leaves the treasury: its ranges are cut off the front of what its part has.
    public mutating func applyAllotment(_ transfer: UnitTransfer) {
        let slice = transfer.slice
        precondition(transfer.number == self[slice].allotmentNumber + 1)
        let part = part(of: transfer.slice)
        let isTaken = parts[part].unallotted.take(transfer.ranges)
        precondition(isTaken, "a lease exceeds the treasury")
        stir(part)
        // Who asks for another lease has taken the one before; so has a branch that is sent one unasked.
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

    /// Whether a lease follows from what is here: the next number, and units to cover it.
    public func canApplyAllotment(_ transfer: UnitTransfer) -> Bool {
        guard has(transfer.slice),
            transfer.number == self[transfer.slice].allotmentNumber + 1
        else { return false }
        return parts[part(of: transfer.slice)].unallotted.follows(transfer.ranges)
    }

    /// Takes units back: those of the last return stay out, others can be leased again.
    ///
    /// - Returns: false where the transfer came before and nothing changed.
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

    /// Counts a return that came before: only a built-in bug does (see `Mutant`).
    public mutating func takeAgain(_ transfer: UnitTransfer) {
        if transfer.final {
            returned += transfer.units
        } else {
            let part = part(of: transfer.slice)
            for range in transfer.ranges { parts[part].unallotted.put(range) }
        }
    }

    /// Whether a return follows from what is here: the next number, and no more units than the
    /// slice was leased.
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

    /// Whether units may be put in: of stock, up to `Limits.unitsPerPool` in all.
    public func canApplyFunding(_ units: Int64) -> Bool {
        definition.kind == .stock && !control.closing && units >= 1
            && units <= Limits.unitsPerPool - funded
    }

    /// A certificate, or the end of one.
    public mutating func apply(_ soldOut: SoldOut) {
        precondition(canApply(soldOut))
        parts[Int(soldOut.part)].soldOut = soldOut
    }

    /// Whether a certificate is the next of its part.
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
        // Nothing is sent again: a slice's last return is its answer to every lease.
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

    // MARK: What is not

    /// Operators' commands wait for all leases that were made so far; of a branch for its first share: a region
    /// that is cut off holds no refill up.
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
        // A slice is ahead only if this shard has lost entries; it must still get the next control.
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

    // MARK: Leases that nobody asked for

    /// The first leases: most of each part, evenly. What is kept back serves the slices whose
    /// users are more than the average: as many as differ by chance, and a little more.
    ///
    /// A treasury keeps nothing of what is for other regions than its own: they have it where this one is
    /// cut off.
    public func firstAllotments() -> [UnitTransfer] {
        guard !control.closing else { return [] }
        let firstShares = map.shares(of: definition.units)
        return parts.enumerated().flatMap { number, part -> [UnitTransfer] in
            let units = part.unallotted.count
            let isHere = definition.sliceRegions.isEmpty || number == ownPart
            let kept = isHere ? Self.kept(units, slices: part.holders.count) : 0
            // A branch whose share was nothing is given something else first: that goes to who asks.
            guard units == firstShares[number].count, part.unallotted.all.count == 1,
                let first = part.unallotted.all.first?.start
            else {
                return []
            }
            let shares = SliceMap.split(
                UnitRange(start: first, count: units - kept), into: part.holders.count)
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

    /// Units of a part that are not leased at first.
    ///
    /// With users hashed to n slices, a slice's demand differs by √(units / n) either way, all
    /// slices' together by 0.4 · √(units · n) above the average. A slice on its own gets all.
    static func kept(_ units: Int64, slices: Int) -> Int64 {
        guard slices > 1 else { return 0 }
        return min(units / 2, units / 32 + root(units * Int64(slices)))
    }

    /// ⌊√value⌋, by Newton.
    private static func root(_ value: Int64) -> Int64 {
        guard value > 1 else { return value }
        var guess = Int64(1) << ((65 - Int64(value.leadingZeroBitCount)) / 2)
        while true {
            let next = (guess + value / guess) / 2
            if next >= guess { return guess }
            guess = next
        }
    }

    /// Leases of all that a pool with a single slice has: nobody else can want it.
    public func dueAllotments() -> [UnitTransfer] {
        guard !isClosed, !control.closing, links.count == 1, unallotted > 0 else { return [] }
        let all = parts[0].unallotted.front(unallotted, most: Limits.rangesPerSlice)
        return allotment(0, all).map { [$0] } ?? []
    }

    /// Leases of what lies at the home for regions with a branch, where nobody waits for it: their shares of a
    /// refill, and what was called back in vain. Each once its last lease is confirmed.
    public func branchAllotments() -> [UnitTransfer] {
        guard definition.hasBranches, !control.closing, !parts.indices.contains(where: isAsked),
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
    /// Where a pool under this control stands, as long as it is not closed for good.
    public func state(nowMs: UnixMs) -> PoolState {
        if closing || (terms.closesMs != 0 && nowMs >= terms.closesMs) { return .closing }
        if nowMs < terms.opensMs { return .scheduled }
        return paused ? .paused : .open
    }
}
