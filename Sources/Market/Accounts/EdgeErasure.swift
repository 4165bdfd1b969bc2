import DownpourClient
import Foundation
import HTTPCalls

/// Has the edge erase a deleted account's messages, and its id in the books.
struct EdgeErasure: Sendable {
    static let forfeitWallet = "platform:forfeited"

    /// The nodes' token that allows nothing else. `EDGE_ADMIN_TOKEN` takes its place if it is set.
    static let tokenVariable = "DOWNPOUR_ADMIN_ERASE_TOKEN"

    private static let job = "erase-user"
    private static let forfeitJob = "forfeit"
    /// An attempt reads most of the edge's store, and an open pool can hold it up for days.
    private static let pace = Jobs.Pace(
        batch: 1, leaseMs: MarketClock.hourMs, backoffMs: 60_000...MarketClock.dayMs)

    private let platform: Platform
    private let admin: (url: String, token: String)
    private let curl: Curl

    init(_ platform: Platform) throws {
        self.platform = platform
        // A proxy could read the token.
        curl = Curl(
            "the edge's admin API", connections: 1, usesProxy: false,
            authorities: try platform.settings.text("EDGE_CA"))
        let url = try platform.settings.serverURL("EDGE_ADMIN_URL") ?? ""
        guard url.hasPrefix("http://") || url.hasPrefix("https://") else {
            throw SettingError(
                "EDGE_ADMIN_URL",
                "must name a node's admin API, like https://10.0.0.11:7603, so that deleted "
                    + "accounts' messages are erased")
        }
        let own = try platform.settings.text("EDGE_ADMIN_TOKEN")
        guard let token = try own ?? platform.settings.variable(Self.tokenVariable), !token.isEmpty
        else {
            throw SettingError(
                variable: Self.tokenVariable, "is not set; give it the value that the nodes have")
        }
        admin = (url.hasSuffix("/") ? String(url.dropLast()) : url, token)
    }

    func register(in registry: inout Registry) {
        registry.onJob(Self.forfeitJob, forfeit)
        registry.onJob(Self.job, pace: Self.pace, erase)
    }

    /// - Parameter forfeited: the fen that the user gives up, by wallet. They would block the erasure.
    static func start(
        for account: Int64, forfeited: [String: Int64], nowMs: Int64, in db: any Connection
    ) throws {
        try Jobs.add(
            forfeitJob, keys: forfeited.filter { $0.value > 0 }.map { "\($0.key) \($0.value)" },
            in: db)
        // Until the user's tokens have expired, a node that lacks the revocation may accept more.
        try Jobs.add(
            job, key: String(account), dueMs: nowMs + Tokens.lifetimeSeconds * 1_000, in: db)
    }

    private func forfeit(_ key: String) async throws {
        let words = key.split(separator: " ")
        do {
            _ = try await platform.edge.call(
                .walletTransfer(
                    from: String(words[0]), to: Self.forfeitWallet, fen: Int64(words[1]) ?? 0,
                    request: "forfeit"))
        } catch {
            guard error.code == .used else { throw error }
        }
    }

    private func erase(_ user: String) async throws {
        let body = ["user": user, "merchant": Deposits.wallet(ofSeller: Int64(user) ?? 0)]
        let reply = try await curl.http(
            "POST", admin.url + "/v1/user-data/erase", body: JSONEncoder().encode(body),
            headers: ["Authorization: Bearer \(admin.token)", "X-Actor: market"],
            timeoutMs: Int(MarketClock.hourMs))
        guard reply.status == 200 else {
            let words = String(decoding: reply.body.prefix(400), as: UTF8.self)
            throw Unavailable("the edge's erasure", "status \(reply.status): \(words)")
        }
    }
}
