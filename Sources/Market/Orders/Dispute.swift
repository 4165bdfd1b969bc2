/// A buyer's request for their money. While it is open, the order does not complete by itself.
struct Dispute: Encodable, Sendable {
    /// A `refund` asks the seller, and a `dispute` the operators, who can decide either.
    enum Kind: String, Encodable, CaseIterable, SQLValueConvertible { case refund, dispute }

    enum State: String, Encodable, CaseIterable, SQLValueConvertible {
        case open, withdrawn, rejected, refunding, refunded
    }

    /// What an open dispute waits for: the seller's reply, the buyer's parcel, the seller's receipt
    /// of that parcel, or an operator's decision.
    enum Stage: String, Encodable, CaseIterable, SQLValueConvertible {
        case seller, `return`, receipt, `operator`
    }

    enum Decider: String, Encodable, SQLValueConvertible { case seller, `operator`, clock }

    let kind: Kind
    let state: State
    /// How often a dispute about this order has been opened.
    let round: Int64
    let reason: String
    /// The fen that the buyer asks for; nil for all that is left.
    let amount: Int64?
    let wantsReturn: Bool
    /// Present once the return is accepted.
    let returnAddress: String?
    let returnCarrier: String?
    let returnTracking: String?
    /// How often the buyer has corrected the return's carrier or number.
    let returnChanges: Int64
    /// The seller's side.
    let reply: String?
    /// The operator's explanation.
    let verdict: String?
    /// The fen that go back to the buyer.
    let refund: Int64?
    /// The same amount while no wallet can pay it, and 0 otherwise.
    let unfundedFen: Int64
    let closedBy: Decider?
    let openedAt: Int64
    /// Nil unless it is open.
    let waitingFor: Stage?
    /// The end of that wait; nil until its clock is started.
    let dueMs: Int64?
    /// The latest operator who has decided this round or an earlier one.
    let decidedBy: Int64?

    private enum CodingKeys: String, CodingKey {
        case kind, state, round, reason, amount, returnAddress, returnCarrier, returnTracking
        case reply, verdict, refund, closedBy, openedAt, waitingFor
        case wantsReturn = "return"
    }

    /// Nil if the row's order has no dispute.
    init?(_ row: Row) {
        guard let state = State(rawValue: row.text("dispute_state")) else { return nil }
        self.state = state
        kind = Kind(rawValue: row.text("dispute_kind")) ?? .dispute
        round = row.integer("dispute_round")
        reason = row.text("reason")
        amount = row.optionalInteger("asked_fen")
        wantsReturn = row.flag("wants_return")
        returnAddress = row.optionalText("return_address")
        returnCarrier = row.optionalText("return_carrier")
        returnTracking = row.optionalText("return_tracking")
        returnChanges = row.integer("return_changes")
        reply = row.optionalText("seller_reply")
        verdict = row.optionalText("verdict")
        refund = row.optionalInteger("refund")
        unfundedFen = state == .refunding && row.flag("unfunded_ms") ? refund ?? 0 : 0
        closedBy = Decider(rawValue: row.text("closed_by"))
        decidedBy = row.optionalInteger("decided_by")
        openedAt = row.integer("disputed_ms")
        let stage: Stage =
            if kind == .dispute {
                .operator
            } else if returnTracking != nil {
                .receipt
            } else if returnAddress != nil {
                .return
            } else {
                .seller
            }
        waitingFor = state == .open ? stage : nil
        dueMs = row.text("due_stage") == stage.rawValue ? row.optionalInteger("stage_due_ms") : nil
    }

    /// What this round has brought back to the buyer.
    var returnedFen: Int64 { state == .refunded ? refund ?? 0 : 0 }

    /// True while a refund is made that follows a return, or the seller's consent or silence. The
    /// parties know of it, and do not think of it as a cancellation.
    var isRefundAgreed: Bool {
        state == .refunding && (closedBy == .seller || closedBy == .clock || returnTracking != nil)
    }

    /// Begins the order's next round, in place of the one before.
    static func open(
        for order: Order, kind: Kind, reason: String, amount: Int64?, wantsReturn: Bool,
        nowMs: Int64, in db: any Connection
    ) throws {
        // Only the round that is replaced knows of its refund, if the order was paid with a hold.
        if !order.isInEscrow {
            try order.set("refunded_fen = \(order.refunded), \(RefundTally.outdated)", in: db)
        }
        try db.execute(
            """
            REPLACE INTO market_disputes (dispute_order, dispute_kind, dispute_state, dispute_round,
              reason, asked_fen, wants_return, disputed_ms, decided_by, earlier_fen)
            VALUES (\(order.id), \(kind), 'open', \((order.dispute?.round ?? 0) + 1), \(reason),
              \(amount), \(wantsReturn), \(nowMs), \(order.dispute?.decidedBy),
              \(order.refunded + order.refunding))
            """)
        try Tally.revise(order.id, in: db)
    }

    /// Changes the order's dispute, unless there is none or it has ended.
    static func update(_ change: SQL, of order: Int64, in db: any Connection) throws {
        try db.execute(
            """
            UPDATE market_disputes SET \(change)
            WHERE dispute_order = \(order) AND dispute_state IN ('open', 'refunding')
            """)
    }
}
