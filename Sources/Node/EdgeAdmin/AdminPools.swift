import Coordinator
import EdgeBus
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeTypes
import EdgeWire
import Foundation
import HTTPTypes
import Hummingbird
import NodeRuntime
import Pools
import Procedures
import Quantities

/// `/v1/rains`, `/v1/stock`, `/v1/orders` and `/v1/carts`: the route of each `PoolCommand` that has one.
struct AdminPools: Sendable {
    static let commands = PoolCommand.allCases.filter { $0.spec.route != .custom }
    static let declarations = commands.map(\.declaration) + PoolDeclaration.replacements

    private let runner: NodeRunner

    static func add(to router: RouterGroup<BasicRequestContext>, _ runner: NodeRunner) {
        let api = AdminPools(runner: runner)
        for command in commands {
            router.on(command.spec.route) { try await api.run(command, $0, $1) }
        }
        for family in [PoolFamily.rain, .stock] {
            let replacement = AdminReplacement(family: family, runner: runner)
            router.on(replacement.declaration.spec.route) { try await replacement.run($0, $1) }
        }
        for path in ["/v1/rains/{id}/", "/v1/stock/{id}/"] {
            rejectOtherActions(under: path, router) { "unknown action \(QuantityError.quoted($0))" }
        }
        rejectOtherActions(under: "/v1/orders/{id}/", router) { "an order has no action '\($0)'" }
        rejectOtherActions(under: "/v1/carts/{id}/", router) { "a cart has no action '\($0)'" }
    }

    /// Replies to a POST of an unknown action with the list of the known ones.
    private static func rejectOtherActions(
        under path: String, _ router: RouterGroup<BasicRequestContext>,
        problem: @escaping @Sendable (String) -> String
    ) {
        let specs = declarations.map(\.spec).filter {
            !$0.isReadOnly && $0.route.path.hasPrefix(path)
        }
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
        let arguments = try input.arguments()
        if !command.spec.isReadOnly { await describe(command, input, arguments) }
        try await AdminSpending(runner).check(command, arguments)
        var asked = command.request(arguments, ticket: .unassigned, actor: input.actor)
        if input.isFromStaff { asked = try Self.fromStaff(asked) }
        let built = asked
        var draft: PoolDraft?
        if case .create(_, let new) = built {
            AdminAction.describe(subject: new.name.description)
            if try !input.fields.flag("dryRun") { draft = new }
        }
        let display = try command.createsPool ? PoolDisplay(input.fields, runner) : nil
        func send() async throws -> CoreAnswer {
            switch built {
            case .request(let request): await runner.ask(request, payload: nil)
            case .payload(let request, let payload)
            where command == .orderRefund || command == .orderPay:
                try await run(checking: request, payload, refundID: input.fields.text("request"))
            case .payload(let request, let payload): await runner.ask(request, payload: payload)
            case .create(let request, let draft): try await create(request, draft, input)
            case .refused(let refusal): throw AdminProblem.badRequest(refusal.text)
            }
        }
        let reply: CoreAnswer
        do {
            if command == .rainAlter || command == .rainResume {
                reply = try await BoundApprovals(runner).run(
                    command == .rainAlter ? .alter(arguments) : .resume, of: arguments.pool
                ) { _ in try await send().named(as: command.spec.reply) }
            } else {
                reply = try await AdminLimits(runner).run(
                    rain: draft?.name, terms: draft?.terms.opensWhenSent == true ? .timely : [],
                    amount: { try await AdminAmounts(runner).fen(of: command, arguments, draft) },
                    check: { try await precheck(command, built, arguments) },
                    { try await send().named(as: command.spec.reply) })
            }
            try reply.check()
        } catch let problem as AdminProblem {
            if case .create(_, let new) = built { throw await explained(problem, creating: new) }
            throw explained(problem, opensMs: arguments[.opensMs], isStaff: input.isFromStaff)
        }
        AdminAction.describe(reply: reply)
        if command == .rainClose { await AdminLimits(runner).release(closed: arguments.pool) }
        if let draft, reply == .ok { try await display?.apply(to: draft.name, draft.kind.family) }
        return try AdminJSON.response(reply)
    }

    /// Says who calls. Staff cannot pass a pool off as a viewer's, which pausing a show would leave
    /// running.
    private static func fromStaff(_ asked: RESPRequest) throws -> RESPRequest {
        switch asked {
        case .create(let request, var draft):
            guard draft.maker == nil else {
                throw AdminProblem.badRequest("maker is only for back ends; leave it out")
                    .at(.maker, .notAllowed)
            }
            draft.maker = .staff
            return .create(request, draft)
        case .payload(var request, let payload) where request.operation == .poolAlter:
            request.isFromStaff = true
            return .payload(request, payload)
        case .request, .payload, .refused: return asked
        }
    }

    /// Adds the field to a shard's error, if an ALTER's opening is past.
    private func explained(_ problem: AdminProblem, opensMs: UnixMs?, isStaff: Bool) -> AdminProblem
    {
        guard problem.status == .badRequest, problem.fault == nil, let opensMs else {
            return problem
        }
        let nowMs = runner.shared.time.now().wallMs
        return problem.because(
            of: PoolProblem.past(opensMs: opensMs, nowMs: nowMs, isStaff: isStaff)?.cause)
    }

    /// A shard's error has no field, so the prechecks look for it. The error's text stays.
    private func explained(_ problem: AdminProblem, creating draft: PoolDraft) async -> AdminProblem
    {
        guard problem.fault == nil else { return problem }
        if problem.code == "exists" { return problem.at(.id, .exists) }
        guard problem.status == .badRequest || problem.status == .conflict else { return problem }
        var explained = problem
        do { try await AdminPrechecks(runner).check(new: definition(of: draft)) } catch {
            explained.fault = (error as? AdminProblem)?.fault
        }
        return explained
    }

    /// Only a creation, or a payment or a refund of an order, can need an approval.
    private func precheck(_ command: PoolCommand, _ built: RESPRequest, _ given: PoolArguments)
        async throws
    {
        guard case .create(let request, let draft) = built else {
            var query = PoolArguments()
            query.order = given.order
            let order = try await Self.read(.orderInfo, query, runner).fields()
            guard command == .orderRefund else { return }
            return try await AdminPrechecks(runner).check(refund: given, of: order)
        }
        let pool = try definition(of: draft)
        guard try await exists(request) else {
            return try await AdminPrechecks(runner).check(new: pool)
        }
        try await runner.ask(request, payload: .definition(pool, actor: "admin")).check()
    }

    private func definition(of draft: PoolDraft) throws -> PoolDefinition {
        try PoolSeed.definition(of: draft, settings: runner.shared.settings)
            .mapError { AdminProblem($0) }.get()
    }

    private func run(checking request: EdgeTypes.Request, _ payload: Payload, refundID: String?)
        async -> CoreAnswer
    {
        await runner.loops[0].coordinate { coordinator, done in
            coordinator.run(checking: request, payload, refundID: refundID, then: done)
        }
    }

    /// Gives the log the amount, and the wallet or the buyer.
    private func describe(
        _ command: PoolCommand, _ input: AdminPoolRequest, _ arguments: PoolArguments
    ) async {
        AdminAction.describe { facts in
            facts.fen =
                ["charged", "fen", "amount", "price"].compactMap { try? input.fields.money($0) }
                .first
            let wallet = AdminAction.Party(kind: .wallet, text: arguments.wallet?.description ?? "")
            if command.createsPool { facts.target = wallet } else { facts.payee = wallet }
        }
        guard command == .orderRefund, input.actor != "admin" else { return }
        var query = PoolArguments()
        query.order = arguments.order
        AdminAction.describe(reply: await Self.read(.orderInfo, query, runner))
    }

    /// Throws unless the pool exists.
    static func require(_ pool: Text64, _ info: PoolCommand, _ runner: NodeRunner) async throws {
        var query = PoolArguments()
        query.pool = pool
        if case .error(let code, let detail) = await read(info, query, runner) {
            throw AdminJSON.problem(code, detail)
        }
    }

    /// Throws unless the pool exists.
    static func facts(_ family: PoolFamily, _ pool: Text64, _ runner: NodeRunner) async throws
        -> PoolFacts
    {
        var query = PoolArguments()
        query.pool = pool
        let answer = await read(family == .rain ? .rainInfo : .stockInfo, query, runner)
        try answer.ofRead.check()
        guard let facts = PoolFacts(answer) else {
            throw AdminJSON.problem(.tryAgain, "the state of '\(pool)' cannot be read; try again")
        }
        return facts
    }

    static func read(_ command: PoolCommand, _ query: PoolArguments, _ runner: NodeRunner)
        async -> CoreAnswer
    {
        guard
            case .request(let request) = command.request(query, ticket: .unassigned, actor: "admin")
        else { return .error(.badArgument, "the id is not valid") }
        return await runner.ask(request, payload: nil)
    }

    /// Creates the pool. With `dryRun` it only replies whether that would change anything.
    private func create(
        _ request: EdgeTypes.Request, _ draft: PoolDraft, _ input: AdminPoolRequest
    ) async throws -> CoreAnswer {
        let isDryRun = try input.fields.flag("dryRun")
        if isDryRun { AdminAction.describe { $0.action += ".dry-run" } }
        let definition = try definition(of: draft)
        if isDryRun, try await !exists(request) {
            let nowMs = runner.shared.time.now().wallMs
            var resolved = draft
            resolved.terms = draft.terms.resolved(from: nowMs)
            if let problem = resolved.problem ?? definition.openingProblem(nowMs: nowMs) {
                throw AdminProblem(problem)
            }
            if let earlier = try input.earlierInFile() {
                try await AdminPrechecks(runner).check(
                    new: definition, in: input.fields.text("attach"), after: earlier)
            }
            return .body(.map([.init("outcome", .text("created"))]))
        }
        if !isDryRun, draft.kind.family == .rain {
            await BoundApprovals(runner).forgetTerms(ofNew: draft.name)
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

extension PoolTerms {
    /// True if the opening depends on when the request is carried out.
    var opensWhenSent: Bool { opensMs == 0 || RelativeTime.isRelative(opensMs) }
}
