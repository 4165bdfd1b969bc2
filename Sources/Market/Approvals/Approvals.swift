import Hummingbird

/// An operator asks for more than `OperatorLimits` allows, and another approves or rejects it. The
/// first then carries it out, with the action's own route.
///
/// An approval is for one action of at most its amount. It lasts 24 hours, and does not use up the
/// daily limit. The approver must not be a party to the order.
struct Approvals: Sendable {
    private static let maxRequestsPerDay: Int64 = 200

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/operator-actions", list)
        registry.routes.post("/v1/operator-actions", ask)
        registry.routes.post("/v1/operator-actions/{id}/approval") {
            try await decide($0, .approved)
        }
        registry.routes.post("/v1/operator-actions/{id}/rejection") {
            try await decide($0, .rejected)
        }
        registry.routes.get("/v1/me/operator-limit", limit)
    }

    private func list(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let (paging, nowMs) = (try Paging(call), platform.clock.nowMs)
        let state = try call.query("state").optional?.choice(OperatorAction.State.self)
        let filter: SQL = state?.condition(nowMs: nowMs) ?? "1 = 1"
        let rows = try await platform.database.readLatest {
            try $0.rows(
                "SELECT * FROM market_operator_actions WHERE \(filter) AND \(paging.newestFirst)")
        }
        return try .json(paging.page(of: rows) { OperatorAction($0, nowMs: nowMs) })
    }

    private func limit(_ call: Call) async throws -> Response {
        let id = try await call.user(.operator).id
        let limits = platform.operatorLimits
        var reply = [
            "used": try await platform.database.readLatest { try limits.usedFen(by: id, in: $0) }
        ]
        reply["limit"] = limits.dailyFen
        return try .json(reply)
    }

    /// A repeat of an open request replies with that one.
    private func ask(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let body = try await call.body("action", "subject", "amount", "reason")
        let kind = try body["action"].choice(OperatorAction.Kind.self)
        let subject =
            try kind == .share ? body["subject"].integer(1...10_000) : body["subject"].id()
        let reason = try body["reason"].text(1...1_000, multiline: true)
        let amount = kind == .refund ? try body["amount"].id() : nil
        guard kind == .refund || body["amount"].optional == nil else {
            throw Problem.invalid("amount", "is only for a refund")
        }
        let request = try await platform.database.write { db in
            try OperatorAction.migration.lockTables(in: db)
            let nowMs = platform.clock.nowMs
            let fen = try Self.fen(of: kind, subject, asked: amount, in: db)
            let recent = try db.rows(
                """
                SELECT * FROM market_operator_actions
                WHERE operator_id = \(user.id) AND changed_ms > \(nowMs - MarketClock.dayMs)
                  AND state <> 'done'
                """
            ).map { OperatorAction($0, nowMs: nowMs) }
            if let known = recent.first(where: {
                $0.state.isOpen && ($0.action, $0.subject, $0.amount) == (kind, subject, fen)
            }) {
                return known
            }
            guard recent.count < Self.maxRequestsPerDay else {
                throw Problem.conflict(
                    "limit", "you have \(Self.maxRequestsPerDay) open or rejected requests today")
            }
            let id = try db.insert(
                """
                INSERT INTO market_operator_actions
                  (operator_id, kind, subject_id, fen, state, reason, created_ms, changed_ms)
                VALUES (\(user.id), \(kind), \(subject), \(fen), 'pending', \(reason), \(nowMs), \(nowMs))
                """)
            let request = try OperatorAction.find(id, nowMs: nowMs, in: db)
            try announce(request, in: db)
            return request
        }
        return try .json(request, status: .created)
    }

    private static func fen(
        of kind: OperatorAction.Kind, _ subject: Int64, asked: Int64?, in db: any Connection
    ) throws -> Int64 {
        guard kind != .share else { return 0 }
        guard kind != .appointment else {
            guard try Account.find(subject, in: db)?.state == .active else {
                throw Problem.notFound("the active account \(subject)")
            }
            return 0
        }
        let order = try Order.find(subject, in: db)
        if let asked { try order.expectRefundable(asked, field: "amount") }
        return asked ?? order.refundable
    }

    /// A request can be rejected until it is carried out, also by the operator who has made it.
    private func decide(_ call: Call, _ state: OperatorAction.State) async throws -> Response {
        let user = try await call.user(.operator)
        let id = try call.path("id").id()
        let reason = try await call.body("reason")["reason"].text(1...200)
        let request = try await platform.database.write { db in
            try OperatorAction.migration.lockTables(in: db)
            let nowMs = platform.clock.nowMs
            let request = try OperatorAction.find(id, nowMs: nowMs, in: db)
            if state == .approved { try Self.checkApprover(user, of: request, in: db) }
            if request.state == state { return request }
            guard request.state.isOpen else {
                throw Problem.conflict("state", "request \(id) is \(request.state)")
            }
            try db.execute(
                """
                UPDATE market_operator_actions SET state = \(state), decider_id = \(user.id),
                  decision_reason = \(reason), changed_ms = \(nowMs) WHERE id = \(id)
                """)
            let decided = try OperatorAction.find(id, nowMs: nowMs, in: db)
            if user.id != request.operator { try announce(decided, in: db) }
            return decided
        }
        return try .json(request)
    }

    private static func checkApprover(
        _ user: Account, of request: OperatorAction, in db: any Connection
    ) throws {
        guard user.id != request.operator else {
            throw Problem.forbidden("another operator must approve your own request")
        }
        guard request.action.isAboutOrder else { return }
        let order = try Order.find(request.subject, in: db)
        guard user.id != order.buyer, user.id != order.seller else {
            throw Problem.forbidden("another operator must approve a request about your own order")
        }
    }

    /// Tells the other operators of a new request, and its operator of the decision.
    private func announce(_ request: OperatorAction, in db: any Connection) throws {
        let (id, state) = (request.id, request.state)
        let (zh, en) =
            switch state {
            case .pending: ("申请 \(id) 等待你审批。", "Request \(id) waits for your approval.")
            case .approved:
                (
                    "申请 \(id) 已通过，请在 24 小时内重新操作。",
                    "Your request \(id) was approved. Carry it out within 24 hours."
                )
            case .rejected, .expired, .done: ("申请 \(id) 已被驳回。", "Your request \(id) was rejected.")
            }
        let notice = Notice(
            "approval.\(state)", zh: zh, en: en, link: "#/manage/approvals?state=\(state)",
            ids: ["request": id])
        let whom: SQL = state == .pending ? "<>" : "="
        for row in try db.rows(
            """
            SELECT id FROM market_accounts
            WHERE is_operator = 1 AND standing = 'active' AND id \(whom) \(request.operator)
            """)
        {
            try notice.send(to: row.integer("id"), key: String(id), mail: true, in: db)
        }
    }
}
