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
        routes.serve(AdminAPI.beginBackup) { request, _ in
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
        routes.serve(AdminAPI.endBackup) { _, context in
            runner.backups.end(try context.parameters.require("id"))
            return Done()
        }
        routes.serve(AdminAPI.renewBackup) { _, context in
            try await step(context) { _ in Done() }
        }
        routes.serve(AdminAPI.pauseForBackup) { _, context in
            try await step(context) { try await $0.pause() }
            return Done()
        }
        routes.serve(AdminAPI.freezeStore) { _, context in
            try await step(context) { try await $0.freezeStore() }
        }
        routes.serve(AdminAPI.resumeAfterBackup) { _, context in
            try await step(context) { try $0.resume() }
            return Done()
        }
        routes.serve(AdminAPI.backupFiles) { _, context in
            try await step(context) { try await $0.listing() }
        }
        routes.add(AdminAPI.backupFile.operation) { request, context in
            try await step(context) { session in
                let index = try context.parameters.require("index", as: Int.self)
                return bytes(try await session.readFile(index, from: try start(request)))
            }
        }
        routes.add(AdminAPI.backupRows.operation) { request, context in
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
