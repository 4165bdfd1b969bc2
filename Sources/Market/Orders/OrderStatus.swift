/// How an order stands, in one word for people. It sums up its state, its parcel and its refunds.
enum OrderStatus: String, Encodable, Sendable {
    case unpaid
    /// Its payment is being made.
    case processing
    case toShip = "to-ship"
    case shipped, delivered, completed
    /// A request for a refund is open.
    case requested
    case refunding
    /// The buyer is owed money that is not on its way.
    case refundStuck = "refund-stuck"
    /// The order is over, and the buyer has got all of the money back, or a part of it.
    case refunded
    case partlyRefunded = "partly-refunded"
    case cancelled, expired
    /// Its payment is in doubt.
    case checking

    init(_ order: Order) {
        self =
            if order.hasCase || order.state == .unconfirmed {
                .checking
            } else if order.refundRejected > 0 || order.refundUnfunded > 0 {
                .refundStuck
            } else if order.isDisputed {
                .requested
            } else if order.dispute?.state == .refunding {
                .refunding
            } else {
                Self.withoutRequest(order)
            }
    }

    private static func withoutRequest(_ order: Order) -> OrderStatus {
        let refund: OrderStatus? =
            if order.refunding > 0 {
                .refunding
            } else if order.refunded > 0 {
                order.refunded < order.deposit ? .partlyRefunded : .refunded
            } else {
                nil
            }
        return switch order.state {
        case .reserved: .unpaid
        case .reserving, .paying: .processing
        // After a partial refund the parcel is still owed, or its receipt.
        case .paid where order.shipment?.state == .preparing: .toShip
        case .paid: order.shipment?.state == .delivered ? .delivered : .shipped
        case .completing, .completed: refund ?? .completed
        case .cancelling: order.shipment == nil ? .cancelled : .refunding
        case .cancelled: refund ?? .cancelled
        case .expired: refund ?? .expired
        case .unconfirmed: .checking
        }
    }
}
