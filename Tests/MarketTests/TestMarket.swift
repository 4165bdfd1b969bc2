import DownpourClient
import Foundation
import RouteTestSupport
import Testing

@testable import Market

/// The market's routes and background loops on SQLite, beside a node, all in this process.
struct TestMarket: Sendable {
    struct User: Sendable {
        let id: Int64
        let api: RouteClient
        let refreshToken: String
    }

    static let price: Int64 = 20_000_000
    static let deposit = price / 20
    static let car = """
        {"title":"宝马 325Li","description":"One owner.","brand":"宝马","series":"3系",
         "model":"325Li","city":"杭州","price":\(price),"newPrice":34000000,"km":30000,
         "months":36,"inspection":[0,1,0,0,0,0],"retention":3000}
        """

    let platform: Platform
    /// Sends no token.
    let guest: RouteClient
    let node: InProcessNode

    /// - Parameter settings: by their names without `DOWNPOUR_MARKET_`.
    static func with(
        _ settings: [String: String] = [:], isDemo: Bool = false,
        _ body: (TestMarket) async throws -> Void
    )
        async throws
    {
        try await InProcessNode.with { options in
            options.payments.providers = #"{"demo":{"format":"demo"}}"#
        } _: { node in
            let platform = try await Platform(
                Settings(
                    environment: [
                        "DOWNPOUR_TOKEN_KEY": "the-token-key-of-the-market-tests",
                        "DOWNPOUR_MARKET_DATABASE_URL": "sqlite:\(node.folder)/market.sqlite",
                        "DOWNPOUR_MARKET_EDGE": node.respAddress,
                        // The node has no admin API, and no test here waits for an erasure.
                        "DOWNPOUR_MARKET_EDGE_ADMIN_URL": "http://\(node.respAddress)",
                        "DOWNPOUR_ADMIN_ERASE_TOKEN": "the-erase-token-of-the-market-tests",
                        "DOWNPOUR_MARKET_CLOCK_OFFSET_PATH": "\(node.folder)/market-clock",
                        "DOWNPOUR_MARKET_PASSWORD_COST": "10",
                        "DOWNPOUR_MARKET_PAYMENT_PROVIDERS": "demo",
                    ].merging(settings.map { (Settings.prefix + $0, $1) }) { $1 }),
                // The tests share their threads with the nodes, so only a hang may end a call.
                edgeTimeout: .seconds(300))
            var registry = Registry(platform)
            try await Services.register(in: &registry, isDemo: isDemo)
            let guest = RouteClient(registry.routes.router(for: platform).buildResponder())
            let loops = registry.allLoops
            try await withThrowingTaskGroup(of: Void.self) { tasks in
                for loop in loops { tasks.addTask { await loop.run(log: platform.log) } }
                var failure: (any Error)?
                do {
                    try await body(TestMarket(platform: platform, guest: guest, node: node))
                } catch {
                    failure = error
                }
                tasks.cancelAll()
                await platform.edge.close()
                if let failure { throw failure }
            }
        }
    }

    /// Moves the market's clock to this time, from which it runs on.
    func setClock(toMs ms: Int64) throws {
        try String(ms - MarketClock.systemMs).write(
            toFile: #require(platform.clock.offsetFile), atomically: true, encoding: .utf8)
    }

    func user(_ name: String, as role: Account.Role = .buyer, isVerified: Bool = true) async throws
        -> User
    {
        var session = try await guest.call(
            "POST /v1/accounts",
            """
            {"email":"\(name)@example.com","password":"correct horse","name":"\(name)",
             "seller":\(role == .seller)}
            """)
        let id = try #require(session["account"]?["id"]?.integer)
        if role == .operator { try await appoint(id) }
        if isVerified {
            try await platform.database.write { try Account.update(id, "is_verified = 1", in: $0) }
            // Only a new token says that the account is verified.
            let token = try #require(session["refreshToken"]?.text)
            session = try await guest.call(
                "POST /v1/sessions/refresh", #"{"refreshToken":"\#(token)"}"#)
        }
        return User(
            id: id, api: guest.with(token: try #require(session["accessToken"]?.text)),
            refreshToken: try #require(session["refreshToken"]?.text))
    }

    /// Makes an operator as the command line does, which needs no approval.
    func appoint(_ id: Int64) async throws {
        try await platform.database.write { try Account.update(id, "is_operator = 1", in: $0) }
    }

    /// Submits the car, has a new operator approve it, and returns its id.
    func publish(by seller: User) async throws -> Int64 {
        let id = try #require(await seller.api.call("POST /v1/listings", Self.car)["id"]?.integer)
        try await user("reviewer\(id)", as: .operator).api.call(
            "POST /v1/listings/\(id)/approval", #"{"version":1,"tags":["轿车","豪华","自动挡"]}"#)
        return id
    }

    func fund(_ user: User, fen: Int64) async throws {
        let before = try await wallet(of: user)[0]
        try await platform.edge.call(
            .walletTransfer(from: "external:bank", to: "user:\(user.id)", fen: fen))
        try await waitUntil("the credit arrives") { try await wallet(of: user)[0] == before + fen }
    }

    /// The balance, the held amount and a seller's earnings, in fen.
    func wallet(of user: User) async throws -> [Int64] {
        let wallet = try await user.api.call("GET /v1/me/wallet")
        return try ["balance", "held", "earnings"].map { try #require(wallet[$0]?.integer) }
    }
}
