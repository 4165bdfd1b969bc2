import COpenSSL

/// SHA-256, for ids that users must not be able to make collide.
package enum Digest {
    @Sendable static func sha256(_ input: [UInt8]) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: 32)
        // `SHA256()` would look its algorithm up by name on every call.
        var state = SHA256_CTX()
        SHA256_Init(&state)
        SHA256_Update(&state, input, input.count)
        SHA256_Final(&digest, &state)
        return digest
    }

    /// An id for some bytes, in 32 hexadecimal digits.
    package static func id(of bytes: [UInt8]) -> String {
        sha256(bytes).prefix(16).map { String(0x100 + Int($0), radix: 16).dropFirst() }.joined()
    }
}
