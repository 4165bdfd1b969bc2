/// The clocks of a paid order: who is waited for, until when, and what their silence means.
extension OrderRules {
    /// How long each party has. A wait keeps the period with which it began.
    struct Periods: Encodable, Sendable {
        /// The least time that operators have, unless the edge ends the order's hold before.
        static let operatorMs = 14 * MarketClock.dayMs

        let shipDays: Int64
        let replyDays: Int64
        let returnDays: Int64
        let returnReceiptDays: Int64

        init(_ settings: Settings) throws {
            shipDays = try settings.integer("SHIP_DAYS", default: 7, in: 1...60)
            replyDays = try settings.integer("REPLY_DAYS", default: 3, in: 1...30)
            returnDays = try settings.integer("RETURN_DAYS", default: 7, in: 1...30)
            returnReceiptDays = try settings.integer("RETURN_RECEIPT_DAYS", default: 10, in: 1...30)
        }

        func shipByMs(fromMs nowMs: Int64) -> Int64 { nowMs + shipDays * MarketClock.dayMs }

        /// The end of a dispute's stage that begins now.
        ///
        /// - Parameter changedMs: when the order was paid or, if it is completed, completed.
        func endMs(of stage: Dispute.Stage, nowMs: Int64, changedMs: Int64) -> Int64 {
            switch stage {
            case .seller: nowMs + replyDays * MarketClock.dayMs
            case .return: nowMs + returnDays * MarketClock.dayMs
            case .receipt: nowMs + returnReceiptDays * MarketClock.dayMs
            case .operator: max(changedMs + Deposits.lifetimeMs, nowMs + Self.operatorMs)
            }
        }
    }

    /// Why a paid order does not complete by itself. It waits for the buyer or an operator.
    enum Suspension: String, Encodable, SQLValueConvertible {
        case sellerBanned = "seller-banned"
        /// The tracking number is not plausible, or the seller has given it to another buyer too.
        case tracking
        /// A case of the cashier holds the money, and all of the order's clocks stand still.
        case payment
    }

    /// What becomes of an order if no person acts, and when.
    struct Deadline: Encodable, Equatable, Sendable {
        enum Outcome: String, Encodable, Sendable {
            case complete, cancel
            /// The order is cancelled, because the seller has not shipped it.
            case unshipped
            /// The buyer gets the amount that they have asked for.
            case refund
            /// The buyer may send the goods back.
            case acceptReturn = "accept-return"
            /// The buyer has not sent the goods back, and their request ends.
            case closeRequest = "close-request"

            var step: OrderStep {
                switch self {
                case .complete: .complete
                case .cancel, .unshipped: .cancel
                case .refund: .accept
                case .acceptReturn: .acceptReturn
                case .closeRequest: .withdraw
                }
            }
        }

        let outcome: Outcome
        let at: Int64
    }

    /// The earliest of the order's deadlines. Every paid order has one, unless a case holds it.
    static func deadline(of order: Order) -> Deadline? {
        guard order.state == .paid || order.state == .completed, !order.hasCase,
            let shipment = order.shipment
        else { return nil }
        var all: [Deadline] = []
        let request = order.dispute.flatMap(deadline(of:))
        if let request { all.append(request) }
        if order.state == .completed { return request }
        if shipment.state == .preparing, let dueMs = order.shipByMs {
            all.append(Deadline(outcome: .unshipped, at: dueMs))
        }
        if !order.isDisputed {
            all.append(undisputedDeadline(of: order, shipment))
        } else if !order.isInEscrow || request == nil {
            // The edge then gives the money of a hold back by itself.
            all.append(Deadline(outcome: .cancel, at: order.changedMs + Deposits.lifetimeMs))
        }
        return all.min { $0.at < $1.at }
    }

    private static func deadline(of dispute: Dispute) -> Deadline? {
        guard let stage = dispute.waitingFor, let dueMs = dispute.dueMs else { return nil }
        let outcome: Deadline.Outcome =
            switch stage {
            case .seller: dispute.wantsReturn ? .acceptReturn : .refund
            case .return: .closeRequest
            case .receipt, .operator: .refund
            }
        return Deadline(outcome: outcome, at: dueMs)
    }

    private static func undisputedDeadline(of order: Order, _ shipment: Shipment) -> Deadline {
        let lastMs = lastDayMs(of: order)
        func limited(_ ms: Int64) -> Int64 { order.isInEscrow ? ms : min(ms, lastMs) }
        if order.held != nil {
            let atMs = max(lastMs, order.heldMs + Periods.operatorMs)
            return Deadline(outcome: .cancel, at: limited(atMs))
        }
        if order.product != nil, shipment.state != .preparing {
            // A buyer who was told that the order does not complete gets the whole time again.
            let atMs = max(shipment.updatedAt, order.heldMs) + Shipment.receiptMs
            return Deadline(outcome: .complete, at: limited(atMs))
        }
        if shipment.state == .delivered { return Deadline(outcome: .complete, at: lastMs) }
        return Deadline(outcome: .cancel, at: limited(max(lastMs, order.shipByMs ?? 0)))
    }

    /// A hold must be captured by this time, and a car in escrow has the same term.
    private static func lastDayMs(of order: Order) -> Int64 {
        order.changedMs + Deposits.lifetimeMs - MarketClock.dayMs
    }

    /// - Parameter isTrackingShared: the seller has given the order's number to another buyer too.
    static func suspension(
        of order: Order, isSellerBanned: Bool, isTrackingShared: Bool, nowMs: Int64
    ) -> Suspension? {
        guard order.state == .paid else { return nil }
        if order.hasCase { return .payment }
        if isSellerBanned { return .sellerBanned }
        guard order.product != nil, let tracking = order.shipment?.tracking,
            isTrackingShared || !TrackingNumber.isPlausible(tracking)
        else { return nil }
        // A hold of an earlier release may end before the seller could correct the number.
        let isTooLate = !order.isInEscrow && nowMs + 3 * MarketClock.dayMs > lastDayMs(of: order)
        return isTooLate && order.held == nil ? nil : .tracking
    }
}
