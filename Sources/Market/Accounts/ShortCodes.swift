import Hummingbird

/// Codes of six digits that are sent to a phone or a mailbox, and the limits on them.
///
/// The database has a row for each code of the last 24 hours, so the limits are exact for all copies
/// together. A row has only keyed digests of the number, the IP address and the code.
struct ShortCodes: Sendable {
    /// A code works only for the purpose and the account that asked for it.
    enum Purpose: String, SQLValueConvertible {
        case signIn = "sign-in"
        case link, confirm
    }

    private struct Receipt: Encodable {
        let expiresIn = lifetimeMs / 1_000
        let retryAfter = pauseMs / 1_000
        /// Only the demo, which sends nothing, shows it.
        let code: String?
    }

    private static let lifetimeMs: Int64 = 300_000
    private static let pauseMs: Int64 = 60_000
    private static let maxAttempts = 5

    private let platform: Platform
    private let isDemo: Bool
    private let webhook: SMSWebhook?
    private let countries: [String]
    private let perNumber: Int64
    private let perAddress: Int64
    private let perDay: Int64

    init(_ platform: Platform, isDemo: Bool) throws {
        let settings = platform.settings
        self.platform = platform
        self.isDemo = isDemo
        webhook = try SMSWebhook(settings)
        let listed = try (settings.text("SMS_COUNTRIES") ?? "86").split {
            ", +".contains($0)
        }
        guard !listed.isEmpty, listed.allSatisfy({ $0.count <= 4 && UInt($0) != nil }) else {
            throw SettingError("SMS_COUNTRIES", "must be country codes like 86,852")
        }
        countries = listed.map { "+" + $0 }
        perNumber = try settings.integer("SMS_PER_NUMBER", default: 10, in: 1...100)
        perAddress = try settings.integer("SMS_PER_ADDRESS", default: 30, in: 1...1_000_000)
        perDay = try Self.maxPerDay(settings)
    }

    var reachesPhones: Bool { webhook != nil || isDemo }

    static func maxPerDay(_ settings: Settings) throws -> Int64 {
        try settings.integer("SMS_PER_DAY", default: 10_000, in: 1...1_000_000)
    }

    /// The text messages of the last 24 hours, including those whose request timed out.
    static func sentInDay(nowMs: Int64, in db: any Connection) throws -> Int64 {
        try db.integer(
            """
            SELECT COUNT(*) FROM market_short_codes
            WHERE is_sms = 1 AND created_ms > \(nowMs - MarketClock.dayMs)
            """)
    }

    func register(in registry: inout Registry) {
        registry.loop("forgetting old codes", every: .seconds(600)) {
            let cutoffMs = platform.clock.nowMs - MarketClock.dayMs
            try await platform.database.write {
                try $0.execute(
                    "DELETE FROM market_short_codes WHERE is_sms IN (0, 1) AND created_ms < \(cutoffMs)"
                )
            }
            return false
        }
    }

    // MARK: Sending

    /// - Parameter account: 0 for a sign-in.
    func text(_ purpose: Purpose, to phone: String, for account: Int64, _ call: Call) async throws
        -> Response
    {
        guard reachesPhones else {
            throw Problem.conflict("no-sms", "this shop sends no text messages")
        }
        guard countries.contains(where: { phone.hasPrefix($0) }) else {
            let detail = "phone must begin with \(countries.joined(separator: " or "))"
            throw Problem.conflict("no-sms", detail, field: "phone")
        }
        let code = Self.newCode()
        let id = try await platform.database.write {
            try add(code, purpose, to: phone, isSMS: true, for: account, call, in: $0)
        }
        do {
            try await webhook?.send(
                .init(
                    phone: phone, code: code, purpose: purpose.rawValue,
                    language: call.language ?? .chinese, expiresIn: Self.lifetimeMs / 1_000))
        } catch {
            // An outage must use up neither the shop's messages nor a number's codes for the day.
            // A code that was tried still counts for its number, which limits guessing.
            let mayBeSent = (error as? Unavailable)?.isTimeout ?? false
            try await platform.database.write {
                try $0.execute(
                    """
                    UPDATE market_short_codes SET is_sms = \(mayBeSent), is_failed = (attempts = 0)
                    WHERE id = \(id)
                    """)
            }
            throw error
        }
        return try .json(Receipt(code: isDemo ? code : nil), status: .created)
    }

    /// Mails the code with which an account adds this address.
    func mail(to email: String, for account: Account, _ call: Call) async throws -> Response {
        let code = Self.newCode()
        let subject = account.language.choose(zh: "绑定您的邮箱", en: "Add your e-mail address")
        let body = account.language.choose(
            zh: "请使用以下验证码绑定邮箱，5 分钟内有效。请勿告诉他人；如非本人操作，请忽略本邮件。",
            en: "Enter this code within 5 minutes, and give it to no one. "
                + "If you did not ask for it, ignore this mail.")
        try await platform.database.write { db in
            _ = try add(code, .link, to: email, isSMS: false, for: account.id, call, in: db)
            try Mailer.queue(
                key: Mailer.secretPrefix + Crypto.base64URL(Crypto.randomBytes(18)), to: account,
                at: email, subject: subject, body: "\(body)\n\n\(code)\n",
                nowMs: platform.clock.nowMs, in: db)
        }
        return try .json(Receipt(code: isDemo ? code : nil), status: .created)
    }

    private static func newCode() -> String {
        String(String(Int.random(in: 1_000_000..<2_000_000)).dropFirst())
    }

    private func add(
        _ code: String, _ purpose: Purpose, to target: String, isSMS: Bool, for account: Int64,
        _ call: Call, in db: any Connection
    ) throws -> Int64 {
        try Accounts.identityMigration.lockTables(in: db)
        let recipient = recipient(target)
        let source = platform.tokens.seal("source \(call.clientNetwork)")
        try limit("recipient = \(recipient)", to: 1, inMs: Self.pauseMs, db)
        try limit(
            "recipient = \(recipient) AND is_failed = 0", to: perNumber, inMs: MarketClock.dayMs, db
        )
        try limit("source = \(source)", to: perAddress, inMs: MarketClock.hourMs, db)
        let nowMs = platform.clock.nowMs
        if isSMS, try Self.sentInDay(nowMs: nowMs, in: db) >= perDay {
            throw Unavailable(
                "sending codes", "\(Settings.prefix)SMS_PER_DAY, which is \(perDay), is used up")
        }
        return try db.insert(
            """
            INSERT INTO market_short_codes
              (recipient, source, is_sms, purpose, account_id, digest, attempts, is_failed, created_ms)
            VALUES (\(recipient), \(source), \(isSMS), \(purpose), \(account),
              \(digest(code, target)), 0, 0, \(nowMs))
            """)
    }

    private func limit(_ rows: SQL, to count: Int64, inMs windowMs: Int64, _ db: any Connection)
        throws
    {
        let sinceMs = platform.clock.nowMs - windowMs
        let oldest = try db.row(
            """
            SELECT created_ms FROM market_short_codes WHERE \(rows) AND created_ms > \(sinceMs)
            ORDER BY created_ms DESC LIMIT 1 OFFSET \(count - 1)
            """)
        if let oldest { throw Problem.throttled(forMs: oldest.integer("created_ms") - sinceMs) }
    }

    // MARK: Checking

    /// Accepts any valid code of the number or address, since messages can be late, and uses up all
    /// of them. A wrong code costs each of them an attempt.
    func redeem(_ field: Field, _ purpose: Purpose, sentTo target: String, for account: Int64)
        async throws
    {
        let given = digest(try field.text(1...16).asTypedCode, target)
        let isRight = try await platform.database.write { db in
            let valid = try db.rows(
                """
                SELECT id, digest FROM market_short_codes
                WHERE recipient = \(recipient(target)) AND purpose = \(purpose)
                  AND account_id = \(account) AND is_failed = 0 AND attempts < \(Self.maxAttempts)
                  AND created_ms > \(platform.clock.nowMs - Self.lifetimeMs) \(db.forUpdate)
                """)
            let matches = valid.contains { $0.text("digest") == given }
            let ids = valid.map { $0.integer("id") }
            try db.execute(
                """
                UPDATE market_short_codes SET attempts = attempts + \(matches ? Self.maxAttempts : 1)
                WHERE id IN (\(list: ids))
                """)
            return matches
        }
        guard isRight else {
            throw Problem.conflict(
                "wrong-code", "\(field.name) is wrong, used or expired", field: field.name)
        }
    }

    /// All spellings of a mailbox share its limits.
    private func recipient(_ target: String) -> String {
        platform.tokens.seal(
            "recipient \(target.contains("@") ? Account.canonical(target) : target)")
    }

    private func digest(_ code: String, _ target: String) -> String {
        platform.tokens.seal("code \(target) \(code)")
    }
}
