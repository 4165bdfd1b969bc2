import Authentication
import CLISettings
import Foundation

/// Signs the tokens of generated users. They are valid for two days.
struct LoadTokens {
    private let keys: TokenKeyRing
    /// The claims that all users share, as the end of a JSON object.
    private let claims: String

    init(_ keys: TokenKeyRing, tag: String? = nil) throws {
        self.keys = keys
        let environment = ProcessInfo.processInfo.environment
        var claims: [String: Any] = ["exp": Int(Date().timeIntervalSince1970) + 2 * 86_400]
        claims["aud"] = Parse.audiences(environment["DOWNPOUR_TOKEN_AUDIENCE"] ?? "").first
        claims["iss"] = environment["DOWNPOUR_TOKEN_ISSUER"]
        claims["tags"] = tag.map { [$0] }
        let object = try JSONSerialization.data(withJSONObject: claims)
        self.claims = String(decoding: object.dropFirst(), as: UTF8.self)
    }

    /// Neither the id nor the name that other viewers see may need escapes in JSON.
    func token(for user: String, name: String? = nil) throws -> String {
        let info = name.map { #""info":{"name":"\#($0)"},"# } ?? ""
        return try keys.token(
            claims: Array(#"{"sub":"\#(user)",\#(info)\#(claims)"#.utf8), algorithm: .hs256)
    }
}
