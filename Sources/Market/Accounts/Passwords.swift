import COpenSSL
import Foundation

/// Hashes passwords with OpenSSL's scrypt. A hash is `scrypt$log2(N)$r$p$salt$key`.
struct Passwords: Sendable {
    /// Two at a time, because each takes 128 MiB at the default cost.
    private let threads = BlockingPool("password checking", threads: 2, limit: 64)
    /// The logarithm of scrypt's N for new hashes.
    private let cost: UInt64

    init(_ settings: Settings) throws {
        cost = UInt64(try settings.integer("PASSWORD_COST", default: 17, in: 10...20))
    }

    func hash(_ password: String) async throws -> String {
        let salt = Crypto.randomBytes(16)
        let key = try await derive(password, salt: salt, [cost, 8, 1])
        return "scrypt$\(cost)$8$1$\(Crypto.base64URL(salt))$\(Crypto.base64URL(key))"
    }

    /// - Parameter stored: nil for an unknown account, which takes as long as a wrong password.
    func matches(_ password: String, _ stored: String?) async throws -> Bool {
        let parts = stored?.split(separator: "$") ?? []
        let parameters = parts.dropFirst().prefix(3).compactMap { UInt64($0) }
        guard parts.count == 6, parameters.count == 3, let salt = Crypto.bytes(base64: parts[4]),
            let key = Crypto.bytes(base64: parts[5])
        else {
            _ = try await hash(password)
            return false
        }
        return Crypto.equal(try await derive(password, salt: salt, parameters), key)
    }

    private func derive(_ password: String, salt: [UInt8], _ parameters: [UInt64]) async throws
        -> [UInt8]
    {
        // Keyboards differ in how they compose the same characters.
        let text = password.precomposedStringWithCompatibilityMapping
        return try await threads.run {
            var key = [UInt8](repeating: 0, count: 32)
            let result = EVP_PBE_scrypt(
                text, text.utf8.count, salt, salt.count, 1 << parameters[0], parameters[1],
                parameters[2], 2 << 30, &key, 32)
            guard result == 1 else {
                throw Unavailable("password checking", "scrypt has no memory")
            }
            return key
        }
    }
}
