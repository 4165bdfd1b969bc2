import Authentication
import Coordinator
import EdgeBus
import EdgeServer
import EdgeTypes
import EdgeWire
import HTTPTypes
import Hummingbird
import NodeRuntime
import Pools
import Procedures
import Rooms

/// Pauses or resumes all rains and sales of a show, and shifts their times, as `ShowPlan` says.
///
/// The pools are changed side by side, so that one which fails or waits does not hold up the others.
struct ShowControls: Sendable {
    typealias Member = ShowPools.Member

    /// What a request asks for.
    struct Order {
        let room: String
        let actor: Text64
        var shiftMs: Int64 = 0
        /// Each pool remembers it, so that a retry does not shift the pool again.
        var requestHash: UInt64?
    }

    let runner: NodeRunner
    var show: ShowPools { ShowPools(runner: runner) }
    var nowMs: UnixMs { runner.shared.time.now().wallMs }

    func add(to routes: AdminRoutes) {
        let shift: [Schema.Field] = [.optional("shift"), .optional("request")]
        routes.post("/v1/shows/{id}/pause", "Pauses every rain and sale of a room.", query: shift) {
            Self.reply(try await pause(Order($0, $1)))
        }
        routes.post(
            "/v1/shows/{id}/resume", "Resumes every rain and sale of a room.", query: shift
        ) { Self.reply(try await resume(Order($0, $1))) }
        routes.get("/v1/shows/{id}/pause", "Who has paused a room's show, if it is paused.") {
            _, context in
            let room = try AdminPoolRequest.pool(inPathOf: context).description
            return ShowState(pause: try await show.pause(of: room).map(PausedShow.init))
        }
        routes.get(
            "/v1/shows/{id}/plan", "What pausing or resuming a room's pools would do.",
            query: [.required("action"), .optional("shift")]
        ) { request, context in
            guard let action = ShowPlan.Action(rawValue: request.query("action") ?? "") else {
                throw AdminProblem.badRequest("action must be pause or resume")
            }
            return try await preview(action, Order(request, context))
        }
    }

    private func preview(_ action: ShowPlan.Action, _ order: Order) async throws -> ShowPreview {
        var (pools, unread) = try await show.read(show.members(of: order.room))
        let pause = try await show.pause(of: order.room)
        if action == .resume {
            pools = await reaching(pools, of: order.room, in: pause).map(\.pool)
            for index in pools.indices {
                if await isTooLate(pools[index], order) { pools[index].isInReach = false }
            }
        }
        let plan = ShowPlan(action, pools, shiftMs: order.shiftMs, nowMs: nowMs)
        let steps = plan.steps.map { step in
            ShowPreview.Pool(
                kind: "\(step.pool.name.family)", id: step.pool.name.id,
                effect: step.effect.rawValue, attached: step.pool.leftMs == nil,
                draw: step.pool.isDraw, shifted: step.isShifted,
                opensAt: step.opensMs == 0 ? nil : step.opensMs,
                closesAt: step.closesMs == 0 ? nil : step.closesMs)
        }
        return ShowPreview(
            suggestedShift: plan.suggestedShiftMs / 1_000, pools: steps,
            unread: unread.map { Self.failure($0.member.pool, $0.problem) },
            pause: pause.map(PausedShow.init))
    }

    /// True if the caller's limit does not cover resuming it. A shift may yet bring one that has not
    /// opened back to its approved time.
    private func isTooLate(_ pool: ShowPlan.Pool, _ order: Order) async -> Bool {
        guard pool.isInReach, !pool.isClosed,
            let pausedMs = pool.pausedMs, order.shiftMs == 0 || pool.opensMs <= pausedMs
        else { return false }
        do {
            try await requireFree(.resume, of: pool.name)
            return false
        } catch { return (error as? AdminProblem)?.code == "over-limit" }
    }

    private static func reply(_ pools: [ShowChange.Pool]) -> ShowChange {
        let isComplete = pools.allSatisfy { $0.problem == nil }
        if !isComplete { AdminAction.describe { $0.outcome = "incomplete" } }
        return ShowChange(complete: isComplete, pools: pools)
    }

    static func result(_ pool: PoolName, _ outcome: String) -> ShowChange.Pool {
        ShowChange.Pool(kind: "\(pool.family)", id: pool.id, outcome: outcome)
    }

    static func failure(_ pool: PoolName, _ problem: String) -> ShowChange.Pool {
        ShowChange.Pool(kind: "\(pool.family)", id: pool.id, outcome: "failed", problem: problem)
    }

    // MARK: Pausing

    private func pause(_ order: Order) async throws -> [ShowChange.Pool] {
        let members = try await show.members(of: order.room).filter {
            $0.departure?.isClosed != true
        }
        // The pools stop even if the room cannot record that.
        let begun = Task {
            try await show.pause(
                of: order.room,
                .pause(actor: order.actor, isOperator: AdminCaller.current.isOperator))
        }
        var tasks = members.map { member in Task { await pause(member, order, begun) } }
        // The room itself stops only the pools that are attached after it has recorded the pause.
        _ = await begun.result
        for (pool, isViewers) in (try? await show.attached(to: order.room)) ?? []
        where !isViewers && !members.contains(where: { $0.pool == pool }) {
            tasks.append(Task { await pause(Member(pool: pool), order, begun) })
        }
        var (results, stops) = ([ShowChange.Pool](), [ShowPause.Stop]())
        for task in tasks {
            let (result, stop) = await task.value
            if let result { results.append(result) }
            if let stop { stops.append(stop) }
        }
        do {
            if try await begun.value != nil { try await show.pause(of: order.room, .stop(stops)) }
        } catch {
            let problem = "paused, but the room has not noted it: " + AdminProblem.detail(of: error)
            for index in results.indices where results[index].outcome == "paused" {
                results[index].problem = problem
            }
        }
        return results
    }

    /// The pool as it is before the pause; nil unless it can be read at once, since that needs all of
    /// its slices.
    private func glance(at member: Member) async -> ShowPlan.Pool? {
        let (found, continuation) = AsyncStream.makeStream(of: ShowPlan.Pool?.self)
        Task { continuation.yield(try? await show.read(member)) }
        let timer = Task {
            try await Task.sleep(for: .milliseconds(500))
            continuation.finish()
        }
        defer { timer.cancel() }
        for await pool in found { return pool }
        return nil
    }

    /// - Parameter begun: the room's record of the pause.
    /// - Returns: no result for a pool that has closed outside the room, and a stop only for one that
    ///   was running before, or that only other shows had stopped.
    private func pause(_ member: Member, _ order: Order, _ begun: Task<ShowPause?, any Error>) async
        -> (ShowChange.Pool?, ShowPause.Stop?)
    {
        let before = await glance(at: member)
        let held: Task<CoreAnswer, Never>
        do {
            try await authorize(.pause, member.pool)
            held = Task { await hold(member.pool, order, after: begun) }
            try await ask(.pause, member.pool, PoolArguments(), order).check()
        } catch {
            // The room learns a moment later that a pool has closed, or has been replaced.
            let (pools, unread) = await show.read([member])
            if unread.isEmpty, pools.allSatisfy(\.isClosed) {
                return (member.departure == nil ? Self.result(member.pool, "closed") : nil, nil)
            }
            guard let successor = pools.first?.name, successor != member.pool else {
                return (Self.failure(member.pool, AdminProblem.detail(of: error)), nil)
            }
            return await pause(Member(pool: successor, departure: member.departure), order, begun)
        }
        var stop: ShowPause.Stop?
        if let before, await runsWithoutShows(before) {
            stop = ShowPause.Stop(member.pool, resumedMs: before.resumedMs)
        }
        var result = Self.result(member.pool, "paused")
        // The pool may have closed since.
        if case .error(let code, let text) = await held.value, code != .badArgument {
            result.problem = "paused, but a RESUME could run it: " + text
        }
        do {
            guard order.shiftMs > 0, let pool = try await show.read(member) else {
                return (result, stop)
            }
            let plan = ShowPlan(.pause, [pool], shiftMs: order.shiftMs, nowMs: nowMs)
            for step in plan.steps { try await shift(step, order) }
        } catch { result.problem = "paused, but not shifted: " + AdminProblem.detail(of: error) }
        return (result, stop)
    }

    /// Ties a pool to the show's pause once the room has it. A RESUME before that is undone.
    private func hold(_ pool: PoolName, _ order: Order, after begun: Task<ShowPause?, any Error>)
        async -> CoreAnswer
    {
        // The caller reports a room that has not recorded the pause.
        guard (try? await begun.value) != nil else { return .ok }
        let loop = runner.loops[0]
        return await loop.coordinate { coordinator, done in
            let (request, payload) = ShowStop.request(
                pool.family, Text64(pool.id), for: [Text64(order.room)], actor: order.actor,
                spoken: loop.spoken)
            coordinator.ask(request, payload, then: done)
        }
    }

    /// False if a person has paused the pool by itself.
    private func runsWithoutShows(_ pool: ShowPlan.Pool) async -> Bool {
        guard pool.pausedMs != nil else { return true }
        for room in pool.pausedIn {
            if (try? await show.pause(of: room.description))?.hasStopped(pool) == true {
                return true
            }
        }
        return false
    }

    // MARK: Commands

    enum Verb {
        case pause, resume, alter

        func command(for pool: PoolName) -> PoolCommand {
            switch self {
            case .pause: pool.family == .rain ? .rainPause : .stockPause
            case .resume: pool.family == .rain ? .rainResume : .stockResume
            case .alter: pool.family == .rain ? .rainAlter : .stockAlter
            }
        }
    }

    /// - Parameter isEntitled: true if the show's pause gives the caller the right to it.
    func shift(_ step: ShowPlan.Step, _ order: Order, isEntitled: Bool = false) async throws {
        guard step.isShifted, let requestHash = order.requestHash else { return }
        var given = PoolArguments()
        given.requestHash = requestHash
        if step.opensMs != step.pool.opensMs { given.set(.opensMs, to: step.opensMs) }
        if step.closesMs != step.pool.closesMs { given.set(.closesMs, to: step.closesMs) }
        if !isEntitled { try await authorize(.alter, step.pool.name) }
        let verdict = try await requireFree(.alter(given), of: step.pool.name)
        let answer = await ask(.alter, step.pool.name, given, order)
        // An earlier attempt has shifted the pool, so this one began from other times.
        if case .error(.mismatch, _) = answer { return }
        try answer.check()
        if let verdict {
            await BoundApprovals(runner).approve(Text64(step.pool.name.id), after: verdict)
        }
    }

    func send(_ verb: Verb, to pool: PoolName, _ order: Order, isEntitled: Bool = false)
        async throws
    {
        if !isEntitled { try await authorize(verb, pool) }
        if verb == .resume { try await requireFree(.resume, of: pool) }
        try await ask(verb, pool, PoolArguments(), order).check()
    }

    func authorize(_ verb: Verb, _ pool: PoolName) async throws {
        var given = PoolArguments()
        given.pool = Text64(pool.id)
        try await AdminSpending(runner).check(verb.command(for: pool), given)
    }

    /// One request changes many pools, so none of them can wait for an approval here.
    @discardableResult
    private func requireFree(_ change: RainJudge.Change, of pool: PoolName) async throws
        -> BoundApprovals.Verdict?
    {
        guard pool.family == .rain else { return nil }
        let (verdict, _) = try await BoundApprovals(runner).judge(change, of: Text64(pool.id))
        guard verdict.fen ?? 0 > 0 else { return verdict }
        throw AdminProblem(
            status: .forbidden, code: "over-limit",
            detail: "this is too far from its approved time; change or resume it by itself")
    }

    private func ask(_ verb: Verb, _ pool: PoolName, _ given: PoolArguments, _ order: Order) async
        -> CoreAnswer
    {
        var given = given
        given.pool = Text64(pool.id)
        guard
            case .payload(var request, let payload) = verb.command(for: pool).request(
                given, ticket: .unassigned, actor: order.actor)
        else { preconditionFailure("a change without its actor") }
        if verb == .resume { request.isForShow = true }
        return await runner.ask(request, payload: payload)
    }
}

extension ShowControls.Order {
    fileprivate init(_ request: Hummingbird.Request, _ context: BasicRequestContext) throws {
        room = try AdminPoolRequest.pool(inPathOf: context).description
        actor = request.header("X-Actor").flatMap { Text64($0.utf8) } ?? "admin"
        let query = AdminBody(texts: ["shift": request.query("shift") ?? "0"])
        shiftMs = try 1_000 * (query.seconds("shift", in: 0...ShowPlan.horizonMs / 1_000) ?? 0)
        requestHash = Array((request.query("request") ?? "").utf8).withUnsafeBytes {
            EdgeWire.RequestID.hash($0)
        }
        guard request.isRead || shiftMs == 0 || requestHash != nil else {
            throw AdminProblem.badRequest("a shift needs request: \(EdgeWire.RequestID.rule)")
        }
        AdminDeadline.allow(waitMs: 10_000)
    }
}

struct ShowState: ReplyRecord {
    @OrNull var pause: PausedShow?
}

/// Who has paused a show.
struct PausedShow: ReplyRecord {
    var actor = ""
    var at: UnixMs = 0
    var byOperator = false
}

extension PausedShow {
    init(_ pause: ShowPause) {
        self.init(actor: pause.actor.description, at: pause.sinceMs, byOperator: pause.isOperators)
    }
}
