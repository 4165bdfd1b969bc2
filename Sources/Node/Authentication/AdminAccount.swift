import EdgeTypes
import Foundation
import Quantities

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
    /// What a person without a `limit` may move in a day: ¥10,000.
    package static let strictLimitFen: Fen = 1_000_000
    /// Requests with a token are logged under these names.
    private static let reserved = ["admin", "console"]

    package let name: String
    package let roles: [Role]
    package let password: PasswordHash
    /// The wallets that the role `campaigns` may spend from.
    package let wallets: [WalletPattern]
    /// Further wallets from which it may refund orders, and do nothing else.
    package let refundWallets: [WalletPattern]
    /// What the person may move alone in 24 hours; `Fen.max` for `none`, and nil if it is not given.
    package let limitFen: Fen?

    /// `roles`, `wallets` and `refunds` are lists with commas.
    package init(
        name: String, roles: String, password: PasswordHash, wallets: String, refunds: String = "",
        limit: String? = nil
    )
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
        self.wallets = try Self.patterns(wallets, of: name)
        refundWallets = try Self.patterns(refunds, of: name)
        limitFen = try Self.limitFen(limit, of: name)
        guard !words.isEmpty, self.roles.count == words.count else {
            let known = Role.allCases.map(\.rawValue).joined(separator: ", ")
            throw Invalid(description: "the roles of \(name) must be among: \(known)")
        }
        // Beside a role that may spend from any wallet, a list would only look like a limit.
        let isLimited =
            self.roles.contains(.campaigns)
            && !self.roles.contains { $0 == .finance || $0 == .operator }
        guard (self.wallets.isEmpty && refundWallets.isEmpty) || isLimited else {
            throw Invalid(
                description: "a list of wallets needs the role campaigns, without finance or "
                    + "operator; change the roles of \(name), or remove the list")
        }
    }

    private static func patterns(_ list: String, of name: String) throws(Invalid) -> [WalletPattern]
    {
        let items = list.split { ",，、".contains($0) }
        let patterns = items.compactMap { WalletPattern($0.trimmingCharacters(in: .whitespaces)) }
        guard patterns.count == items.count else {
            throw Invalid(description: "the wallets of \(name) must be \(WalletPattern.rule)")
        }
        return patterns
    }

    private static func limitFen(_ text: String?, of name: String) throws(Invalid) -> Fen? {
        guard let text else { return nil }
        if text.lowercased() == "none" { return .max }
        guard let fen = try? Money.fen(text, in: 0...Limits.amountFen) else {
            throw Invalid(
                description: "the limit of \(name) must be an amount such as ¥5000, or none")
        }
        return fen
    }

    package var line: String {
        func list(_ patterns: [WalletPattern]) -> String {
            patterns.map(\.text).joined(separator: ",")
        }
        var line = "\(name):\(roles.map(\.rawValue).joined(separator: ",")):\(password.text)"
        if !wallets.isEmpty { line += ":" + list(wallets) }
        if !refundWallets.isEmpty { line += " refunds=" + list(refundWallets) }
        if let limitFen { line += " limit=" + (limitFen == .max ? "none" : Money.text(limitFen)) }
        return line
    }

    /// Reads one line without its comment.
    private init(line: Substring) throws(Invalid) {
        guard line.ranges(of: "scrypt.").count <= 1 else {
            throw Invalid(
                description: "it has two passwords; put each account on a line of its own")
        }
        var options: [String: String] = [:]
        var rest = line
        while let last = rest.matches(of: /(?i)\s(limit|refunds)\s*[=＝]/).last {
            let value = rest[last.range.upperBound...].trimmingCharacters(in: .whitespaces)
            guard options.updateValue(value, forKey: last.1.lowercased()) == nil else {
                throw Invalid(description: "\(last.1) is given twice")
            }
            rest = rest[..<last.range.lowerBound]
        }
        let fields = rest.split(maxSplits: 3, omittingEmptySubsequences: false) {
            ":：".contains($0)
        }
        .map { $0.trimmingCharacters(in: .whitespaces) }
        // An option that has lost its space would pass for a part of a wallet's name.
        guard fields.count >= 3, let hash = PasswordHash(text: fields[2]),
            !line.contains(/(?i)\S(limit|refunds)[=＝]/)
        else {
            throw Invalid(
                description: "expected NAME:ROLES:HASH[:WALLETS] [refunds=WALLETS] [limit=AMOUNT], "
                    + "as `downpour account` prints it")
        }
        try self.init(
            name: fields[0], roles: fields[1], password: hash,
            wallets: fields.dropFirst(3).first ?? "", refunds: options["refunds"] ?? "",
            limit: options["limit"])
    }

    /// Reads lines as `line` writes them. A `#` begins a comment.
    package static func parse(_ text: String) throws(Invalid) -> [AdminAccount] {
        var accounts: [AdminAccount] = []
        let lines = text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline)
        for (index, line) in lines.enumerated() {
            let content = line.prefix { $0 != "#" }
            if content.allSatisfy(\.isWhitespace) { continue }
            do throws(Invalid) {
                let account = try AdminAccount(line: content)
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
