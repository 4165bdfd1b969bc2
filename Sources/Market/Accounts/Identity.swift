/// A phone number or a WeChat user that signs in to an account. It belongs to at most one.
struct Identity: Sendable {
    enum Kind: String, CaseIterable, SQLValueConvertible {
        case phone, wechat

        var column: SQL { self == .phone ? "login_phone" : "wechat_openid" }

        var name: (zh: String, en: String) {
            self == .phone ? ("手机号", "phone number") : ("微信", "WeChat account")
        }
    }

    /// An identity makes its account verified, so it must not pass from one new account to the next.
    private static let accountsPerDay = 3

    let kind: Kind
    /// A number in E.164, or an openid.
    let value: String

    /// The account that it signs in to. With `locking`, it cannot be unlinked until the commit.
    func owner(locking: Bool = false, in db: any Connection) throws -> Int64? {
        try db.row(
            """
            SELECT id FROM market_accounts
            WHERE \(kind.column) = \(value) AND standing <> \(Account.State.deleted)
            \(locking ? db.forUpdate : "")
            """)?.integer("id")
    }

    /// Counts one more account for this identity. Call it only once the user has proved to own it.
    func limitAccounts(_ call: Call) async throws {
        try await call.limit(
            "identity", by: call.platform.tokens.seal("identity \(value)"),
            to: Self.accountsPerDay, per: .seconds(86_400))
    }

    /// - Throws: status 409 if another account has it. Accounts are never merged.
    func attach(to id: Int64, in db: any Connection) throws {
        try detachFromDeletedAccounts(in: db)
        do { try Account.update(id, "\(kind.column) = \(value)", in: db) } catch is DuplicateKey {
            throw taken
        }
    }

    static func detach(_ kind: Kind, from id: Int64, in db: any Connection) throws {
        try Account.update(
            id, "\(kind.column) = NULL, first_identity = NULLIF(first_identity, \(kind))", in: db)
    }

    var taken: Problem {
        .conflict(
            "identity-taken",
            "this \(kind.name.en) signs in to another account; unlink it there, or delete that one")
    }
}

extension Field {
    /// A mobile number in E.164. One without a country code is a number of mainland China.
    func phone() throws(Problem) -> String {
        var number = try text(1...32).asTypedCode.filter { !"-\u{2010}\u{2013}()".contains($0) }
        if number.hasPrefix("00") { number = "+" + number.dropFirst(2) }
        if !number.hasPrefix("+") {
            number = (number.count == 13 && number.hasPrefix("86") ? "+" : "+86") + number
        }
        let digits = Array(number.utf8.dropFirst()).map { Int($0) - Int(UInt8(ascii: "0")) }
        let isInChina = digits.starts(with: [8, 6])
        guard digits.allSatisfy((0...9).contains), (8...15).contains(digits.count), digits[0] != 0,
            !isInChina || (digits.count == 13 && digits[2] == 1 && digits[3] >= 3)
        else { throw .invalid(name, "must be a mobile number like 13800138000 or +85291234567") }
        return number
    }
}
