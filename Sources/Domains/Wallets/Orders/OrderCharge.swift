import EdgeTypes

/// Money that is taken from a wallet for an order: the buyer's payment, which is pending until the
/// order accepts it, or a wallet's share of a refund, which succeeds at once.
public struct OrderCharge: TradeRecord {
    public static let kinds = [Trade.Kind.charge]
    public var stored: Trade
    public var order = ""
    public var payer = ""
    /// Empty for the order's escrow.
    public var payee = ""
    /// The number of a refund that the provider has made. With it, what the payer lacks is a debt.
    public var reportedRefund = ""

    public init(stored: Trade) { self.stored = stored }
}
