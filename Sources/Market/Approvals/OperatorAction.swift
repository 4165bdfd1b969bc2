/// Something that an operator has done with money or with the right to move it, or has asked to do.
struct OperatorAction: Encodable, Sendable {
    static let migration = Migration(
        27,
        [
            .table(
                "market_operator_actions",
                """
                id ID, operator_id BIGINT NOT NULL, kind VARCHAR(16) NOT NULL,
                subject_id BIGINT NOT NULL, dispute_round BIGINT, fen BIGINT NOT NULL,
                state VARCHAR(16) NOT NULL, reason VARCHAR(1000) NOT NULL, decider_id BIGINT,
                decision_reason VARCHAR(200), created_ms BIGINT NOT NULL, changed_ms BIGINT NOT NULL
                """),
            .index(
                "market_operator_actions_own", on: "market_operator_actions",
                "operator_id, changed_ms"),
            .index(
                "market_operator_actions_state", on: "market_operator_actions", "state, changed_ms"),
            .index("market_operator_actions_subject", on: "market_operator_actions", "subject_id"),
        ])

    /// The subject of an `appointment` is an account, that of a `share` is the host's share of one
    /// gift in basis points, and that of the others is an order.
    enum Kind: String, Encodable, CaseIterable, SQLValueConvertible {
        case refund, cancellation, completion, appointment, share

        var isAboutOrder: Bool { self != .appointment && self != .share }
    }

    /// `expired` is not stored: it is a pending or approved request that is a day old.
    enum State: String, Encodable, CaseIterable, SQLValueConvertible {
        case pending, approved, rejected, expired, done

        var isOpen: Bool { self == .pending || self == .approved }

        func condition(nowMs: Int64) -> SQL {
            let sinceMs = nowMs - MarketClock.dayMs
            return switch self {
            case .pending, .approved: "state = \(self) AND changed_ms > \(sinceMs)"
            case .expired: "state IN ('pending', 'approved') AND changed_ms <= \(sinceMs)"
            case .rejected, .done: "state = \(self)"
            }
        }
    }

    let id: Int64
    let `operator`: Int64
    let action: Kind
    let subject: Int64
    let amount: Int64
    let state: State
    let reason: String
    /// Who has approved or rejected it; nil for an action within the limit.
    let decidedBy: Int64?
    let decisionReason: String?
    let createdAt: Int64
    let changedAt: Int64

    init(_ row: Row, nowMs: Int64) {
        id = row.integer("id")
        `operator` = row.integer("operator_id")
        action = Kind(rawValue: row.text("kind")) ?? .refund
        subject = row.integer("subject_id")
        amount = row.integer("fen")
        reason = row.text("reason")
        decidedBy = row.optionalInteger("decider_id")
        decisionReason = row.optionalText("decision_reason")
        createdAt = row.integer("created_ms")
        changedAt = row.integer("changed_ms")
        let stored = State(rawValue: row.text("state")) ?? .rejected
        state = stored.isOpen && changedAt <= nowMs - MarketClock.dayMs ? .expired : stored
    }

    static func find(_ id: Int64, nowMs: Int64, in db: any Connection) throws -> OperatorAction {
        guard let row = try db.row("SELECT * FROM market_operator_actions WHERE id = \(id)") else {
            throw Problem.notFound("request \(id)")
        }
        return OperatorAction(row, nowMs: nowMs)
    }

    static func countPending(nowMs: Int64, in db: any Connection) throws -> Int64 {
        try db.integer(
            """
            SELECT COUNT(*) FROM market_operator_actions
            WHERE \(State.pending.condition(nowMs: nowMs))
            """)
    }
}
