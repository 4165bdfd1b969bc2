import DownpourClient

/// Has the edge erase a deleted account's messages, and its id in the books.
struct EdgeErasure: Sendable {
    static let forfeitWallet = "platform:forfeited"

    private static let job = "erase-user"
    private static let forfeitJob = "forfeit"
    /// An attempt reads most of the edge's store, and an open pool can hold it up for days.
    private static let pace = Jobs.Pace(
        batch: 1, leaseMs: MarketClock.hourMs, backoffMs: 60_000...MarketClock.dayMs)

    private let platform: Platform
    private let admin: EdgeAdminAPI

    init(_ platform: Platform) throws {
        self.platform = platform
        admin = try EdgeAdminAPI(platform.settings)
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
        let reply = try await admin.post(
            "/v1/user-data/erase", body, actor: "market", timeoutMs: Int(MarketClock.hourMs))
        guard reply.status == 200 else {
            let words = String(decoding: reply.body.prefix(400), as: UTF8.self)
            throw Unavailable("the edge's erasure", "status \(reply.status): \(words)")
        }
    }
}
