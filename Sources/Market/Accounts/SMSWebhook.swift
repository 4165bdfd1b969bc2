import Foundation

/// Hands codes to the operator's SMS service, in requests that are signed as Standard Webhooks 1.0.
struct SMSWebhook: Sendable {
    struct Message: Encodable {
        let phone: String
        let code: String
        let purpose: String
        let language: Language
        let expiresIn: Int64
    }

    private static let name = "the SMS service"
    private static let secretPrefix = "whsec_"

    private let url: String
    /// Each request has a signature for every key, so that a key can be replaced.
    private let keys: [[UInt8]]
    private let curl = Curl(name, connections: 16)

    /// - Returns: nil if the shop has no SMS service.
    init?(_ settings: Settings) throws {
        guard let url = try settings.serverURL("SMS_URL") else { return nil }
        guard let parts = URLComponents(string: url), ["http", "https"].contains(parts.scheme),
            parts.host?.isEmpty == false
        else { throw SettingError("SMS_URL", "must be like https://sms.example.com/codes") }
        let secrets = try settings.text("SMS_SECRET")?.split { $0 == "," || $0.isWhitespace } ?? []
        let keys = secrets.filter { $0.hasPrefix(Self.secretPrefix) }
            .compactMap { Crypto.bytes(base64: $0.dropFirst(Self.secretPrefix.count)) }
        guard !keys.isEmpty, keys.count == secrets.count, keys.allSatisfy({ $0.count >= 24 }) else {
            throw SettingError("SMS_SECRET", "must be whsec_ and at least 24 bytes in Base64")
        }
        (self.url, self.keys) = (url, keys)
    }

    /// Makes one attempt, because the user is waiting and can ask again.
    func send(_ message: Message) async throws {
        let body = try JSONEncoder().encode(message)
        let id = "msg_" + Crypto.base64URL(Crypto.randomBytes(18))
        let seconds = MarketClock.systemMs / 1_000
        let signed = "\(id).\(seconds).\(String(decoding: body, as: UTF8.self))"
        let signatures = keys.map {
            "v1," + Data(Crypto.hmacSHA256(signed, key: $0)).base64EncodedString()
        }
        let reply = try await curl.http(
            "POST", url, body: body,
            headers: [
                "webhook-id: \(id)", "webhook-timestamp: \(seconds)",
                "webhook-signature: \(signatures.joined(separator: " "))",
            ])
        if reply.status == 422 {
            throw Problem.conflict("no-sms", "phone cannot receive our messages", field: "phone")
        }
        // The reply may repeat the number or the code, so it stays out of the log.
        guard (200..<300).contains(reply.status) else {
            throw Unavailable(Self.name, "status \(reply.status)", isTimeout: reply.status == 504)
        }
    }
}
