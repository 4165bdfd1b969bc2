import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventQueues
import Foundation
import Hummingbird
import NodeBasics
import NodeRuntime
import Sinks

/// The events that consumer groups and sinks have not accepted.
enum AdminSinks {
    private static let countLimit: Int64 = 200

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.get("v1/retries") { request, _ in
            let count = try count(of: request)
            let letters = try await withCatalog(runner) { try $0.retries(limit: count) } ?? []
            return AdminJSON.response(.map([.init("letters", .array(letters.map(value)))]))
        }
        router.post("v1/sinks/:sink/events/:id/replay") { _, context in
            try await change(context, runner) { try $0.replay($1, of: $2) }
        }
        router.post("v1/sinks/:sink/events/:id/discard") { _, context in
            try await change(context, runner) { try $0.discard($1, of: $2) }
        }
    }

    /// How many letters a request asks for.
    static func count(of request: Hummingbird.Request) throws -> Int {
        let count = try AdminBody.count(inQuery: "count", of: request) ?? 50
        guard (1...countLimit).contains(count) else {
            throw AdminProblem.badRequest("count must be 1 to \(countLimit), not \(count)")
        }
        return Int(count)
    }

    static func value(_ letter: ListedLetter) -> Value {
        .map([
            .init("id", .text(letter.id)), .init("group", .text(letter.group)),
            .init("deliveries", .integer(Int64(letter.deliveries))),
            .init("reason", .text(letter.reason)), .init("time", .integer(letter.timeMs)),
            .init("event", .text(letter.event)), .init("in_store", .boolean(letter.isInStore)),
        ])
    }

    /// Nil if this node has no store.
    static func withCatalog<Result: Sendable>(
        _ runner: NodeRunner, _ body: @escaping @Sendable (QueueCatalog) throws -> Result
    ) async throws -> Result? {
        guard let store = try NodeRunner.storeURL(runner.options)
        else { return nil }
        do {
            try runner.reconciler?.checkBreaker()
            return try await BackgroundThread.run { try body(QueueCatalog(store)) }
        } catch {
            throw AdminProblem(status: .serviceUnavailable, code: "try-again", detail: "\(error)")
        }
    }

    private static func change(
        _ context: BasicRequestContext, _ runner: NodeRunner,
        _ body: @escaping @Sendable (QueueCatalog, _ id: String, _ sink: String) throws -> Bool
    ) async throws -> Response {
        let id = try context.parameters.require("id")
        let sink = try context.parameters.require("sink").removingPercentEncoding ?? ""
        guard try await withCatalog(runner, { try body($0, id, sink) }) == true else {
            throw AdminProblem(
                status: .notFound, code: "not-found",
                detail: "\(id) is neither a retry nor a dead letter of \(sink)")
        }
        return AdminJSON.response(.map([.init("ok", .boolean(true))]))
    }

    /// The entries under `paths` in the OpenAPI document.
    static let contract = """
          /v1/retries:
            get:
              summary: The oldest events that consumer groups and sinks will be sent again.
              parameters:
                - {name: count, in: query, schema: {type: integer, minimum: 1, maximum: 200}}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "400": {$ref: "#/components/responses/problem"}
                "503": {$ref: "#/components/responses/problem"}
        \(entry("replay", "Send a group's or sink's dead letter or retry now."))
        \(entry("discard", "Delete a group's or sink's dead letter or retry."))
        """

    private static func entry(_ action: String, _ summary: String) -> String {
        """
          /v1/sinks/{sink}/events/{id}/\(action):
            post:
              summary: \(summary)
              parameters:
                - {name: sink, in: path, required: true, schema: {type: string}}
                - {name: id, in: path, required: true, schema: {type: string}}
              responses:
                "200": {$ref: "#/components/responses/done"}
                "404": {$ref: "#/components/responses/problem"}
                "503": {$ref: "#/components/responses/problem"}
        """
    }
}
