import ArgumentParser
import Authentication
import CLISettings
import CLIShared
import EdgeTypes
import EdgeWire
import Foundation
import NodeRuntime

/// Signs a user's token with the nodes' shared secret.
package struct TokenCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "token",
        abstract: "Print a signed token for a user, to try things out.",
        discussion: """
            Signs with DOWNPOUR_TOKEN_KEY (or DOWNPOUR_TOKEN_KEY_FILE), and takes the claims aud \
            and iss from DOWNPOUR_TOKEN_AUDIENCE and DOWNPOUR_TOKEN_ISSUER. In production, your \
            login service issues the tokens.
            """)

    @Argument(help: "The user id: 1 to 128 bytes of text.") var user: String
    @Option(help: ArgumentHelp("How long the token is valid.", valueName: "duration"))
    var ttl = "1h"
    @Option(help: "The user's home region (claim reg).") var region: String?
    @Option(help: "The region of the user's wallet (claim wallet_region).") var walletRegion:
        String?
    @Option(help: "A room that the user may enter; repeat it for more. The default is all rooms.")
    var room: [String] = []
    @Option(help: "A room that the user moderates, or * for all; repeat it for more.")
    var mod: [String] = []
    @Option(help: "A tag for pools with REQUIRE; repeat it for more.") var tag: [String] = []
    @Option(help: "The claim aud.") var audience: String?
    @Option(help: "The claim iss.") var issuer: String?
    @Option(help: "The key of a ring to sign with. The default is the first.") var kid: String?
    @Option(help: "HS256, HS384 or HS512.") var algorithm = "HS256"
    @Flag(help: "Print JSON with the token and its expiry.") var json = false

    package init() {}

    private struct Claims: Encodable {
        let sub: String
        let iat: Int64
        let exp: Int64
        let aud: String?
        let iss: String?
        let reg: String?
        let walletRegion: String?
        let rooms: [String]?
        let mod: [String]?
        let tags: [String]?
    }

    package func run() throws {
        let claims = try claims()
        guard let algorithm = TokenAlgorithm(rawValue: algorithm.uppercased()), algorithm.isHMAC
        else {
            throw ValidationError("--algorithm: expected HS256, HS384 or HS512, got '\(algorithm)'")
        }
        guard let secret = try Secret.read("TOKEN_KEY") else {
            Console.note("downpour token: set DOWNPOUR_TOKEN_KEY to the key that the nodes have")
            throw Exit.configuration
        }
        let encoder = JSONEncoder()
        encoder.keyEncodingStrategy = .convertToSnakeCase
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        let token: String
        do {
            token = try TokenKeyRing(secret).token(
                claims: Array(encoder.encode(claims)), algorithm: algorithm, kid: kid)
        } catch {
            Console.note("downpour token: DOWNPOUR_TOKEN_KEY: \(error)")
            throw Exit.configuration
        }
        let fields: [Value.Field] = [
            .init("token", .text(token)), .init("user", .text(user)),
            .init("expiresAt", .integer(claims.exp * 1_000)),
        ]
        Console.say(json ? JSONText.of(.map(fields)) : token)
    }

    private func claims() throws -> Claims {
        guard UserName(user) != nil else {
            throw ValidationError("'\(user)' is not a user id: \(UserName.rule)")
        }
        if let problem = UserName.paddingProblem(user) { throw ValidationError(problem) }
        guard let ttlMs = try? Parse.durationMs(ttl), ttlMs >= 1_000 else {
            throw ValidationError("--ttl: expected at least 1s, such as 10m or 1h, got '\(ttl)'")
        }
        if let region, Text64(region.utf8).map({ PoolDraft.isName($0) }) != true {
            throw ValidationError("--region: expected 1-64 of A-Z a-z 0-9 . _ : -, got '\(region)'")
        }
        if let walletRegion, HomeRegion(walletRegion.utf8) == nil {
            throw ValidationError(
                "--wallet-region: expected \(HomeRegion.rule), got '\(walletRegion)'")
        }
        let environment = ProcessInfo.processInfo.environment
        let audiences = Parse.audiences(environment["DOWNPOUR_TOKEN_AUDIENCE"] ?? "")
        let now = Int64(Date().timeIntervalSince1970)
        return Claims(
            sub: user, iat: now, exp: now + ttlMs / 1_000, aud: audience ?? audiences.first,
            iss: issuer ?? environment["DOWNPOUR_TOKEN_ISSUER"], reg: region,
            walletRegion: walletRegion,
            rooms: room.isEmpty ? nil : room, mod: mod.isEmpty ? nil : mod,
            tags: tag.isEmpty ? nil : tag)
    }
}
