import Hummingbird

/// Each account has one thread with the shop, which any operator can read and answer.
///
/// A thread's first unanswered message is marked as waiting. Those are the operators' queue.
struct CustomerService: Sendable {
    /// For each account. Older messages are deleted.
    private static let maxKept = 1_000

    private struct Message: Encodable {
        let id: Int64
        let account: Int64
        let fromOperator: Bool
        let text: String
        let at: Int64

        init(_ row: Row) {
            id = row.integer("id")
            account = row.integer("account_id")
            fromOperator = row.optionalInteger("operator_id") != nil
            text = row.text("body")
            at = row.integer("created_ms")
        }
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/me/support") { try await thread(of: $0.userEvenIfBanned().id, $0) }
        registry.routes.post("/v1/me/support") { call in
            let account = try await call.userEvenIfBanned().id
            try await call.limit("support", by: String(account), to: 60, per: .seconds(600))
            return try await write(call, to: account, operatorID: nil)
        }
        registry.routes.get("/v1/support") { call in
            _ = try await call.user(.operator)
            let paging = try Paging(call)
            return try await page(paging, where: "is_waiting = 1 AND \(paging.oldestFirst)")
        }
        registry.routes.get("/v1/support/{id}") { call in
            _ = try await call.user(.operator)
            return try await thread(of: call.path("id").id(), call)
        }
        registry.routes.post("/v1/support/{id}") { call in
            let user = try await call.user(.operator)
            return try await write(call, to: call.path("id").id(), operatorID: user.id)
        }
        registry.routes.post("/v1/support/{id}/resolution") { call in
            _ = try await call.user(.operator)
            let account = try call.path("id").id()
            try await platform.database.write { try Self.resolve(account, in: $0) }
            return .noContent
        }
        registry.onAccount(.deleted) { id, db in
            try db.execute("DELETE FROM market_support_messages WHERE account_id = \(id)")
        }
    }

    private func thread(of account: Int64, _ call: Call) async throws -> Response {
        let paging = try Paging(call)
        return try await page(paging, where: "account_id = \(account) AND \(paging.newestFirst)")
    }

    private func page(_ paging: Paging, where condition: SQL) async throws -> Response {
        let rows = try await platform.database.readLatest {
            try $0.rows("SELECT * FROM market_support_messages WHERE \(condition)")
        }
        return try .json(paging.page(of: rows, Message.init))
    }

    private func write(_ call: Call, to account: Int64, operatorID: Int64?) async throws -> Response
    {
        let text = try await call.body("text")["text"].text(1...1_000, multiline: true)
        let own: SQL = "market_support_messages WHERE account_id = \(account)"
        let id = try await platform.database.write { db in
            try Account.lock(account, in: db)
            guard let user = try Account.find(account, in: db), user.state != .deleted else {
                throw Problem.notFound("account \(account)")
            }
            let newestDropped = try db.integer(
                "SELECT id FROM \(own) ORDER BY id DESC LIMIT 1 OFFSET \(Self.maxKept - 1)")
            try db.execute("DELETE FROM \(own) AND id <= \(newestDropped)")
            let wasWaiting = try db.row("SELECT id FROM \(own) AND is_waiting = 1") != nil
            let id = try db.insert(
                """
                INSERT INTO market_support_messages (account_id, operator_id, body, is_waiting, created_ms)
                VALUES (\(account), \(operatorID), \(text), \(!wasWaiting), \(platform.clock.nowMs))
                """)
            guard operatorID != nil else { return id }
            try Self.resolve(account, in: db)
            try Notice(
                "support.replied", zh: "客服回复：\(text)", en: "Customer service: \(text)",
                link: "#/support"
            )
            .send(to: account, key: String(id), in: db)
            return id
        }
        return try .json(["id": id], status: .created)
    }

    private static func resolve(_ account: Int64, in db: any Connection) throws {
        try db.execute(
            "UPDATE market_support_messages SET is_waiting = 0 WHERE account_id = \(account) AND is_waiting = 1"
        )
    }
}
