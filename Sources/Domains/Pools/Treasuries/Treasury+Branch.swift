import EdgeCluster
import EdgeMemory
import EdgeTypes

/// The treasury of a region, in that region. It serves its slices as the home's does its own, and needs
/// nobody else for that: a region that is cut off grants its share to the last unit.
///
/// To the home it is one slice: it is opened, controlled, leased units and called back by the same
/// frames. It answers for all of its slices, and so only once they have answered. Certificates and what
/// operators do are the home's alone.
extension Treasury {
    /// What is between a branch and the home.
    public struct Uplink: Sendable {
        /// The last lease that it has taken, and its last return.
        public internal(set) var creditNumber: UInt32 = 0
        var lastReturn: UnitTransfer?
        // Not journaled.
        var isReturnTaken = false
        /// The home has sent something that is not confirmed.
        var owesConfirmation = false
        /// What it has asked for since its last transfer with the home.
        var asked: (least: Int64, atNs: UInt64)?
        var recall: Recalled?
        /// The home's round that it has answered last, and how.
        var answered: (round: UInt64, isQuiet: Bool)?
        /// The region had no unit at that answer, and none was seen since.
        var isUntouched = false
        var deniedGeneration: UInt32?

        var returnNumber: UInt32 { lastReturn?.number ?? 0 }
    }

    /// A round of the home that waits for one of the branch.
    struct Recalled: Sendable {
        enum Stage { case waiting, sweeping, swept }

        let recall: Recall
        var wanted: Int64
        /// Only a round that begins after the home's tells of the moment at which that began.
        var stage = Stage.waiting
    }

    public var isBranch: Bool { Holder.isBranch(seat) }

    /// The part of the region that it lies in.
    public var ownPart: Int { part(of: seat) }

    // MARK: What is journaled

    /// Whether an entry follows from what is here. Whether its ranges are the pool's is the caller's to check.
    public func canApply(_ entry: BranchEntry) -> Bool {
        guard isBranch, !isClosed else { return false }
        switch entry {
        case .opened: return false
        case .controlled(let next): return next.version > control.version
        case .credited(let allotment):
            return allotment.slice == seat && allotment.number == uplink.creditNumber + 1
                && allotment.units <= Limits.unitsPerPool - funded
        case .returned(let transfer):
            if transfer.final { return canClose && transfer == givingAll }
            return transfer == giving(transfer.ranges, final: false)
                && parts[ownPart].unallotted.follows(transfer.ranges)
        case .leased(let allotment): return canApplyAllotment(allotment)
        case .tookBack(let transfer): return canApplyReturn(transfer)
        }
    }

    /// - Precondition: `canApply`.
    public mutating func apply(_ entry: BranchEntry) {
        precondition(canApply(entry))
        let part = ownPart
        switch entry {
        case .opened: preconditionFailure("it is open")
        case .controlled(let next): follow(next)
        case .credited(let allotment):
            uplink.creditNumber = allotment.number
            uplink.asked = nil
            credit(allotment)
        case .returned(let transfer):
            uplink.lastReturn = transfer
            uplink.isReturnTaken = false
            uplink.asked = nil
            let ranges = transfer.final ? Array(parts[part].unallotted.all) : transfer.ranges
            let isTaken = parts[part].unallotted.take(ranges)
            precondition(isTaken, "a return exceeds the treasury")
            if transfer.final { applyClosed() } else { funded -= transfer.units }
        case .leased(let allotment): applyAllotment(allotment)
        case .tookBack(let transfer): applyReturn(transfer)
        }
    }

    /// Counts a lease, whatever its number: `apply` does, and a built-in bug (see `Mutant`).
    public mutating func credit(_ allotment: UnitTransfer) {
        let part = ownPart
        funded += allotment.units
        parts[part].isLow = false
        for range in allotment.ranges { parts[part].unallotted.put(range) }
        stir(part)
    }

    // MARK: Confirming

    /// The home has sent an opening or a control.
    public mutating func oweConfirmation() { uplink.owesConfirmation = true }

    /// What tells the home that all it has sent holds in the region; nothing where it was told already.
    /// For when the slices have confirmed: `isSettled`.
    public mutating func confirmations() -> [ShardMessage] {
        guard uplink.owesConfirmation else { return [] }
        uplink.owesConfirmation = false
        return [
            .opened(pool, slice: seat), .controlled(pool, slice: seat, version: control.version),
        ]
    }

    // MARK: Asking

    /// What to ask of the home for those who wait, beyond what is here.
    ///
    /// - Returns: nil where nobody waits, or no more than that was asked less than `againNs` ago.
    public mutating func nextAsk(nowNs: UInt64, againNs: UInt64) -> UnitsAsked? {
        let asked = uplink.asked.flatMap { nowNs &- $0.atNs < againNs ? $0.least : nil } ?? .max
        guard asked > 1, let demand = demand(of: ownPart) else { return nil }
        let units = UnitsAsked(
            pool: pool, slice: seat, after: uplink.creditNumber,
            wanted: max(1, demand.wanted - unallotted), least: max(1, demand.least - unallotted))
        guard units.least < asked else { return nil }
        uplink.asked = (units.least, nowNs)
        return units
    }

    /// The home has certified what is left: who wants more than that hears so where he waits.
    public mutating func hear(_ soldOut: SoldOut) {
        _ = dropHopeless(soldOut)
        uplink.asked = nil
    }

    /// Whether a branch has units that a certificate does not know of.
    public func contradicts(_ soldOut: SoldOut) -> Bool {
        isBranch && soldOut.stands && !control.closing && unallotted > 0
    }

    /// - Returns: whether it contradicts a certificate, and did not when it was asked last.
    public mutating func deny(_ soldOut: SoldOut) -> Bool {
        let before = uplink.deniedGeneration
        uplink.deniedGeneration = contradicts(soldOut) ? soldOut.generation : nil
        return uplink.deniedGeneration != nil && uplink.deniedGeneration != before
    }

    // MARK: Being called back

    /// Takes a round of the home: one among the slices is due.
    ///
    /// - Parameter wanted: 0 where nobody waits yet.
    /// - Returns: the answer, where it was given before or nothing can be spared.
    public mutating func take(_ recall: Recall, wanted: Int64) -> Sweep? {
        guard !control.closing else { return nil }
        guard uplink.recall?.recall.round != recall.round else {
            uplink.recall?.wanted = wanted
            return nil
        }
        if let answered = uplink.answered, answered.round == recall.round {
            return sweep(recall.round, isQuiet: answered.isQuiet && uplink.isUntouched)
        }
        guard wanted > 0 || maySpare else {
            uplink.recall = nil
            uplink.answered = (recall.round, false)
            uplink.isUntouched = false
            return sweep(recall.round, isQuiet: false)
        }
        uplink.recall = Recalled(recall: recall, wanted: wanted)
        return nil
    }

    /// Whether the slices have answered for the sake of the home's round.
    public var isSwept: Bool { uplink.recall?.stage == .swept }

    /// What the home's round gets: what is wanted in all, or half, whatever is more; where nobody waits,
    /// the surplus. nil: there is nothing, or an earlier return is on its way.
    public var recalledReturn: UnitTransfer? {
        guard let recalled = uplink.recall, unallotted > 0, openReturn == nil else { return nil }
        let units = recalled.wanted > 0 ? max(recalled.wanted, unallotted / 2) : surplus
        guard units > 0 else { return nil }
        return giving(
            parts[ownPart].unallotted.front(units, most: Limits.rangesPerSlice), final: false)
    }

    /// Answers the home's round, once `recalledReturn` is made. As a slice, a region is quiet where it had
    /// no unit from its answer to the round before until this one came: all rounds among its slices since
    /// were quiet, and nothing has moved.
    public mutating func answerRecall() -> Sweep? {
        guard let recall = uplink.recall?.recall else { return nil }
        let isQuiet = uplink.isUntouched && uplink.answered?.round == recall.after
        uplink.recall = nil
        uplink.answered = (recall.round, isQuiet)
        uplink.isUntouched = unallotted == 0
        return sweep(recall.round, isQuiet: isQuiet)
    }

    private func sweep(_ round: UInt64, isQuiet: Bool) -> Sweep {
        let region = SweptSlice(
            slice: seat, returnNumber: uplink.returnNumber, isQuiet: isQuiet,
            isFinal: isQuiet && parts[ownPart].isFinal)
        return Sweep(pool: pool, part: UInt16(ownPart), round: round, slices: [region])
    }

    // MARK: Returning

    /// The last return, once all slices have made theirs and no other is on its way.
    public var finalReturn: UnitTransfer? { canClose && openReturn == nil ? givingAll : nil }

    /// The return that the home has not taken, as far as is known here: it is sent again.
    public var openReturn: UnitTransfer? { uplink.isReturnTaken ? nil : uplink.lastReturn }

    /// The home has taken a return. Not journaled: after a restart it is asked again.
    public mutating func acknowledgeReturn(_ number: UInt32) {
        if number == uplink.returnNumber { uplink.isReturnTaken = true }
    }

    /// Nobody is granted these any more, so it does not matter which they are: the ranges of thousands of
    /// slices would not fit in an entry.
    private var givingAll: UnitTransfer {
        let units = unallotted + returned
        return giving(units == 0 ? [] : [UnitRange(start: 0, count: units)], final: true)
    }

    private func giving(_ ranges: [UnitRange], final: Bool) -> UnitTransfer {
        UnitTransfer(
            pool: pool, slice: seat, number: uplink.returnNumber + 1, final: final, ranges: ranges)
    }
}
