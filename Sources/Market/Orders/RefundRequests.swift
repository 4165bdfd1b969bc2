import DownpourClient

/// The outcomes of an open dispute, whether the seller, an operator or a clock brings them about.
///
/// The caller has locked the order, and updates its clocks afterwards.
struct RefundRequests: Sendable {
    let platform: Platform
    private var flow: OrderFlow { OrderFlow(platform: platform) }

    /// What the seller could pay a refund from; 0 while the order's money has not reached them.
    func sellerBalance(for order: Order) async throws -> Int64 {
        guard order.state == .completed else { return 0 }
        let wallet = Deposits.wallet(ofSeller: order.seller)
        return try await platform.edge.call(.walletInfo(wallet)).balanceFen
    }

    /// Grants what the buyer has asked for, or passes the request to the operators if the platform
    /// would pay for it, or if the rest would go to a seller whose completions are stopped.
    func grant(_ order: Order, by decider: Dispute.Decider, sellerFen: Int64, in db: any Connection)
        throws
    {
        precondition(order.isDisputed)
        let asked = order.dispute?.amount ?? order.deposit
        // An amount that an operator has set stands.
        let keptFen =
            try order.dispute?.verdict == nil ? SharedShipping.neededFen(of: order, in: db) : 0
        let mostFen = order.refundable - keptFen
        let fen = mostFen > 0 ? min(asked, mostFen) : asked
        let needsOperator =
            order.state == .completed
            ? try !isCovered(fen, of: order, sellerFen: sellerFen, in: db)
            : order.held != nil && fen < mostFen
        guard try needsOperator || mayBeMet(order, in: db) else {
            try refund(fen, of: order, by: decider, keeping: keptFen, in: db)
            return try flow.notify(.disputeAccepted, of: order.id, in: db)
        }
        // If it is the operators' time that has run out, they are asked again.
        let restart: SQL = decider == .clock ? ", due_stage = NULL" : ""
        try Dispute.update("dispute_kind = 'dispute'\(restart)", of: order.id, in: db)
        try flow.notify(.disputeEscalated, of: order.id, in: db)
    }

    /// True if the buyer asks for a part, and staff have refunded something since. That may be the
    /// same money, so an operator must decide.
    private func mayBeMet(_ order: Order, in db: any Connection) throws -> Bool {
        guard let asked = order.dispute?.amount, order.dispute?.verdict == nil else { return false }
        let earlierFen = try db.integer(
            "SELECT earlier_fen FROM market_disputes WHERE dispute_order = \(order.id)")
        return asked < order.deposit - earlierFen && order.refunded + order.refunding > earlierFen
    }

    /// True if the seller has their share of a refund. Otherwise the reserve would pay it, which a
    /// seller and a buyer who act together must not be able to cause.
    func isCovered(_ fen: Int64, of order: Order, sellerFen: Int64, in db: any Connection) throws
        -> Bool
    {
        try Account.lock(order.seller, in: db)
        let share = order.commission.sellerShare(of: fen)
        // The seller may have withdrawn a settled order's money. Newer earnings must stay for their
        // own buyers.
        let settledMs = Earnings.settledMs(days: platform.settlementDays, nowMs: flow.nowMs)
        let settling =
            try order.changedMs > settledMs
            ? 0 : Refunds.sellerShares(of: order.seller, completedAfterMs: settledMs, in: db)
        return try sellerFen >= share + settling + Refunds.owed(by: order.seller, in: db)
    }

    /// - Parameter keptFen: the shipping fee that stays for other orders.
    func refund(
        _ fen: Int64, of order: Order, by decider: Dispute.Decider, keeping keptFen: Int64 = 0,
        in db: any Connection
    )
        throws
    {
        precondition(fen > 0)
        precondition(order.state == .paid || order.state == .completed)
        try Dispute.update(
            """
            dispute_state = 'refunding', refund = \(fen), closed_by = \(decider),
              earlier_fen = \(order.refunded + order.refunding), unfunded_ms = NULL
            """, of: order.id, in: db)
        guard order.state == .paid else {
            return try Refunds.start(for: Order.find(order.id, in: db), in: db)
        }
        if fen + keptFen >= order.refundable {
            return try flow.beginCancelling(order, keeping: keptFen, in: db)
        }
        // After a partial refund the seller gets the rest, and the completion starts the refund.
        try flow.begin(.completing, order, in: db)
    }

    /// The buyer has the whole time for a corrected address too.
    func acceptReturn(_ order: Order, to address: String, in db: any Connection) throws {
        try Dispute.update(
            "dispute_kind = 'refund', wants_return = 1, return_address = \(address), due_stage = NULL",
            of: order.id, in: db)
        let key =
            "\(order.dispute?.kind.rawValue ?? "") \(platform.clock.nowMs / MarketClock.dayMs)"
        try flow.notify(.returnAccepted, of: order.id, key: key, in: db)
    }

    /// The goods go to the seller's latest return address. A seller who has none gets no parcel.
    func acceptUnanswered(_ order: Order, sellerFen: Int64, in db: any Connection) throws {
        let latest = try db.row(
            """
            SELECT return_address FROM market_disputes JOIN market_orders ON id = dispute_order
            WHERE seller_id = \(order.seller) AND return_address IS NOT NULL
            ORDER BY disputed_ms DESC LIMIT 1
            """)
        guard let latest else { return try grant(order, by: .clock, sellerFen: sellerFen, in: db) }
        try acceptReturn(order, to: latest.text("return_address"), in: db)
    }

    /// Ends the request of a buyer who has not sent the goods back.
    func lapse(_ order: Order, in db: any Connection) throws {
        try Dispute.update(
            "dispute_state = 'withdrawn', closed_by = \(Dispute.Decider.clock)", of: order.id,
            in: db)
        try flow.notify(.returnLapsed, of: order.id, in: db)
    }
}
