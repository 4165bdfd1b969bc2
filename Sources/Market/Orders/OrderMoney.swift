import DownpourClient

/// Follows an order's money on the edge, with no request of the buyer: a provider's payment, a
/// payment that came too late, and refunds, whether the market or an operator has started them.
///
/// Its job fails, and so is listed in `GET /v1/jobs`, for as long as the buyer is owed money that is
/// not on its way.
struct OrderMoney: Sendable {
    private static let job = "order-money"

    let platform: Platform
    private var escrow: Escrow { Escrow(platform: platform) }
    private var flow: OrderFlow { OrderFlow(platform: platform) }

    static func follow(_ id: Int64, in db: any Connection) throws {
        try Jobs.add(job, key: String(id), in: db)
    }

    func register(in registry: inout Registry) {
        for type in ["funded", "completed", "repaid", "repayment_failed", "held", "hold_ended"] {
            registry.onEvents("order.\(type)") { events, db in
                let orders = try Order.all(edgeOrders: events.map(\.subject), in: db)
                    .values
                // Two kinds of job would both try to record the payment. If such an order ends
                // instead, that adds this job.
                func isBeingPaid(_ order: Order) -> Bool {
                    type == "funded" && order.state == .reserved && order.mayBePaid
                }
                try OrderEvents.follow(orders.filter(isBeingPaid), in: db)
                try Jobs.add(
                    Self.job, keys: orders.filter { !isBeingPaid($0) }.map { String($0.id) }, in: db
                )
            }
        }
        // An order that had no price yet was paid through the cashier, after its end.
        registry.onEvents("order.paid") { events, db in
            let orders = try Order.all(edgeOrders: events.map(\.subject), in: db)
            for order in orders.values where order.state == .expired {
                try Self.follow(order.id, in: db)
            }
        }
        flow.onJobs(Self.job, in: &registry) { order in
            do { try await settle(order) } catch let error as DownpourError
                where error.code == .noOrder
            {
                platform.log.warning(
                    "the edge has lost an order; check at the provider whether a refund is owed",
                    metadata: ["order": "\(order.id)"])
            }
        }
    }

    /// Gives a cancelled order's kept shipping fee to the seller or the buyer, once the rest of its
    /// parcel has ended.
    private func settleShipping(of order: Order, _ details: OrderDetails) async throws {
        guard order.shippingKept > 0, details.completedMs == nil else { return }
        let isEarned = try await platform.database.write { db in
            let others = try SharedShipping.remaining(beside: order, in: db)
            guard others.isEmpty || details.refundableFen == 0 else {
                return others.contains { $0.state == .completed }
            }
            try order.set("kept_shipping = 0, \(RefundTally.outdated)", in: db)
            try Self.follow(order.id, in: db)
            if order.paidBy == Escrow.wallet {
                try ProviderRefunds.start(order.deposit, of: order, nowMs: flow.nowMs, in: db)
            }
            return false
        }
        if isEarned { try await platform.edge.call(.orderComplete(order.edgeOrder)) }
    }

    private func settle(_ order: Order) async throws {
        let hasEnded = order.state == .cancelled || order.state == .expired
        guard hasEnded || (order.state == .completed && order.isInEscrow) else { return }
        if hasEnded { try await escrow.closePayments(of: order) }
        var details = try await escrow.details(order)
        guard Escrow.payer(in: details) != nil || details.way == .cashier else { return }
        // An operator has completed an order whose payment a restore had lost.
        if !hasEnded, details.completedMs == nil {
            details = try await platform.edge.call(.orderComplete(order.edgeOrder))
        }
        var granted: Refund?
        let isGranting = !hasEnded && order.dispute?.state == .refunding
        // The units could not be restocked while an operator's refund was pending.
        let hasUnits = details.refundingFen == 0 && details.restocked < Int(order.quantity)
        if hasEnded, details.refundableFen > order.shippingKept || hasUnits {
            details = try await flow.giveBack(order, details)
        } else if isGranting {
            do { granted = try await flow.refundDispute(order) } catch let error as DownpourError
                where error.code == .insufficient || error.code == Deposits.frozen
            {
                try await flow.recordUnfunded(order)
                throw error
            }
            if granted == nil, try await flow.load(order.id).isDisputed { return }
            details = try await escrow.details(order)
        }
        let owedFen = hasEnded ? details.fen - order.shippingKept : order.dispute?.refund ?? 0
        let returnedFen = details.refundedFen + details.recordedFen
        // An operator's own refund stands in for one that has failed or no longer fits.
        let isMade = granted?.state == .succeeded || granted?.state == .recorded
        let standInFen = try granted.map { try Escrow.returnedFen(in: details, after: $0) }
        let isBack =
            isMade || returnedFen >= details.fen
            || (granted?.state != .pending && standInFen ?? returnedFen >= owedFen)
        let waivedFen = try Escrow.waivedFen(details)
        let isWaived =
            !isBack && waivedFen > 0
            && (granted.map { $0.state == .waived }
                ?? (!hasEnded || returnedFen + waivedFen >= owedFen))
        let isDue = (hasEnded || isGranting) && !isBack && !isWaived
        let rejectedFen =
            try isDue && details.refundingFen == 0 && Escrow.hasFailedRefund(details)
            ? max(owedFen - (standInFen ?? returnedFen), 0) : Escrow.owedFen(details)
        // Most orders complete without any refund, and leave nothing to record.
        let amounts = [returnedFen, details.refundingFen, rejectedFen, order.refundRejected]
        if !hasEnded, order.dispute == nil, amounts.allSatisfy({ $0 == 0 }),
            !Escrow.differs(details, from: order)
        {
            return
        }
        let isOwed = isDue && (details.refundingFen == 0 || rejectedFen > 0)
        try await platform.database.write { [details, granted] db in
            let latest = try Order.find(order.id, locking: true, in: db)
            try escrow.record(details, of: latest, in: db)
            // What this run has seen says nothing about the refund of a later round.
            guard latest.dispute?.round == order.dispute?.round else {
                return try Self.follow(order.id, in: db)
            }
            try flow.recordRejection(rejectedFen, of: latest, in: db)
            if isGranting, latest.dispute?.state == .refunding {
                if latest.refundUnfunded > 0 {
                    try Dispute.update("unfunded_ms = NULL", of: order.id, in: db)
                }
                try Refunds.recover(for: latest, fromReserve: granted?.payer != nil, in: db)
            }
            // A dispute's part of the discount is recovered above, perhaps by another run.
            if !hasEnded, isGranting || latest.dispute?.state != .refunding {
                try Refunds.recoverDiscount(of: latest, refundedFen: returnedFen, in: db)
            }
            if isWaived, hasEnded || isGranting, latest.dispute?.state == .refunding {
                try Dispute.update(
                    "dispute_state = 'rejected', refund = NULL, closed_by = \(Dispute.Decider.operator)",
                    of: order.id, in: db)
                try flow.notify(.disputeDecided, of: order.id, key: "waived", in: db)
            }
            guard isBack, hasEnded || isGranting, latest.dispute?.state == .refunding else {
                return
            }
            try Dispute.update("dispute_state = 'refunded'", of: order.id, in: db)
            try flow.notify(.refunded, of: order.id, in: db)
            try Returns.refunded(latest, in: db)
            if isGranting, order.paidBy == Escrow.wallet {
                try ProviderRefunds.start(details.refundedFen, of: order, nowMs: flow.nowMs, in: db)
            }
        }
        if isBack || isWaived { try await settleShipping(of: order, details) }
        guard isOwed else { return }
        throw Unavailable(
            "the refund of order \(order.id)",
            "it has failed; see order \(order.edgeOrder) and its case in the console")
    }
}
