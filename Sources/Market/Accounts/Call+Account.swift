import HTTPTypes
import Hummingbird

extension Call {
    /// The signed-in account. Roles are read from the database, so a change applies at once.
    ///
    /// - Throws: status 401 without a valid token, and 403 with a ban or without the role.
    func user(_ role: Account.Role = .buyer) async throws -> Account {
        let account = try await userEvenIfBanned()
        try account.expectActive()
        guard account.roles.contains(role) else {
            throw Problem.forbidden("this needs the role \(role.rawValue)")
        }
        return account
    }

    /// Like `user`, for calls that buy, sell or withdraw. They may need a verified address.
    func verifiedUser(_ role: Account.Role = .buyer) async throws -> Account {
        let account = try await user(role)
        try account.expectVerified(on: platform)
        return account
    }

    /// For the calls with which a user looks after money that is already in the shop.
    func userEvenIfBanned() async throws -> Account {
        let claims = try claims()
        return try claims.owner(
            await platform.database.readLatest { try Account.find(claims.account, in: $0) })
    }

    /// Nil for a guest and for a banned user. A token that is not valid is an error here too.
    func optionalUser() async throws -> Account? {
        guard request.headers[.authorization] != nil else { return nil }
        let account = try await userEvenIfBanned()
        return account.state == .active ? account : nil
    }

    /// The claims of the request's token. The caller must still check them with `owner`.
    func claims() throws(Problem) -> Tokens.Claims {
        guard let header = request.headers[.authorization] else {
            throw .unauthorized("sign in, and send the access token as a bearer token")
        }
        guard header.prefix(7).lowercased() == "bearer " else {
            throw .unauthorized("Authorization must be a bearer token")
        }
        return try platform.tokens.verify(header.dropFirst(7))
    }
}

extension Tokens.Claims {
    var account: Int64 { Int64(sub) ?? 0 }

    /// Returns the account that was read for these claims, unless it has revoked them.
    func owner(_ found: Account?) throws(Problem) -> Account {
        guard let found, found.tokenVersion == ver, found.state != .deleted else {
            throw .unauthorized("the account has signed out everywhere; sign in again")
        }
        return found
    }
}
