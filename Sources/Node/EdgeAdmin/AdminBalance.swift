import Hummingbird
import NodeRuntime
import Rooms

/// `/v1/cluster/balance`: one round of moving viewers. Nodes keep no state between rounds.
enum AdminBalance {
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.post("v1/cluster/balance") { request, _ in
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
            return try AdminPeers.response(["nodes": after])
        }
        router.post("v1/node/balance") { request, _ in
            AdminDeadline.allow(waitMs: ViewerBalance.roundMs)
            return try AdminPeers.response(try await runner.balanceViewers(read(request)))
        }
    }

    private static func read(_ request: Hummingbird.Request) async throws -> ViewerBalance.Order {
        let body = try await AdminBody(request, keys: ["goal", "count", "olderThanMs", "force"])
        guard let goal = ViewerBalance.Goal(rawValue: try body.text("goal") ?? "own") else {
            throw AdminProblem.badRequest("goal must be own or even")
        }
        return ViewerBalance.Order(
            goal: goal, count: Int(try body.integer("count", in: 0...5_000_000) ?? 0),
            olderThanMs: try body.integer("olderThanMs", in: 0...(1 << 40)) ?? 0,
            force: try body.flag("force"))
    }

    /// The routes' part of the OpenAPI document, indented as entries of `paths`.
    static let contract = """
          /v1/cluster/balance:
            post:
              summary: Makes viewers reconnect over 5 s, and counts them on each node.
              requestBody:
                content:
                  application/json:
                    schema:
                      type: object
                      properties:
                        goal: {type: string, enum: [own, even]}
                        count: {type: integer, description: The most viewers to move.}
                        olderThanMs: {type: integer, format: int64}
                        force: {type: boolean, description: Also during a rain.}
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}
          /v1/node/balance:
            post:
              summary: One node's part of /v1/cluster/balance. Nodes call it on each other.
              requestBody:
                content:
                  application/json:
                    schema:
                      type: object
                      properties:
                        goal: {type: string, enum: [own, even]}
                        count: {type: integer, description: The most viewers to move.}
                        olderThanMs: {type: integer, format: int64}
                        force: {type: boolean, description: Also during a rain.}
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}
        """
}
