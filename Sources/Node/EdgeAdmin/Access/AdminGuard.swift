import Authentication
import EdgeServer
import EdgeTypes
import HTTPTypes
import Hummingbird
import NodeRuntime

/// Finds a request's `AdminCaller`, and rejects what the caller's roles do not allow.
///
/// The admin token is an operator, the read token a viewer, and the erase token has no role. A node
/// without tokens and accounts (on loopback, or with `--insecure`) accepts every request except
/// changes from web pages, which carry `Origin`. The one exception is the node's own console on a
/// loopback listener.
struct AdminGuard<Context: RequestContext>: RouterMiddleware {
    let runner: NodeRunner
    let sessions: AdminSessions
    /// True for routes that only operators may even read.
    var isSecret = false
    private var options: NodeOptions { runner.options }

    func handle(
        _ request: Hummingbird.Request, context: Context,
        next: (Hummingbird.Request, Context) async throws -> Response
    ) async throws -> Response {
        let caller = try await caller(of: request)
        if caller.roles.isEmpty {
            let action = AdminAction.name(ofRoute: context.endpointPath ?? "")
            guard !request.isRead, ["user-data.erase", "names"].contains(action) else {
                throw AdminJSON.problem(
                    .noPermission, "the erase token only erases users and sets names")
            }
        } else if !caller.isOperator, isSecret || !request.isRead {
            let action = AdminAction.name(ofRoute: context.endpointPath ?? "")
            let isOwnSession = caller.account != nil && AdminSessions.actions.contains(action)
            guard !isSecret, isOwnSession || caller.mayChange(action) else {
                throw caller.denial(of: action)
            }
        }
        var head = request.head
        if let name = caller.account?.name, let field = HTTPField.Name("X-Actor") {
            head.headerFields[field] = name
        }
        return try await AdminCaller.$current.withValue(caller) {
            try await next(.init(head: head, body: request.body), context)
        }
    }

    private func caller(of request: Hummingbird.Request) async throws -> AdminCaller {
        if let account = AdminApprovals.maker {
            return AdminCaller(account: account, roles: account.roles)
        }
        if options.isAdminOpen {
            guard request.isRead || request.headers[.origin] == nil || isFromOwnPage(request) else {
                throw AdminProblem(
                    status: .forbidden, code: "forbidden",
                    detail: "requests from a browser cannot make changes unless the node has "
                        + "DOWNPOUR_ADMIN_TOKEN")
            }
            return AdminCaller(roles: [.operator])
        }
        let given = request.headers[.authorization] ?? ""
        if Self.matches(given, anyOf: runner.shared.adminTokens.value) {
            return AdminCaller(roles: [.operator])
        }
        if Self.matches(given, anyOf: runner.shared.adminReadTokens.value) {
            return AdminCaller(roles: [.viewer])
        }
        if Self.matches(given, anyOf: runner.shared.adminEraseTokens.value) {
            return AdminCaller(roles: [])
        }
        if let ticket = ticket(for: request), given.hasPrefix("Bearer "),
            ticket.isValid(String(given.dropFirst(7)), runner)
        {
            return AdminCaller(roles: [.operator])
        }
        let peer = request.header(AdminConnection.peerHeader) ?? ""
        if let account = try await sessions.account(
            of: given, peer: peer, mayBeStale: request.isRead)
        {
            return AdminCaller(account: account, roles: account.roles)
        }
        let wrong =
            options.adminAccounts == nil
            ? "the bearer token is neither this node's DOWNPOUR_ADMIN_TOKEN nor its read token"
            : "the name, password or token is wrong, or the session has ended"
        throw AdminProblem(
            status: .unauthorized, code: "unauthorized",
            detail: given.isEmpty ? "send the admin token as Authorization: Bearer TOKEN" : wrong)
    }

    /// The ticket with which another node may make this request, if any.
    private func ticket(for request: Hummingbird.Request) -> PeerTicket? {
        guard request.header(AdminAPI.relayHeader) == nil else { return nil }
        if ClusterAuditor.needs(request) { return .audit }
        let path = request.uri.path
        let isForPeers =
            AdminPeers.Route(rawValue: path) != nil || AdminRelay<Context>.carries(path)
        return isForPeers ? .route(path, node: options.name) : nil
    }

    /// True for a same-origin request to a loopback listener. `AdminResponder` has checked its `Host`,
    /// so the page did not get this origin by DNS rebinding.
    private func isFromOwnPage(_ request: Hummingbird.Request) -> Bool {
        let origins = request.headers[values: .origin]
        guard NodeOptions.isLoopback(options.admin.host), origins.count == 1,
            let host = request.head.authority?.trimmingHeaderSpace
        else { return false }
        return origins[0].trimmingHeaderSpace.lowercased() == options.adminScheme
            + host.lowercased()
    }

    private static func matches(_ header: String, anyOf tokens: [String]) -> Bool {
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
