import DownpourClient
import Hummingbird

/// Lets the demo's users fill their own wallets. Outside the demo, the route replies 404.
struct PlayMoney: Sendable {
    static let source = "external:bank"
    static let fen: Int64 = 10_000_000

    let platform: Platform
    let isDemo: Bool

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/me/wallet/top-ups", topUp)
    }

    private func topUp(_ call: Call) async throws -> Response {
        guard isDemo else { throw Problem(.notFound, "not-found", "only the demo has play money") }
        let user = try await call.user()
        try await call.limit("play-money", by: String(user.id), to: 20, per: .seconds(60))
        try await platform.edge.call(
            .walletTransfer(
                from: Self.source, to: user.wallet, fen: Self.fen, memo: "play money"))
        return try .json(["amount": Self.fen], status: .created)
    }
}
