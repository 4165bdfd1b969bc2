import EdgeCluster
import EdgeMemory
import EdgeTypes

/// Units go from region to region before anybody waits for them.
///
/// A region's *reserve* is what its treasury keeps back from its slices at first. One that has leased
/// half of that is running low, and says so at the home. One that has all of it, or more, calls its
/// units in, and gives half of them where that leaves it two reserves. Where the crowds are as the shares
/// foresaw, all run low together and nothing moves.
///
/// Only the moves are journaled. Where a word gets lost, users come to wait: `Treasury+Regions.swift`.
extension Treasury {
    /// Of the region that this treasury lies in, by all it was given and has not given away. O(regions).
    private var reserve: Int64 {
        let elsewhere = parts.reduce(Int64(0)) { sum, part in
            sum + (part.branch.map { self[$0].leased + part.unallotted.count } ?? 0)
        }
        return Self.kept(funded - elsewhere, slices: parts[ownPart].holders.count)
    }

    /// Whether the region that this treasury lies in calls its units in for one where nobody waits yet.
    var maySpare: Bool { reserve > 0 && parts[ownPart].unallotted.count >= reserve }

    /// What it gives once they are in.
    public var surplus: Int64 {
        let half = parts[ownPart].unallotted.count / 2
        return half >= 2 * reserve ? half : 0
    }

    /// Takes an ask that has been served as far as it can be.
    ///
    /// - Returns: whether the asker's region is running low; once, until units have come to it.
    public mutating func noteRunningLow(_ asked: UnitsAsked) -> Bool {
        guard definition.hasBranches, !control.closing else { return false }
        // Otherwise a lease is under way.
        if Holder.isBranch(asked.slice) {
            return asked.wanted == 0 && self[asked.slice].allotmentNumber == asked.after
        }
        let part = ownPart
        guard !parts[part].isLow, parts[part].unallotted.count < reserve / 2, !isAsked(part) else {
            return false
        }
        parts[part].isLow = true
        return true
    }

    /// What a branch that is running low says to the home.
    public var askAhead: UnitsAsked {
        UnitsAsked(pool: pool, slice: seat, after: uplink.creditNumber, wanted: 0, least: 0)
    }

    /// At the home: a part is running low.
    ///
    /// - Returns: the parts in which a round is due for its sake. A branch decides what it can spare.
    public mutating func seekSpare(for taker: Int) -> [Int] {
        guard !parts.contains(where: \.soldOut.stands) else { return [] }
        let givers = holding.filter { giver in
            giver != taker && !parts[giver].takers.contains(taker)
                && (parts[giver].branch != nil || giver == ownPart && maySpare)
        }
        for giver in givers { parts[giver].takers.append(taker) }
        return givers
    }

    /// At the home: a part can spare so many units, which lie here. Its takers get even shares.
    ///
    /// - Returns: the moves, to be applied in this order.
    public mutating func spare(_ units: Int64, of giver: Int) -> [UnitMove] {
        let takers = parts[giver].takers
        parts[giver].takers = []
        guard !takers.isEmpty, units >= takers.count, !isAsked(giver) else { return [] }
        var left = parts[giver].unallotted
        return takers.map { taker in
            let ranges = left.front(units / Int64(takers.count), most: Limits.rangesPerSlice)
            let isTaken = left.take(ranges)
            precondition(isTaken, "more is spared than there is")
            return UnitMove(pool: pool, from: UInt16(giver), to: UInt16(taker), ranges: ranges)
        }
    }

    /// Whether a round among slices is for nobody who waits. Such a one is not sent again: as long as one
    /// slice is dead, it would empty the others over and over.
    func isAhead(_ part: Int) -> Bool {
        definition.hasBranches && parts[part].branch == nil && wanted == 0
            && uplink.recall?.wanted ?? 0 == 0
    }
}
