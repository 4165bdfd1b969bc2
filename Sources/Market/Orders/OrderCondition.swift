/// What a row of the table of steps requires of an order.
enum OrderCondition: Sendable {
    /// No case of the edge's cashier holds the order's money.
    case noCase
    case request, noRequest
    /// No request is open, and none is being refunded.
    case requestSettled
    /// No request waits for the seller, whose silence would refund goods that leave now.
    case answered
    case moneyLeft, parcelOwed, goodsShipped, sellerActive, sellerCannotShip
    case returnOffered, returnAccepted, notSentBack

    func holds(for order: Order) -> Bool {
        let dispute = order.dispute
        return switch self {
        case .noCase: !order.hasCase
        case .request: order.isDisputed
        case .noRequest: !order.isDisputed
        case .requestSettled: !order.isDisputed && dispute?.state != .refunding
        case .answered: dispute?.waitingFor != .seller
        case .moneyLeft: order.refundable > 0 && dispute?.state != .refunding
        case .parcelOwed: order.product != nil && order.shipment?.carrier == nil
        case .goodsShipped: !order.isWaitingForShipment
        case .sellerActive: order.held != .sellerBanned
        case .sellerCannotShip: order.held == .sellerBanned && order.isWaitingForShipment
        case .returnOffered:
            dispute?.waitingFor == .return
                || (dispute?.wantsReturn == true && dispute?.returnAddress == nil)
        case .returnAccepted: dispute?.returnAddress != nil
        case .notSentBack: dispute?.returnTracking == nil
        }
    }

    func problem(for order: Order) -> Problem {
        let name = "order \(order.id)"
        return switch self {
        case .noCase:
            .conflict(
                "payment-held", "the payment of \(name) is being checked; wait until that is done")
        case .request: .conflict("state", "\(name) has no open dispute")
        case .noRequest:
            .conflict("disputed", "\(name) has an open dispute; withdraw or decide it first")
        case .requestSettled:
            .conflict("disputed", "\(name) has an open dispute; accept it or reply to it")
        case .answered:
            .conflict(
                "refund-requested",
                "the buyer of \(name) asks for a refund; accept it, or reply if the parcel has left"
            )
        case .moneyLeft where order.dispute?.state == .refunding:
            .conflict("state", "\(name) is being refunded; try again when that has arrived")
        case .moneyLeft: .conflict("state", "\(name) has had its refund")
        case .parcelOwed: .conflict("state", "\(name) has no goods that wait for shipping")
        case .goodsShipped:
            .conflict(
                "not-shipped", "\(name) is not shipped yet; confirm it when you have the goods")
        case .sellerActive:
            .conflict("seller-banned", "the seller is banned, so an operator completes \(name)")
        case .sellerCannotShip:
            .forbidden("the deposit is paid; ask for a refund, or ask the seller to cancel")
        case .returnOffered:
            .conflict(
                "state", "\(name) has no request for a return that you can accept",
                field: "returnAddress")
        case .returnAccepted: .conflict("state", "\(name) has no accepted return")
        case .notSentBack:
            .conflict(
                "sent-back", "you have sent \(name) back; wait for the refund, or ask an operator")
        }
    }
}
