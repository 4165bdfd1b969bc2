import Hummingbird
import Logging

/// Verifying an address, and changing or resetting a password.
///
/// A reset unlinks the phone number and WeChat, except for the one that made the account.
struct Credentials: Sendable {
    let accounts: Accounts
    private var platform: Platform { accounts.platform }

    func register(in registry: inout Registry) {
        if platform.needsVerifiedEmail, !accounts.hasMail, !accounts.isDemo {
            platform.log.warning(
                "\(Settings.prefix)SMTP_URL is not set, so only operators can verify an address")
        }
        registry.routes.post("/v1/me/verification", askToVerify)
        registry.routes.post("/v1/verifications", verify)
        registry.routes.put("/v1/me/password", changePassword)
        registry.routes.post("/v1/password-resets", askToReset)
        registry.routes.post("/v1/password-resets/completion", reset)
    }

    private func askToVerify(_ call: Call) async throws -> Response {
        let account = try await call.user()
        if account.isEmailVerified || account.email.isEmpty { return .noContent }
        if accounts.isDemo, !accounts.hasMail {
            let code = try await platform.database.write {
                try MailedCode.verify.issue(for: account.id, nowMs: platform.clock.nowMs, in: $0)
            }
            return try .json(["code": code])
        }
        return try await mail(.verify, to: account.email, call)
    }

    private func askToReset(_ call: Call) async throws -> Response {
        try await mail(.reset, to: call.body("email")["email"].email(), call)
    }

    /// The reply is the same whether or not the address has an account.
    private func mail(_ code: MailedCode, to email: String, _ call: Call) async throws -> Response {
        try accounts.expectMail()
        try await accounts.limitAddress(of: call)
        try await call.limit(
            code.rawValue, by: Account.canonical(email), to: 5, per: .seconds(3_600))
        try await platform.database.write { db in
            let row = try db.row("SELECT * FROM market_accounts WHERE email = \(email)")
            guard let account = row.map(Account.init), account.state != .deleted else { return }
            try code.mail(to: account, nowMs: platform.clock.nowMs, in: db)
        }
        return .noContent
    }

    private func verify(_ call: Call) async throws -> Response {
        let code = try await call.body("code")["code"].text(1...128).asTypedCode
        try await accounts.limitAddress(of: call)
        try await platform.database.write { db in
            let id = try MailedCode.verify.redeem(code, nowMs: platform.clock.nowMs, in: db)
            try IdentityClaims(platform: platform).renew(for: id, in: db)
        }
        return .noContent
    }

    private func changePassword(_ call: Call) async throws -> Response {
        let id = try await call.userEvenIfBanned().id
        let body = try await call.body("password", "newPassword")
        let password = try body["newPassword"].text(8...128)
        let oldHash = try await accounts.confirm(body["password"], of: id, call)
        let hash = try await accounts.passwords.hash(password)
        try await Revocations(platform: platform).revoke { db in
            try Account.lock(id, expectingHash: oldHash, in: db)
            try Self.setPassword(hash, of: id, in: db)
            return id
        }
        return try .json(
            await platform.database.write { db in
                try Account.lock(id, expectingHash: hash, in: db)
                return try Sessions.open(for: id, call, in: db)
            })
    }

    private func reset(_ call: Call) async throws -> Response {
        let body = try await call.body("code", "newPassword")
        let code = try body["code"].text(1...128).asTypedCode
        let password = try body["newPassword"].text(8...128)
        try await accounts.limitAddress(of: call)
        let hash = try await accounts.passwords.hash(password)
        try await Revocations(platform: platform).revoke { db in
            let id = try MailedCode.reset.redeem(code, nowMs: platform.clock.nowMs, in: db)
            try Self.setPassword(hash, of: id, in: db)
            try Self.unlinkAddedIdentities(of: id, key: hash, in: db)
            return id
        }
        return .noContent
    }

    /// A stranger who knew the old password may have linked them, and must not stay in.
    private static func unlinkAddedIdentities(of id: Int64, key: String, in db: any Connection)
        throws
    {
        let first = try db.row("SELECT first_identity FROM market_accounts WHERE id = \(id)")?
            .text("first_identity")
        for kind in try Account.locked(id, in: db).identities.keys where kind.rawValue != first {
            try Identity.detach(kind, from: id, in: db)
            try Notice(
                "account.unlinked", zh: "重置密码后，为了安全，您的\(kind.name.zh)已解绑。请用邮箱登录后重新绑定。",
                en: "The reset of your password has unlinked your \(kind.name.en). "
                    + "Sign in by e-mail to link it again.", link: "#/account"
            ).send(to: id, key: "\(kind) \(key)", mail: true, in: db)
        }
    }

    private static func setPassword(_ hash: String, of id: Int64, in db: any Connection) throws {
        try db.execute("UPDATE market_accounts SET password_hash = \(hash) WHERE id = \(id)")
        try MailedCode.reset.withdraw(from: id, in: db)
        try Notice(
            "account.password", zh: "您的密码已修改。\n如非本人操作，请立即重置密码。",
            en: "Your password was changed.\nIf that was not you, reset it now.", link: "#/reset"
        ).send(to: id, key: hash, mail: true, in: db)
    }
}
