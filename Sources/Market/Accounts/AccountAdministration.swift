import DownpourClient
import Hummingbird

/// What operators do with accounts: roles, tags, verification and bans.
///
/// A banned user can still see orders, notices and the wallet, change the password, and write to
/// customer service, but cannot pay, ship or withdraw earnings. Removing the seller's role also
/// withdraws what the account sells.
struct AccountAdministration: Sendable {
    let platform: Platform
    let hooks: AccountHooks

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/accounts", list)
        registry.routes.put("/v1/accounts/{id}/roles", setRoles)
        registry.routes.put("/v1/accounts/{id}/tags", setTags)
        registry.routes.put("/v1/accounts/{id}/verification", verify)
        registry.routes.put("/v1/accounts/{id}/ban", ban)
        registry.routes.delete("/v1/accounts/{id}/ban", liftBan)
        registry.onJob("ban", copyBanToEdge)
    }

    private func list(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let paging = try Paging(call)
        let conditions: [SQL?] = [
            try call.query("email").optional.map { "email = \(try $0.email())" },
            try call.query("phone").optional.map { "login_phone = \(try $0.phone())" },
            try call.query("id").optional.map { "id = \(try $0.id())" },
            try call.query("state").optional.map {
                "standing = \(try $0.choice(Account.State.self))"
            },
            paging.newestFirst,
        ]
        let filter = SQL.joined(conditions.compactMap { $0 }, by: " AND ")
        let rows = try await platform.database.read {
            try $0.rows("SELECT * FROM market_accounts WHERE \(filter)")
        }
        return try .json(paging.page(of: rows, Account.init))
    }

    private func setRoles(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let roles = try await call.body("roles")["roles"].list(0...3).map {
            try $0.choice(Account.Role.self)
        }
        let sells = roles.contains(.seller)
        return try await update(call) { account, db in
            if roles.contains(.operator), !account.roles.contains(.operator) {
                try platform.operatorLimits.admit(appointing: account.id, by: user, in: db)
            }
            let change: SQL = "is_seller = \(sells), is_operator = \(roles.contains(.operator))"
            guard sells != account.roles.contains(.seller) else { return change }
            if !sells {
                try hooks.run(.stoppedSelling, for: account.id, in: db)
                try Notice(
                    "account.role", zh: "您的卖家资格已被取消，在售商品已下架。",
                    en: "You are no longer a seller, and your listings were withdrawn."
                ).send(to: account.id, key: String(platform.clock.nowMs), mail: true, in: db)
            }
            return "\(change), lost_seller = \(!sells)"
        }
    }

    private func setTags(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let tags = try await call.body("tags")["tags"].tags(0...20)
        return try await update(call) { _, _ in "tags = \(tags.joined(separator: ","))" }
    }

    private func verify(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try call.path("id").id()
        return try .json(
            await platform.database.write { db in
                try Account.update(id, "is_verified = 1", in: db)
                return try IdentityClaims(platform: platform).renew(for: id, in: db)
            })
    }

    private func ban(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try call.path("id").id()
        let reason = try await call.body("reason")["reason"].text(1...200)
        try await Revocations(platform: platform).revoke { db in
            let account = try Account.locked(id, in: db)
            try account.expectNoOperator()
            try Account.update(
                id, "standing = \(Account.State.banned), ban_reason = \(reason)", in: db)
            guard account.state == .active else { return id }
            try hooks.run(.banned, for: id, in: db)
            try Jobs.add("ban", key: String(id), in: db)
            try Notice(
                "account.banned", zh: "您的账号已被封禁。\n原因：\(reason)",
                en: "Your account was banned.\nReason: \(reason)"
            ).send(to: id, key: String(account.tokenVersion), mail: true, in: db)
            return id
        }
        return try .json(await platform.database.readLatest { try Account.find(id, in: $0) })
    }

    private func liftBan(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        return try await update(call) { account, db in
            if account.state == .banned {
                // The user's clients then refresh, and get tokens that the edge accepts.
                try Account.update(account.id, "token_version = token_version + 1", in: db)
                try Jobs.add("ban", key: String(account.id), in: db)
                try hooks.run(.unbanned, for: account.id, in: db)
                try Notice("account.unbanned", zh: "您的账号已解封。", en: "Your ban was lifted.")
                    .send(to: account.id, key: String(account.tokenVersion), mail: true, in: db)
            }
            return "standing = \(Account.State.active), ban_reason = NULL"
        }
    }

    /// Reads the state again after each call, because the jobs of a ban and of its end may overlap.
    private func copyBanToEdge(_ user: String) async throws {
        var copied: Bool?
        while true {
            let isBanned = try await platform.database.readLatest {
                try Account.find(Int64(user) ?? 0, in: $0)?.state == .banned
            }
            if isBanned == copied { return }
            try await platform.edge.call(isBanned ? .userBan(user) : .userUnban(user))
            copied = isBanned
        }
    }

    /// - Parameter change: returns the assignments for the locked account of the path.
    private func update(
        _ call: Call, _ change: @escaping @Sendable (Account, any Connection) throws -> SQL
    ) async throws -> Response {
        let id = try call.path("id").id()
        return try .json(
            await platform.database.write { db in
                try Account.update(id, change(Account.locked(id, in: db), db), in: db)
                return try Account.find(id, in: db)
            })
    }
}
