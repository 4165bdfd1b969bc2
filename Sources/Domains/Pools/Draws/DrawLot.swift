import EdgeTypes

/// One sharing of a draw's units among the slices of a region.
public struct DrawLot: Hashable, Sendable {
    /// The region's first slice.
    public let part: UInt32
    /// How many allotments the region's slices have had before.
    public let number: UInt32

    public init(part: UInt32, number: UInt32) { (self.part, self.number) = (part, number) }

    /// Shares units in proportion to the counts, by systematic sampling (Madow, 1949). Each share is its
    /// exact quota rounded up or down, and equals it on average, so every entrant has the same chance.
    func shares(of units: Int64, among counts: [Int64], seed: Bits256, salt: Bits256) -> [Int64] {
        let total = Int128(counts.reduce(0, +))
        precondition(total > 0 && units > 0)
        let given = min(Int128(units), total)
        var rest = Int128(seed.salted(salt).key(15)(UInt64(number))) % total
        let shares = counts.map { count in
            rest += given * Int128(count)
            defer { rest %= total }
            return Int64(rest / total)
        }
        precondition(shares.reduce(0, +) == given)
        return shares
    }
}

/// The id of a share's row has its lot: a mark above every `EntryID`, the part (15 bits), the number
/// (32 bits) and the slice (15 bits). So a lot that a new primary repeats replaces its rows.
extension DrawLot {
    private static let mark: Int64 = 1 << 62

    /// Nil for a share that was recorded without its lot.
    init?(rowID id: Int64) {
        guard id >= Self.mark else { return nil }
        self.init(
            part: UInt32((id - Self.mark) >> 47), number: UInt32(truncatingIfNeeded: id >> 15))
    }

    func rowID(of slice: UInt32) -> Int64 {
        Self.mark | (Int64(part) << 47) | (Int64(number) << 15) | Int64(slice)
    }
}
