/// The one shipping fee of a checkout's parcel. It is part of one order's price, but pays for all.
///
/// If that order is cancelled alone, the fee stays in its escrow. The seller gets it when another
/// order of the parcel completes, and the buyer when all of them are cancelled.
///
/// A refund whose amount the seller or an operator enters is not adjusted for the fee. Free
/// shipping stays free, even if a refund takes the parcel below the threshold.
enum SharedShipping {
    /// The part of an order's fee that the rest of its parcel would have cost without it.
    static func neededFen(of order: Order, in db: any Connection) throws -> Int64 {
        // A buyer who has had all else back asks for the fee itself.
        guard order.shipping > 0, order.isInEscrow, order.refundable > order.shipping else {
            return 0
        }
        let lines = try remaining(beside: order, in: db).map {
            (terms: try Sale.find($0.saleRow ?? 0, in: db).shippingTerms, goodsFen: $0.price)
        }
        return min(order.shipping, ShippingTerms.fees(ofParcel: lines).reduce(0, +))
    }

    /// The other orders of the parcel that are paid, and not refunded.
    static func remaining(beside order: Order, in db: any Connection) throws -> [Order] {
        try CheckoutPayments.others(sharingFeeWith: order, in: db).filter {
            [.paid, .completing, .completed, .unconfirmed].contains($0.state) && $0.refundable > 0
        }
    }

    /// Has `OrderMoney` look at the parcel's fee, after one of its orders has ended.
    static func review(after order: Order, in db: any Connection) throws {
        for other in try CheckoutPayments.others(sharingFeeWith: order, in: db)
        where other.shipping > 0 && other.isInEscrow {
            try OrderMoney.follow(other.id, in: db)
        }
    }
}
