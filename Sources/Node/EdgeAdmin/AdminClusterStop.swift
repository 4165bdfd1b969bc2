import EdgeServer
import Foundation
import Hummingbird
import NodeRuntime

/// `/v1/cluster/stop`: stops all nodes without moving a shard.
///
/// No node stops before all have agreed to keep the shards in place. That agreement expires, so a
/// request that breaks off leaves a working cluster.
enum AdminClusterStop {
    private typealias Step = StopOrder.Step

    static let fields: [Schema.Field] = [
        .required("cluster", .text, "The name of the cluster."),
        .optional("step", .choice(["stop", "prepare", "cancel"])),
    ]

    private static let holdMs: Int64 = 120_000

    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.serve(AdminAPI.stopCluster) { request, _ in
            let peers = try AdminPeers(runner)
            let order = try await read(request, runner)
            func run(_ step: Step, orElse consequence: String) async throws -> [String] {
                try await peers.call(.stop, orElse: consequence) { _ in
                    StopOrder(cluster: order.cluster, step: step)
                } own: {
                    // This node stops last, so that it can still reply.
                    try await take($0.step == .stop ? .prepare : $0.step, runner)
                }.keys.sorted()
            }
            if order.step == .cancel {
                return StopReply(nodes: try await run(.cancel, orElse: "try again"), holdMs: 0)
            }
            let nodes: [String]
            do {
                nodes = try await run(.prepare, orElse: "no node was stopped")
            } catch {
                _ = try? await run(.cancel, orElse: "")
                throw error
            }
            if order.step == .stop {
                defer { terminate() }
                _ = try await run(.stop, orElse: "the others stop, so send these SIGTERM now")
            }
            return StopReply(nodes: nodes, holdMs: holdMs)
        }
        routes.post("/v1/node/stop", "One node's part of /v1/cluster/stop.", body: fields) {
            request, _ in
            try await take(read(request, runner).step, runner)
        }
    }

    private static func read(_ request: Request, _ runner: NodeRunner) async throws -> StopOrder {
        let body = try await AdminBody(request, fields)
        guard let name = try body.text("cluster"), name == runner.cluster?.plan.name else {
            throw AdminProblem.badRequest("cluster must be the name of this node's cluster")
        }
        guard let step = Step(rawValue: try body.text("step") ?? "stop") else {
            throw AdminProblem.badRequest("step must be stop, prepare or cancel")
        }
        AdminAction.describe(subject: step.rawValue)
        return StopOrder(cluster: name, step: step)
    }

    private static func take(_ step: Step, _ runner: NodeRunner) async throws -> StopReply {
        let ms = step == .cancel ? 0 : holdMs
        try await runner.expectClusterStop(withinMs: ms)
        if step == .stop { terminate() }
        return StopReply(nodes: [runner.options.name], holdMs: ms)
    }

    /// Begins the usual clean stop. The delay lets the reply leave a node that has no drain time.
    private static func terminate() {
        Task {
            try? await Task.sleep(for: .milliseconds(500))
            kill(getpid(), SIGTERM)
        }
    }
}
