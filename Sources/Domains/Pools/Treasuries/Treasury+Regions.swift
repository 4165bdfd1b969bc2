import EdgeCluster
import EdgeMemory
import EdgeTypes

/// Units of a pool that spans several regions. Each region's part is a treasury of its own; where
/// one is confirmed to be empty and somebody waits there, units of the others move to it: first what
/// lies in their treasuries, then what their slices give back in a round. So nobody is told that
/// nothing is left while a region whose crowd stayed away holds units.
///
/// Somebody has to know of a moment at which all were empty, so all of it is decided at the pool's home.
/// A part that has a branch has one holder there, and its treasury is only the way through.
///
/// This is for the last units, and for crowds that outrun `Treasury+Ahead.swift`. The pool is sold out only
/// where rounds in all parts have met a moment at which all of them were empty.
extension Treasury {
    /// Units go from one part to another. Journaled.
    public mutating func apply(_ move: UnitMove) {
        let isTaken = parts[Int(move.from)].unallotted.take(move.ranges)
        precondition(isTaken, "a move exceeds the treasury")
        for range in move.ranges { parts[Int(move.to)].unallotted.put(range) }
        parts[Int(move.to)].isLow = false
        parts[Int(move.to)].takers = []
        for part in [Int(move.from), Int(move.to)] { stir(part) }
    }

    /// Whether a move follows from what is here.
    public func canApply(_ move: UnitMove) -> Bool {
        guard move.pool == pool, Int(move.from) < parts.count, Int(move.to) < parts.count,
            move.from != move.to, !move.ranges.isEmpty
        else { return false }
        return parts[Int(move.from)].unallotted.follows(move.ranges)
    }

    /// Something has come to a part's treasury or left it: what was found out about it is void.
    mutating func stir(_ part: Int) {
        parts[part].round?.hasMoved = true
        uplink.isUntouched = false
        parts[part].empty = nil
    }

    /// Units have come back somewhere: what was found out about the parts is void.
    public mutating func forgetEmpty() {
        for part in parts.indices { parts[part].empty = nil }
    }

    /// A round has found nothing in a part's slices: all were empty when it began.
    mutating func noteEmpty(_ part: Int, atNs: UInt64) {
        let from = parts[part].empty?.lowerBound ?? atNs
        parts[part].empty = min(from, atNs)...atNs
        parts[part].isSought = false
    }

    /// The parts that were found empty and where somebody waits all the same. A branch finds that out
    /// before it asks.
    public var starving: [Int] {
        guard parts.count > 1, !isBranch else { return [] }
        return parts.indices.filter {
            (parts[$0].empty != nil || parts[$0].branch != nil) && isAsked($0)
        }
    }

    /// The parts that may have units: not the one, if any, whose slices serve nobody.
    var holding: Range<Int> { 0..<max(1, definition.regions.count) }

    /// What comes of a part that was found empty.
    public enum Relief: Hashable, Sendable {
        /// Nobody has more than so many units of the pool, wherever they are.
        case none(left: Int64)
        /// Units of another part are here.
        case move(UnitMove)
        /// The slices of these parts may have some: rounds begin there.
        case seek
    }

    /// What may help a part that was found empty.
    ///
    /// Complexity: O(regions).
    public mutating func relief(of part: Int) -> Relief {
        let own = parts[part].unallotted.count
        let all = unallotted
        if let (wanted, least) = demand(of: part), all >= least, all > own {
            // Whoever has most gives: what is wanted, or half, whatever is more. A branch has kept its half.
            let others = parts.indices.filter { $0 != part }
            let giver = others.max { left, right in
                let (a, b) = (parts[left].unallotted.count, parts[right].unallotted.count)
                return a == b ? left > right : a < b
            }
            if let giver, parts[giver].unallotted.count > 0 {
                let count = parts[giver].unallotted.count
                let spare = parts[giver].branch == nil ? count / 2 : count
                let units = min(count, max(1, wanted - own, spare))
                return .move(
                    UnitMove(
                        pool: pool, from: UInt16(giver), to: UInt16(part),
                        ranges: parts[giver].unallotted.front(
                            units, most: Limits.rangesPerSlice)))
            }
        }
        // There must be a moment at which all were empty.
        let from = holding.map { parts[$0].empty?.lowerBound ?? .max }.max() ?? 0
        var isSeeking = false
        for other in holding where parts[other].empty?.upperBound ?? 0 < from {
            parts[other].isSought = true
            isSeeking = true
        }
        return isSeeking ? .seek : .none(left: all)
    }

    /// Whether a part's units are wanted: by its own slices, or for the sake of another part.
    public func isWanted(_ part: Int) -> Bool {
        isAsked(part) || (parts[part].isSought && !starving.isEmpty)
            || !parts[part].takers.isEmpty || uplink.recall?.stage == .waiting
    }
}
