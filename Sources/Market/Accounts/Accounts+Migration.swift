extension Accounts {
    /// Languages, verified addresses, bans, codes that are sent by mail, and notices.
    static let standingMigration = Migration(
        14,
        [
            .column("language", on: "market_accounts", "VARCHAR(8) NOT NULL DEFAULT 'en'"),
            .column("is_verified", on: "market_accounts", "INT NOT NULL DEFAULT 0"),
            .column("lost_seller", on: "market_accounts", "INT NOT NULL DEFAULT 0"),
            .column("standing", on: "market_accounts", "VARCHAR(16) NOT NULL DEFAULT 'active'"),
            .column("ban_reason", on: "market_accounts", "VARCHAR(200)"),
            .column("revoked_ms", on: "market_accounts", "BIGINT NOT NULL DEFAULT 0"),
            .index("market_accounts_standing", on: "market_accounts", "standing, id"),
            .column("link", on: "market_mail", "TEXT"),
            .column("reply", on: "market_mail", "TEXT"),
            .index("market_mail_account", on: "market_mail", "account_id"),
            .index("market_mail_state", on: "market_mail", "state, id"),
            .index("market_comments_by_author", on: "market_comments", "author_id"),
            .table(
                "market_codes",
                """
                account_id BIGINT NOT NULL, purpose VARCHAR(16) NOT NULL,
                digest CHAR(64) NOT NULL UNIQUE, expires_ms BIGINT NOT NULL,
                PRIMARY KEY (account_id, purpose)
                """),
            .table(
                "market_notices",
                """
                id ID, digest CHAR(64) NOT NULL UNIQUE, account_id BIGINT NOT NULL,
                type VARCHAR(64) NOT NULL, text_zh TEXT NOT NULL, text_en TEXT NOT NULL, link TEXT,
                message TEXT NOT NULL, created_ms BIGINT NOT NULL
                """),
            .index("market_notices_account", on: "market_notices", "account_id, id"),
        ])

    /// Phone numbers, WeChat users, and the short codes of the last day.
    static let identityMigration = Migration(
        21,
        [
            .column("login_phone", on: "market_accounts", "VARCHAR(16)"),
            .column("wechat_openid", on: "market_accounts", "VARCHAR(64)"),
            // The kind of identity that made the account, for as long as that one is linked.
            .column("first_identity", on: "market_accounts", "VARCHAR(8)"),
            .index("market_accounts_phone", on: "market_accounts", "login_phone", unique: true),
            .index("market_accounts_openid", on: "market_accounts", "wechat_openid", unique: true),
            .table(
                "market_short_codes",
                """
                id ID, recipient CHAR(43) NOT NULL, source CHAR(43) NOT NULL, is_sms INT NOT NULL,
                purpose VARCHAR(16) NOT NULL, account_id BIGINT NOT NULL, digest CHAR(43) NOT NULL,
                attempts INT NOT NULL, is_failed INT NOT NULL, created_ms BIGINT NOT NULL
                """),
            .index("market_short_codes_to", on: "market_short_codes", "recipient, created_ms"),
            .index("market_short_codes_from", on: "market_short_codes", "source, created_ms"),
            .index("market_short_codes_sms", on: "market_short_codes", "is_sms, created_ms"),
        ])

    /// Claims of identities, and the mailed code before the latest one.
    static let claimsMigration = Migration(
        29,
        [
            .column("is_duplicate", on: "market_accounts", "INT NOT NULL DEFAULT 0"),
            .table(
                "market_identity_claims",
                "digest CHAR(43) PRIMARY KEY, account_id BIGINT NOT NULL, expires_ms BIGINT NOT NULL"
            ),
            .index("market_identity_claims_expiry", on: "market_identity_claims", "expires_ms"),
            .column("earlier_digest", on: "market_codes", "CHAR(64)"),
            .column("earlier_expires_ms", on: "market_codes", "BIGINT"),
            .index("market_codes_earlier", on: "market_codes", "earlier_digest"),
        ])
}
