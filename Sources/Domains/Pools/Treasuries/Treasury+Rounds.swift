import EdgeTypes

/// Asks for units, the allotments that serve them, and the recall rounds in which slices return the
/// units that they hold.
///
/// None of this state is journaled: slices repeat their asks until they get a reply.
///
/// A part is sold out after two consecutive rounds with no activity between them: every slice was
/// empty when it replied to the first, no slice received units before it replied to the second, and
/// no allotment was in flight when the second began. At that moment the only units left were those
/// in the treasury. (This is the double counting of Mattern, "Algorithms for distributed
/// termination detection", 1987.)
extension Treasury {
    public struct Round: Sendable {
        public let id: UInt64
        public let after: UInt64
        /// The number of slices that have not replied yet.
        var missing: Int
        /// True if every slice that has replied was empty since the previous round.
        var isQuiet = true
        /// True if every slice that has replied also reported that it has no quarantined units.
        var isFinal = true
        /// True if units were in flight when the round began, or have moved since.
        var hasMoved: Bool
        /// True if this round immediately follows one that returned no units, to confirm it.
        let isConfirming: Bool
        let beganNs: UInt64
        public var sentNs: UInt64
    }

    /// The minimum interval between the rounds of a part. A confirming round is exempt.
    public static let roundNs: UInt64 = 100_000_000
    /// The smallest allotment that is worth sending before any request waits.
    private static let leastBlock: Int64 = 8

    // MARK: Asking

    /// Records a slice's ask for units.
    ///
    /// - Returns: an immediate allotment if no request waits at the slice yet and the part can
    ///   afford one; otherwise nil.
    public mutating func note(_ asked: UnitsAsked) -> UnitTransfer? {
        guard !isClosed, !control.seals, has(asked.slice) else { return nil }
        let slice = asked.slice
        // If the allotment numbers differ, an allotment is already in flight.
        guard self[slice].allotmentNumber == asked.after, !self[slice].isFinal else { return nil }
        let part = part(of: asked.slice)
        guard asked.wanted > 0 else {
            let block = parts[part].unallotted.count / Int64(parts[part].holders.count)
            guard block >= Self.leastBlock, allots, !isAsked(part) else { return nil }
            return allotment(
                asked.slice, parts[part].unallotted.front(block, most: Limits.rangesPerSlice))
        }
        if asked.isEarly, self[slice].isAsking, !self[slice].isEarly { return nil }
        self[slice].isEarly = asked.isEarly
        self[slice].wanted = asked.wanted
        self[slice].least = max(1, asked.least)
        if !self[slice].isAsking {
            self[slice].isAsking = true
            parts[part].asks.append(asked.slice)
        }
        return nil
    }

    /// Whether slices wait for units of a part.
    public func isAsked(_ part: Int) -> Bool {
        parts[part].asks[parts[part].firstAsk...].contains { self[$0].isAsking }
    }

    /// The total that a part's waiting slices want, and the smallest amount that would help one of
    /// them. Returns nil if no slice waits.
    func demand(of part: Int) -> (wanted: Int64, least: Int64)? {
        let waiting = parts[part].asks[parts[part].firstAsk...].filter { self[$0].isAsking }
        guard let least = waiting.map({ self[$0].least }).min() else { return nil }
        let wanted = waiting.reduce(Int64(0)) { sum, slice in
            min(Limits.unitsPerPool, sum + min(Limits.unitsPerPool, self[slice].wanted))
        }
        return (wanted, least)
    }

    /// The total number of units that a withdrawal and the waiting slices of all parts want.
    public var wanted: Int64 {
        parts.indices.reduce(unitsToWithdraw) { $0 + (demand(of: $1)?.wanted ?? 0) }
    }

    /// Returns an allotment for the earliest asking slice whose minimum the part can cover. The
    /// slice gets what its waiting requests want or an even share of what is left, whichever is
    /// more. An early ask is served only while there is no other.
    public mutating func nextAllotment(_ part: Int) -> UnitTransfer? {
        skipServed(part)
        let count = parts[part].unallotted.count
        guard count > 0, !isClosed, allots else { return nil }
        var place = parts[part].firstAsk
        let isUrgent = parts[part].asks[place...].contains {
            self[$0].isAsking && !self[$0].isEarly
        }
        while place < parts[part].asks.count {
            let slice = parts[part].asks[place]
            place += 1
            let link = self[slice]
            guard link.isAsking, link.least <= count, !(link.isEarly && isUrgent) else { continue }
            // During a draw, spare units would raise the chances of this slice's entrants.
            let evenShare = keepsUnitsForDraws ? 0 : count / Int64(parts[part].holders.count)
            let block = max(link.wanted, evenShare)
            return allotment(
                slice,
                parts[part].unallotted.front(min(count, block), most: Limits.rangesPerSlice))
        }
        return nil
    }

    private mutating func skipServed(_ part: Int) {
        var first = parts[part].firstAsk
        while first < parts[part].asks.count, !self[parts[part].asks[first]].isAsking {
            first += 1
        }
        if first == parts[part].asks.count || first > 1_024 {
            parts[part].asks.removeFirst(first)
            first = 0
        }
        parts[part].firstAsk = first
    }

    /// Drops the asks that need more units than the part's certificate says are left.
    ///
    /// - Returns: the slices whose asks were dropped.
    public mutating func dropHopeless(_ soldOut: SoldOut) -> [UInt32] {
        let part = Int(soldOut.part)
        guard soldOut.stands else { return [] }
        return dropAsks(part) { $0.least > soldOut.left }
    }

    @discardableResult
    private mutating func dropAsks(_ part: Int, where isDropped: (Link) -> Bool) -> [UInt32] {
        var dropped: [UInt32] = []
        for slice in parts[part].asks[parts[part].firstAsk...]
        where self[slice].isAsking && isDropped(self[slice]) {
            self[slice].isAsking = false
            dropped.append(slice)
        }
        // A dropped slice that asks again joins the end of the queue.
        parts[part].asks = parts[part].asks[parts[part].firstAsk...].filter {
            self[$0].isAsking
        }
        parts[part].firstAsk = 0
        return dropped
    }

    // MARK: Rounds

    /// The earliest time for a part's next round, or nil if none is needed or one is in progress.
    public func roundDueNs(_ part: Int) -> UInt64? {
        guard parts[part].round == nil, isWanted(part) else { return nil }
        // A round for the home's recall starts at once, because the home limits its own rate.
        let isUrgent = parts[part].mayConfirm || uplink.recall?.stage == .waiting
        return isUrgent || parts[part].beganNs == 0 ? 0 : parts[part].beganNs &+ Self.roundNs
    }

    /// Begins a recall round.
    ///
    /// - Parameter id: a nonzero number that has never been used before.
    public mutating func beginRound(_ part: Int, id: UInt64, nowNs: UInt64) -> Recall {
        precondition(parts[part].round == nil && id != 0)
        let after = parts[part].lastRound
        parts[part].round = Round(
            id: id, after: after, missing: parts[part].holders.count,
            hasMoved: parts[part].inFlight > 0, isConfirming: parts[part].mayConfirm,
            beganNs: nowNs, sentNs: nowNs)
        if !parts[part].mayConfirm { parts[part].beganNs = max(1, nowNs) }
        parts[part].mayConfirm = false
        if uplink.recall?.stage == .waiting { uplink.recall?.stage = .sweeping }
        return Recall(pool: pool, part: UInt16(part), round: id, after: after)
    }

    /// Returns the recall of the round in progress for resending, or nil if it is not to be resent.
    public mutating func roundAgain(_ part: Int, nowNs: UInt64) -> Recall? {
        guard let round = parts[part].round else { return nil }
        parts[part].round?.sentNs = nowNs
        guard !isAhead(part) else { return nil }
        return Recall(pool: pool, part: UInt16(part), round: round.id, after: round.after)
    }

    /// When the recall of the round in progress was last sent, or nil if no round is in progress.
    public func roundSentNs(_ part: Int) -> UInt64? { parts[part].round?.sentNs }

    /// The state of a round after a reply.
    public enum RoundResult: Sendable {
        case goesOn
        /// All slices have replied, but the round does not prove that they were all empty.
        case over
        /// At one moment during the round, only the `left` units in the treasury remained.
        case soldOut(left: Int64)
    }

    /// Records the replies of one core's slices to a recall. Duplicates and replies to other rounds
    /// are ignored.
    public mutating func take(_ sweep: Sweep) -> RoundResult {
        let part = Int(sweep.part)
        guard part < parts.count, var round = parts[part].round, round.id == sweep.round else {
            return .goesOn
        }
        for swept in sweep.slices where parts[part].holders.contains(swept.slice) {
            let slice = swept.slice
            guard self[slice].sweptRound != round.id,
                self[slice].returnNumber == swept.returnNumber
            else { continue }
            self[slice].sweptRound = round.id
            round.missing -= 1
            round.isQuiet = round.isQuiet && swept.isQuiet
            round.isFinal = round.isFinal && swept.isFinal
        }
        guard round.missing == 0 else {
            parts[part].round = round
            return .goesOn
        }
        parts[part].round = nil
        parts[part].lastRound = round.id
        if uplink.recall?.stage == .sweeping { uplink.recall?.stage = .swept }
        if round.isQuiet, !round.hasMoved, round.after != 0 {
            noteEmpty(part, atNs: round.beganNs)
            parts[part].isFinal = round.isFinal
            return .soldOut(left: parts[part].unallotted.count)
        }
        parts[part].empty = nil
        uplink.isUntouched = false
        // A pool's only slice asks just to get a certificate, with no request waiting. Its ask can
        // be dropped, because it will ask again.
        if links.count == 1, round.isConfirming {
            links[0].isAsking = false
        }
        // Otherwise each early ask would take the last units from the slice before it, round by round.
        if round.hasMoved, parts[part].asks.contains(where: { self[$0].isEarly }) {
            let left = parts[part].unallotted.count
            dropAsks(part) { $0.isEarly && $0.least > left }
        }
        // A confirming round that failed is not immediately followed by another.
        parts[part].mayConfirm = !round.hasMoved && !round.isConfirming
        return .over
    }

    /// Builds the part's next certificate.
    public func nextSoldOut(
        _ part: Int, epoch: UInt32, left: Int64
    ) -> SoldOut {
        SoldOut(
            part: UInt16(part), epoch: epoch, generation: parts[part].soldOut.generation + 1,
            left: left, isFinal: isFinal(left: left))
    }

    /// Returns the part's current certificate, reissued under the home's new epoch.
    public func soldOutAnew(_ part: Int, epoch: UInt32) -> SoldOut {
        var soldOut = parts[part].soldOut
        soldOut.epoch = epoch
        soldOut.generation += 1
        return soldOut
    }

    /// True if a new certificate would add information to the part's current one.
    public func isNews(_ part: Int, left: Int64) -> Bool {
        let standing = parts[part].soldOut
        return !standing.stands || standing.left != left
            || isFinal(left: left) && !standing.isFinal
    }

    private func isFinal(left: Int64) -> Bool {
        left == 0 && holding.allSatisfy { parts[$0].empty != nil && parts[$0].isFinal }
    }

    /// Records that a part's certificate has just been broadcast.
    public mutating func tell(_ part: Int, nowNs: UInt64) { parts[part].toldNs = max(1, nowNs) }

    /// True if a part's certificate, or its withdrawal, may be broadcast again. Broadcasts are
    /// repeated at most once every `roundNs`.
    public func mayTell(_ part: Int, nowNs: UInt64) -> Bool {
        !isClosed && parts[part].soldOut.generation > 0
            && (parts[part].toldNs == 0 || nowNs &- parts[part].toldNs >= Self.roundNs)
    }

    /// Resets asks and rounds when this core stops serving the treasury's shard. If the shard comes
    /// back, slices ask again, and the findings of earlier rounds are out of date.
    public mutating func rest() {
        stopServing()
        uplink = Uplink(creditNumber: uplink.creditNumber, lastReturn: uplink.lastReturn)
        for part in parts.indices {
            parts[part].lastRound = 0
            parts[part].mayConfirm = false
            parts[part].empty = nil
            parts[part].isSought = false
        }
    }

    /// Drops all asks and rounds, for example because a closing pool makes no more allotments.
    mutating func stopServing() {
        for part in parts.indices {
            parts[part].asks = []
            parts[part].firstAsk = 0
            parts[part].round = nil
            parts[part].isLow = false
            parts[part].takers = []
        }
        for slice in links.indices { links[slice].isAsking = false }
        unitsToWithdraw = 0
        uplink.recall = nil
    }
}
