/// Lets a mailbox, a phone number or a WeChat user admit only one account to shows at a time.
///
/// An account claims its identities whenever it gets a token. A claim outlasts the unlinking and the
/// deletion, so the next account with that identity cannot win in the same show.
struct IdentityClaims: Sendable {
    /// Longer than a token and the longest show together.
    static let lifetimeMs = 2 * Show.maxDurationMs

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.loop("forgetting old claims of identities", every: .seconds(600)) {
            let nowMs = platform.clock.nowMs
            try await platform.database.write {
                try $0.execute("DELETE FROM market_identity_claims WHERE expires_ms <= \(nowMs)")
            }
            return false
        }
    }

    /// Locks the account, claims its identities, and returns it with `isDuplicate` up to date.
    @discardableResult
    func renew(for id: Int64, in db: any Connection) throws -> Account {
        let account = try Account.locked(id, in: db)
        var isDuplicate = false
        if platform.showTag != nil, account.isVerified {
            var identities = account.identities.values.sorted()
            if account.isEmailVerified { identities.append(Account.canonical(account.email)) }
            isDuplicate = try identities.filter { try claim($0, for: id, in: db) }.isEmpty
        }
        guard isDuplicate != account.isDuplicate else { return account }
        try Account.update(id, "is_duplicate = \(isDuplicate)", in: db)
        return try Account.locked(id, in: db)
    }

    /// Returns false if another account has the claim.
    private func claim(_ identity: String, for id: Int64, in db: any Connection) throws -> Bool {
        let (digest, nowMs) = (platform.tokens.seal("claim \(identity)"), platform.clock.nowMs)
        let expiresMs = nowMs + Self.lifetimeMs
        let renewed = try db.execute(
            """
            UPDATE market_identity_claims SET account_id = \(id), expires_ms = \(expiresMs)
            WHERE digest = \(digest) AND (account_id = \(id) OR expires_ms <= \(nowMs))
            """)
        if renewed == 1 { return true }
        return try db.insertIfNew(
            """
            INSERT INTO market_identity_claims (digest, account_id, expires_ms)
            VALUES (\(digest), \(id), \(expiresMs))
            """)
    }
}
