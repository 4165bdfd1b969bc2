/// An order's state and units, as its shard or the store has them.
public struct OrderSummary: Sendable {
    public let id: OrderID
    public var state = OrderState.reserved
    public var sku = ""
    public var user = ""
    public var quantity: Int64 = 0
    /// The price of one unit.
    public var priceFen: Fen = 0
    public var expiresMs: UnixMs = 0
    /// The id of the payment that has bought it; empty until then.
    public var payment = ""
    /// The amount of that payment.
    public var paidFen: Fen = 0
    public var refundedFen: Fen = 0
    public var restocked: Int64 = 0
    /// The payments that bought nothing, and have not gone back.
    public var due: [DuePayment] = []
    /// Nil unless it is a line of a cart.
    public var cart: OrderID?
    /// What its cart's `DUE` has given for it.
    public var payableFen: Fen?
    /// What it has recorded under the request id that the cashier has asked about.
    public var namedRefund: (fen: Fen, restock: Int64)?

    public init(_ id: OrderID) { self.id = id }

    /// The quantity times the SKU's price.
    public var listedFen: Fen { quantity &* priceFen }
    public var isReserved: Bool { state == .reserved }
    /// True while a payment may still buy it.
    public var isPayable: Bool { state == .reserved || state == .expired }

    public mutating func name(refund known: RecalledOrder.Known) {
        if case .refund(let fen, let units) = known { namedRefund = (fen, Int64(units)) }
    }
}
