import Foundation

/// A person who may use the admin API: one line of `DOWNPOUR_ADMIN_ACCOUNTS`.
package struct AdminAccount: Sendable {
    /// Every role may read.
    package enum Role: String, CaseIterable, Sendable {
        case viewer, moderator, campaigns, finance, `operator`
    }

    /// Its text repeats neither a password nor a hash.
    package struct Invalid: Error, CustomStringConvertible {
        package let description: String
    }

    package static let limit = 1_000
    /// Requests with a token are logged under these names.
    private static let reserved = ["admin", "console"]

    package let name: String
    package let roles: [Role]
    package let password: PasswordHash
    /// The wallets that the role `campaigns` may spend from.
    package let wallets: [WalletPattern]

    /// `roles` and `wallets` are lists with commas.
    package init(name: String, roles: String, password: PasswordHash, wallets: String)
        throws(Invalid)
    {
        guard (1...64).contains(name.utf8.count), !Self.reserved.contains(name),
            name.allSatisfy({ $0.isLetter || $0.isNumber || "._-@".contains($0) })
        else {
            throw Invalid(
                description:
                    "a name is 1 to 64 bytes of letters, digits and . _ - @, but not admin or console"
            )
        }
        let words = roles.lowercased().split { ",，".contains($0) || $0.isWhitespace }
        (self.name, self.password) = (name, password)
        self.roles = words.compactMap { Role(rawValue: String($0)) }
        let patterns = wallets.split { ",，".contains($0) }
        self.wallets = patterns.compactMap {
            WalletPattern($0.trimmingCharacters(in: .whitespaces))
        }
        guard !words.isEmpty, self.roles.count == words.count else {
            let known = Role.allCases.map(\.rawValue).joined(separator: ", ")
            throw Invalid(description: "the roles of \(name) must be among: \(known)")
        }
        guard self.wallets.count == patterns.count else {
            throw Invalid(description: "the wallets of \(name) must be \(WalletPattern.rule)")
        }
        // Beside a role that may spend from any wallet, a list would only look like a limit.
        let isLimited =
            self.roles.contains(.campaigns)
            && !self.roles.contains { $0 == .finance || $0 == .operator }
        guard patterns.isEmpty || isLimited else {
            throw Invalid(
                description: "a list of wallets needs the role campaigns, without finance or "
                    + "operator; change the roles of \(name), or remove the list")
        }
    }

    package var line: String {
        "\(name):\(roles.map(\.rawValue).joined(separator: ",")):\(password.text)"
            + (wallets.isEmpty ? "" : ":" + wallets.map(\.text).joined(separator: ","))
    }

    /// Reads lines of `NAME:ROLES:HASH[:WALLETS]`. A `#` begins a comment.
    package static func parse(_ text: String) throws(Invalid) -> [AdminAccount] {
        var accounts: [AdminAccount] = []
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() {
            let fields = line.prefix { $0 != "#" }
                .split(maxSplits: 3, omittingEmptySubsequences: false) { ":：".contains($0) }
                .map { $0.trimmingCharacters(in: .whitespaces) }
            if fields == [""] { continue }
            do throws(Invalid) {
                guard fields.count >= 3, let hash = PasswordHash(text: fields[2]) else {
                    throw Invalid(
                        description:
                            "expected NAME:ROLES:HASH[:WALLETS], as `downpour account` prints it")
                }
                let account = try AdminAccount(
                    name: fields[0], roles: fields[1], password: hash,
                    wallets: fields.dropFirst(3).first ?? "")
                guard !accounts.contains(where: { $0.name == account.name }) else {
                    throw Invalid(description: "\(account.name) is listed twice")
                }
                guard accounts.count < limit else {
                    throw Invalid(description: "more than \(limit) accounts")
                }
                accounts.append(account)
            } catch {
                throw Invalid(description: "line \(index + 1): \(error)")
            }
        }
        return accounts
    }
}
