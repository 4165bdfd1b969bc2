import EdgeTypes
import Hummingbird
import NodeRuntime

/// `/v1/nodes/forget`: declares nodes gone for good, with their disks.
enum AdminForget {
    static let fields = [Schema.Field.required("names", .text, "Nodes or regions, with commas.")]
    static let short = Schema.Field.optional(
        "short", .text, "The `shortLogs` of the other nodes, as `downpour recover` encodes them.")

    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.serve(AdminAPI.forgetPlan) { request, _ in
            let names = request.uri.queryParameters["names"].map(String.init)
            guard let short = ShortCopies(String(request.uri.queryParameters["short"] ?? "")) else {
                throw AdminProblem.badRequest("short must be NODE:DIGITS, with commas")
            }
            return try await respond(names, runner, isForgotten: false) {
                try await $0.preview(short: short.shards)
            }
        }
        routes.serve(AdminAPI.forget) { request, _ in
            let names = try await AdminBody(request, fields).text("names")
            AdminAction.describe(subject: names ?? "")
            return try await respond(names, runner, isForgotten: true) { try await $0.run() }
        }
    }

    private static func respond(
        _ names: String?, _ runner: NodeRunner, isForgotten: Bool,
        _ work: (NodeForgetting) async throws -> NodeForgetting.Preview
    ) async throws -> ForgetReply {
        guard let cluster = runner.cluster, let replicas = cluster.replicas else {
            throw AdminProblem(
                status: .notFound, code: "no-replicas",
                detail: "only a cluster with an arbiter can forget a node; without one, start the "
                    + "node on an empty disk, and run `downpour recover`")
        }
        do {
            let names = (names ?? "").split(separator: ",").map(String.init)
            let preview = try await work(try NodeForgetting(names, cluster, replicas))
            let shards = preview.shards.map {
                ForgetReply.Shard(
                    shard: $0.shard, storeEntries: $0.storeEntries, storedUntilMs: $0.storedUntilMs,
                    pools: $0.pools, restorable: $0.isRestorable)
            }
            return ForgetReply(
                nodes: preview.names, heard: preview.heard,
                forgotten: isForgotten || preview.isDone, replicas: preview.replicas,
                shardsLackingNodes: preview.shardsLackingNodes, restored: preview.followsRestore,
                shards: shards, pools: preview.pools.map(PoolAtRisk.init)
            )
        } catch let rejection as NodeForgetting.Rejection {
            switch rejection {
            case .badRequest(let text): throw AdminProblem.badRequest(text)
            case .conflict(let text):
                throw AdminProblem(status: .conflict, code: "not-forgotten", detail: text)
            case .storeFailed(let text): throw AdminJSON.problem(.tryAgain, text)
            }
        }
    }
}
