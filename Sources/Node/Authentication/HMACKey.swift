import COpenSSL

/// A shared secret with the hash states of HMAC (RFC 2104) computed in advance.
///
/// OpenSSL's own HMAC looks up its provider and allocates for each message, which costs several
/// times the hashing of a token. Its plain SHA-2 states can be copied on the stack instead.
package final class HMACKey: Sendable {
    /// nil: the key applies whatever a token's `kid` is.
    let kid: [UInt8]?
    package let bytes: [UInt8]
    private let sha256: (inner: SHA256_CTX, outer: SHA256_CTX)
    private let sha384: (inner: SHA512_CTX, outer: SHA512_CTX)
    private let sha512: (inner: SHA512_CTX, outer: SHA512_CTX)

    package init(_ bytes: [UInt8], kid: [UInt8]? = nil) {
        precondition(!bytes.isEmpty)
        self.kid = kid
        self.bytes = bytes
        let short256 = Self.shortened(bytes, block: 64, EVP_sha256())
        let short384 = Self.shortened(bytes, block: 128, EVP_sha384())
        let short512 = Self.shortened(bytes, block: 128, EVP_sha512())
        func narrow(_ pad: UInt8) -> SHA256_CTX {
            var state = SHA256_CTX()
            SHA256_Init(&state)
            SHA256_Update(&state, short256.map { $0 ^ pad }, 64)
            return state
        }
        func wide(_ pad: UInt8, is384: Bool) -> SHA512_CTX {
            var state = SHA512_CTX()
            _ = is384 ? SHA384_Init(&state) : SHA512_Init(&state)
            SHA512_Update(&state, (is384 ? short384 : short512).map { $0 ^ pad }, 128)
            return state
        }
        sha256 = (narrow(0x36), narrow(0x5c))
        sha384 = (wide(0x36, is384: true), wide(0x5c, is384: true))
        sha512 = (wide(0x36, is384: false), wide(0x5c, is384: false))
    }

    /// The key as exactly one block: hashed if it is longer, and filled with zeros.
    private static func shortened(_ key: [UInt8], block: Int, _ hash: OpaquePointer?) -> [UInt8] {
        var padded = [UInt8](repeating: 0, count: block)
        if key.count > block {
            let status = EVP_Digest(key, key.count, &padded, nil, hash, nil)
            precondition(status == 1)
        } else {
            padded.replaceSubrange(0..<key.count, with: key)
        }
        return padded
    }

    /// Compares in constant time.
    func verifies(
        _ signature: UnsafeRawBufferPointer, of input: UnsafeRawBufferPointer,
        _ algorithm: TokenAlgorithm
    ) -> Bool {
        withUnsafeTemporaryAllocation(of: UInt8.self, capacity: 64) { digest in
            let count = write(algorithm, of: input, to: digest)
            return signature.count == count
                && CRYPTO_memcmp(signature.baseAddress, digest.baseAddress, count) == 0
        }
    }

    package func signature(of input: [UInt8], _ algorithm: TokenAlgorithm) -> [UInt8] {
        [UInt8](unsafeUninitializedCapacity: 64) { digest, count in
            let output = digest
            count = input.withUnsafeBytes { write(algorithm, of: $0, to: output) }
        }
    }

    /// - Returns: the length of the digest.
    private func write(
        _ algorithm: TokenAlgorithm, of input: UnsafeRawBufferPointer,
        to digest: UnsafeMutableBufferPointer<UInt8>
    ) -> Int {
        precondition(algorithm.isHMAC)
        // SAFETY: no digest is longer than 64 bytes.
        precondition(digest.count >= 64)
        if algorithm == .hs256 {
            var (inner, outer) = sha256
            SHA256_Update(&inner, input.baseAddress, input.count)
            SHA256_Final(digest.baseAddress, &inner)
            SHA256_Update(&outer, digest.baseAddress, 32)
            SHA256_Final(digest.baseAddress, &outer)
            return 32
        }
        // SHA-384 is SHA-512 with another initial state, which also holds the digest's length.
        var (inner, outer) = algorithm == .hs384 ? sha384 : sha512
        let count = algorithm == .hs384 ? 48 : 64
        SHA512_Update(&inner, input.baseAddress, input.count)
        SHA512_Final(digest.baseAddress, &inner)
        SHA512_Update(&outer, digest.baseAddress, count)
        SHA512_Final(digest.baseAddress, &outer)
        return count
    }
}
