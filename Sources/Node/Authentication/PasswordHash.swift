import COpenSSL
import Foundation

/// A password under OpenSSL's scrypt with r = 8 and p = 3, written as `scrypt.log2(N).salt.key`.
///
/// Hashing and checking block for about a fifth of a second, and take 32 MiB.
package struct PasswordHash: Equatable, Sendable {
    /// Matches no password, and takes as long to check as a real hash.
    package static let unknown = PasswordHash()

    private var cost: UInt64 = 15
    private var salt = (0..<16).map { _ in UInt8.random(in: 0...255) }
    private var key = [UInt8](repeating: 0, count: 32)

    private init() {}

    /// Nil if there is not enough memory.
    package init?(hashing password: String) {
        guard let derived = derive(password) else { return nil }
        key = derived
    }

    init?(text: String) {
        let parts = text.split(separator: ".").map(String.init)
        guard parts.count == 4, parts[0] == "scrypt", let cost = UInt64(parts[1]),
            (10...17).contains(cost), let salt = Data(base64Encoded: parts[2]),
            let key = Data(base64Encoded: parts[3]), salt.count == 16, key.count == 32
        else { return nil }
        (self.cost, self.salt, self.key) = (cost, Array(salt), Array(key))
    }

    package var text: String {
        "scrypt.\(cost).\(Data(salt).base64EncodedString()).\(Data(key).base64EncodedString())"
    }

    package func matches(_ password: String) -> Bool {
        // Normalising takes time that grows with the square of the combining marks.
        guard password.utf8.count <= 4_096 else { return false }
        return derive(password).map { CRYPTO_memcmp($0, key, key.count) == 0 } ?? false
    }

    private func derive(_ password: String) -> [UInt8]? {
        // Keyboards differ in how they compose the same characters.
        let text = password.precomposedStringWithCompatibilityMapping
        var derived = key
        let result = EVP_PBE_scrypt(
            text, text.utf8.count, salt, salt.count, 1 << cost, 8, 3, 1 << 28, &derived, key.count)
        return result == 1 ? derived : nil
    }
}
