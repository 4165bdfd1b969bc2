/// What an operator's decision covers on one slice.
public struct ResolvedUnits: Hashable, Sendable {
    public var family: PoolFamily
    public var name: Text64
    public var units: Int64
    /// 0 for a SKU.
    public var fen: Fen
    /// False if the pool's closing totals were recorded first, and count the units as quarantined.
    public var isInTotals: Bool

    public init(family: PoolFamily, name: Text64, units: Int64, fen: Fen, isInTotals: Bool) {
        self.family = family
        self.name = name
        self.units = units
        self.fen = fen
        self.isInTotals = isInTotals
    }
}
