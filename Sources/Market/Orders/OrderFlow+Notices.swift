extension OrderFlow {
    /// The raw value follows `order.` in the notice's type.
    enum Change: String {
        case paid, shipped, delivered, completed, cancelled, expired, disputed, refunded
        case disputeWithdrawn = "dispute_withdrawn"
        case disputeReplied = "dispute_replied"
        case disputeDecided = "dispute_decided"
    }

    private typealias Message = (to: Int64, zh: String, en: String)

    /// Tells the buyer, the seller or both of a change that this transaction has made.
    func notify(_ change: Change, of id: Int64, in db: any Connection) throws {
        let order = try Order.find(id, in: db)
        // Mail is for orders whose money is at stake.
        let mail = order.shipment != nil && ![.completed, .disputeWithdrawn].contains(change)
        for (account, zh, en) in Self.messages(change, order) {
            try Notice(
                "order.\(change.rawValue)", zh: zh, en: en, link: "#/orders/\(id)",
                ids: ["order": id]
            )
            .send(
                to: account, key: "\(order.nonce):\(order.dispute?.round ?? 0)", mail: mail, in: db)
        }
    }

    private static func messages(_ change: Change, _ order: Order) -> [Message] {
        let (buyer, seller, title) = (order.buyer, order.seller, order.title)
        let paid = Notice.yuan(order.deposit)
        let refund = Notice.yuan(order.dispute?.refund ?? 0)
        func both(_ zh: String, _ en: String) -> [Message] { [(buyer, zh, en), (seller, zh, en)] }
        func one(_ account: Int64, _ zh: String, _ en: String) -> [Message] { [(account, zh, en)] }
        switch change {
        case .paid where order.product == nil:
            return one(
                buyer, "「\(title)」的定金已支付，卖家正在备车。",
                "Your deposit for \(title) is paid. The seller is preparing the car.")
                + one(
                    seller, "买家已付「\(title)」的定金 \(paid)，请安排交车。",
                    "A deposit of \(paid) for \(title) is paid. Please arrange the handover.")
        case .paid:
            return one(buyer, "「\(title)」付款成功，等待卖家发货。", "You have paid \(paid) for \(title).")
                + one(
                    seller, "「\(title)」有新订单已付款，请尽快发货。",
                    "An order of \(title) is paid. Please ship it.")
        case .shipped:
            let parcel =
                order.shipment?.tracking.map { " \(order.shipment?.carrier ?? "") \($0)" } ?? ""
            return one(buyer, "「\(title)」已发货。\(parcel)", "\(title) is on its way.\(parcel)")
        case .delivered:
            return one(
                buyer, "卖家称「\(title)」已送达。如未收到，请及时申请退款，否则到期后款项将自动打给卖家。",
                "The seller says that \(title) was delivered. If you do not have it, ask for a refund, or the seller will get your money."
            )
        case .completed:
            return both(
                "「\(title)」交易完成，款项已打给卖家。",
                "The order of \(title) is complete, and the seller is paid.")
        case .cancelled where order.shipment != nil:
            return both(
                "「\(title)」的订单已取消，\(paid) 将原路退还买家。",
                "The order of \(title) is cancelled, and \(paid) goes back to the buyer, the way it was paid."
            )
        case .cancelled:
            return one(buyer, "「\(title)」的订单已取消。", "Your order of \(title) is cancelled.")
        case .expired:
            return one(
                buyer, "「\(title)」超时未付款，订单已关闭。", "Your order of \(title) was not paid in time.")
        case .disputed:
            return both("「\(title)」的退款申请已提交，等待处理。", "A refund for \(title) has been requested.")
        case .disputeWithdrawn:
            return one(
                seller, "买家撤销了「\(title)」的退款申请。",
                "The buyer of \(title) no longer asks for a refund.")
        case .disputeReplied:
            return one(
                buyer, "卖家回复了「\(title)」的退款申请，平台将介入处理。",
                "The seller has replied about the refund for \(title). An operator will decide.")
        case .disputeDecided where order.dispute?.refund == nil:
            return both(
                "平台驳回了「\(title)」的退款申请，原因见订单详情。",
                "An operator has rejected the refund for \(title). The order says why.")
        case .disputeDecided:
            return both(
                "平台裁定「\(title)」退款 \(refund)。",
                "An operator has granted a refund of \(refund) for \(title).")
        case .refunded:
            return one(
                buyer, "「\(title)」的退款 \(refund) 将原路退回。",
                "The refund of \(refund) for \(title) goes back the way you paid.")
        }
    }
}
