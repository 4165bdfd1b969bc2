/// The proof that an ad was served: `expiry.nonce.signature`, signed with the ad's secret.
enum ClickToken {
    /// The nonce is the request id of the click's transfer, so the edge must remember request ids
    /// for longer than this.
    static let lifetimeMs: Int64 = 30 * 60_000

    static func issue(for ad: Ad, nowMs: Int64) -> String {
        let signed = "\(nowMs + lifetimeMs).\(Crypto.base64URL(Crypto.randomBytes(16)))"
        return "\(signed).\(signature(of: signed, ad))"
    }

    /// Checks a token, and returns its nonce.
    static func verify(_ field: Field, for ad: Ad, nowMs: Int64) throws(Problem) -> String {
        let parts = try field.text(1...128).split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 3, let expiresMs = Int64(parts[0]),
            Crypto.equal(
                Array(signature(of: "\(parts[0]).\(parts[1])", ad).utf8), Array(parts[2].utf8))
        else { throw .invalid(field.name, "was not issued for ad \(ad.id)") }
        guard nowMs < expiresMs else {
            throw .invalid(field.name, "has expired; load the ad again")
        }
        return String(parts[1])
    }

    private static func signature(of text: String, _ ad: Ad) -> String {
        Crypto.base64URL(Crypto.hmacSHA256(text, key: Array(ad.secret.utf8)))
    }
}
