import EdgeServer
import EdgeTypes
import Foundation
import HTTPTypes
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore

/// The operators' listener: metrics, health and the REST API.
package final class AdminServer: AdminListener {
    private let channel: any Channel
    private let task: Task<Void, any Error>

    private init(_ channel: any Channel, _ task: Task<Void, any Error>) {
        self.channel = channel
        self.task = task
    }

    package var address: SocketAddress? { channel.localAddress }

    static func responder(_ runner: NodeRunner) -> AdminResponder {
        AdminResponder(router(runner), runner.options, runner.shared)
    }

    /// All routes, each behind the token that it needs.
    static func router(_ runner: NodeRunner) -> Router<BasicRequestContext> {
        let router = Router()
        router.addMiddleware { AdminErrors() }
        AdminHealth.add(to: router, runner)
        AdminTopology.addReading(to: router, runner)
        let guarded = router.group().addMiddleware { AdminTokens(runner: runner) }
            .addMiddleware { AdminActionLog(log: runner.telemetry?.actions) }
        AdminPools.add(to: guarded, runner)
        AdminCommands.add(to: guarded, runner)
        AdminStore.add(to: guarded, runner)
        AdminLosses.add(to: guarded, runner)
        AdminClock.add(to: guarded, runner)
        AdminHistory.add(to: guarded, runner)
        AdminTopology.add(to: guarded, runner)
        ConsoleRoutes.add(to: guarded, runner)
        ConsolePage.add(to: router)
        let secret = router.group()
            .addMiddleware { AdminTokens(runner: runner, isSecret: true) }
            .addMiddleware { AdminActionLog(log: runner.telemetry?.actions) }
        AdminJournal.add(to: secret, runner)
        AdminBackup.add(to: secret, runner)
        AdminUserData.add(to: secret, runner)
        AdminRepair.add(to: secret, runner)
        return router
    }

    /// Binds; serves until `stop`.
    package static func start(_ runner: NodeRunner) async throws -> AdminServer {
        let (channels, running) = AsyncThrowingStream<any Channel, any Error>.makeStream()
        let listener = runner.options.admin
        let shared = runner.shared
        let silent = Logger(label: "admin") { _ in SwiftLogNoOpLogHandler() }
        // Beyond this many sockets, further clients wait in the kernel's queue.
        let sockets = shared.settings.limits.adminConnections + DescriptorBudget.rejectedSockets
        let application = Application(
            responder: responder(runner),
            server: HTTPServerBuilder { AdminChannel(responder: $0, shared: shared) },
            configuration: .init(
                address: .hostname(listener.host, port: listener.port), backlog: 4_096,
                availableConnectionsDelegate: MaximumAvailableConnections(sockets, logger: silent)),
            onServerRunning: { channel in
                running.yield(channel)
                running.finish()
            }, logger: silent)
        let task = Task {
            do {
                try await application.runService(gracefulShutdownSignals: [])
            } catch {
                running.finish(throwing: error)
                throw error
            }
        }
        var channel: (any Channel)?
        for try await bound in channels { channel = bound }
        guard let channel else { throw CancellationError() }
        return AdminServer(channel, task)
    }

    /// For a connection that was just accepted to come into the server's hands.
    private static let handingOver = Duration.milliseconds(100)

    /// Accepts nobody any more, and ends.
    ///
    /// In this order: NIO ends the whole process over a connection that it has accepted and that a
    /// server which has ended does not take ("deinited NIOAsyncWriter without calling finish").
    package func stop() async {
        try? await channel.setOption(.autoRead, value: false).get()
        try? await Task.sleep(for: Self.handingOver)
        task.cancel()
        _ = await task.result
    }
}

/// An answer that is a problem: RFC 9457.
struct AdminProblem: Error {
    var status: HTTPResponse.Status
    var code: String
    var detail: String

    static func badRequest(_ detail: String) -> AdminProblem {
        AdminProblem(status: .badRequest, code: "bad-request", detail: detail)
    }

    var response: Response {
        AdminJSON.response(
            Self.json(status: status.code, title: status.reasonPhrase, code: code, detail: detail),
            status: status, type: "application/problem+json")
    }

    static func json(status: Int, title: String, code: String, detail: String) -> Value {
        .map([
            .init("type", .text("urn:downpour:problem:" + code)), .init("title", .text(title)),
            .init("status", .integer(Int64(status))), .init("detail", .text(detail)),
        ])
    }
}

enum AdminJSON {
    static func response(
        _ value: Value, status: HTTPResponse.Status = .ok, type: String = "application/json"
    ) -> Response {
        Response(
            status: status, headers: [.contentType: type],
            body: .init(byteBuffer: ByteBuffer(string: JSONText.of(value))))
    }

    /// What a core answered, as the API says it.
    static func response(_ answer: CoreAnswer) throws -> Response {
        switch answer {
        case .ok: return response(.map([.init("ok", .boolean(true))]))
        case .body(let value): return response(value)
        case .outcome(let outcome):
            return response(.map([.init("outcome", .text("\(outcome)".lowercased()))]))
        case .grab(let outcome, let fen, _, _):
            return response(
                .map([
                    .init("outcome", .text("\(outcome)".lowercased())),
                    .init("amount", .integer(fen)),
                ]))
        case .reserve(let outcome, _, _):
            return response(.map([.init("outcome", .text("\(outcome)".lowercased()))]))
        case .error(let code, let detail): throw problem(code, detail)
        }
    }

    static func problem(_ code: ErrorCode, _ detail: String) -> AdminProblem {
        let (status, name): (HTTPResponse.Status, String) =
            switch code {
            case .noRain, .noStock, .noOrder, .noHold, .noGift: (.notFound, "not-found")
            case .insufficient: (.conflict, "insufficient")
            case .exists: (.conflict, "exists")
            case .badArgument: (.badRequest, "bad-request")
            case .mismatch: (.unprocessableContent, "mismatch")
            case .noPermission: (.forbidden, "forbidden")
            case .tryAgain, .full: (.serviceUnavailable, "try-again")
            case .unknown: (.gatewayTimeout, "unknown-outcome")
            case .throttled: (.tooManyRequests, "throttled")
            }
        return AdminProblem(status: status, code: name, detail: detail)
    }
}

/// Turns errors into problem+json.
struct AdminErrors<Context: RequestContext>: RouterMiddleware {
    func handle(
        _ request: Hummingbird.Request, context: Context,
        next: (Hummingbird.Request, Context) async throws -> Response
    ) async throws -> Response {
        do {
            return try await next(request, context)
        } catch let problem as AdminProblem {
            return problem.response
        } catch let error as any HTTPResponseError {
            let detail =
                error.status == .notFound
                ? "no route for \(request.uri.path.excerpt); GET /openapi.yaml lists the routes"
                : error.status.reasonPhrase
            return AdminProblem(
                status: error.status, code: "http-\(error.status.code)", detail: detail
            ).response
        }
    }
}

/// Bearer tokens: one for everything, one for reading. A node without tokens (on loopback, or with
/// `--insecure`) accepts every request except changes from web pages, which carry `Origin`. The one
/// exception is the node's own console on a loopback listener.
struct AdminTokens<Context: RequestContext>: RouterMiddleware {
    let runner: NodeRunner
    private var options: NodeOptions { runner.options }
    /// What the reading token does not open, though nothing is changed.
    var isSecret = false

    func handle(
        _ request: Hummingbird.Request, context: Context,
        next: (Hummingbird.Request, Context) async throws -> Response
    ) async throws -> Response {
        let isRead = request.method == .get || request.method == .head
        guard options.adminToken != nil || options.adminReadToken != nil else {
            guard isRead || request.headers[.origin] == nil || isFromOwnPage(request) else {
                throw AdminProblem(
                    status: .forbidden, code: "forbidden",
                    detail: "requests from a browser cannot make changes unless the node has "
                        + "DOWNPOUR_ADMIN_TOKEN")
            }
            return try await next(request, context)
        }
        let given = request.headers[.authorization] ?? ""
        if Self.matches(given, anyOf: runner.shared.adminTokens.value) {
            return try await next(request, context)
        }
        if Self.matches(given, anyOf: runner.shared.adminReadTokens.value) {
            guard isRead, !isSecret else {
                throw AdminProblem(
                    status: .forbidden, code: "forbidden",
                    detail: "the read token does not allow this request; use DOWNPOUR_ADMIN_TOKEN")
            }
            return try await next(request, context)
        }
        throw AdminProblem(
            status: .unauthorized, code: "unauthorized",
            detail: given.isEmpty
                ? "send the admin token as Authorization: Bearer TOKEN"
                : "the bearer token is neither this node's DOWNPOUR_ADMIN_TOKEN nor its read token")
    }

    /// True for a same-origin request to a loopback listener. `AdminResponder` has checked its `Host`,
    /// so the page did not get this origin by DNS rebinding.
    private func isFromOwnPage(_ request: Hummingbird.Request) -> Bool {
        let origins = request.headers[values: .origin]
        guard NodeOptions.isLoopback(options.admin.host), origins.count == 1,
            let host = request.head.authority?.trimmingHeaderSpace
        else { return false }
        return origins[0].trimmingHeaderSpace.lowercased() == "http://" + host.lowercased()
    }

    static func matches(_ header: String, anyOf tokens: [String]) -> Bool {
        tokens.contains { matches(header, $0) }
    }

    /// Takes as long whatever is wrong.
    private static func matches(_ header: String, _ token: String) -> Bool {
        let header = header.withOneSpaceAfterBearer
        guard header.prefix(7).lowercased() == "bearer " else { return false }
        let given = Array(header.utf8.dropFirst(7))
        let wanted = Array(token.utf8)
        guard given.count == wanted.count else { return false }
        var difference: UInt8 = 0
        for (a, b) in zip(given, wanted) { difference |= a ^ b }
        return difference == 0
    }
}
