import EdgeTypes

/// The decision on a reservation.
public enum ReserveDecision: Sendable, Equatable {
    /// Journal and apply the entry, then reply `reserved` with the order and its expiry.
    case reserve(OrderReserved)
    /// Reply without an entry. `repeat` carries the earlier order and its expiry. `limit` carries
    /// the user's newest open order on the slice (or 0) and its expiry. `early` carries the opening
    /// time.
    case answer(Outcome, order: OrderID, timeMs: UnixMs)
    /// The slice is archived. The reply is `repeat` if the store has the request, else `closed`.
    case archived
    case error(ErrorCode)
}

/// The decision on a payment.
public enum PayDecision: Sendable, Equatable {
    /// Journal and apply the entry, then reply `paid`, or `late` if the entry is marked late.
    case pay(OrderPaid)
    /// Journal and apply the entry, then reply `refund`.
    case refuse(PaymentRefused)
    /// Reply without an entry: `repeat`, or `refund` for a payment that was refused before.
    case answer(Outcome)
    /// The order has expired and its user's limit allows it, but the slice lacks this many units.
    /// Ask the treasury and decide again, with `treasuryIsDry` if the treasury has none.
    case needsUnits(Int64)
    case error(ErrorCode)
}

/// The decision on a cancellation.
public enum CancelDecision: Sendable, Equatable {
    /// Journal and apply `orderCancelled`, then reply `cancelled`.
    case cancel(OrderID)
    /// Journal and apply `orderWithdrawn`, then reply `cancelled`.
    case withdraw(OrderID)
    case answer(Outcome)
    case error(ErrorCode)
}

/// The decision on a refund.
public enum RefundDecision: Sendable, Equatable {
    /// Journal and apply the entry, then reply `refunded`.
    case refund(OrderRefunded)
    /// The same refund was made before, so the reply is `repeat`.
    case answer(Outcome)
    case error(ErrorCode)
}

/// The decision on a message that opens a slice, or brings it units or terms.
public enum FrameDecision: Sendable, Equatable {
    /// Journal and apply the message's entry, then acknowledge it.
    case take
    /// The message was applied before. Acknowledge it again.
    case known
    /// The message is out of order. Do not acknowledge it, so that it is resent.
    case wait
    case error(ErrorCode)
}

/// An order as its owner and operators see it.
public struct OrderInfo: Sendable, Equatable {
    public var state: OrderState
    public var sku: Text64
    public var pool: PoolKey
    public var slice: UInt32
    public var user: UserID
    public var quantity: UInt32
    /// Price of one unit.
    public var priceFen: Fen
    public var expiresMs: UnixMs
    /// The id of the payment that bought the order; nil if there is none.
    public var payment: Text64?
    public var refundedFen: Fen
    public var restocked: UInt32
    /// The amount of the payment that bought the order; 0 if there is none.
    public var paidFen: Fen = 0
    /// Nil unless the order is in a cart.
    public var line: CartLine?
    /// Nil unless that cart has `DUE`.
    public var dueFen: Fen?
}

/// One row of a user's orders.
public struct OrderRow: Sendable, Equatable {
    public var order: OrderID
    public var state: OrderState
    public var quantity: UInt32
    public var expiresMs: UnixMs

    public init(order: OrderID, state: OrderState, quantity: UInt32, expiresMs: UnixMs) {
        self.order = order
        self.state = state
        self.quantity = quantity
        self.expiresMs = expiresMs
    }
}

/// A slice's captured and refunded money. Payments that bought nothing count in neither.
public struct StockMoney: Sendable, Equatable {
    public var paidFen: Fen
    public var refundedFen: Fen

    public init(paidFen: Fen, refundedFen: Fen) {
        self.paidFen = paidFen
        self.refundedFen = refundedFen
    }
}

/// Sizes of a book, for metrics.
public struct StockCounts: Sendable, Equatable {
    public var slices: Int
    public var orders: Int
    /// Orders that hold units until they are paid, cancelled or expire.
    public var openOrders: Int
    /// The payments that bought an order. `refused` counts those that bought nothing.
    public var payments: Int
    public var refused: Int
    public var refunds: Int
    public var allocatedBytes: Int
}
