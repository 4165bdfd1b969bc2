import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import JSON
import Logging
import Synchronization

/// Verifies JSON Web Tokens (RFC 7519). All event loops of a node share one verifier.
///
/// Shared secrets verify only HS256, HS384 and HS512, and a public key only the algorithms of its
/// type. Keys and key addresses in a token's header are ignored. A token with a shared secret and a
/// numeric user is verified without allocating.
public final class TokenVerifier: Sendable {
    static let tokenBytes = 8_192

    package let issuerKeys: IssuerKeys?
    package let secrets: Reloadable<[HMACKey]>
    /// If it is empty, only tokens without an audience are accepted (RFC 7519, 4.1.3).
    private let audiences: [[UInt8]]
    /// Empty if the claim is not checked.
    private let issuers: [[UInt8]]
    /// The claim that counts instead of `aud` in the tokens that have it.
    private let audienceClaim: [UInt8]?
    private let log: Logger?
    private let reported = Mutex<Set<TokenFailure>>([])

    package init(
        ring: TokenKeyRing?, issuerKeys: IssuerKeys? = nil, audiences: [String] = [],
        audienceClaim: String = "aud", issuer: String? = nil, log: Logger? = nil
    ) {
        secrets = Reloadable(ring?.keys ?? [])
        self.issuerKeys = issuerKeys
        self.audiences = audiences.map { Array($0.utf8) }
        issuers = issuer.map { [Array($0.utf8)] } ?? []
        self.log = log
        self.audienceClaim = audienceClaim == "aud" ? nil : Array(audienceClaim.utf8)
    }

    /// One shared secret, as bytes.
    public convenience init(key: [UInt8]) { self.init(ring: TokenKeyRing(key: key)) }

    /// Changes when keys change, after which a remembered token must be verified again.
    package var generation: UInt32 { (issuerKeys?.generation ?? 0) &+ secrets.generation }

    /// - Parameters:
    ///   - token: the compact form, `header.payload.signature`.
    ///   - gate: that of the calling event loop.
    ///   - isSuspect: true if the connection's last signature was wrong.
    package func verify(
        _ token: UnsafeRawBufferPointer, nowMs: UnixMs, gate: SignatureGate, isSuspect: Bool = false
    ) -> Result<TokenClaims, TokenFailure> {
        guard token.count <= Self.tokenBytes else { return .failure(.tooLong) }
        // Up to 1 KiB, this is on the stack.
        return withUnsafeTemporaryAllocation(byteCount: max(1, token.count), alignment: 1) {
            scratch -> Result<TokenClaims, TokenFailure> in
            do throws(TokenFailure) {
                let parts = try Parts(token, scratch: scratch)
                let header = try Header(parts.header)
                if header.algorithm.isHMAC {
                    try checkSecret(parts, header)
                } else {
                    try checkPublicKey(parts, header, gate, isSuspect: isSuspect)
                }
                return .success(try claims(parts.payload, nowSeconds: nowMs / 1_000))
            } catch {
                report(error)
                return .failure(error)
            }
        }
    }

    // MARK: Form

    /// A token's three parts, decoded.
    private struct Parts {
        let token: UnsafeRawBufferPointer
        /// The bytes that the signature covers.
        let signed: UnsafeRawBufferPointer
        let header: UnsafeMutableRawBufferPointer
        let payload: UnsafeMutableRawBufferPointer
        let signature: UnsafeRawBufferPointer

        init(
            _ token: UnsafeRawBufferPointer, scratch: UnsafeMutableRawBufferPointer
        ) throws(TokenFailure) {
            let dot = UInt8(ascii: ".")
            guard let first = token.firstIndex(of: dot), let last = token.lastIndex(of: dot),
                first < last
            else { throw .malformed }
            func decode(_ range: Range<Int>) throws(TokenFailure) -> UnsafeMutableRawBufferPointer {
                let text = UnsafeRawBufferPointer(rebasing: token[range])
                let room = UnsafeMutableRawBufferPointer(rebasing: scratch[range])
                guard let count = Base64URL.decode(text, into: room) else { throw .malformed }
                return UnsafeMutableRawBufferPointer(rebasing: room[..<count])
            }
            self.token = token
            signed = UnsafeRawBufferPointer(rebasing: token[..<last])
            header = try decode(0..<first)
            payload = try decode((first + 1)..<last)
            signature = UnsafeRawBufferPointer(try decode((last + 1)..<token.count))
        }
    }

    /// The names that were seen in one object. Readers disagree on which of two values counts.
    private struct Names {
        private var bits: UInt16 = 0

        mutating func add(_ number: UInt16) throws(TokenFailure) {
            guard bits & (1 << number) == 0 else { throw .repeated }
            bits |= 1 << number
        }
    }

    private struct Header {
        let algorithm: TokenAlgorithm
        private(set) var kid: TokenFields.Text?

        init(_ bytes: UnsafeMutableRawBufferPointer) throws(TokenFailure) {
            var json = TokenFields(bytes)
            var names = Names()
            var algorithm: TokenAlgorithm?
            while let key = try json.key() {
                let value = try json.value()
                switch key {
                case "alg":
                    try names.add(0)
                    if case .text(let text) = value { algorithm = TokenAlgorithm(text) }
                case "kid":
                    try names.add(1)
                    if case .text(let text) = value { kid = text }
                case "crit", "b64": throw .critical
                default: continue
                }
            }
            guard let algorithm else { throw .algorithm }
            self.algorithm = algorithm
        }

        /// Whether the key with this id may have signed the token.
        func allows(_ id: [UInt8]?) -> Bool {
            guard let kid, let id else { return true }
            return kid.equals(id)
        }
    }

    // MARK: Signatures

    private func checkSecret(_ parts: Parts, _ header: Header) throws(TokenFailure) {
        let secrets = secrets.value
        var failure: TokenFailure = secrets.isEmpty ? .algorithm : .unknownKey
        for key in secrets where header.allows(key.kid) {
            if key.verifies(parts.signature, of: parts.signed, header.algorithm) { return }
            failure = .signature
        }
        throw failure
    }

    private func checkPublicKey(
        _ parts: Parts, _ header: Header, _ gate: SignatureGate, isSuspect: Bool
    ) throws(TokenFailure) {
        guard let issuerKeys else { throw .algorithm }
        let generation = issuerKeys.generation
        let all = issuerKeys.current
        guard !all.isEmpty else {
            issuerKeys.requestRefresh()
            throw .noKeys
        }
        func fits(_ key: PublicKey) -> Bool {
            key.algorithms.contains(header.algorithm) && header.allows(key.kid)
        }
        let failure: TokenFailure?
        if all.contains(where: fits) {
            failure = gate.check(parts.token, generation: generation, isSuspect: isSuspect) {
                all.contains {
                    fits($0) && $0.verifies(parts.signature, of: parts.signed, header.algorithm)
                }
            }
        } else {
            failure = all.contains { header.allows($0.kid) } ? .algorithm : .unknownKey
        }
        guard let failure else { return }
        // The issuer may have a new key.
        issuerKeys.requestRefresh()
        throw failure
    }

    // MARK: Claims

    private func claims(
        _ payload: UnsafeMutableRawBufferPointer, nowSeconds: Int64
    ) throws(TokenFailure) -> TokenClaims {
        var json = TokenFields(payload)
        var names = Names()
        var subject = TokenFields.Value.other
        var expires: Int64?
        var notBefore: Int64 = 0
        var isNamedForUs: Bool?
        var (issuedMs, hasProfile) = (UnixMs?.none, false)
        var region: UInt32 = 0
        var walletRegion: HomeRegion?
        var (isForUs, isFromIssuer) = (audiences.isEmpty, false)
        while let key = try json.key() {
            if "tags" ~= key || "info" ~= key { hasProfile = true }
            switch key {
            case "sub":
                try names.add(0)
                subject = try json.value()
            case "exp":
                try names.add(1)
                expires = Self.seconds(try json.value())
            case "nbf":
                try names.add(2)
                guard let seconds = Self.seconds(try json.value()) else { throw .notBefore }
                notBefore = seconds
            case "reg":
                try names.add(3)
                guard case .text(let text) = try json.value(), let name = Text64(text.bytes),
                    PoolDraft.isName(name)
                else { throw .region }
                region = RegionKey.of(name)
            case "wallet_region":
                try names.add(9)
                // Issuers write null or an empty text for a user who has none.
                switch try json.value() {
                case .text(let text) where !text.bytes.isEmpty:
                    walletRegion = HomeRegion(text.bytes)
                    if walletRegion == nil { throw .walletRegion }
                case .number: throw .walletRegion
                case .text, .other: break
                }
            case "iat": issuedMs = min(issuedMs ?? .max, Self.milliseconds(try json.value()))
            case _ where audienceClaim.map(key.equals) == true:
                try names.add(15)
                isNamedForUs = try json.value(isAmong: audiences)
            case "aud":
                try names.add(4)
                isForUs = try json.value(isAmong: audiences)
            case "iss":
                try names.add(5)
                if case .text(let text) = try json.value() {
                    isFromIssuer = issuers.contains(where: text.equals)
                }
            case "rooms", "info":
                try names.add("rooms" ~= key ? 6 : 7)
                _ = try json.value()
            case "mod":
                try names.add(8)
                _ = try json.value()
            default: _ = try json.value()
            }
        }
        guard isFromIssuer || issuers.isEmpty else { throw .issuer }
        guard isNamedForUs ?? isForUs else { throw .audience }
        guard var caller = Self.caller(subject) else { throw .subject }
        if case .text(let text) = subject, UserName.paddingProblem(text.bytes) != nil {
            throw .paddedSubject
        }
        // A pseudonym is public, and its wallet can still get refunds.
        if let name = caller.text, name.hasPrefix("erased-"), Erasure.isPseudonym(Array(name.utf8))
        {
            throw .pseudonym
        }
        guard var expires else { throw .expiry }
        // Thirteen digits are milliseconds, as all other times are; as seconds they would never pass.
        if (1_000_000_000_000..<10_000_000_000_000).contains(expires) { expires /= 1_000 }
        // An issuer's clock may be a minute ahead.
        let latestSeconds = nowSeconds + 60
        guard notBefore <= latestSeconds else { throw .tooEarly }
        guard nowSeconds < expires else { throw .expired }
        // A time of issue that is further ahead is wrong, and would outlast a revocation.
        guard (issuedMs ?? 0) / 1_000 <= latestSeconds else { throw .issuedAhead }
        (caller.issuedMs, caller.hasProfile) = (issuedMs ?? 0, hasProfile)
        caller.region = region
        caller.walletRegion = walletRegion
        caller.expiresSeconds = expires
        return caller
    }

    private static func caller(_ subject: TokenFields.Value) -> TokenClaims? {
        switch subject {
        case .text(let text):
            if let user = UserName.number(text.bytes) {
                return TokenClaims(user: user, region: 0, expiresSeconds: 0)
            }
            guard let user = UserText(text.bytes) else { return nil }
            let name = String(decoding: text.bytes, as: UTF8.self)
            return TokenClaims(user: user.rateKey, region: 0, expiresSeconds: 0, text: name)
        case .number(let number):
            // From 2^53 on, an issuer that writes floating point has rounded, and so merged users.
            guard let user = number.whole, !number.isNegative, !number.hasFraction,
                number.isPlain || user < (1 << 53)
            else { return nil }
            return TokenClaims(user: user, region: 0, expiresSeconds: 0)
        case .other: return nil
        }
    }

    /// A NumericDate without its fraction, limited so that its milliseconds fit 64 bits.
    private static func seconds(_ value: TokenFields.Value) -> Int64? {
        guard case .number(let number) = value else { return nil }
        let magnitude = Int64(min(number.whole ?? .max, 1_000_000_000_000_000))
        return number.isNegative ? -magnitude : magnitude
    }

    /// A time of issue, rounded to a millisecond; 0 if it is none, which any revocation ends.
    private static func milliseconds(_ value: TokenFields.Value) -> UnixMs {
        guard case .number(let number) = value, !number.isNegative, let whole = number.whole,
            whole < 10_000_000_000_000
        else { return 0 }
        // Thirteen digits are milliseconds, as in `exp`.
        if whole >= 1_000_000_000_000 { return UnixMs(whole) }
        return UnixMs(whole) * 1_000 + UnixMs((number.tenThousandths + 5) / 10)
    }

    // MARK: Log

    /// Logs the first failure of each kind that wrong settings can cause.
    private func report(_ failure: TokenFailure) {
        let setting: String
        switch failure {
        case .signature, .unknownKey, .algorithm:
            setting = "DOWNPOUR_TOKEN_KEY and DOWNPOUR_TOKEN_PUBLIC_KEYS"
        case .audience: setting = "DOWNPOUR_TOKEN_AUDIENCE and DOWNPOUR_TOKEN_AUDIENCE_CLAIM"
        case .issuer: setting = "DOWNPOUR_TOKEN_ISSUER"
        default: return
        }
        guard reported.withLock({ $0.insert(failure).inserted }) else { return }
        log?.warning(
            "rejected a token; if your users cannot sign in, check \(setting) (logged once)",
            metadata: ["reason": "\(failure.rawValue)"])
    }
}
