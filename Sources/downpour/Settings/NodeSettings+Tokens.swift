import Foundation
import NodeRuntime

extension NodeSettings {
    /// Reads the settings of users' tokens, apart from the secret key.
    func takeTokens(_ options: inout NodeOptions) throws {
        // An empty value would turn a check off, which is more likely an unfilled template.
        let empty = Complaint("the value is empty; give one, or remove the setting")
        try take("token-public-keys") { text in
            let source = text.trimmingCharacters(in: .whitespacesAndNewlines)
            guard !source.isEmpty else { throw empty }
            options.tokenPublicKeys = source
        }
        try take("token-audience") { text in
            options.tokenAudiences = Self.audiences(text)
            guard !options.tokenAudiences.isEmpty else { throw empty }
        }
        try take("token-audience-claim") { text in
            options.tokenAudienceClaim = text.trimmingCharacters(in: .whitespacesAndNewlines)
            guard !options.tokenAudienceClaim.isEmpty else { throw empty }
        }
        try take("token-issuer") { text in
            let issuer = text.trimmingCharacters(in: .whitespacesAndNewlines)
            guard !issuer.isEmpty else { throw empty }
            options.tokenIssuer = issuer
        }
    }

    package static func audiences(_ text: String) -> [String] {
        text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespacesAndNewlines) }
            .filter { !$0.isEmpty }
    }
}
