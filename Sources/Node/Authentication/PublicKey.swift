import COpenSSL

/// An issuer's public key. Its type and its `alg` decide its algorithms; a token cannot choose another.
package final class PublicKey: @unchecked Sendable {
    // SAFETY: OpenSSL allows concurrent use of a key that is not modified.
    private let key: OpaquePointer
    /// The key as it was given, which tells whether a set of keys has changed.
    let encoded: [UInt8]
    /// nil: the key applies whatever a token's `kid` is.
    let kid: [UInt8]?
    /// Never empty. Only an RSA key without an `alg` has several.
    let algorithms: [TokenAlgorithm]

    /// - Parameter der: a SubjectPublicKeyInfo, or an X.509 certificate, whose dates are ignored.
    init(der: [UInt8], isCertificate: Bool = false, kid: String? = nil, alg: String = "")
        throws(TokenKeyError)
    {
        defer { ERR_clear_error() }
        let parsed = der.withUnsafeBufferPointer { bytes -> OpaquePointer? in
            var cursor = bytes.baseAddress
            guard isCertificate else { return d2i_PUBKEY(nil, &cursor, bytes.count) }
            guard let certificate = d2i_X509(nil, &cursor, bytes.count) else { return nil }
            defer { X509_free(certificate) }
            return X509_get_pubkey(certificate)
        }
        guard let parsed else { throw TokenKeyError("it is not a valid public key") }
        let possible = Self.algorithms(of: parsed)
        let algorithms = possible.filter { alg.isEmpty || $0.rawValue == alg }
        guard !algorithms.isEmpty else {
            EVP_PKEY_free(parsed)
            throw TokenKeyError(
                possible.isEmpty
                    ? "it is not RSA of 2048 to 8192 bits, P-256, P-384, P-521, Ed25519 or Ed448"
                    : "its alg is not \(possible.map(\.rawValue).joined(separator: " or "))")
        }
        key = parsed
        encoded = der
        self.kid = kid.map { Array($0.utf8) }
        self.algorithms = algorithms
    }

    deinit { EVP_PKEY_free(key) }

    private static func algorithms(of key: OpaquePointer) -> [TokenAlgorithm] {
        let isLongEnough = (2_048...8_192).contains(EVP_PKEY_get_bits(key))
        if EVP_PKEY_is_a(key, "RSA") == 1, isLongEnough {
            return [.rs256, .rs384, .rs512, .ps256, .ps384, .ps512]
        }
        if EVP_PKEY_is_a(key, "RSA-PSS") == 1, isLongEnough { return [.ps256, .ps384, .ps512] }
        if EVP_PKEY_is_a(key, "ED25519") == 1 || EVP_PKEY_is_a(key, "ED448") == 1 {
            return [.edDSA]
        }
        var curve = [CChar](repeating: 0, count: 64)
        guard EVP_PKEY_is_a(key, "EC") == 1, EVP_PKEY_get_group_name(key, &curve, 64, nil) == 1
        else { return [] }
        switch OBJ_sn2nid(curve) {
        case NID_X9_62_prime256v1: return [.es256]
        case NID_secp384r1: return [.es384]
        case NID_secp521r1: return [.es512]
        default: return []
        }
    }

    /// - Precondition: the algorithm is one of `algorithms`.
    func verifies(
        _ signature: UnsafeRawBufferPointer, of input: UnsafeRawBufferPointer,
        _ algorithm: TokenAlgorithm
    ) -> Bool {
        var bytes = Array(signature)
        if [.es256, .es384, .es512].contains(algorithm) {
            // A token has R and S side by side (RFC 7518, section 3.4), and OpenSSL wants DER.
            let half = Int(EVP_PKEY_get_bits(key) + 7) / 8
            guard bytes.count == 2 * half else { return false }
            bytes = DER.sequence(DER.integer(bytes[..<half]) + DER.integer(bytes[half...]))
        }
        guard let context = EVP_MD_CTX_new() else { return false }
        defer {
            EVP_MD_CTX_free(context)
            ERR_clear_error()
        }
        let hash: OpaquePointer? =
            switch algorithm {
            case .hs256, .rs256, .ps256, .es256: EVP_sha256()
            case .hs384, .rs384, .ps384, .es384: EVP_sha384()
            case .hs512, .rs512, .ps512, .es512: EVP_sha512()
            case .edDSA: nil
            }
        var options: OpaquePointer?
        guard EVP_DigestVerifyInit(context, &options, hash, nil, key) == 1 else { return false }
        if [.ps256, .ps384, .ps512].contains(algorithm),
            EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) != 1
        {
            return false
        }
        let message = input.baseAddress?.assumingMemoryBound(to: UInt8.self)
        return EVP_DigestVerify(context, bytes, bytes.count, message, input.count) == 1
    }
}

/// Writes the few ASN.1 values that turn a JWK or a signature into what OpenSSL reads.
enum DER {
    static func sequence(_ content: [UInt8]) -> [UInt8] { value(0x30, content) }

    /// - Parameter magnitude: unsigned, most significant byte first.
    static func integer(_ magnitude: ArraySlice<UInt8>) -> [UInt8] {
        var digits = Array(magnitude.drop { $0 == 0 })
        if digits.first ?? 0x80 >= 0x80 { digits.insert(0, at: 0) }
        return value(0x02, digits)
    }

    /// - Parameter key: an RSAPublicKey of PKCS #1.
    static func rsaKey(_ key: [UInt8]) -> [UInt8] {
        let rsaEncryption = value(0x06, [0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01])
        return keyInfo(rsaEncryption + value(0x05, []), key)
    }

    /// - Parameter bits: 256, 384 or 521.
    static func curveKey(bits: Int, x: [UInt8], y: [UInt8]) -> [UInt8] {
        let ecPublicKey = value(0x06, [0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01])
        let prime256v1 = value(0x06, [0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07])
        let curve =
            bits == 256
            ? prime256v1 : value(0x06, [0x2b, 0x81, 0x04, 0x00, bits == 384 ? 0x22 : 0x23])
        // Some issuers drop a coordinate's leading zeros, and some add a sign byte.
        var point: [UInt8] = [0x04]
        for coordinate in [x, y] {
            let digits = coordinate.drop { $0 == 0 }
            point += [UInt8](repeating: 0, count: max(0, (bits + 7) / 8 - digits.count))
            point += digits
        }
        return keyInfo(ecPublicKey + curve, point)
    }

    static func edwardsKey(_ key: [UInt8], is448: Bool) -> [UInt8] {
        keyInfo(value(0x06, [0x2b, 0x65, is448 ? 0x71 : 0x70]), key)
    }

    private static func keyInfo(_ algorithm: [UInt8], _ key: [UInt8]) -> [UInt8] {
        sequence(sequence(algorithm) + value(0x03, [0] + key))
    }

    private static func value(_ tag: UInt8, _ content: [UInt8]) -> [UInt8] {
        var head = [tag]
        if content.count < 0x80 {
            head.append(UInt8(content.count))
        } else {
            let length = withUnsafeBytes(of: content.count.bigEndian) { Array($0) }.drop { $0 == 0 }
            head.append(0x80 | UInt8(length.count))
            head += length
        }
        return head + content
    }
}
