/// Chooses the numbers of nodes to try, until one is enough and the next smaller is not.
///
/// It follows the caller's estimates, but in ever longer steps, and later no further than to the middle
/// of what is left. So good estimates need two or three tries, and the worst logarithmically many.
struct NodeSearch {
    private(set) var tooFew: Int
    private(set) var enough: Int?
    private let most: Int
    private let isCoarse: Bool
    private var last = 0
    private var tries = 0

    /// - Parameter isCoarse: true if an answer may be an eighth too high, which saves tries.
    init(_ counts: ClosedRange<Int>, isCoarse: Bool = false) {
        (tooFew, most, self.isCoarse) = (counts.lowerBound - 1, counts.upperBound, isCoarse)
    }

    mutating func record(_ nodes: Int, isEnough: Bool) {
        precondition(nodes > tooFew)
        precondition(nodes < enough ?? most + 1)
        if isEnough { enough = nodes } else { tooFew = nodes }
        last = nodes
        tries += 1
    }

    /// Nil if the search has ended.
    func next(estimate: Int) -> Int? {
        let (low, high) = (tooFew + 1, (enough ?? most + 1) - 1)
        guard low <= high else { return nil }
        if isCoarse, let enough, enough - tooFew <= enough / 8 { return nil }
        guard tries > 0 else { return min(max(estimate, low), high) }
        let step = max(1, last / (isCoarse ? 8 : 32)) << min(max(0, tries - 2), 16)
        let middle = tries > 1 && enough != nil ? (low + high) / 2 : nil
        return last == enough
            ? max(min(estimate, last - step), middle ?? low)
            : min(max(estimate, last + step), middle ?? high)
    }

    /// A guess of the tries that are still needed.
    var triesLeft: Int {
        guard let enough else { return 3 }
        return min(3, Int.bitWidth - (enough - tooFew - 1).leadingZeroBitCount)
    }
}
