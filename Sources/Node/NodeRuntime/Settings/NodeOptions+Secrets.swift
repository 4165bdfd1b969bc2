import Authentication
import EdgeBus
import EdgeServer
import Foundation
import Logging
import Providers
import Sinks

/// Checks of a node's secrets. No message quotes one.
extension NodeOptions {
    /// True if the secret comes from a file, so that it may change.
    package func mayReload(_ variable: String) -> Bool {
        secretSources.contains { $0.variable == variable }
    }

    private struct Credential {
        let name: String
        let bytes: [UInt8]
        /// Any user holds a token, and so can try keys against it without asking a node.
        var isTokenKey = false
        /// The node signs its own requests with it, and admits no caller by it.
        var isOutbound = false

        private var advisedBytes: Int { isTokenKey ? 32 : 16 }

        /// True for the values that examples and unfilled templates leave behind.
        var isPlaceholder: Bool {
            guard let text = String(validating: bytes, as: UTF8.self)?.lowercased() else {
                return false
            }
            let word = String(text.filter { $0.isLetter || $0.isNumber })
                .replacingOccurrences(of: "exchange", with: "-")
            let marks = [
                "replaceme", "replacethis", "replacewith", "changeme", "changeit", "changethis",
                "placeholder", "yoursecret", "yourpassword", "yourtoken", "yourapikey", "yourkey",
                "yourjwt", "youradmin", "your256bit", "your384bit", "your512bit",
                "astringsecretatleast",
            ]
            if marks.contains(where: word.contains) { return true }
            if ["todo", "tbd", "fixme", "example", "dummy"].contains(word) { return true }
            if text.count >= 3, text.allSatisfy({ "x*.…".contains($0) }) { return true }
            let template = #"^(<[\w .-]+>|\$\{[\w.:-]+\}|\{\{[\w .-]+\}\}|\$\([\w ./-]+\))$"#
            return text.range(of: template, options: .regularExpression) != nil
        }

        var weakness: String? {
            if isPlaceholder { return "it is a placeholder" }
            if bytes.count < advisedBytes {
                return "it is shorter than \(advisedBytes) bytes"
            }
            return Set(bytes).count <= 4 ? "it repeats a few characters" : nil
        }
    }

    private static let advice = "make a random one with `openssl rand -hex 32`"

    private var credentials: [Credential] {
        var found: [Credential] = []
        let keys = tokenKeys.flatMap { try? TokenKeyRing($0) }?.keys ?? []
        for (index, key) in keys.enumerated() {
            let name = (keys.count > 1 ? "key \(index + 1) of " : "") + "DOWNPOUR_TOKEN_KEY"
            found.append(Credential(name: name, bytes: key.bytes, isTokenKey: true))
        }
        for user in respUsers.flatMap({ try? RESPUser.parse($0) }) ?? [] {
            let name = "the password of \(user.name) in DOWNPOUR_RESP_USERS"
            found.append(Credential(name: name, bytes: user.password))
        }
        let tokens = [
            ("ADMIN_TOKEN", adminToken), ("ADMIN_READ_TOKEN", adminReadToken),
            ("ADMIN_ERASE_TOKEN", adminEraseToken),
        ]
        for (name, token) in tokens {
            guard let token else { continue }
            found.append(Credential(name: "DOWNPOUR_" + name, bytes: Array(token.utf8)))
        }
        for (provider, key) in paymentSecrets.flatMap({ try? PaymentSecrets($0) })?.keys ?? [] {
            let name = "the secret of \(provider) in DOWNPOUR_PAYMENT_SECRETS"
            found.append(Credential(name: name, bytes: key.bytes))
        }
        for webhook in sinks.webhooks {
            let name = "a secret of \(webhook.name) in DOWNPOUR_WEBHOOKS"
            found += webhook.keys.map { Credential(name: name, bytes: $0.bytes, isOutbound: true) }
        }
        for key in chatReview?.keys ?? [] {
            let name = "DOWNPOUR_CHAT_REVIEW_SECRET"
            found.append(Credential(name: name, bytes: key.bytes, isOutbound: true))
        }
        if let key = clusterKeys?.first {
            let digits = key.bytes.map { String(format: "%02x", $0) }.joined()
            found.append(Credential(name: "DOWNPOUR_CLUSTER_KEY", bytes: Array(digits.utf8)))
        }
        return found
    }

    /// The pairs of identical secrets, and whether one gives its holder more rights on this node.
    private var sharedSecrets: [(note: String, admitsCallers: Bool)] {
        var found: [(note: String, admitsCallers: Bool)] = []
        let all = credentials
        for (index, one) in all.enumerated() {
            for other in all[..<index] where other.bytes == one.bytes && other.name != one.name {
                let note =
                    "\(one.name) and \(other.name) are identical, so the holder of one can use both"
                let isHarmless =
                    (one.isOutbound && other.isOutbound) || (one.isTokenKey && other.isTokenKey)
                found.append((note, !isHarmless))
            }
        }
        return found
    }

    /// The settings with which strangers could take money from a node that other machines can reach.
    func exposureProblems() -> [String] {
        guard let host = [http, resp, admin].map(\.host).first(where: { !Self.isLoopback($0) })
        else { return [] }
        let exposure = "and the node listens on \(host)"
        var found: [String] = []
        for credential in credentials {
            if credential.isPlaceholder {
                found.append("\(credential.name) is a placeholder, \(exposure); \(Self.advice)")
            } else if !credential.isOutbound, let weakness = credential.weakness {
                found.append("\(credential.name) is weak: \(weakness), \(exposure); \(Self.advice)")
            }
        }
        for shared in sharedSecrets where shared.admitsCallers {
            found.append("\(shared.note), \(exposure); \(Self.advice)")
        }
        return found + playMoneyNotes.map { "\($0), \(exposure); remove it (or use --insecure)" }
    }

    private var playMoneyNotes: [String] {
        let providers =
            payments.providers.flatMap { try? PaymentProviders($0, gates: .init()) }?.byName ?? [:]
        return providers.keys.sorted().filter { providers[$0] is DemoProvider }.map {
            "provider \($0) has the format demo, so every user can create money"
        }
    }

    /// Describes a weak secret that `earlier` does not have; nil if there is none.
    func weakness(addedTo earlier: NodeOptions) -> String? {
        var known = earlier.credentials.map(\.bytes)
        for credential in credentials {
            if let index = known.firstIndex(of: credential.bytes) {
                known.remove(at: index)
            } else if let weakness = credential.weakness {
                return "\(credential.name) is weak: \(weakness); \(Self.advice)"
            }
        }
        return nil
    }

    /// Secrets that are weak, or used for more than one purpose.
    public func secretWarnings() -> [String] {
        var warnings: [String] = []
        for credential in credentials {
            if let weakness = credential.weakness {
                warnings.append("\(credential.name) is weak: \(weakness); \(Self.advice)")
            }
        }
        return warnings + sharedSecrets.map { "\($0.note); \(Self.advice)" } + playMoneyNotes
    }

    /// How the keys of users' tokens were read.
    public func tokenNotes() -> [String] {
        var notes: [String] = []
        if let ring = tokenKeys.flatMap({ try? TokenKeyRing($0) }) {
            notes.append("read the token key (DOWNPOUR_TOKEN_KEY) as \(ring.reading)")
        }
        if let keys = tokenPublicKeys.flatMap({ try? IssuerKeys($0) }), !keys.current.isEmpty {
            notes.append("read DOWNPOUR_TOKEN_PUBLIC_KEYS as these keys: \(keys.summary)")
        }
        return notes
    }

    var hasTokenKeys: Bool { tokenKeys != nil || tokenPublicKeys != nil }

    /// nil if the node has no key for users' tokens.
    func tokenVerifier(log: Logger) throws -> TokenVerifier? {
        guard hasTokenKeys else { return nil }
        return TokenVerifier(
            ring: try tokenKeys.map { try TokenKeyRing($0) },
            issuerKeys: try tokenPublicKeys.map { try IssuerKeys($0) },
            audiences: tokenAudiences, audienceClaim: tokenAudienceClaim, issuer: tokenIssuer,
            log: log)
    }
}
