import EdgeTypes
import Hummingbird
import NodeRuntime

/// `/v1/nodes/forget`: declares nodes gone for good, with their disks.
enum AdminForget {
    /// The routes' part of the OpenAPI document, indented as an entry of `paths`.
    static let contract = """
          /v1/nodes/forget:
            get:
              summary: What would be lost if these nodes were forgotten. It changes nothing.
              parameters:
                - name: names
                  in: query
                  required: true
                  description: Nodes or regions, separated by commas.
                  schema: {type: string}
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}
            post:
              summary: Forgets stopped nodes. The others rebuild their shards from the store.
              requestBody:
                content:
                  application/json:
                    schema:
                      type: object
                      required: [names]
                      properties:
                        names: {type: string, description: "Nodes or regions, separated by commas."}
              responses:
                "200": {$ref: "#/components/responses/done"}
                default: {$ref: "#/components/responses/problem"}

        """

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.get("v1/nodes/forget") { request, _ in
            let names = request.uri.queryParameters["names"].map(String.init)
            return try await respond(names, runner, isForgotten: false) { try await $0.preview() }
        }
        router.post("v1/nodes/forget") { request, _ in
            let names = try await AdminBody(request, keys: ["names"]).text("names")
            AdminAction.describe(subject: names ?? "")
            return try await respond(names, runner, isForgotten: true) { try await $0.run() }
        }
    }

    private static func respond(
        _ names: String?, _ runner: NodeRunner, isForgotten: Bool,
        _ work: (NodeForgetting) async throws -> NodeForgetting.Preview
    ) async throws -> Response {
        guard let cluster = runner.cluster, let replicas = cluster.replicas else {
            throw AdminProblem(
                status: .notFound, code: "no-replicas",
                detail: "only a cluster with an arbiter can forget a node; without one, start the "
                    + "node on an empty disk with --accept-loss")
        }
        do {
            let names = (names ?? "").split(separator: ",").map(String.init)
            let preview = try await work(try NodeForgetting(names, cluster, replicas))
            return AdminJSON.response(value(preview, isForgotten: isForgotten || preview.isDone))
        } catch let rejection as NodeForgetting.Rejection {
            switch rejection {
            case .badRequest(let text): throw AdminProblem.badRequest(text)
            case .conflict(let text):
                throw AdminProblem(status: .conflict, code: "not-forgotten", detail: text)
            case .storeFailed(let text): throw AdminJSON.problem(.tryAgain, text)
            }
        }
    }

    private static func value(_ preview: NodeForgetting.Preview, isForgotten: Bool) -> Value {
        func texts(_ list: [String]) -> Value { .array(list.map { .text($0) }) }
        let shards = preview.shards.map { shard in
            Value.map([
                .init("shard", .integer(Int64(shard.shard))),
                .init("store_entries", .integer(Int64(clamping: shard.storeEntries))),
                .init("stored_until_ms", .integer(shard.storedUntilMs)),
                .init("pools", texts(shard.pools)),
                .init("restorable", .boolean(shard.isRestorable)),
            ])
        }
        return .map([
            .init("nodes", texts(preview.names)), .init("heard", texts(preview.heard)),
            .init("forgotten", .boolean(isForgotten)),
            .init("replicas", .integer(Int64(preview.replicas))), .init("shards", .array(shards)),
        ])
    }
}
