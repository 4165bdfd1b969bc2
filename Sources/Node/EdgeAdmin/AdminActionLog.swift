import EdgeMachine
import EdgeServer
import Foundation
import HTTPTypes
import Hummingbird
import Synchronization

/// What an admin request does, and to what. It is read from the path, unless the route says it.
final class AdminAction: Sendable {
    fileprivate struct Names {
        var action: String
        var subject = ""
        var target = ""
    }

    @TaskLocal fileprivate static var current: AdminAction?
    fileprivate let names: Mutex<Names>

    fileprivate init(_ request: Request) {
        let path = request.uri.path.split(separator: "/").dropFirst().map {
            $0.removingPercentEncoding ?? String($0)
        }
        var names = Names(action: path.joined(separator: "."))
        if let group = ["rains": "rain", "stock": "stock", "orders": "order"][path.first ?? ""] {
            let verb = path.count == 1 ? "create" : path.count == 2 ? "alter" : path[2]
            names = Names(action: "\(group).\(verb)", subject: path.count > 1 ? path[1] : "")
        } else if path.first == "backup", path.count > 1 {
            let verb = path.count > 2 ? path[2] : "end"
            names = Names(action: "backup.\(verb)", subject: path[1])
        } else if path == ["topology"] {
            names.action = "topology.apply"
        }
        self.names = Mutex(names)
    }

    /// For a route that creates a pool, whose name is in the body.
    static func describe(creating name: String, isDryRun: Bool) {
        current?.names.withLock { (names: inout Names) in
            names.subject = name
            if isDryRun { names.action += ".dry-run" }
        }
    }

    /// For a route whose subject is in the body.
    static func describe(subject: String) {
        current?.names.withLock { (names: inout Names) in names.subject = subject }
    }

    /// For the route of a declared command. Only names are kept, never other arguments.
    static func describe(_ spec: CommandSpec, _ given: [String: [UInt8]]) {
        func name(_ index: Int) -> String {
            guard index < spec.arguments.count else { return "" }
            return String(decoding: given[spec.arguments[index].name] ?? [], as: UTF8.self)
        }
        let described = Names(
            action: spec.name, subject: name(0), target: spec.hasTarget ? name(1) : "")
        current?.names.withLock { $0 = described }
    }
}

/// Writes each authorized request that may change something to the `OperatorLog`.
struct AdminActionLog<Context: RequestContext>: RouterMiddleware {
    let log: OperatorLog?

    func handle(
        _ request: Request, context: Context, next: (Request, Context) async throws -> Response
    ) async throws -> Response {
        guard request.method != .get, request.method != .head else {
            return try await next(request, context)
        }
        let action = AdminAction(request)
        do {
            let response = try await AdminAction.$current.withValue(action) {
                try await next(request, context)
            }
            let status = response.status.code
            record(action, request, error: status < 400 ? nil : "http-\(status)")
            return response
        } catch {
            record(action, request, error: (error as? AdminProblem)?.code ?? "error")
            throw error
        }
    }

    private func record(_ action: AdminAction, _ request: Request, error: String?) {
        func cut(_ text: String) -> String { String(decoding: text.utf8.prefix(64), as: UTF8.self) }
        func header(_ name: String) -> String? {
            HTTPField.Name(name).flatMap { request.headers[$0] }.flatMap {
                $0.isEmpty ? nil : cut($0)
            }
        }
        let names = action.names.withLock { $0 }
        log?.record(cut(names.action), result: error ?? "ok", isError: error != nil) {
            OperatorLog.Details(
                listener: "admin", actor: header("X-Actor") ?? "admin",
                peer: header(AdminConnection.peerHeader) ?? "", subject: cut(names.subject),
                target: cut(names.target))
        }
    }
}
