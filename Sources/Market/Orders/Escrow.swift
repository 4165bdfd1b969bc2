import DownpourClient

/// An order's price and money on the edge. Any number of copies may repeat each of these steps.
struct Escrow: Sendable {
    /// `Order.paidBy` of a payment from the buyer's wallet.
    static let wallet = "wallet"

    let platform: Platform

    /// The `Order.paidBy` of an order whose money has gone into escrow; nil for any other.
    static func payer(in details: OrderDetails) -> String? {
        guard details.isPriced, let way = details.way else { return nil }
        return way == .wallet ? wallet : details.provider
    }

    /// True while an open case of the cashier may concern the order's money.
    static func hasCase(_ details: OrderDetails) -> Bool { details.reply["case"].optional != nil }

    /// True while a case may take back money that the seller has got. A rejected refund has done so.
    static func hasDoubt(_ details: OrderDetails) throws -> Bool {
        try hasCase(details) && details.reply["problem"].text() != "rejected"
    }

    /// What the provider has rejected, and the buyer is owed until staff decide its case.
    static func owedFen(_ details: OrderDetails) throws -> Int64 {
        try details.reply["owed"].optional?.integer() ?? 0
    }

    static func waivedFen(_ details: OrderDetails) throws -> Int64 {
        try details.reply["waived"].optional?.integer() ?? 0
    }

    func details(_ order: Order) async throws -> OrderDetails {
        try await platform.edge.call(.orderDetails(order.edgeOrder))
    }

    /// Gives the order its price, if it is still reserved and has none.
    func price(_ order: Order) async throws -> OrderDetails {
        let known = try await details(order)
        guard known.state == .reserved, !known.isPriced else { return known }
        do {
            return try await platform.edge.call(
                .orderPrice(
                    order.edgeOrder, to: Deposits.wallet(ofSeller: order.seller),
                    goodsFen: order.deposit - order.shipping,
                    shippingFen: order.shipping > 0 ? order.shipping : nil,
                    fee: order.commission.edgeFee,
                    reference: String(order.id)))
        } catch {
            // It has just ended.
            guard error.code == .mismatch else { throw error }
        }
        return try await details(order)
    }

    /// Returns false if the buyer's wallet cannot pay, or the order can no longer be paid.
    func charge(_ order: Order) async throws -> Bool {
        guard try await price(order).isPriced else { return false }
        do {
            let outcome = try await platform.edge.call(
                .orderCharge(
                    order.edgeOrder, walletRegion: order.buyerRegion,
                    request: order.request("payment")))
            return outcome == .paid
        } catch {
            guard Deposits.rejectsNewDebit(error) else { throw error }
            platform.log.warning(
                "the edge rejected a deposit",
                metadata: ["order": "\(order.id)", "error": "\(error)"])
            return false
        }
    }

    /// Closes the order's pending payments. The cashier first books one that has been paid.
    func closePayments(of order: Order) async throws {
        let pending = try await platform.database.readLatest {
            try $0.rows(
                """
                SELECT edge_id FROM market_order_payments JOIN market_payments ON id = payment_id
                WHERE paid_order = \(order.id) AND state = 'pending' AND edge_id IS NOT NULL
                """)
        }
        for row in pending {
            do { try await platform.edge.call(.paymentClose(row.text("edge_id"))) } catch {
                // A restore has lost the payment, which says nothing about the order.
                guard error.code == .noOrder else { throw error }
            }
        }
    }

    // MARK: Refunds

    /// Refunds all that is left but a kept shipping fee, once. If the provider rejects that, staff
    /// must return the money.
    func refundRest(of order: Order, _ known: OrderDetails, restock: Int) async throws
        -> OrderDetails
    {
        let fen = max(known.refundableFen - order.shippingKept, 0)
        let isAll = order.shippingKept == 0
        guard fen > 0 || (restock > 0 && known.refundingFen == 0) else {
            return known
        }
        // An operator's refund may have left only units.
        let request = order.request(fen == 0 ? "restock" : isAll ? "cancel" : "goods")
        do {
            try await platform.edge.call(
                .refundCreate(
                    order.edgeOrder, fen: isAll ? nil : fen, restock: restock, request: request))
        } catch {
            // Another copy or an operator has been quicker, and the details say what is left.
            guard error.code == .mismatch || error.code == .badArgument else { throw error }
        }
        return try await details(order)
    }

    /// Refunds what a dispute has granted. The reserve pays if the seller cannot.
    ///
    /// - Returns: nil if other refunds have left too little.
    func refundDispute(_ order: Order) async throws -> Refund? {
        do { return try await platform.edge.call(Self.refunding(order, from: nil)) } catch {
            if error.code == .badArgument { return try await refundAfterWaiver(order) }
            guard error.code == .insufficient || error.code == Deposits.frozen else { throw error }
        }
        return try await platform.edge.call(Self.refunding(order, from: Refunds.wallet))
    }

    /// The order's row does not know what staff have waived, so a later dispute may grant more than
    /// is left. It gets all of the rest.
    private func refundAfterWaiver(_ order: Order) async throws -> Refund? {
        let known = try await details(order)
        guard try Self.waivedFen(known) > 0, known.refundableFen < order.dispute?.refund ?? 0 else {
            return nil
        }
        do {
            return try await platform.edge.call(
                .refundCreate(order.edgeOrder, request: order.disputeRequest("rest")))
        } catch {
            guard error.code == .badArgument else { throw error }
            return nil
        }
    }

    private static func refunding(_ order: Order, from payer: String?) -> Command<Refund> {
        .refundCreate(
            order.edgeOrder, fen: order.dispute?.refund ?? 0, from: payer,
            request: order.disputeRequest("dispute"))
    }

    static func hasFailedRefund(_ details: OrderDetails) throws -> Bool {
        try details.reply["refunds"].array().contains { try $0["state"].text() == "failed" }
    }

    /// What the refunds that were started after this one have returned.
    static func returnedFen(in details: OrderDetails, after refund: Refund) throws -> Int64 {
        var (fen, isLater) = (Int64(0), false)
        for one in try details.reply["refunds"].array() {
            if isLater, try ["succeeded", "recorded"].contains(one["state"].text()) {
                fen += try one["fen"].integer()
            }
            if try one["id"].text() == refund.id { isLater = true }
        }
        return fen
    }

    // MARK: The order's row

    static func differs(_ details: OrderDetails, from order: Order) -> Bool {
        payer(in: details) != nil
            && (details.refundedFen + details.recordedFen, details.refundingFen)
                != (order.refunded, order.refunding)
    }

    /// Copies the amounts of the refunds. What has reached the buyer only grows, so a reply that
    /// was overtaken by a later success changes nothing.
    func record(_ details: OrderDetails, of order: Order, in db: any Connection) throws {
        guard Self.differs(details, from: order) else { return }
        let refunded = details.refundedFen + details.recordedFen
        try db.execute(
            """
            UPDATE market_orders SET refunded_fen = \(refunded), refunding_fen = \(details.refundingFen),
              \(RefundTally.outdated)
            WHERE id = \(order.id) AND refunded_fen <= \(refunded)
            """)
        try Tally.revise(order.id, in: db)
    }
}
