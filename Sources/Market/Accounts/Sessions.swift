/// Refresh tokens. Each is traded for one successor, and only its digest is stored.
enum Sessions {
    static let lifetimeMs = 30 * MarketClock.dayMs
    /// A further sign-in ends the account's oldest session.
    static let maxPerAccount = 20
    /// For this long, a repeated refresh gets the same successor, since its reply may have been lost.
    static let graceMs: Int64 = 300_000

    /// What a client gets when it signs in or refreshes.
    struct Grant: Encodable, Sendable {
        let accessToken: String
        let expiresIn = Tokens.lifetimeSeconds
        let refreshToken: String
        let account: Account
        /// After a sign-in by code or by WeChat. See `Confirmations`.
        var confirmation: String?
    }

    static func open(for id: Int64, _ call: Call, in db: any Connection) throws -> Grant {
        let token = Crypto.base64URL(Crypto.randomBytes(32))
        let grant = try grant(token, to: id, call, in: db)
        try add(token, for: id, nowMs: call.platform.clock.nowMs, in: db)
        return grant
    }

    /// - Returns: nil if the token is used, expired or unknown.
    static func refresh(_ token: String, _ call: Call, in db: any Connection) throws -> Grant? {
        guard let session = try locked(token, on: call.platform, in: db) else { return nil }
        let (id, next) = (session.integer("account_id"), successor(of: token, on: call.platform))
        if session.text("digest") == Crypto.digest(token) {
            try db.execute("DELETE FROM market_sessions WHERE id = \(session.integer("id"))")
            try add(next, for: id, nowMs: call.platform.clock.nowMs, in: db)
        }
        return try grant(next, to: id, call, in: db)
    }

    static func close(_ token: String, on platform: Platform, in db: any Connection) throws {
        guard let session = try locked(token, on: platform, in: db) else { return }
        try db.execute("DELETE FROM market_sessions WHERE id = \(session.integer("id"))")
    }

    /// It is derived, so that a repeated refresh cannot turn one session into two.
    private static func successor(of token: String, on platform: Platform) -> String {
        platform.tokens.seal("refresh \(token)")
    }

    /// The token's open session or, within the grace, that of its successor.
    private static func locked(_ token: String, on platform: Platform, in db: any Connection) throws
        -> Row?
    {
        let nowMs = platform.clock.nowMs
        let (own, next) = (Crypto.digest(token), Crypto.digest(successor(of: token, on: platform)))
        let query: SQL = """
            SELECT * FROM market_sessions WHERE digest IN (\(own), \(next)) AND expires_ms > \(nowMs)
              AND (digest = \(own) OR expires_ms > \(nowMs + lifetimeMs - graceMs))
            """
        guard let session = try db.row(query) else { return nil }
        // Signing out everywhere takes the same lock, so no refresh slips past it.
        try Account.lock(session.integer("account_id"), in: db)
        return try db.row(query)
    }

    private static func grant(_ token: String, to id: Int64, _ call: Call, in db: any Connection)
        throws -> Grant
    {
        if let language = call.language { try Account.update(id, "language = \(language)", in: db) }
        let account = try IdentityClaims(platform: call.platform).renew(for: id, in: db)
        return Grant(
            accessToken: try call.platform.tokens.issue(for: account), refreshToken: token,
            account: account)
    }

    private static func add(_ token: String, for id: Int64, nowMs: Int64, in db: any Connection)
        throws
    {
        try db.execute(
            """
            INSERT INTO market_sessions (account_id, digest, expires_ms)
            VALUES (\(id), \(Crypto.digest(token)), \(nowMs + lifetimeMs))
            """)
        let oldestKept = try db.integer(
            """
            SELECT id FROM market_sessions WHERE account_id = \(id)
            ORDER BY id DESC LIMIT 1 OFFSET \(maxPerAccount - 1)
            """)
        try db.execute(
            "DELETE FROM market_sessions WHERE account_id = \(id) AND id < \(oldestKept)")
    }
}
