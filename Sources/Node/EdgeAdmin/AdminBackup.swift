import Backups
import EdgeTypes
import Foundation
import HTTPTypes
import Hummingbird
import NIOCore
import NodeRuntime

/// `/v1/backup`: the steps of `downpour backup` on one node. See `BackupSession` for their order.
enum AdminBackup {
    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        router.post("v1/backup") { request, _ in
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
                try json(
                    try await BackupSession.begin(
                        runner, id: id, lease: lease, withoutStore: store == "without"))
            }
        }
        router.delete("v1/backup/:id") { _, context in
            runner.backups.end(try context.parameters.require("id"))
            return done
        }
        step(router, runner, .get, "") { _, _, _ in done }
        step(router, runner, .post, "/pause") { session, _, _ in
            try await session.pause()
            return done
        }
        step(router, runner, .post, "/freeze") { session, _, _ in
            try json(try await session.freezeStore())
        }
        step(router, runner, .post, "/resume") { session, _, _ in
            try session.resume()
            return done
        }
        step(router, runner, .get, "/files") { session, _, _ in
            try json(try await session.listing())
        }
        step(router, runner, .get, "/files/:index") { session, request, context in
            let index = try context.parameters.require("index", as: Int.self)
            return bytes(try await session.readFile(index, from: try start(request)))
        }
        step(router, runner, .get, "/rows") { session, request, _ in
            bytes(try await session.readRows(from: try start(request)))
        }
    }

    private static func step(
        _ router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner,
        _ method: HTTPRequest.Method, _ path: String,
        _ body:
            @escaping @Sendable (BackupSession, Hummingbird.Request, BasicRequestContext)
            async throws -> Response
    ) {
        router.on(RouterPath("v1/backup/:id" + path), method: method) { request, context in
            let id = try context.parameters.require("id")
            return try await translating {
                try await body(try runner.backups.session(id), request, context)
            }
        }
    }

    private static func translating(_ body: () async throws -> Response) async throws -> Response {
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

    private static var done: Response { AdminJSON.response(.map([.init("ok", .boolean(true))])) }

    private static func json(_ value: some Encodable) throws -> Response {
        bytes(Array(try JSONEncoder().encode(value)), type: "application/json")
    }

    private static func bytes(
        _ content: [UInt8], type: String = "application/octet-stream"
    ) -> Response {
        Response(
            status: .ok, headers: [.contentType: type, .cacheControl: "no-store"],
            body: .init(byteBuffer: ByteBuffer(bytes: content)))
    }
}
