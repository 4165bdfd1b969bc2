import DownpourClient
import Foundation
import Hummingbird

/// Registration, and signing in and out.
struct Accounts: Sendable {
    static let migration = Migration(
        2,
        [
            .table(
                "market_accounts",
                """
                id BIGINT PRIMARY KEY, email VARCHAR(254) NOT NULL UNIQUE, name VARCHAR(60) NOT NULL,
                password_hash VARCHAR(200) NOT NULL, is_seller INT NOT NULL, is_operator INT NOT NULL,
                tags TEXT NOT NULL, token_version BIGINT NOT NULL, created_ms BIGINT NOT NULL
                """),
            .table(
                "market_sessions",
                """
                id ID, account_id BIGINT NOT NULL, digest CHAR(64) NOT NULL UNIQUE,
                expires_ms BIGINT NOT NULL
                """),
            .index("market_sessions_account", on: "market_sessions", "account_id, id"),
        ])

    /// WeChat's codes cannot be guessed, and a carrier puts many viewers behind one address.
    private static let weChatRateFactor = 10

    let platform: Platform
    let passwords: Passwords
    let names: AccountNames
    let codes: ShortCodes
    let weChat: WeChat?
    let hasMail: Bool
    /// The demo sends no mail and no text messages, and shows their codes instead.
    let isDemo: Bool
    /// Registrations and sign-ins from one IP address in a minute.
    private let addressRate: Int
    /// Where the accounts that register at this copy have their wallets.
    let walletRegion: String?

    init(_ platform: Platform, isDemo: Bool) throws {
        self.platform = platform
        self.isDemo = isDemo
        hasMail = try platform.settings.text("SMTP_URL") != nil
        codes = try ShortCodes(platform, isDemo: isDemo)
        weChat = try isDemo ? DemoWeChat.make() : WeChat.configured(in: platform.settings)
        passwords = try Passwords(platform.settings)
        names = try AccountNames(platform)
        addressRate = Int(
            try platform.settings.integer("SIGN_IN_RATE", default: 30, in: 1...1_000_000))
        walletRegion = try platform.settings.text("WALLET_REGION")
        guard walletRegion.map({ $0.wholeMatch(of: /[A-Za-z0-9._\-]{1,24}/) != nil }) ?? true else {
            throw SettingError("WALLET_REGION", "must be 1 to 24 of A-Z a-z 0-9 . _ -")
        }
    }

    func register(in registry: inout Registry) throws {
        registry.routes.post("/v1/accounts", signUp)
        registry.routes.post("/v1/sessions", signIn)
        registry.routes.post("/v1/sessions/refresh", refresh)
        registry.routes.post("/v1/sessions/end", signOut)
        registry.routes.delete("/v1/me/sessions", signOutEverywhere)
        registry.routes.get("/v1/me") { try .json(await $0.userEvenIfBanned()) }
        registry.routes.post("/v1/me/seller", becomeSeller)
        registry.onJob("disconnect") { try await platform.edge.call(.userDisconnect($0)) }
        let hooks = registry.accountHooks
        Revocations(platform: platform).register(in: &registry)
        Credentials(accounts: self).register(in: &registry)
        codes.register(in: &registry)
        IdentitySignIn(accounts: self).register(in: &registry)
        IdentityLinks(accounts: self).register(in: &registry)
        IdentityClaims(platform: platform).register(in: &registry)
        Confirmations(accounts: self).register(in: &registry)
        AccountAdministration(platform: platform, hooks: hooks).register(in: &registry)
        AccountDeletion(accounts: self, hooks: hooks).register(in: &registry)
        try EdgeErasure(platform).register(in: &registry)
    }

    func limitAddress(of call: Call) async throws {
        try await call.limit("address", by: call.clientAddress, to: addressRate, per: .seconds(60))
    }

    func expectMail() throws(Problem) {
        guard hasMail else {
            throw .conflict("no-mail", "this shop sends no mail; ask customer service")
        }
    }

    func expectWeChat() throws(Problem) -> WeChat {
        guard let weChat else { throw .conflict("no-wechat", "this shop does not use WeChat") }
        return weChat
    }

    /// The WeChat user whose authorisation gave this code.
    func visitor(_ code: Field, _ call: Call) async throws -> WeChat.Visitor {
        let weChat = try expectWeChat()
        try await call.limit(
            "wechat", by: call.clientNetwork, to: addressRate * Self.weChatRateFactor,
            per: .seconds(60))
        return try await weChat.visitor(code)
    }

    /// Checks the password of a user who is signed in, and returns its hash.
    func confirm(_ field: Field, of id: Int64, _ call: Call) async throws -> String {
        let password = try field.text(1...128)
        try await call.limit("password", by: String(id), to: 10, per: .seconds(300))
        let hash = try await platform.database.readLatest {
            try $0.row("SELECT * FROM market_accounts WHERE id = \(id)")?.text("password_hash")
        }
        guard try await passwords.matches(password, hash), let hash else {
            throw Problem(.forbidden, "wrong-password", "password is wrong", field: field.name)
        }
        return hash
    }

    /// Adds an account with all that a new one gets.
    static func create(
        email: String, name: String, passwordHash: String, isSeller: Bool, nowMs: Int64,
        isVerified: Bool = true, walletRegion: String? = nil, in db: any Connection
    ) throws -> Int64 {
        // The id names a wallet on the edge. A counter would start again in a new or restored
        // database, and would also meet the small ids of the edge's other users.
        var id = MarketClock.systemMs * 1_000 + .random(in: 0..<1_000)
        while try !db.insertIfNew(
            """
            INSERT INTO market_accounts
              (id, email, name, password_hash, is_seller, is_operator, tags, token_version, created_ms,
               is_verified, wallet_region)
            VALUES (\(id), \(email), \(name), \(passwordHash), \(isSeller), 0, '', 0, \(nowMs),
              \(isVerified), \(walletRegion))
            """)
        {
            guard try Account.find(id, in: db) != nil else {
                throw Problem.conflict(
                    "email-taken", "email is registered already; sign in", field: "email")
            }
            id += 1
        }
        try Coupons.grant(to: id, nowMs: nowMs, in: db)
        return id
    }

    private func signUp(_ call: Call) async throws -> Response {
        let body = try await call.body("email", "password", "name", "seller")
        let email = try body["email"].newEmail()
        let name = try names.read(body["name"])
        let password = try body["password"].text(8...128)
        let isSeller = try body["seller"].optional?.flag() ?? false
        try await limitAddress(of: call)
        try await checkWalletRegion()
        let hash = try await passwords.hash(password)
        let grant = try await platform.database.write { db in
            let id = try Self.create(
                email: email, name: name, passwordHash: hash, isSeller: isSeller,
                nowMs: platform.clock.nowMs, isVerified: false, walletRegion: walletRegion, in: db)
            return try Sessions.open(for: id, call, in: db)
        }
        return try .json(grant, status: .created)
    }

    /// An account keeps its region, so one that the edge does not know would lock the user out.
    func checkWalletRegion() async throws {
        guard let walletRegion else { return }
        do {
            _ = try await platform.edge.call(
                .walletInfo(Deposits.wallet(ofBuyer: 0, in: walletRegion)))
        } catch {
            guard error.code == .badArgument else { throw error }
            throw Unavailable(
                "registration", "\(Settings.prefix)WALLET_REGION is wrong: \(error.message)")
        }
    }

    private func signIn(_ call: Call) async throws -> Response {
        let body = try await call.body("email", "password")
        let email = try body["email"].email()
        let password = try body["password"].text(1...128)
        try await limitAddress(of: call)
        try await call.limit("sign-in", by: email, to: 10, per: .seconds(300))
        let row = try await platform.database.readLatest {
            try $0.row("SELECT id, password_hash FROM market_accounts WHERE email = \(email)")
        }
        guard try await passwords.matches(password, row?.text("password_hash")), let row else {
            throw Problem.unauthorized("the e-mail address or the password is wrong")
        }
        return try .json(
            await platform.database.write {
                try Account.lock(
                    row.integer("id"), expectingHash: row.text("password_hash"), in: $0)
                return try Sessions.open(for: row.integer("id"), call, in: $0)
            },
            status: .created)
    }

    private func refresh(_ call: Call) async throws -> Response {
        let token = try await call.body("refreshToken")["refreshToken"].text(1...128)
        let grant = try await platform.database.write { try Sessions.refresh(token, call, in: $0) }
        guard let grant else {
            throw Problem.unauthorized(
                "the refresh token is used, expired or unknown; sign in again")
        }
        return try .json(grant)
    }

    private func signOut(_ call: Call) async throws -> Response {
        let token = try await call.body("refreshToken")["refreshToken"].text(1...128)
        try await platform.database.write { try Sessions.close(token, on: platform, in: $0) }
        return .noContent
    }

    private func signOutEverywhere(_ call: Call) async throws -> Response {
        let id = try await call.userEvenIfBanned().id
        try await Revocations(platform: platform).revoke { db in
            try Jobs.add("disconnect", key: String(id), in: db)
            return id
        }
        return .noContent
    }

    private func becomeSeller(_ call: Call) async throws -> Response {
        let id = try await call.user().id
        let account = try await platform.database.write { db in
            try db.execute(
                "UPDATE market_accounts SET is_seller = 1 WHERE id = \(id) AND lost_seller = 0")
            return try Account.locked(id, in: db)
        }
        guard account.roles.contains(.seller) else {
            throw Problem(
                .forbidden, "role-removed", "an operator removed this role; ask customer service")
        }
        return try .json(account)
    }
}

extension Field {
    /// An ASCII address that is safe in a mail header, in lower case.
    func email() throws(Problem) -> String {
        let text = try text(3...254).withoutInvisibleMarks.trimmingCharacters(in: .whitespaces)
        let parts = text.utf8.split(separator: UInt8(ascii: "@"), omittingEmptySubsequences: false)
        let allowed = Set(
            "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._%+'-".utf8)
        guard parts.count == 2, parts.allSatisfy({ !$0.isEmpty && $0.allSatisfy(allowed.contains) })
        else { throw .invalid(name, "must be an address like ann@example.com") }
        return text.lowercased()
    }

    /// Also rejects an address that cannot exist. Accounts that already have one still sign in.
    func newEmail() throws(Problem) -> String {
        let address = try email()
        let labels = address.split(omittingEmptySubsequences: false) { $0 == "." || $0 == "@" }
        guard !labels.contains(""),
            !address.drop(while: { $0 != "@" }).contains(where: { "%+'".contains($0) })
        else { throw .invalid(name, "must be an address like ann@example.com") }
        return address
    }
}
