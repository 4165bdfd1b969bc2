/// Reserves the number of a payment that staff have made, for the one refund that it pays.
public struct TransactionClaim: TradeRecord {
    public static let kinds = [Trade.Kind.claim]
    public var stored: Trade
    /// The id of the repayment, or of the case that a refund in the provider's console closes.
    public var owner = ""

    public init(stored: Trade) { self.stored = stored }
}
