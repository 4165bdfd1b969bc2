import Foundation

/// The shared secrets of `DOWNPOUR_TOKEN_KEY`.
public struct TokenKeyRing: Sendable {
    public static let limit = 8
    private static let marker = "base64:"

    package let keys: [HMACKey]
    /// How the text was read, for the operator. It reveals no part of a key.
    public let reading: String

    /// Reads one key, or a ring `kid:key,kid:key…` with commas or line breaks between its entries.
    /// A key is text, or `base64:` and its bytes in either alphabet.
    public init(_ text: String) throws(TokenKeyError) {
        guard !text.isEmpty else { throw TokenKeyError("the token key is empty") }
        // A public key as a shared secret would let everyone sign tokens.
        guard
            !["PUBLIC KEY-----", "CERTIFICATE-----", "\"kty\""].contains(where: {
                text.contains($0)
            })
        else {
            throw TokenKeyError(
                "this is PEM or a JWK, not a shared secret; "
                    + "give public keys in DOWNPOUR_TOKEN_PUBLIC_KEYS")
        }
        let colons = text.utf8.count { $0 == UInt8(ascii: ":") }
        if colons == 0 || (colons == 1 && text.hasPrefix(Self.marker)) {
            let key = HMACKey(try Self.bytes(text[...], number: 1))
            keys = [key]
            reading =
                colons == 0
                ? "one key of \(key.bytes.count) bytes, as text" + Self.hint(text)
                : "one key of \(key.bytes.count) bytes, decoded from base64"
            return
        }
        let entries = text.split { $0 == "," || $0 == "\n" || $0 == "\r\n" }
        guard entries.count <= Self.limit else {
            throw TokenKeyError("the ring has \(entries.count) keys; the limit is \(Self.limit)")
        }
        var keys: [HMACKey] = []
        for (index, entry) in entries.enumerated() {
            let key = try Self.key(entry.drop { $0 == " " }, number: index + 1)
            guard key.kid == nil || !keys.contains(where: { $0.kid == key.kid }) else {
                throw TokenKeyError("key \(index + 1) repeats a kid; give each key its own")
            }
            keys.append(key)
        }
        self.keys = keys
        reading = Self.reading(of: keys)
    }

    init(key: [UInt8]) {
        keys = [HMACKey(key)]
        reading = "one key of \(key.count) bytes"
    }

    private static func key(_ entry: Substring, number: Int) throws(TokenKeyError) -> HMACKey {
        if entry.hasPrefix(marker) { return HMACKey(try bytes(entry, number: number)) }
        guard let colon = entry.firstIndex(of: ":"), colon != entry.startIndex else {
            throw TokenKeyError(
                "a colon makes the value a ring, but its entry \(number) is not kid:key; "
                    + "write a key that contains a colon or a comma as base64:…")
        }
        return HMACKey(
            try bytes(entry[entry.index(after: colon)...], number: number),
            kid: Array(entry[..<colon].utf8))
    }

    private static func bytes(_ key: Substring, number: Int) throws(TokenKeyError) -> [UInt8] {
        let bytes =
            key.hasPrefix(marker)
            ? Base64URL.decodeKey(String(key.dropFirst(marker.count))) : Array(key.utf8)
        guard let bytes else {
            throw TokenKeyError("key \(number) begins with base64: but is not valid base64")
        }
        guard !bytes.isEmpty else { throw TokenKeyError("key \(number) is empty") }
        return bytes
    }

    private static func hint(_ text: String) -> String {
        if text.first?.isWhitespace == true || text.last?.isWhitespace == true {
            return ", including the white space at its start or end"
        }
        guard !text.allSatisfy(\.isHexDigit), text.utf8.count % 4 == 0,
            Base64URL.decodeKey(text) != nil
        else { return "" }
        return "; if your issuer decodes it first, write base64: before it"
    }

    private static func reading(of keys: [HMACKey]) -> String {
        // A single entry may be one key that contains a colon, and its kid a part of the secret.
        if keys.count == 1 {
            return "a ring of 1 key, kid:key, with \(keys[0].bytes.count) bytes after the colon; "
                + "if the colon is part of the key, write the key as base64:…"
        }
        let entries = keys.map { key in
            let kid = key.kid.map { String(decoding: $0, as: UTF8.self).debugDescription }
            return "kid \(kid ?? "none") of \(key.bytes.count) bytes"
        }
        return "a ring of \(keys.count) keys: " + entries.joined(separator: ", ")
    }

    /// Signs the claims with the key named `kid`, or else with the first key.
    ///
    /// - Parameter claims: a JSON object.
    public func token(
        claims: [UInt8], algorithm: TokenAlgorithm, kid: String? = nil
    ) throws -> String {
        let wanted = kid.map { Array($0.utf8) }
        guard let key = keys.first(where: { wanted == nil || $0.kid == nil || $0.kid == wanted })
        else { throw TokenKeyError("DOWNPOUR_TOKEN_KEY has no key with kid '\(kid ?? "")'") }
        var fields = ["alg": algorithm.rawValue, "typ": "JWT"]
        fields["kid"] = (wanted ?? key.kid).map { String(decoding: $0, as: UTF8.self) }
        let header = try JSONSerialization.data(withJSONObject: fields, options: .sortedKeys)
        let input = Base64URL.encode(Array(header)) + "." + Base64URL.encode(claims)
        return input + "." + Base64URL.encode(key.signature(of: Array(input.utf8), algorithm))
    }
}
