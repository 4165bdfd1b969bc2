import EdgeServer
import EdgeTypes
import HTTPTypes
import NodeRuntime
import Procedures
import Rooms

/// Ends a show's pause. The room records the first request, and every request then carries that one
/// out, so two people who resume shift the evening once.
extension ShowControls {
    /// `isEntitled` is true if the pause lets the caller resume a pool that may be a colleague's.
    typealias Reach = (pool: ShowPlan.Pool, isEntitled: Bool)

    /// How much longer than the pause a shift of a colleague's pool may be.
    private static let spareShiftMs: Int64 = 30 * 60_000

    private func isCovered(shiftMs: Int64, by pause: ShowPause?) -> Bool {
        guard let pause else { return false }
        return shiftMs <= max(0, nowMs - pause.sinceMs) + Self.spareShiftMs
    }

    /// Rejects a long shift before the room records it, so that a shorter one can end the pause.
    private func checkShift(_ order: Order) async throws {
        guard order.shiftMs > Self.spareShiftMs, let pause = try await show.pause(of: order.room),
            pause.ending == nil, !isCovered(shiftMs: order.shiftMs, by: pause)
        else { return }
        for stop in pause.stops {
            do { try await authorize(.alter, stop.pool) } catch {
                guard (error as? AdminProblem)?.status == .forbidden else { continue }
                throw AdminCaller.current.denial(
                    of: "shifting \(stop.pool.id) by more than the pause's length and 30 minutes")
            }
        }
    }

    /// Finds the pools that the caller may resume and shift.
    func reaching(_ pools: [ShowPlan.Pool], of room: String, in pause: ShowPause?) async -> [Reach]
    {
        let tasks = pools.map { pool in Task { await reaching(pool, of: room, in: pause) } }
        var reaches: [Reach] = []
        for task in tasks { reaches.append(await task.value) }
        return reaches
    }

    private func reaching(_ given: ShowPlan.Pool, of room: String, in pause: ShowPause?) async
        -> Reach
    {
        var pool = given
        // The last of the shows that share a pool shifts and resumes it.
        let others = PausedShowFind(
            Text64(pool.name.id), in: pool.pausedIn.filter { $0.description != room })
        if !pool.isClosed, case .error(.badArgument, _) = await runner.loops[0].reply(to: others) {
            pool.isInReach = false
            return (pool, false)
        }
        if let pause, !pause.isOperators, pause.hasStopped(pool) { return (pool, true) }
        guard !pool.isClosed else { return (pool, false) }
        if pool.pausedMs == nil {
            // Without a pause, a shift would be the second one for the same break.
            pool.isInReach = pause != nil
        } else if !AdminCaller.current.isOperator {
            pool.isInReach = pause == nil
        }
        if pool.isInReach {
            do { try await authorize(.resume, pool.name) } catch {
                pool.isInReach = (error as? AdminProblem)?.status != .forbidden
            }
        }
        return (pool, false)
    }

    func resume(_ asked: Order) async throws -> [ShowChange.Pool] {
        // Rejects a mistyped room.
        _ = try await show.members(of: asked.room)
        if let pause = try await show.pause(of: asked.room), pause.isOperators,
            !AdminCaller.current.isOperator
        {
            throw AdminCaller.current.denial(of: "ending the pause of the operator \(pause.actor)")
        }
        try await checkShift(asked)
        let own = ShowPause.Ending(shiftMs: asked.shiftMs, requestHash: asked.requestHash ?? 0)
        let pause = try await show.pause(of: asked.room, .end(own))
        var first = asked
        if let ending = pause?.ending {
            (first.shiftMs, first.requestHash) = (ending.shiftMs, ending.requestHash)
        }
        let order = first
        // Until the room recorded the end, it paused each pool that was attached.
        let (pools, unread) = try await show.read(show.members(of: order.room))
        let reaches = await reaching(pools, of: order.room, in: pause)
        let mayShift = isCovered(shiftMs: order.shiftMs, by: pause)
        let entitled = Set(reaches.filter { $0.isEntitled && mayShift }.map(\.pool.name))
        let plan = ShowPlan(.resume, reaches.map(\.pool), shiftMs: order.shiftMs, nowMs: nowMs)
        let tasks =
            plan.steps.map { step in
                Task { await resume(step, order, isEntitled: entitled.contains(step.pool.name)) }
            }
            + unread.map { member, problem in
                Task { await resume(unread: member, problem, order, in: pause) }
            }
        var (results, mayFinish) = ([ShowChange.Pool](), true)
        for task in tasks {
            let (result, isSettled) = await task.value
            results.append(result)
            mayFinish = mayFinish && isSettled
        }
        // If this fails, the next request to resume finds nothing left to do, and finishes.
        if let ending = pause?.ending, mayFinish {
            _ = try? await show.pause(of: order.room, .finish(ending))
        }
        return results
    }

    /// A pool that cannot be shifted stays paused, or it could open at once.
    ///
    /// - Returns: also false if a repeat may get further.
    private func resume(_ step: ShowPlan.Step, _ order: Order, isEntitled: Bool) async
        -> (ShowChange.Pool, isSettled: Bool)
    {
        let pool = step.pool.name
        var result = Self.result(pool, step.pool.isClosed ? "closed" : "paused")
        result.effect = step.effect.rawValue
        guard !step.pool.isClosed, step.effect != .staysPaused, step.effect != .notYours else {
            return (result, true)
        }
        do {
            try await shift(step, order, isEntitled: isEntitled)
            if step.pool.pausedMs != nil {
                try await send(.resume, to: pool, order, isEntitled: isEntitled)
            }
            result.outcome = "resumed"
            return (result, true)
        } catch {
            let isFinal = (error as? AdminProblem).map { $0.status.code < 500 } ?? false
            return (Self.failure(pool, AdminProblem.detail(of: error)), isFinal)
        }
    }

    /// Without its times, a pool can be resumed only as it is, and only if it is in the room. Nor can
    /// a manager be told whose pause it is in.
    private func resume(
        unread member: Member, _ problem: String, _ order: Order, in pause: ShowPause?
    ) async -> (ShowChange.Pool, isSettled: Bool) {
        guard order.shiftMs == 0, member.departure == nil,
            pause == nil || AdminCaller.current.isOperator
        else { return (Self.failure(member.pool, problem), false) }
        do {
            try await send(.resume, to: member.pool, order)
            return (Self.result(member.pool, "resumed"), true)
        } catch { return (Self.failure(member.pool, AdminProblem.detail(of: error)), false) }
    }
}
