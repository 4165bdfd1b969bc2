import DownpourClient
import Hummingbird

/// Deletes an account's personal data. Its row stays, because orders and the books have its id.
///
/// The services delete their own rows through `AccountHooks`. Keyed digests of the mailbox, the
/// number and the WeChat account stay for up to 48 hours; see `IdentityClaims` and `ShortCodes`.
struct AccountDeletion: Sendable {
    private static let tables = [
        "market_codes", "market_mail", "market_viewed_tags", "market_interests", "market_coupons",
        "market_debt_repayments",
    ]
    /// Small change, such as that from red packets, can be neither spent nor withdrawn.
    private static let maxForfeitFen: Int64 = 10_000

    let accounts: Accounts
    let hooks: AccountHooks
    private var platform: Platform { accounts.platform }

    func register(in registry: inout Registry) { registry.routes.post("/v1/me/deletion", delete) }

    private func delete(_ call: Call) async throws -> Response {
        let user = try await call.user()
        let id = user.id
        let body = try await call.body("password", "confirmation", "forfeit")
        let forfeits = try body["forfeit"].optional?.flag() ?? false
        try await Confirmations(accounts: accounts).check(body, of: user, call)
        var left: [String: Int64] = [:]
        for name in [user.wallet, Deposits.wallet(ofSeller: id)] {
            let wallet = try await platform.edge.call(.walletInfo(name))
            left[name] = wallet.balanceFen
            guard left.values.reduce(0, +) <= (forfeits ? Self.maxForfeitFen : 0),
                wallet.heldFen == 0
            else {
                throw Problem.conflict(
                    "money-left", "the wallet \(name) still has money; spend or withdraw it first")
            }
        }
        try await Revocations(platform: platform).revoke { [left] db in
            let account = try Account.locked(id, atVersion: user.tokenVersion, in: db)
            try account.expectActive()
            try account.expectNoOperator()
            try expectNoRecentSale(of: id, in: db)
            try hooks.run(.deleted, for: id, in: db)
            try EdgeErasure.start(for: id, forfeited: left, nowMs: platform.clock.nowMs, in: db)
            for table in Self.tables {
                try db.execute("DELETE FROM \(raw: table) WHERE account_id = \(id)")
            }
            let email = Crypto.digest(Account.missingEmail()).prefix(32) + "@deleted.invalid"
            try Account.update(
                id,
                """
                standing = \(Account.State.deleted), email = \(String(email)), password_hash = '',
                name = \(account.language.choose(zh: "已注销用户", en: "Deleted user")), tags = '',
                is_seller = 0, is_verified = 0, login_phone = NULL, wechat_openid = NULL
                """, in: db)
            return id
        }
        return .noContent
    }

    private func expectNoRecentSale(of id: Int64, in db: any Connection) throws {
        let sinceMs = platform.clock.nowMs - Disputes.windowDays * MarketClock.dayMs
        let order = try db.integer(
            """
            SELECT id FROM market_orders \(db.using("market_orders_changed"))
            WHERE seller_id = \(id) AND state = 'completed' AND changed_ms > \(sinceMs) LIMIT 1
            """)
        guard order == 0 else {
            throw Problem.conflict(
                "recent-sale",
                "order \(order) can be disputed until \(Disputes.windowDays) days after its completion"
            )
        }
    }
}
