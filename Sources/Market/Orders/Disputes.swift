import Hummingbird

/// A buyer asks for a refund, with or without a return. The seller accepts or objects, and an
/// operator decides what they cannot settle. `OrderClocks` acts for a party that is silent.
///
/// A full refund cancels a paid order, and puts its units on sale again unless they were shipped. A
/// partial refund completes the order, and the buyer can still ask for the rest. Operators can open
/// a request after the buyer's time or attempts have run out, but cannot decide their own.
struct Disputes: Sendable {
    /// How long after completion a buyer can open one. Operators can at any time.
    static let windowDays: Int64 = 30
    private static let maxRounds: Int64 = 3
    private static let maxReturnChanges: Int64 = 3

    let platform: Platform
    private var orders: Orders { Orders(platform: platform) }
    private var flow: OrderFlow { OrderFlow(platform: platform) }
    private var requests: RefundRequests { RefundRequests(platform: platform) }

    func register(in registry: inout Registry) {
        registry.routes.put("/v1/orders/{id}/dispute", open)
        registry.routes.delete("/v1/orders/{id}/dispute", withdraw)
        registry.routes.put("/v1/orders/{id}/dispute/reply", reply)
        registry.routes.post("/v1/orders/{id}/dispute/acceptance", accept)
        registry.routes.put("/v1/orders/{id}/dispute/return", sendBack)
        registry.routes.post("/v1/orders/{id}/dispute/decision", decide)
    }

    private func take(
        _ step: OrderStep, _ call: Call,
        unless isRepeat: @escaping Orders.RepeatTest = { _, _ in false },
        _ decision: @escaping Orders.Decision
    ) async throws -> Response {
        try .json(await orders.take(step, call, unless: isRepeat, decision))
    }

    private func open(_ call: Call) async throws -> Response {
        _ = try await call.userEvenIfBanned()
        let body = try await call.body("kind", "reason", "amount", "return")
        let kind = try body["kind"].optional?.choice(Dispute.Kind.self) ?? .dispute
        let reason = try body["reason"].text(1...1_000, multiline: true)
        let amount = try body["amount"].optional?.id()
        let wantsReturn = try body["return"].optional?.flag()
        return try await take(.request, call) { order, user, db in
            if order.isDisputed, let known = order.dispute {
                guard amount == nil || amount == known.amount,
                    wantsReturn == nil || wantsReturn == known.wantsReturn
                else {
                    let detail = "order \(order.id) has another open request; withdraw it first"
                    throw Problem.conflict("disputed", detail)
                }
                // It does not go back to a seller who has objected, whose silence would grant it.
                let next = known.kind == .dispute ? .dispute : kind
                try Dispute.update(
                    "dispute_kind = \(next), reason = \(reason)", of: order.id, in: db)
                if next != known.kind { try flow.notify(.disputeEscalated, of: order.id, in: db) }
                return
            }
            try checkMayOpen(order, user, in: db)
            if wantsReturn == true { try Self.checkReturnable(order, field: "return") }
            if let amount { try Self.check(amount: amount, of: order) }
            // The seller's silence must not overturn an operator's decision. Nor may it grant a
            // request that only an operator could open, which would escape that operator's limit.
            let needsOperator = order.dispute?.decidedBy != nil || !buyerMayOpen(order)
            try Dispute.open(
                for: order, kind: needsOperator ? .dispute : kind, reason: reason, amount: amount,
                wantsReturn: wantsReturn ?? false, nowMs: platform.clock.nowMs, in: db)
            try flow.notify(.disputed, of: order.id, in: db)
        }
    }

    private func checkMayOpen(_ order: Order, _ user: Account, in db: any Connection) throws {
        guard try !Refunds.hasBypassedEscrow(order, in: db) else {
            throw Problem.conflict("state", "order \(order.id) has had its refund")
        }
        guard user.isOperator || buyerMayOpen(order) else {
            let detail =
                "an order can be disputed \(Self.maxRounds) times, until \(Self.windowDays) days after completion; ask customer service"
            throw Problem.conflict("limit", detail)
        }
    }

    private func buyerMayOpen(_ order: Order) -> Bool {
        Self.isInWindow(order, nowMs: platform.clock.nowMs)
            && order.dispute?.round ?? 0 < Self.maxRounds
    }

    /// True while the parties of a paid or completed order can start a refund without an operator.
    static func isInWindow(_ order: Order, nowMs: Int64) -> Bool {
        order.state == .paid || nowMs - order.changedMs < windowDays * MarketClock.dayMs
    }

    private static func check(amount: Int64, of order: Order) throws {
        try order.expectRefundable(amount, field: "amount")
        // A partial refund pays the rest to the seller.
        guard amount == order.refundable || order.shipment?.state != .preparing else {
            throw Problem.invalid(
                "amount", "must be all \(order.refundable) fen until the order is shipped")
        }
    }

    private static func checkReturnable(_ order: Order, field: String) throws {
        guard order.product != nil, order.shipment?.state != .preparing else {
            let detail = "only goods that were shipped can be returned"
            throw Problem.conflict("state", detail, field: field)
        }
    }

    private func withdraw(_ call: Call) async throws -> Response {
        try await take(.withdraw, call) { order, _, db in
            try Dispute.update("dispute_state = 'withdrawn'", of: order.id, in: db)
            try flow.notify(.disputeWithdrawn, of: order.id, in: db)
        }
    }

    private func reply(_ call: Call) async throws -> Response {
        _ = try await call.userEvenIfBanned()
        let text = try await call.body("text")["text"].text(1...1_000, multiline: true)
        return try await take(.object, call) { order, _, db in
            try Dispute.update(
                "dispute_kind = 'dispute', seller_reply = \(text)", of: order.id, in: db)
            let isAboutReturn = order.dispute?.returnTracking != nil
            try flow.notify(
                .disputeReplied, of: order.id, key: isAboutReturn ? "return" : "", in: db)
        }
    }

    /// With an address, the seller asks for the goods back. Without one, they refund now.
    private func accept(_ call: Call) async throws -> Response {
        let seen = try await orders.visibleOrder(call).order
        let body = call.hasBody ? try await call.body("returnAddress", "round") : nil
        let round = try body?["round"].optional?.id()
        let address = try body?["returnAddress"].optional?.text(1...300, multiline: true)
        let sellerFen = try await requests.sellerBalance(for: seen)
        let isRepeat: Orders.RepeatTest = { order, _ in
            guard let dispute = order.dispute, round == nil || round == dispute.round else {
                return false
            }
            guard let address else { return dispute.closedBy == .seller }
            return dispute.waitingFor == .return && address == dispute.returnAddress
        }
        let step: OrderStep = address == nil ? .accept : .acceptReturn
        return try await take(step, call, unless: isRepeat) { order, _, db in
            // The buyer may have replaced a request for a part with one for all the money.
            guard round == nil || round == order.dispute?.round else {
                let detail = "round is not that of the buyer's latest request; read the order again"
                throw Problem.conflict("changed", detail, field: "round")
            }
            guard let address else {
                return try requests.grant(order, by: .seller, sellerFen: sellerFen, in: db)
            }
            try requests.acceptReturn(order, to: address, in: db)
        }
    }

    private func sendBack(_ call: Call) async throws -> Response {
        _ = try await call.userEvenIfBanned()
        let body = try await call.body("carrier", "tracking")
        let (carrier, tracking) = try Shipping.parcel(in: body)
        try TrackingNumber.expectPlausible(tracking)
        let isRepeat: Orders.RepeatTest = { order, _ in
            order.isDisputed && tracking == order.dispute?.returnTracking
                && carrier == order.dispute?.returnCarrier
        }
        return try await take(.sendBack, call, unless: isRepeat) { order, _, db in
            guard let dispute = order.dispute else {
                preconditionFailure("the step needs a request")
            }
            if tracking != dispute.returnTracking {
                try Returns.expectNew(tracking, for: order, in: db)
            }
            // The seller has the whole time for a corrected number too, so corrections must end.
            let changes = dispute.returnChanges + (dispute.returnTracking == nil ? 0 : 1)
            guard changes <= Self.maxReturnChanges else {
                let detail =
                    "a return's number can be corrected \(Self.maxReturnChanges) times; ask customer service"
                throw Problem.conflict("limit", detail)
            }
            let restart: SQL = dispute.waitingFor == .receipt ? ", due_stage = NULL" : ""
            try Dispute.update(
                """
                return_carrier = \(carrier), return_tracking = \(tracking),
                  return_changes = \(changes)\(restart)
                """, of: order.id, in: db)
            try flow.notify(.returnShipped, of: order.id, key: String(changes), in: db)
        }
    }

    private func decide(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let body = try await call.body("refund", "verdict", "returnAddress")
        let verdict = try body["verdict"].text(1...1_000, multiline: true)
        let address = try body["returnAddress"].optional?.text(1...300, multiline: true)
        return try await take(.decide, call) { order, user, db in
            let refund = try body["refund"].integer((address == nil ? 0 : 1)...order.deposit)
            guard user.id != order.buyer, user.id != order.seller else {
                throw Problem.forbidden("another operator must decide about your own order")
            }
            try order.expectRefundable(refund, field: "refund")
            try platform.operatorLimits.admit(
                refund: refund, of: order, by: user, verdict: verdict, in: db)
            try Dispute.update(
                "verdict = \(verdict), decided_by = \(user.id)", of: order.id, in: db)
            if let address {
                try Self.checkReturnable(order, field: "returnAddress")
                guard order.dispute?.returnTracking == nil else {
                    let detail = "the buyer has sent the goods back already"
                    throw Problem.conflict("state", detail, field: "returnAddress")
                }
                try Dispute.update("asked_fen = \(refund)", of: order.id, in: db)
                return try requests.acceptReturn(order, to: address, in: db)
            }
            if refund == 0 {
                try Dispute.update(
                    "dispute_state = 'rejected', closed_by = \(Dispute.Decider.operator)",
                    of: order.id, in: db)
            } else {
                try requests.refund(refund, of: order, by: .operator, in: db)
            }
            try flow.notify(.disputeDecided, of: order.id, in: db)
        }
    }
}
