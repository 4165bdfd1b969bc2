import EdgeTypes
import HTTPCalls
import HTTPTypes
import Hummingbird
import NIOCore
import NodeRuntime

/// Passes a request on to the node that its header `Downpour-Relay` names, for an operator who
/// reaches only this one, as through a port-forward.
///
/// It comes after `AdminGuard`, so the caller may make the request here. The other node gets a
/// `PeerTicket`, and never the caller's token.
struct AdminRelay<Context: RequestContext>: RouterMiddleware {
    let runner: NodeRunner

    /// True for the status, and for the steps of a backup.
    static func carries(_ path: String) -> Bool {
        path == AdminAPI.status.target || path == "/v1/backup" || path.hasPrefix("/v1/backup/")
    }

    func handle(
        _ request: Hummingbird.Request, context: Context,
        next: (Hummingbird.Request, Context) async throws -> Response
    ) async throws -> Response {
        guard let name = request.header(AdminAPI.relayHeader), name != runner.options.name else {
            return try await next(request, context)
        }
        let path = request.uri.path
        guard Self.carries(path), request.method != .head else {
            throw AdminProblem.badRequest("a node relays only /v1/status and /v1/backup")
        }
        guard let peer = AdminPeers.running(runner).first(where: { $0.name == name }) else {
            throw AdminJSON.problem(.tryAgain, "no running node has the name \(name)")
        }
        let body = try await AdminDeadline.body(of: request, upTo: 4 << 10).readableBytesView
        let isStatus = path == AdminAPI.status.target
        if isStatus { AdminDeadline.allow(waitMs: 2_000) }
        let reply: HTTPReply
        do {
            reply = try await AdminPeers(runner).exchange(
                path, query: request.uri.query, method: request.method.rawValue, with: peer,
                body: body.isEmpty ? nil : Array(body), actor: request.header("X-Actor"),
                timeoutMs: isStatus ? 2_000 : 600_000, replyLimitBytes: 64 << 20)
        } catch {
            throw AdminJSON.problem(.tryAgain, "cannot call the admin API of \(name): \(error)")
        }
        guard !reply.isTruncated else {
            throw AdminJSON.problem(.tryAgain, "the reply of \(name) is too long to relay")
        }
        return Response(
            status: .init(code: reply.status),
            headers: [
                .contentType: reply.header("Content-Type") ?? "application/json",
                .cacheControl: "no-store",
            ], body: .init(byteBuffer: ByteBuffer(bytes: reply.body)))
    }
}
