import COpenSSL
public import EdgeTypes
public import EdgeWire
import Foundation

/// Somebody who may log in on the RESP listener.
public struct RESPUser: Sendable {
    public var name: Text64
    public var password: [UInt8]
    public var role: RESPRole
    /// Nil if it may use every consumer group that its role allows.
    package var groups: GroupPatterns?

    public init(name: Text64, password: String, role: RESPRole) {
        self.name = name
        self.password = Array(password.utf8)
        self.role = role
    }

    public struct FormatError: Error, CustomStringConvertible {
        public var description: String
    }

    /// Reads `name:password:role,…` (`DOWNPOUR_RESP_USERS`), or one user a line. The password may
    /// hold colons, and ` groups=a+b*` may follow the role.
    public static func parse(_ text: String) throws(FormatError) -> [RESPUser] {
        var users: [RESPUser] = []
        for (index, entry) in entries(text).enumerated() {
            // Errors say which entry, never what is in it: it holds a password.
            guard let first = entry.firstIndex(of: ":"), let last = entry.lastIndex(of: ":"),
                first != last
            else {
                throw FormatError(description: "user \(index + 1): expected name:password:role")
            }
            let words = entry[entry.index(after: last)...].split(
                maxSplits: 1, whereSeparator: \.isWhitespace)
            let role: RESPRole
            switch words.first?.lowercased() {
            case "app": role = .app
            case "events": role = .events
            case "pay": role = .pay
            case "operator": role = .operator
            default:
                throw FormatError(
                    description: "user \(index + 1): the role must be events, app, pay or operator")
            }
            guard let name = Text64(entry[..<first].utf8), PoolDraft.isName(name) else {
                throw FormatError(
                    description: "user \(index + 1): the name must be 1-64 of A-Z a-z 0-9 . _ : -")
            }
            guard !users.contains(where: { $0.name == name }) else {
                throw FormatError(
                    description: "user \(index + 1): an earlier user has the same name")
            }
            let password = String(entry[entry.index(after: first)..<last])
            guard !password.isEmpty else {
                throw FormatError(description: "user \(index + 1): the password is empty")
            }
            var user = RESPUser(name: name, password: password, role: role)
            if words.count > 1 {
                let (option, key) = (words[1].drop(while: \.isWhitespace), "groups=")
                guard role == .events || role == .pay, option.hasPrefix(key),
                    let groups = GroupPatterns(option.dropFirst(key.count))
                else {
                    throw FormatError(
                        description: "user \(index + 1): only consumer groups may follow the role "
                            + "events or pay, as in groups=shipping+mail-*")
                }
                user.groups = groups
            }
            users.append(user)
        }
        // An empty list would turn signing in off.
        guard !users.isEmpty else {
            throw FormatError(description: "there is no user; expected name:password:role")
        }
        return users
    }

    /// Leaves out blank lines, lines that begin with `#`, and white space around an entry.
    private static func entries(_ text: String) -> [String] {
        text.split { $0 == "\n" || $0 == "\r\n" || $0 == "\r" }
            .filter { $0.first { !$0.isWhitespace } != "#" }
            .flatMap { $0.split(separator: ",") }
            .map { $0.trimmingCharacters(in: .whitespaces) }.filter { !$0.isEmpty }
    }

    /// Finds whom a name and password belong to; the time does not tell how much was right.
    package static func find(
        _ users: [RESPUser], name: Text64, password: UnsafeRawBufferPointer
    ) -> RESPUser? {
        var found: RESPUser?
        for user in users where user.name == name {
            if ConstantTime.equal(password, user.password) { found = user }
        }
        return found
    }
}

/// Comparisons whose time depends on lengths only.
package enum ConstantTime {
    package static func equal(_ a: UnsafeRawBufferPointer, _ b: [UInt8]) -> Bool {
        guard a.count == b.count else { return false }
        if a.isEmpty { return true }
        // SAFETY: both hold `a.count` bytes.
        return b.withUnsafeBytes { CRYPTO_memcmp(a.baseAddress, $0.baseAddress, a.count) == 0 }
    }
}
