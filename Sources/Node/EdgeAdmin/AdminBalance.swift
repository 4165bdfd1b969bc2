import Hummingbird
import NodeRuntime
import Rooms

/// `/v1/cluster/balance`: one round of moving viewers. Nodes keep no state between rounds.
enum AdminBalance {
    static let fields: [Schema.Field] = [
        .optional("goal", .choice(["own", "even"])),
        .optional("count", .count(0...5_000_000), "The most viewers to move."),
        .optional("olderThanMs", .integer), .optional("force", .boolean, "Also during a rain."),
        .optional("ignoresHints", .boolean, "Also even out viewers that send a hint."),
    ]

    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.serve(AdminAPI.balance) { request, _ in
            let peers = try AdminPeers(runner)
            let order = try await read(request)
            func run(_ quotas: [String: Int]) async throws -> [String: ViewerBalance.Census] {
                try await peers.call(.balance, orElse: "balance again once all nodes reply") {
                    name -> ViewerBalance.Order in
                    var part = order
                    part.count = quotas[name] ?? 0
                    return part
                } own: {
                    try await runner.balanceViewers($0)
                }
            }
            let before = try await run([:])
            let quotas = ViewerBalance.quotas(before, for: order.goal, limit: order.count)
            let after = quotas.values.contains { $0 > 0 } ? try await run(quotas) : before
            return BalanceReply(nodes: after)
        }
        routes.post("/v1/node/balance", "One node's part of /v1/cluster/balance.", body: fields) {
            request, _ in
            AdminDeadline.allow(waitMs: ViewerBalance.roundMs)
            return try await runner.balanceViewers(read(request))
        }
    }

    private static func read(_ request: Hummingbird.Request) async throws -> ViewerBalance.Order {
        let body = try await AdminBody(request, fields)
        guard let goal = ViewerBalance.Goal(rawValue: try body.text("goal") ?? "own") else {
            throw AdminProblem.badRequest("goal must be own or even")
        }
        var order = ViewerBalance.Order(
            goal: goal, count: Int(try body.integer("count", in: 0...5_000_000) ?? 0),
            olderThanMs: try body.integer("olderThanMs", in: 0...(1 << 40)) ?? 0,
            force: try body.flag("force"))
        order.ignoresHints = try body.flag("ignoresHints")
        return order
    }
}
