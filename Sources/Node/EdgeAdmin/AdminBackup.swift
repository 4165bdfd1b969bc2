import Backups
import EdgeTypes
import Foundation
import HTTPTypes
import Hummingbird
import NIOCore
import NodeRuntime

/// `/v1/backup`: the steps of `downpour backup` on one node. See `BackupSession` for their order.
enum AdminBackup {
    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.post(
            "/v1/backup", "Begins a backup, and pins the node's files.",
            query: [.optional("store", .choice(["with", "without"]))],
            body: [
                .required("id", .text(upTo: 32), "Hexadecimal digits."),
                .optional("lease", .count(1...600), "Seconds."),
            ]
        ) { request, _ in
            let body = try await AdminBody(request, keys: ["id", "lease"])
            guard let id = try body.text("id"), (1...32).contains(id.utf8.count),
                id.allSatisfy({ $0.isASCII && $0.isHexDigit })
            else { throw AdminProblem.badRequest("id must be 1 to 32 hexadecimal digits") }
            let lease = Duration.seconds(try body.integer("lease", in: 1...600) ?? 30)
            let store = request.uri.queryParameters["store"] ?? "with"
            guard store == "with" || store == "without" else {
                throw AdminProblem.badRequest("store must be with or without")
            }
            return try await translating {
                try await BackupSession.begin(
                    runner, id: id, lease: lease, withoutStore: store == "without")
            }
        }
        addSteps(to: routes, runner)
    }

    private static func addSteps(to routes: AdminRoutes, _ runner: NodeRunner) {
        @Sendable func step<Reply>(
            _ context: BasicRequestContext, _ body: (BackupSession) async throws -> Reply
        ) async throws -> Reply {
            let id = try context.parameters.require("id")
            return try await translating { try await body(try runner.backups.session(id)) }
        }
        let (path, from) = ("/v1/backup/{id}", Schema.Field.optional("from", .integer(atLeast: 0)))
        routes.add(
            .init(
                method: "DELETE", path: path, summary: "Ends the backup.", reply: .json(Done.schema)
            )
        ) { _, context in
            runner.backups.end(try context.parameters.require("id"))
            return try Done().response()
        }
        routes.get(path, "Renews the backup's lease, as each of its requests does.") { _, context in
            try await step(context) { _ in Done() }
        }
        routes.post(path + "/pause", "Stops the node for at most 500 ms.") { _, context in
            try await step(context) { try await $0.pause() }
            return Done()
        }
        routes.post(path + "/freeze", "Fixes the store's state, during the pause.") { _, context in
            try await step(context) { try await $0.freezeStore() }
        }
        routes.post(path + "/resume", "Ends the pause. Fails if it has expired.") { _, context in
            try await step(context) { try $0.resume() }
            return Done()
        }
        routes.get(path + "/files", "Lists the data directory as of the pause.") { _, context in
            try await step(context) { try await $0.listing() }
        }
        let file = APIOperation(
            method: "GET", path: path + "/files/{index}",
            summary: "Up to 4 MiB of a listed file; nothing at its end.", reply: .bytes,
            pathParameters: [.required("index", .count(0...Int32.max))], query: [from])
        routes.add(file) { request, context in
            try await step(context) { session in
                let index = try context.parameters.require("index", as: Int.self)
                return bytes(try await session.readFile(index, from: try start(request)))
            }
        }
        routes.get(path + "/rows", "The next rows of the store.", query: [from], reply: .bytes) {
            request, context in
            try await step(context) { bytes(try await $0.readRows(from: try start(request))) }
        }
    }

    private static func translating<Reply>(_ body: () async throws -> Reply) async throws -> Reply {
        do {
            return try await body()
        } catch let error as BackupError {
            let (status, code): (HTTPResponse.Status, String) =
                switch error.kind {
                case .busy: (.conflict, "backup-running")
                case .outOfOrder: (.badRequest, "bad-request")
                case .gone: (.gone, "backup-gone")
                case .tryAgain: (.serviceUnavailable, "try-again")
                case .failed: (.internalServerError, "backup-failed")
                }
            throw AdminProblem(status: status, code: code, detail: error.description)
        } catch {
            if error is AdminProblem || error is any HTTPResponseError { throw error }
            throw AdminProblem(
                status: .internalServerError, code: "backup-failed", detail: "\(error)")
        }
    }

    private static func start(_ request: Hummingbird.Request) throws -> UInt64 {
        guard let start = UInt64(request.uri.queryParameters["from"] ?? "0") else {
            throw AdminProblem.badRequest("from is a number of bytes")
        }
        return start
    }

    private static func bytes(_ content: [UInt8]) -> Response {
        Response(
            status: .ok,
            headers: [.contentType: "application/octet-stream", .cacheControl: "no-store"],
            body: .init(byteBuffer: ByteBuffer(bytes: content)))
    }
}
