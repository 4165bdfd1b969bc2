import Hummingbird

/// The coupon that each new account gets, and the reminder before it expires.
///
/// A coupon applies to the largest order of a checkout, and its unused part is lost. It comes back
/// if that order expires or is cancelled.
struct Coupons: Sendable {
    static let migration = Migration(
        11,
        [
            .table(
                "market_coupons",
                """
                id ID, account_id BIGINT NOT NULL UNIQUE, amount BIGINT NOT NULL,
                state VARCHAR(16) NOT NULL, order_id BIGINT UNIQUE, remind_ms BIGINT NOT NULL,
                expires_ms BIGINT NOT NULL
                """),
            Mailer.table,
        ])

    static let amountFen: Int64 = 200_000
    static let lifetimeMs = 30 * MarketClock.dayMs
    static let reminderMs = 25 * MarketClock.dayMs

    private struct Coupon: Encodable {
        let id: Int64
        let amount: Int64
        let expiresAt: Int64
        /// `available`, `reserved` by an unpaid order, `used` by a paid one, or `expired`.
        let state: String
        let order: Int64?
        /// If present, the discount is at most this many basis points of the order's deposit.
        let maxRate: Int64?

        init(_ row: Row, nowMs: Int64, maxRate: Int64? = nil) {
            self.maxRate = maxRate
            id = row.integer("id")
            amount = row.integer("amount")
            expiresAt = row.integer("expires_ms")
            order = row.optionalInteger("order_id")
            state = order == nil && expiresAt <= nowMs ? "expired" : row.text("state")
        }
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/me/coupons", list)
        registry.onJob("coupon-reminder") { key in
            try await platform.database.write { try remind(of: Int64(key) ?? 0, in: $0) }
        }
    }

    static func grant(to account: Int64, nowMs: Int64, in db: any Connection) throws {
        let id = try db.insert(
            """
            INSERT INTO market_coupons (account_id, amount, state, remind_ms, expires_ms)
            VALUES (\(account), \(amountFen), 'available', \(nowMs + reminderMs), \(nowMs + lifetimeMs))
            """)
        try Jobs.add("coupon-reminder", key: String(id), dueMs: nowMs + reminderMs, in: db)
    }

    /// Reserves the account's coupon for an order, and returns its amount.
    ///
    /// - Throws: status 409 unless it is available.
    static func claim(
        _ id: Int64, of account: Int64, for order: Int64, nowMs: Int64, in db: any Connection
    ) throws -> Int64 {
        let own: SQL = "id = \(id) AND account_id = \(account)"
        let claimed = try db.execute(
            """
            UPDATE market_coupons SET state = 'reserved', order_id = \(order)
            WHERE \(own) AND state = 'available' AND expires_ms > \(nowMs)
            """)
        let coupon = try db.row("SELECT * FROM market_coupons WHERE \(own)").map {
            Coupon($0, nowMs: nowMs)
        }
        guard claimed == 1, let coupon else {
            throw Problem.conflict(
                "coupon", "coupon \(id) is \(coupon?.state ?? "not yours")", field: "coupon")
        }
        return coupon.amount
    }

    static func markUsed(by order: Int64, in db: any Connection) throws {
        try db.execute("UPDATE market_coupons SET state = 'used' WHERE order_id = \(order)")
    }

    /// Gives the order's coupon back, if it has one.
    static func release(from order: Int64, in db: any Connection) throws {
        guard let row = try db.row("SELECT * FROM market_coupons WHERE order_id = \(order)") else {
            return
        }
        let id = row.integer("id")
        try db.execute(
            "UPDATE market_coupons SET state = 'available', order_id = NULL WHERE id = \(id)")
        // The day of the reminder may have passed while the order had the coupon.
        try Jobs.add("coupon-reminder", key: String(id), dueMs: row.integer("remind_ms"), in: db)
    }

    private func remind(of id: Int64, in db: any Connection) throws {
        let nowMs = platform.clock.nowMs
        guard let row = try db.row("SELECT * FROM market_coupons WHERE id = \(id) \(db.forUpdate)"),
            let account = try Account.find(row.integer("account_id"), in: db)
        else { return }
        let coupon = Coupon(row, nowMs: nowMs)
        // A coupon is only for cars.
        guard coupon.state == "available", try platform.settings.hasCars else { return }
        let end = MailMessage.date(coupon.expiresAt, format: "d MMMM yyyy 'at' HH:mm")
        let chineseEnd = MailMessage.date(coupon.expiresAt, format: "yyyy年M月d日 HH:mm")
        let amount = Notice.yuan(coupon.amount)
        let text = account.language.choose(
            zh: "您的 \(amount) 优惠券将于北京时间 \(chineseEnd) 到期。\n结算时选用，即可抵扣车款。\n",
            en: """
                Your coupon of \(amount) expires on \(end) (UTC+8).
                Choose it when you check out, and it is taken off the price of your car.

                """)
        try Mailer.queue(
            key: "coupon:\(id)", to: account,
            subject: account.language.choose(
                zh: "您的 \(amount) 优惠券即将到期", en: "Your \(amount) coupon expires soon"),
            body: account.greeting + text, nowMs: nowMs, in: db)
    }

    private func list(_ call: Call) async throws -> Response {
        let account = try await call.userEvenIfBanned().id
        let rows = try await platform.database.readLatest {
            try $0.rows("SELECT * FROM market_coupons WHERE account_id = \(account)")
        }
        let rules = try OrderRules(platform)
        let maxRate = rules.capsCoupons ? rules.commission.basisPoints : nil
        return try .json([
            "items": rows.map { Coupon($0, nowMs: platform.clock.nowMs, maxRate: maxRate) }
        ])
    }
}
