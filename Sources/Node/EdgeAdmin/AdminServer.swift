import EdgeBus
import EdgeReconciler
import EdgeServer
import EdgeTypes
import Foundation
import HTTPTypes
import Hummingbird
import HummingbirdCore
import Logging
import NIOCore
import NodeRuntime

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
        router.addMiddleware { AdminErrors(runner: runner) }
        let sessions = AdminSessions(runner)
        let log = AdminActionLog<BasicRequestContext>(runner: runner, queue: ActionQueue(runner))
        let contract = AdminContract()
        func routes(isSecret: Bool) -> AdminRoutes {
            let check = AdminGuard<BasicRequestContext>(
                runner: runner, sessions: sessions, isSecret: isSecret)
            return AdminRoutes(
                router: router.group().add(middleware: check)
                    .add(middleware: AdminRelay<BasicRequestContext>(runner: runner))
                    .add(middleware: log),
                contract: contract)
        }
        let (guarded, secret) = (routes(isSecret: false), routes(isSecret: true))
        let verdicts = VerdictWatch(runner)
        AdminHealth.add(
            to: AdminRoutes(router: router.group(), contract: contract), runner, verdicts)
        verdicts.add(to: guarded)
        AdminStatus.add(to: guarded, runner)
        AdminProviders.add(to: guarded, runner)
        sessions.add(to: guarded)
        AdminApprovals(runner: runner).add(to: guarded)
        AdminPrizes(runner: runner).add(to: guarded)
        AdminDays(runner).add(to: guarded)
        ChoiceRoutes(runner: runner).add(to: guarded)
        SearchRoutes(runner: runner).add(to: guarded)
        NameRoutes(runner: runner).add(to: guarded)
        ShowRoutes(runner).add(to: guarded)
        ShowControls(runner: runner).add(to: guarded)
        ResultRoutes(runner: runner).add(to: guarded)
        AdminPools.add(to: guarded.router, runner)
        AdminDefinitions(runner: runner).add(to: guarded)
        AdminCommands.add(to: guarded.router, runner)
        AdminStore.add(to: guarded, runner)
        AdminSinks.add(to: guarded, runner)
        AdminLosses.add(to: guarded, runner)
        AdminClock.add(to: guarded, runner)
        AdminClusterStop.add(to: guarded, runner)
        AdminBalance.add(to: guarded, runner)
        AdminHistory.add(to: guarded, runner)
        AdminTopology.add(to: guarded, runner)
        ConsoleRoutes.add(to: guarded, runner)
        ConsolePage.add(to: router)
        contract.add(
            .init(
                method: "GET", path: "/", summary: "The console's page.",
                reply: .text(mediaType: "text/html"), id: "getConsole"))
        AdminJournal.add(to: secret, runner)
        AdminBackup.add(to: secret, runner)
        AdminUserData.add(to: secret, runner)
        AdminRepair.add(to: secret, runner)
        AdminForget.add(to: secret, runner)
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
            server: HTTPServerBuilder {
                AdminChannel(responder: $0, shared: shared, tls: runner.clusterTLS)
            },
            configuration: .init(
                address: .hostname(listener.host, port: listener.port), backlog: 4_096,
                availableConnectionsDelegate: MaximumAvailableConnections(sockets, logger: silent)),
            onServerRunning: { channel in
                running.yield(channel)
                running.finish()
            }, logger: silent)
        let task = Task {
            let removals = Task { await AdminSessions.endSessionsOfRemovedAccounts(runner) }
            defer { removals.cancel() }
            do {
                try await application.runService(gracefulShutdownSignals: [])
            } catch {
                running.finish(
                    throwing: ListeningError(error, host: listener.host, port: listener.port)
                        ?? error)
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
    var fault: Fault?

    static func badRequest(_ detail: String) -> AdminProblem {
        AdminProblem(status: .badRequest, code: "bad-request", detail: detail)
    }

    var response: Response {
        AdminJSON.response(
            Self.json(
                status: status.code, title: status.reasonPhrase, code: code, detail: detail, fault),
            status: status, type: "application/problem+json")
    }

    static func json(
        status: Int, title: String, code: String, detail: String, _ fault: Fault? = nil
    ) -> Value {
        let type = "urn:downpour:problem:" + code
        return Problem(
            type: type, title: title, status: UInt16(status), detail: detail, field: fault?.field,
            reason: fault?.reason.rawValue, least: fault?.least, most: fault?.most
        ).value
    }
}

extension ReplyPart {
    func response() throws -> Response {
        Response(
            status: .ok, headers: [.contentType: "application/json", .cacheControl: "no-store"],
            body: .init(byteBuffer: ByteBuffer(string: try json())))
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
        case .ok: return response(Done().value)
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
            case .noRain, .noStock, .noOrder, .noHold, .noGift, .noTransfer:
                (.notFound, "not-found")
            case .used: (.conflict, "used")
            case .frozen: (.conflict, "frozen")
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
    let runner: NodeRunner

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
        } catch let error as StoreError {
            let absent = runner.cluster?.view.absentNodes ?? []
            var detail = AdminStatus.completeAdvice(in: "\(error)", absent: absent)
            if case .arbiter(let reason, let text) = error {
                detail += "; remedy: " + ArbiterFailure(reason, error: text).remedy(absent: absent)
            }
            // Released commands turn this status into exit code 69.
            return AdminProblem(status: .internalServerError, code: "store", detail: detail)
                .response
        } catch let error where !(error is CancellationError) {
            return AdminProblem(
                status: .internalServerError, code: "http-500", detail: "the node failed: \(error)"
            ).response
        }
    }
}
