import CLILoad
import COpenSSL
import Glibc

/// A kind of key pair that calibration makes, for a certificate or for tokens.
enum SigningKey {
    case p256
    case rsa(bits: Int32)
    case ed25519

    /// Returns a new `EVP_PKEY`, which the caller frees; nil if OpenSSL fails.
    func generate() -> OpaquePointer? {
        let name =
            switch self {
            case .p256: "EC"
            case .rsa: "RSA"
            case .ed25519: "ED25519"
            }
        guard let generator = EVP_PKEY_CTX_new_from_name(nil, name, nil) else { return nil }
        defer { EVP_PKEY_CTX_free(generator) }
        guard EVP_PKEY_keygen_init(generator) == 1 else { return nil }
        let status: Int32 =
            switch self {
            case .p256: EVP_PKEY_CTX_set_group_name(generator, "P-256")
            case .rsa(let bits): EVP_PKEY_CTX_set_rsa_keygen_bits(generator, bits)
            case .ed25519: 1
            }
        var key: OpaquePointer?
        return status == 1 && EVP_PKEY_keygen(generator, &key) == 1 ? key : nil
    }

    /// Measures the CPU time for verifying a token's signature, with the calls that a node makes.
    func verificationNs() throws -> Double {
        // SAFETY: each object is freed once, and OpenSSL is given the lengths of the arrays.
        let (key, signer) = (generate(), EVP_MD_CTX_new())
        defer {
            EVP_MD_CTX_free(signer)
            EVP_PKEY_free(key)
        }
        let failure = LoadFailure(description: "OpenSSL cannot sign and verify with \(self)")
        let hash: OpaquePointer? = if case .ed25519 = self { nil } else { EVP_sha256() }
        let token = [UInt8](repeating: 0x61, count: 128)
        var signature = [UInt8](repeating: 0, count: 1_024)
        var size = signature.count
        guard key != nil, signer != nil, EVP_DigestSignInit(signer, nil, hash, nil, key) == 1,
            EVP_DigestSign(signer, &signature, &size, token, token.count) == 1
        else { throw failure }
        let count = 1_000
        let startNs = Self.threadNs
        for _ in 0..<count {
            guard let context = EVP_MD_CTX_new() else { throw failure }
            defer { EVP_MD_CTX_free(context) }
            guard EVP_DigestVerifyInit(context, nil, hash, nil, key) == 1,
                EVP_DigestVerify(context, signature, size, token, token.count) == 1
            else { throw failure }
        }
        return (Self.threadNs - startNs) / Double(count)
    }

    private static var threadNs: Double {
        var time = timespec()
        clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
        return Double(time.tv_sec) * 1e9 + Double(time.tv_nsec)
    }
}
