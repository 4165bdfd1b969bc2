/// A user. The id is also the user's id on the edge, where it is written as text.
struct Account: Sendable, Encodable {
    enum Role: String, CaseIterable, Encodable { case buyer, seller, `operator` }
    enum State: String, CaseIterable, Encodable, SQLValueConvertible {
        case active, banned, deleted
    }

    /// The tag in a verified account's tokens. It is longer than those that operators can give.
    static let verifiedTag = "market:verified-account"

    let id: Int64
    /// Empty for an account that has only a phone number or WeChat.
    let email: String
    let name: String
    /// Every account is a buyer.
    let roles: [Role]
    let tags: [String]
    let tokenVersion: Int64
    /// The browser's language at the latest sign-in or refresh.
    let language: Language
    /// True once the user has entered a code that was sent to the address.
    let isEmailVerified: Bool
    /// The phone number and the openid, if they are linked.
    let identities: [Identity.Kind: String]
    /// True if other accounts have claimed all that verifies this one. See `IdentityClaims`.
    let isDuplicate: Bool
    let state: State
    let banReason: String?
    /// The edge rejects tokens that were issued before this time.
    let revokedMs: Int64
    /// It never changes, because holds and payments are repeated under the wallet's name.
    let walletRegion: String?

    private enum CodingKeys: String, CodingKey {
        case id, email, name, roles, tags, language, state, banReason, verified, emailVerified
        case phone, wechat, duplicate
    }

    init(_ row: Row) {
        id = row.integer("id")
        email = row.text("email").contains("@") ? row.text("email") : ""
        name = row.text("name")
        roles =
            [.buyer] + (row.flag("is_seller") ? [.seller] : [])
            + (row.flag("is_operator") ? [.operator] : [])
        tags = row.text("tags").utf8.split(separator: UInt8(ascii: ",")).map {
            String(Substring($0))
        }
        tokenVersion = row.integer("token_version")
        language = Language(rawValue: row.text("language")) ?? .english
        isEmailVerified = row.flag("is_verified") && !email.isEmpty
        identities = [
            .phone: row.optionalText("login_phone"), .wechat: row.optionalText("wechat_openid"),
        ].compactMapValues { $0 }
        isDuplicate = row.flag("is_duplicate")
        state = State(rawValue: row.text("standing")) ?? .banned
        banReason = row.optionalText("ban_reason")
        revokedMs = row.integer("revoked_ms")
        walletRegion = row.optionalText("wallet_region")
    }

    /// No reply has an openid, or the whole of a number.
    func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(id, forKey: .id)
        try fields.encode(email, forKey: .email)
        try fields.encode(name, forKey: .name)
        try fields.encode(roles, forKey: .roles)
        try fields.encode(tags, forKey: .tags)
        try fields.encode(language, forKey: .language)
        try fields.encode(state, forKey: .state)
        try fields.encodeIfPresent(banReason, forKey: .banReason)
        try fields.encode(isVerified, forKey: .verified)
        try fields.encode(isEmailVerified, forKey: .emailVerified)
        try fields.encodeIfPresent(
            identities[.phone].map { "\($0.dropLast(8))****\($0.suffix(4))" }, forKey: .phone)
        try fields.encode(identities[.wechat] != nil, forKey: .wechat)
        if isDuplicate { try fields.encode(true, forKey: .duplicate) }
    }

    /// The user has proved to own a mailbox, a phone number or a WeChat account.
    var isVerified: Bool { isEmailVerified || !identities.isEmpty }

    /// The tags in the account's tokens.
    var tokenTags: [String] { tags + (isVerified && !isDuplicate ? [Self.verifiedTag] : []) }

    /// An address and a password are always set together.
    var hasPassword: Bool { !email.isEmpty }

    /// Fills the column `email`, which is unique and cannot be NULL, with what is no address.
    static func missingEmail() -> String { "none:" + Crypto.base64URL(Crypto.randomBytes(18)) }

    /// - Throws: status 409 if none is linked.
    func identity(_ kind: Identity.Kind) throws(Problem) -> String {
        guard let value = identities[kind] else {
            throw .conflict("not-linked", "no \(kind.name.en) is linked to this account")
        }
        return value
    }

    /// The wallet from which the user pays, here and on the edge.
    var wallet: String { Deposits.wallet(ofBuyer: id, in: walletRegion) }

    var isOperator: Bool { state == .active && roles.contains(.operator) }

    /// The start of a mail.
    var greeting: String { language.choose(zh: "\(name)，您好：\n\n", en: "Hello \(name),\n\n") }

    func expectActive() throws(Problem) {
        guard state != .active else { return }
        throw Problem(.forbidden, "account-banned", "the account is banned: \(banReason ?? "")")
    }

    /// - Parameter forShow: true for what the account wins or buys in a show.
    func expectVerified(forShow: Bool = false, on platform: Platform) throws(Problem) {
        if forShow, isDuplicate {
            throw Problem(
                .forbidden, "duplicate-account",
                "another account has used this mailbox, number or WeChat in the last 48 hours")
        }
        guard !isVerified, platform.needsVerifiedEmail || (forShow && platform.showTag != nil)
        else { return }
        throw Problem(.forbidden, "unverified", "verify your e-mail address first")
    }

    /// Keeps a shop from losing its last operator to a ban or a deletion.
    func expectNoOperator() throws(Problem) {
        guard isOperator else { return }
        throw .conflict("is-operator", "account \(id) is an operator; remove that role first")
    }

    /// The same text for all spellings of one mailbox: without a `+` part, and Gmail's dots.
    static func canonical(_ email: String) -> String {
        let local = String(email.prefix { $0 != "+" && $0 != "@" })
        let domain = String(email.drop { $0 != "@" })
        return ["@gmail.com", "@googlemail.com"].contains(domain)
            ? local.replacing(".", with: "") + "@gmail.com" : local + domain
    }

    static func find(_ id: Int64, in db: any Connection) throws -> Account? {
        try db.row("SELECT * FROM market_accounts WHERE id = \(id)").map(Account.init)
    }

    /// The accounts that exist, by id. They are locked in one order, which avoids deadlocks.
    static func all(_ ids: [Int64], locking: Bool = false, in db: any Connection) throws
        -> [Int64: Account]
    {
        let lock = locking ? db.forUpdate : ""
        let accounts = try db.rows(
            "SELECT * FROM market_accounts WHERE id IN (\(list: ids)) ORDER BY id \(lock)"
        ).map(Account.init)
        return Dictionary(uniqueKeysWithValues: accounts.map { ($0.id, $0) })
    }

    /// Makes other transactions that call this for the account wait, so that its limits hold.
    static func lock(_ id: Int64, in db: any Connection) throws {
        _ = try db.rows("SELECT id FROM market_accounts WHERE id = \(id) \(db.forUpdate)")
    }

    /// Checking a password takes a while, in which a reset may replace it.
    static func lock(_ id: Int64, expectingHash hash: String, in db: any Connection) throws {
        let row = try db.row(
            "SELECT password_hash FROM market_accounts WHERE id = \(id) \(db.forUpdate)")
        guard row?.text("password_hash") == hash else {
            throw Problem.unauthorized("the password has just changed; sign in again")
        }
    }

    /// - Throws: status 404 if the account is unknown or deleted.
    static func locked(_ id: Int64, in db: any Connection) throws -> Account {
        try lock(id, in: db)
        guard let account = try find(id, in: db), account.state != .deleted else {
            throw Problem.notFound("account \(id)")
        }
        return account
    }

    /// Checking a proof takes a while, in which the account's tokens may be ended.
    static func locked(_ id: Int64, atVersion version: Int64, in db: any Connection) throws
        -> Account
    {
        try lock(id, in: db)
        guard let account = try find(id, in: db), account.tokenVersion == version else {
            throw Problem.unauthorized("the account has signed out everywhere; sign in again")
        }
        return account
    }

    static func update(_ id: Int64, _ assignments: SQL, in db: any Connection) throws {
        try db.execute("UPDATE market_accounts SET \(assignments) WHERE id = \(id)")
    }
}
