import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeTypes
import EdgeWire
import Foundation
import HTTPTypes
import Hummingbird
import Pools
import Quantities

/// `/v1/rains`, `/v1/stock` and `/v1/orders`: the route of each `PoolCommand` that has one.
struct AdminPools: Sendable {
    static let commands = PoolCommand.allCases.filter { $0.spec.route != .custom }

    private let runner: NodeRunner

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        let api = AdminPools(runner: runner)
        for command in commands {
            router.on(command.spec.route) { try await api.run(command, $0, $1) }
        }
        for path in ["/v1/rains/{id}/", "/v1/stock/{id}/"] {
            rejectOtherActions(under: path, router) { "unknown action \(QuantityError.quoted($0))" }
        }
        rejectOtherActions(under: "/v1/orders/{id}/", router) { "an order has no action '\($0)'" }
    }

    /// Replies to a POST of an unknown action with the list of the known ones.
    private static func rejectOtherActions(
        under path: String, _ router: RouterGroup<BasicRequestContext>,
        problem: @escaping @Sendable (String) -> String
    ) {
        let specs = commands.map(\.spec).filter { !$0.isReadOnly && $0.route.path.hasPrefix(path) }
        let known = specs.map { String($0.route.path.dropFirst(path.count)) }.listed(with: "or")
        router.on(.post(path + "{action}")) { _, context in
            let action = try context.parameters.require("action")
            throw AdminProblem(
                status: .notFound, code: "not-found", detail: "\(problem(action)); use \(known)")
        }
    }

    private func run(
        _ command: PoolCommand, _ incoming: Hummingbird.Request, _ context: BasicRequestContext
    ) async throws -> Response {
        if command == .rainClaims, try AdminUser.inQuery(incoming) == nil {
            let rain = try AdminPoolRequest.pool(inPathOf: context)
            return try await AdminHistory.claims(ofRain: rain, incoming, runner)
        }
        let input = try await AdminPoolRequest(command.declaration, incoming, context)
        let answer: CoreAnswer
        switch command.request(try input.arguments(), ticket: .unassigned, actor: input.actor) {
        case .request(let request): answer = await runner.ask(request, payload: nil)
        case .payload(let request, let payload):
            answer = await runner.ask(request, payload: payload)
        case .create(let request, let draft): answer = try await create(request, draft, input)
        case .refused(let refusal): throw AdminProblem.badRequest(refusal.text)
        }
        return try AdminJSON.response(answer.named(as: command.spec.reply))
    }

    /// Creates the pool. With `dryRun` it only replies whether that would change anything.
    private func create(
        _ request: EdgeTypes.Request, _ draft: PoolDraft, _ input: AdminPoolRequest
    ) async throws -> CoreAnswer {
        let isDryRun = try input.fields.flag("dryRun")
        AdminAction.describe(creating: draft.name.description, isDryRun: isDryRun)
        let definition = try PoolSeed.definition(of: draft, profile: runner.shared.settings.profile)
            .mapError { AdminProblem.badRequest($0.text) }.get()
        if isDryRun, try await !exists(request) {
            var resolved = draft
            resolved.terms = draft.terms.resolved(
                from: runner.shared.time.now().wallMs)
            if let text = resolved.refusal { throw AdminProblem.badRequest(text) }
            return .body(.map([.init("outcome", .text("created"))]))
        }
        // Creating a pool that exists only compares the two definitions.
        let answer = await runner.ask(request, payload: .definition(definition, actor: input.actor))
        if case .error = answer { return answer }
        return isDryRun ? .body(.map([.init("outcome", .text("unchanged"))])) : answer
    }

    private func exists(_ creation: EdgeTypes.Request) async throws -> Bool {
        var request = creation
        request.operation = .poolInfo
        switch await runner.ask(request, payload: nil) {
        case .error(.noRain, _), .error(.noStock, _): return false
        case .error(let code, let detail): throw AdminJSON.problem(code, detail)
        case .ok, .body, .outcome, .grab, .reserve: return true
        }
    }
}
