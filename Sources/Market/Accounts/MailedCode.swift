/// A secret that proves access to an account's mailbox.
///
/// Mail can be slow, so the latest two codes are valid. Using either ends both.
enum MailedCode: String, SQLValueConvertible {
    case verify, reset

    private var lifetimeMs: Int64 { self == .verify ? MarketClock.dayMs : MarketClock.hourMs }

    func issue(for account: Int64, nowMs: Int64, in db: any Connection) throws -> String {
        let code = Crypto.base64URL(Crypto.randomBytes(18))
        try Account.lock(account, in: db)
        let earlier = try db.row(
            "SELECT * FROM market_codes WHERE account_id = \(account) AND purpose = \(self)")
        try withdraw(from: account, in: db)
        try db.execute(
            """
            INSERT INTO market_codes (account_id, purpose, digest, expires_ms, earlier_digest, earlier_expires_ms)
            VALUES (\(account), \(self), \(Crypto.digest(code)), \(nowMs + lifetimeMs),
              \(earlier?.text("digest")), \(earlier?.integer("expires_ms")))
            """)
        return code
    }

    func withdraw(from account: Int64, in db: any Connection) throws {
        try db.execute(
            "DELETE FROM market_codes WHERE account_id = \(account) AND purpose = \(self)")
    }

    /// The text has no greeting, because a stranger may have chosen the account's name.
    func mail(to account: Account, nowMs: Int64, in db: any Connection) throws {
        let code = try issue(for: account.id, nowMs: nowMs, in: db)
        let language = account.language
        let hours = lifetimeMs / MarketClock.hourMs
        let subject =
            self == .verify
            ? language.choose(zh: "验证您的邮箱", en: "Verify your e-mail address")
            : language.choose(zh: "重置您的密码", en: "Reset your password")
        let body = language.choose(
            zh: "请使用以下验证码\(subject)，\(hours) 小时内有效。如非本人操作，请忽略本邮件。",
            en:
                "\(subject) with this code within \(hours) h. If you did not ask for it, ignore this mail."
        )
        try Mailer.queue(
            key: Mailer.secretPrefix + Crypto.digest(code).prefix(32), to: account,
            subject: subject,
            body: "\(body)\n\n\(code)\n", link: "#/\(rawValue)?code=\(code)", nowMs: nowMs, in: db)
    }

    /// Uses up the code, marks the address as verified, and returns the account's id.
    func redeem(_ code: String, nowMs: Int64, in db: any Connection) throws -> Int64 {
        let digest = Crypto.digest(code)
        let valid: SQL = """
            FROM market_codes
            WHERE purpose = \(self) AND ((digest = \(digest) AND expires_ms > \(nowMs))
              OR (earlier_digest = \(digest) AND earlier_expires_ms > \(nowMs)))
            """
        let id = try db.integer("SELECT account_id \(valid)")
        try Account.lock(id, in: db)
        guard try db.execute("DELETE \(valid) AND account_id = \(id)") == 1 else {
            throw Problem.conflict(
                "wrong-code", "code is used, expired or unknown; ask for a new one", field: "code")
        }
        try db.execute("UPDATE market_accounts SET is_verified = 1 WHERE id = \(id)")
        return id
    }
}
