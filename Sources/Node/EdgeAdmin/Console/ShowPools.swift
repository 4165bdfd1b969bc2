import EdgeBus
import EdgeMachine
import EdgeServer
import EdgeTypes
import EdgeWire
import HTTPTypes
import NodeRuntime
import Pools
import RoomTypes
import Rooms

/// Finds the rains and sales of a show, and reads their times. It needs no store.
struct ShowPools: Sendable {
    struct Member: Sendable {
        var pool: PoolName
        /// Nil while the pool is in the room.
        var departure: DepartedPool?
    }

    typealias Unread = (member: Member, problem: String)

    let runner: NodeRunner

    /// The pools that a room has now.
    func attached(to id: String) async throws -> [(pool: PoolName, isViewers: Bool)] {
        let room = try Self.room(id)
        let result = await runner.loops[0].result(of: .query(room, .summary))
        guard case .summary(let summary) = result else { throw Self.problem(result) }
        return summary.attachedPools
    }

    /// The pools in the room and those that have left it, without viewers' own red packets.
    ///
    /// - Throws: `not-found` if the room has never been opened and has no pool: its id is mistyped.
    func members(of room: String) async throws -> [Member] {
        let attached = try await attached(to: room)
        let left = try await departed(from: room)
        if attached.isEmpty, left.isEmpty, try await info(of: room).broadcast == nil {
            throw AdminProblem(
                status: .notFound, code: "not-found",
                detail: "room \(room) has no rain or sale, and is not on air; check its id")
        }
        let inRoom = Set(attached.map(\.pool))
        return attached.filter { !$0.isViewers }.map { Member(pool: $0.pool) }
            + left.filter { !inRoom.contains($0.pool) }.map { Member(pool: $0.pool, departure: $0) }
    }

    func info(of room: String) async throws -> RoomInfo {
        let result = try await runner.loops[0].result(of: .info(Self.room(room)))
        guard case .info(let info) = result else { throw Self.problem(result) }
        return info
    }

    private static func room(_ id: String) throws -> RoomID {
        guard let room = RoomID(id.utf8) else {
            throw AdminProblem.badRequest("\(id) is not the id of a room")
        }
        return room
    }

    private static func problem(_ result: RoomResult) -> AdminProblem {
        guard case .failure(let code, let detail) = result else {
            return AdminJSON.problem(
                .tryAgain, "the room's node gave an unexpected reply; try again")
        }
        return AdminJSON.problem(code, detail)
    }

    private func departed(from room: String) async throws -> [DepartedPool] {
        let command = GiftCommand.departed.declared
        let given = try CommandArguments(command.spec, named: ["room": Array(room.utf8)])
        return try await runner.loops[0].ask(command, given).items().compactMap(DepartedPool.init)
    }

    /// Takes a step of the room's pause, or only reads it.
    ///
    /// - Returns: nil if the show is not paused.
    @discardableResult
    func pause(of room: String, _ step: ShowPause.Step? = nil) async throws -> ShowPause? {
        let command = GiftCommand.pause.declared
        var named = ["room": Array(try Self.room(room).name.utf8)]
        named["step"] = step?.bytes
        let answer = try await runner.loops[0].ask(
            command, CommandArguments(command.spec, named: named))
        try answer.check()
        guard case .body(let value) = answer else { return nil }
        return ShowPause(value)
    }

    /// Reads the pools side by side. A replaced pool gives its place to its successor.
    func read(_ members: [Member]) async -> (pools: [ShowPlan.Pool], unread: [Unread]) {
        let tasks = members.map { member in Task { try await read(member) } }
        var (pools, unread) = ([ShowPlan.Pool](), [Unread]())
        for (member, task) in zip(members, tasks) {
            do {
                guard let pool = try await task.value,
                    !pools.contains(where: { $0.name == pool.name })
                else { continue }
                pools.append(pool)
            } catch { unread.append((member, AdminProblem.detail(of: error))) }
        }
        return (pools, unread)
    }

    /// Nil if there is no such pool.
    func read(_ member: Member) async throws -> ShowPlan.Pool? {
        var query = PoolArguments()
        query.pool = Text64(member.pool.id)
        let family = member.pool.family
        let answer = await AdminPools.read(family == .rain ? .rainInfo : .stockInfo, query, runner)
        if case .error(let code, _) = answer, code == .noRain || code == .noStock { return nil }
        try answer.check()
        guard let facts = PoolFacts(answer) else { return nil }
        if let successor = facts.successor {
            var next = member
            next.pool = PoolName(family, successor.description)
            var pool = try await read(next)
            pool?.predecessors.append(member.pool)
            return pool
        }
        var pool = ShowPlan.Pool(member.pool)
        (pool.opensMs, pool.closesMs) = (facts.draft.terms.opensMs, facts.draft.terms.closesMs)
        (pool.isClosed, pool.isDraw) = (facts.isClosing, facts.draft.draw != nil)
        pool.resumedMs = facts.pauses.compactMap(\.untilMs).last ?? 0
        if facts.isPaused {
            // A pause that an earlier release began may have no record.
            let last = facts.pauses.last.flatMap { $0.untilMs == nil ? $0.fromMs : nil }
            pool.pausedMs = last ?? runner.shared.time.now().wallMs
        }
        (pool.leftMs, pool.pausedIn) = (member.departure?.atMs, facts.pausedIn)
        return pool
    }
}

extension CoreAnswer {
    /// The items of an array. Throws an error as the API's problem.
    func items() throws -> [Value] {
        try check()
        return if case .body(.array(let items)) = self { items } else { [] }
    }
}

extension AdminProblem {
    static func detail(of error: any Error) -> String {
        (error as? AdminProblem)?.detail ?? "\(error)"
    }
}
