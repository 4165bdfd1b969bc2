/// A user. The id is also the user's id on the edge, where it is written as text.
struct Account: Sendable, Encodable {
    enum Role: String, CaseIterable, Encodable { case buyer, seller, `operator` }
    enum State: String, CaseIterable, Encodable, SQLValueConvertible {
        case active, banned, deleted
    }

    let id: Int64
    let email: String
    let name: String
    /// Every account is a buyer.
    let roles: [Role]
    let tags: [String]
    let tokenVersion: Int64
    /// The browser's language at the latest sign-in or refresh.
    let language: Language
    /// True once the user has entered a code that was sent to the address.
    let isVerified: Bool
    let state: State
    let banReason: String?
    /// The edge rejects tokens that were issued before this time.
    let revokedMs: Int64
    /// It never changes, because holds and payments are repeated under the wallet's name.
    let walletRegion: String?

    private enum CodingKeys: String, CodingKey {
        case id, email, name, roles, tags, language, state, banReason
        case isVerified = "verified"
    }

    init(_ row: Row) {
        id = row.integer("id")
        email = row.text("email")
        name = row.text("name")
        roles =
            [.buyer] + (row.flag("is_seller") ? [.seller] : [])
            + (row.flag("is_operator") ? [.operator] : [])
        tags = row.text("tags").utf8.split(separator: UInt8(ascii: ",")).map {
            String(Substring($0))
        }
        tokenVersion = row.integer("token_version")
        language = Language(rawValue: row.text("language")) ?? .english
        isVerified = row.flag("is_verified")
        state = State(rawValue: row.text("standing")) ?? .banned
        banReason = row.optionalText("ban_reason")
        revokedMs = row.integer("revoked_ms")
        walletRegion = row.optionalText("wallet_region")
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

    func expectVerified(on platform: Platform) throws(Problem) {
        guard !isVerified, platform.enforces(.verifiedEmail) else { return }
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

    static func update(_ id: Int64, _ assignments: SQL, in db: any Connection) throws {
        try db.execute("UPDATE market_accounts SET \(assignments) WHERE id = \(id)")
    }
}
