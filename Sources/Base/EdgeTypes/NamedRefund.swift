/// A payment that bought nothing, and how much of it has not been given back yet.
public struct DuePayment: Hashable, Sendable {
    public var payment: Text64
    public var dueFen: Fen

    public init(payment: Text64, dueFen: Fen) {
        self.payment = payment
        self.dueFen = dueFen
    }

    /// Most due payments that `ORDER.INFO` lists; the oldest come first.
    public static let listed = 100
}

/// A refund request that names its payment.
public struct NamedRefund: Hashable, Sendable {
    public var request: Text64
    public var payment: Text64
    /// The store's record of an archived order; nil until the store has been queried.
    public var recalled: RecalledOrder?
    /// With `recalled`: the fen still due on `payment`; nil if the order has no such payment.
    public var dueFen: Fen?

    public init(
        request: Text64, payment: Text64, recalled: RecalledOrder? = nil, dueFen: Fen? = nil
    ) {
        self.request = request
        self.payment = payment
        self.recalled = recalled
        self.dueFen = dueFen
    }
}

extension Payload {
    /// The payload of `orderRefund`. If `payment` is nil, the refund is of the payment that bought
    /// the order.
    public static func refund(_ request: Text64, payment: Text64?) -> Payload {
        guard let payment else { return .text(request) }
        return .namedRefund(NamedRefund(request: request, payment: payment))
    }
}

extension RecalledOrder.Known {
    /// The request id was used for a refund of another payment. No request has these values, so
    /// it is always a mismatch.
    public static let refundOfAnotherPayment = Self.refund(amountFen: -1, restocked: 0)
}

extension NamedRefund {
    /// The request id under which an order records the first refund of this amount that only its
    /// provider has reported.
    public static func reportedID(fen: Fen) -> Text64 { Text64("provider-refund:\(fen)") }
}
