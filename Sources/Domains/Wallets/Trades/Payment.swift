import EdgeTypes

/// A request to a payer. It moves no money; its `PaymentReceipt` does.
public struct Payment: TradeRecord {
    public static let kinds = [Trade.Kind.payment]
    /// No payer could pay in less time.
    public static let leastPayingMs: Int64 = 5_000

    public var stored: Trade
    /// The wallet to top up, or that gets a plain order's money. Empty for priced orders.
    public var wallet = ""
    public var orders: [String] = []
    public var expiresMs: UnixMs = 0

    // Known once it is paid.
    public var receipt = ""
    public var transaction = ""
    public var paidMs: UnixMs = 0

    // Kept only while it is pending.
    public var method = ""
    public var payer = ""
    public var payerIP = ""
    public var subject = ""
    public var returnURL = ""
    public var qr = ""
    public var url = ""
    public var parameters = ""
    /// When the provider has given out `url`, if that stops working before the payment expires.
    public var linkMs: UnixMs = 0

    public init(stored: Trade) { self.stored = stored }

    public var hasCheckout: Bool { !(qr.isEmpty && url.isEmpty && parameters.isEmpty) }

    /// The first receipt counts, even if the payment was closed meanwhile. A corrected report of it
    /// can still make the payment `paid`.
    public mutating func end(with paid: PaymentReceipt) {
        precondition(paid.state != .pending, "the receipt is not booked yet")
        guard receipt.isEmpty || (receipt == paid.id && state == .unapplied) else { return }
        let fits = paid.isFor(fen: fen, orders: orders, wallet: wallet)
        end(with: paid, as: paid.hasBought && fits ? .paid : .unapplied, reason: paid.reason)
    }

    mutating func end(with paid: PaymentReceipt, as outcome: Trade.State, reason: String) {
        precondition(receipt.isEmpty || receipt == paid.id, "the payment has another receipt")
        precondition(outcome != .paid || paid.fen == fen, "another amount was paid")
        (stored.state, stored.reason) = (outcome, reason)
        (receipt, transaction, paidMs) = (paid.id, paid.transaction, paid.paidMs)
    }
}
