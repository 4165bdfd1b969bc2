import EdgeMemory
public import EdgeTypes
import Pools

/// What a verified token says.
public struct TokenClaims: Hashable, Sendable {
    /// A numeric user's id. For a text user it is a hash that serves this process's rate limits
    /// only: requests must carry `name`.
    public var user: UserID
    /// Hash of the home region's name; 0 where the token names none.
    public var region: UInt32
    /// Seconds since 1970 from which on it is worthless.
    public var expiresSeconds: Int64
    /// The id of a text user; nil for a numeric user.
    public var text: String?
    /// The claim `wallet_region`.
    public var walletRegion: HomeRegion?
    /// The claim `iat`; 0 if the token has none.
    public var issuedMs: UnixMs = 0
    /// True if the token has `tags` or `info`, which `TokenPayload` reads.
    package var hasProfile = false

    package var accessKey: AccessKey {
        text.flatMap { UserText($0) }.map { AccessKey(text: $0) } ?? AccessKey(number: user)
    }

    /// The user's canonical id: the text, or a number's digits without leading zeros. Two names
    /// are the same user only if their UTF-8 bytes are equal, which `==` does not check.
    public var name: String { text ?? String(user) }
}

extension TokenClaims {
    /// - Returns: nil if `name` is not a user id.
    public init?(name: String, region: UInt32, expiresSeconds: Int64) {
        var name = name
        if let number = name.withUTF8({ UserName.number(UnsafeRawBufferPointer($0)) }) {
            self.init(user: number, region: region, expiresSeconds: expiresSeconds)
        } else if let text = UserText(name) {
            self.init(
                user: text.rateKey, region: region, expiresSeconds: expiresSeconds, text: name)
        } else {
            return nil
        }
    }
}

/// Why a token is rejected. The text goes to the client, so it quotes nothing from the token or the
/// settings. It has at most 108 bytes, to fit a WebSocket's close frame.
public enum TokenFailure: String, Error, Hashable, Sendable {
    case malformed = "the token is malformed: expected a JWT of three base64url parts"
    case tooLong = "the token is longer than 8192 bytes; issue it with fewer claims"
    case repeated = "the token is malformed: a claim or header field appears twice"
    case critical = "the token's header has crit or b64, and no extension is supported"
    case algorithm = "the token's algorithm (alg) matches none of this node's keys"
    case unknownKey = "the token names an unknown key (kid)"
    case signature = "the token's signature is wrong"
    case expired = "the token has expired (exp)"
    case tooEarly = "the token is not valid yet (nbf)"
    case issuedAhead = "the token's iat is over a minute ahead; correct its issuer's clock or zone"
    case subject = "the token needs a sub claim: text of 1-128 bytes, or an integer of 64 bits"
    case paddedSubject =
        "the token's sub begins with a zero; drop the zeros: the money and bans of 00123 are under 123"
    case pseudonym = "the token's sub claim has the form that is reserved for erased users"
    case expiry = "the token needs an exp claim: a number of Unix seconds"
    case notBefore = "the token's nbf claim must be a number of Unix seconds"
    case region = "the token's reg claim must be a region's name"
    case walletRegion = "the token's wallet_region claim must be 1 to 24 of A-Z a-z 0-9 . _ -"
    case audience = "the token's aud claim names no audience of this node's DOWNPOUR_TOKEN_AUDIENCE"
    case issuer = "the token's iss claim does not name this service's issuer"
    case rooms = "the token's rooms claim must be a list of room ids"
    case info = "the token's info claim is longer than 512 bytes"
    case revoked = "the token was revoked; sign in again for one with a later iat"
    case banned = "this user is banned"
    /// Temporary.
    case noAccessList = "this node has no current list of revoked tokens; try again"
    /// Temporary: the token was not checked.
    case noKeys = "this node has not received the issuer's keys yet; try again"
    /// Temporary: the token was not checked.
    case throttled = "too many tokens with a wrong signature; try again"
}

/// The values of `alg` that are supported (RFC 7518, RFC 8037).
public enum TokenAlgorithm: String, Sendable {
    case hs256 = "HS256"
    case hs384 = "HS384"
    case hs512 = "HS512"
    case rs256 = "RS256"
    case es256 = "ES256"
    case edDSA = "EdDSA"
    case rs384 = "RS384"
    case rs512 = "RS512"
    case ps256 = "PS256"
    case ps384 = "PS384"
    case ps512 = "PS512"
    case es384 = "ES384"
    case es512 = "ES512"

    /// True if a shared secret verifies it, false if a public key does.
    public var isHMAC: Bool { self == .hs256 || self == .hs384 || self == .hs512 }

    init?(_ text: TokenFields.Text) {
        switch text {
        case "HS256": self = .hs256
        case "HS384": self = .hs384
        case "HS512": self = .hs512
        case "RS256": self = .rs256
        case "ES256": self = .es256
        case "RS384": self = .rs384
        case "RS512": self = .rs512
        case "PS256": self = .ps256
        case "PS384": self = .ps384
        case "PS512": self = .ps512
        case "ES384": self = .es384
        case "ES512": self = .es512
        case "EdDSA", "Ed25519", "Ed448": self = .edDSA
        default: return nil
        }
    }
}

/// A key or a set of keys cannot be used. The text never quotes a secret.
public struct TokenKeyError: Error, CustomStringConvertible {
    public var description: String

    init(_ description: String) { self.description = description }
}
