import Authentication
import EdgeBus
import EdgeServer
import EdgeTypes
import EdgeWire
import Hummingbird
import NodeRuntime
import Pools
import Procedures
import StoreQueries
import Synchronization
import Wallets

/// The route that runs `PoolReplace` within the caller's rights and limit, and sets the title.
struct AdminReplacement: Sendable {
    /// Carries the cause of an error from the procedure's event loop.
    private final class Rejection: Sendable {
        let cause = Mutex<PoolProblem.Cause?>(nil)
    }

    /// How long it begins new attempts while the slices close and the money returns.
    private static let patienceMs: Int64 = 5_000

    let family: PoolFamily
    let runner: NodeRunner

    var declaration: PoolDeclaration { .replacement(of: family) }

    func run(_ request: Hummingbird.Request, _ context: BasicRequestContext) async throws
        -> Response
    {
        let input = try await AdminPoolRequest(declaration, request, context)
        let given = try input.arguments()
        AdminAction.describe { $0.fen = given[.fen] }
        AdminDeadline.allow(waitMs: Self.patienceMs)
        try await AdminSpending(runner).check(family == .rain ? .rainAlter : .stockAlter, given)
        let title = try PoolDisplay.newTitle(in: input.fields, runner)
        let old = try await AdminPools.facts(family, given.pool, runner)
        let rejection = Rejection()
        let listener = listener(isForStaff: input.isFromStaff, rejection)
        var procedure = PoolReplace(family, given, actor: input.actor, listener)
        procedure.creator = try await AdminSpending(runner).creator(
            of: old, isFunded: old.draft(named: given.pool, given).funder != nil)
        var trial = procedure
        trial.onlyChecks = true
        let reply: CoreAnswer
        do {
            let bound = BoundApprovals(runner)
            let verdict =
                family == .rain
                ? try await bound.judge(.replace(given), of: given.pool).0
                : BoundApprovals.Verdict()
            let opensWhenSent =
                given[.opensMs].map { PoolTerms(opensMs: $0).opensWhenSent } ?? false
            reply = try await AdminLimits(runner).run(
                rain: given.pool, terms: opensWhenSent ? .timely : [],
                amount: { try await addedFen(given, old).map { max($0, verdict.fen ?? 0) } },
                check: { try await finish(trial).check() },
                {
                    try await bound.bindSuccessor(of: old, after: verdict)
                    return await finish(procedure)
                })
            try reply.check()
        } catch let problem as AdminProblem {
            if problem.code == "exists" { throw problem.at(.id, .exists) }
            throw problem.because(of: rejection.cause.withLock { $0 })
        }
        AdminAction.describe(reply: reply)
        let successor = try reply.fields().text("id")
        AdminAction.describe { $0.target.text = successor }
        do {
            try await setTitle(title, of: successor, after: given.pool.description, request)
        } catch let problem as AdminProblem {
            throw PoolDisplay.unfinished(successor, problem)
        }
        // The rain is replaced even if this fails. The old amount then stays counted until a repeat.
        if family == .rain { try? await moveCounts(from: given.pool, to: Text64(successor)) }
        return try AdminJSON.response(reply)
    }

    private func listener(isForStaff: Bool, _ rejection: Rejection) -> PoolReplace.Listener {
        var listener = PoolReplace.Listener(
            nowMs: { runner.shared.time.now().wallMs },
            define: { PoolSeed.definition(of: $0, settings: runner.shared.settings) })
        listener.rejected = { problem in rejection.cause.withLock { $0 = problem.cause } }
        listener.isForStaff = isForStaff
        return listener
    }

    /// The old amount has been counted or approved, and can pass to only one successor.
    private func addedFen(_ given: PoolArguments, _ old: PoolFacts) async throws -> Fen? {
        guard family == .rain, let person = AdminCaller.current.account?.name else { return nil }
        // An earlier attempt may have passed the counts on.
        let counted = ((try? await AdminLimits(runner).countedRains(of: person)) ?? [])
            .filter { $0.rain == given.pool || $0.rain == old.successor }
        return old.addedFen(given, countedFen: counted.reduce(0) { $0 + $1.fen })
    }

    /// Gives back to the daily limits what the successor has less than the old rain.
    private func moveCounts(from old: Text64, to successor: Text64) async throws {
        let draft = try await AdminPools.facts(.rain, successor, runner).draft
        // With a prize that has no value, nothing is given back.
        let fen = min(try await BoundApprovals(runner).fen(creating: draft), Limits.amountFen)
        try await AdminLimits(runner).moveCounts(from: old, to: successor, fen: fen)
    }

    private func finish(_ procedure: PoolReplace) async -> CoreAnswer {
        let end = ContinuousClock.now + .milliseconds(Self.patienceMs)
        var answer = await runner.loops[0].reply(to: procedure)
        while case .error(.unknown, let earlier) = answer, ContinuousClock.now < end {
            try? await Task.sleep(for: .milliseconds(100))
            answer = await runner.loops[0].reply(to: procedure)
            // An earlier attempt may have created the successor, so this request must stay counted.
            if case .error(let code, let text) = answer, code != .unknown {
                guard code == .tryAgain else { return .error(.unknown, text) }
                answer = .error(.unknown, earlier)
            } else if let id = try? answer.fields()["id"] {
                return .body(.map([.init("outcome", .text("replaced")), .init("id", id)]))
            }
        }
        return answer
    }

    /// - Parameter given: nil copies the old pool's title.
    private func setTitle(
        _ given: String?, of new: String, after old: String, _ request: Hummingbird.Request
    ) async throws {
        guard runner.history != nil else { return }
        let table: PoolSearch.Family = family == .rain ? .rains : .stock
        let titles = try await AdminHistory.read(request, runner) {
            try $0.titles(of: [old, new], table)
        }
        guard let title = given ?? titles[old], !title.isEmpty, titles[new] == nil else { return }
        try await PoolDisplay.setTitle(title, of: new, table, runner)
    }
}
