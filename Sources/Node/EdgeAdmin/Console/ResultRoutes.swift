import EdgeMachine
import EdgeMemory
import EdgeServer
import EdgeTypes
import EdgeWire
import Hummingbird
import NodeRuntime
import Pools
import Procedures
import Rooms
import StoreQueries

/// A rain's winners with their prizes, and what is known about one user in a pool.
struct ResultRoutes: Sendable {
    typealias Request = Hummingbird.Request

    let runner: NodeRunner

    func add(to routes: AdminRoutes) {
        routes.get(
            "/v1/rains/{id}/grants", "A page of a rain's grants, with their ids and prizes.",
            query: [.optional("cursor")]
        ) { try await grants($0, $1) }
        for (path, family) in [("rains", PoolFamily.rain), ("stock", .stock)] {
            routes.get(
                "/v1/\(path)/{id}/standing",
                "A user's wins, limits, entries and room ban, and when the pool's last unit went.",
                query: [.required("user")]
            ) { try await standing(family, $0, $1) }
        }
    }

    private func grants(_ request: Request, _ context: BasicRequestContext) async throws
        -> GrantPage
    {
        let name = try AdminPoolRequest.pool(inPathOf: context)
        let rain = name.description
        guard rain.allSatisfy(\.isASCII) else { return GrantPage(cursor: "0") }
        let after = try AdminBody.count(inQuery: "cursor", of: request) ?? 0
        let lag = await StoreLag(name, .rain, runner)
        let ((grants, missing), exportedMs, gaps) = try await AdminHistory.readNotingExports(
            request, runner
        ) { store -> ([GrantPage.Grant], Int64??) in
            let claims = try store.claims(ofPool: rain, after: after)
            let prizes = try store.prizes(of: rain, packets: claims.map(\.packet))
            let grants = claims.map {
                GrantPage.Grant(
                    grant: String($0.grantID), user: $0.userText ?? String($0.user),
                    packet: $0.packet,
                    fen: $0.amountFen, at: $0.grantedMs, prize: prizes[$0.packet],
                    grantKey: $0.grantKey)
            }
            return (grants, try lag.missing(in: store))
        }
        return GrantPage(
            cursor: grants.last?.grant ?? "0", grants: grants, exportedBefore: exportedMs,
            gaps: gaps, missing: missing)
    }

    private func standing(_ family: PoolFamily, _ request: Request, _ context: BasicRequestContext)
        async throws -> UserStanding
    {
        guard let user = try AdminUser.inQuery(request) else {
            throw AdminProblem.badRequest("user is required")
        }
        let name = try AdminPoolRequest.pool(inPathOf: context)
        var query = PoolArguments()
        query.pool = name
        let info = await AdminPools.read(family == .rain ? .rainInfo : .stockInfo, query, runner)
        let isBanned = try await isBanned(user, from: info.fields().text("room"))
        let lag = StoreLag(name, family, info: info)
        query.user = user
        let held = await held(family, query)
        let limits = await limits(family, query)
        return try await AdminHistory.read(request, runner) { store in
            let entries = try store.entries(of: user, in: .of(family, name)).sorted {
                $0.key < $1.key
            }
            return try UserStanding(
                bannedFromRoom: isBanned, entries: entries.map { .init(round: $0, outcome: $1) },
                lastTakenAt: store.lastTakenMs(of: name, family),
                closedAt: store.closedMs(of: .of(family, name)), held: held, limits: limits,
                missing: lag.missing(in: store))
        }
    }

    /// Asks the user's slice of the pool.
    private func ask(_ family: PoolFamily, _ query: PoolArguments, forLimits: Bool) async
        -> CoreAnswer?
    {
        let command: PoolCommand = family == .rain ? .rainClaims : .stockOrders
        var request: EdgeTypes.Request
        var payload: Payload?
        switch command.request(query, ticket: .unassigned, actor: "admin") {
        case .request(let made): request = made
        case .payload(let made, let given): (request, payload) = (made, given)
        case .create, .refused: return nil
        }
        request.asksLimits = forLimits
        return await runner.ask(request, payload: payload)
    }

    /// The user's region is not known, so each limit is given for the one where it leaves least.
    private func limits(_ family: PoolFamily, _ query: PoolArguments) async -> [UserStanding.Limit]?
    {
        func read(region: UInt32) async -> UserAllowances? {
            var query = query
            query.region = region
            guard case .body(let value)? = await ask(family, query, forLimits: true) else {
                return nil
            }
            return UserAllowances(value)
        }
        guard var all = await read(region: 0) else { return nil }
        for name in all.regions {
            guard let more = await read(region: RegionKey.of(name)) else { return nil }
            all.items += more.items
        }
        var seen: Set<UserLimit> = []
        return all.items.sorted { $0.left < $1.left }.filter { seen.insert($0.limit).inserted }
            .map { .init(name: $0.limit.rawValue, value: $0.value, left: $0.left) }
    }

    private func held(_ family: PoolFamily, _ query: PoolArguments) async -> UserStanding.Held? {
        guard let rows = try? await ask(family, query, forLimits: false)?.items() else {
            return nil
        }
        let lapsed = [Value.text("cancelled"), .text("expired")]
        var held = UserStanding.Held()
        for case .array(let row) in rows where row.count >= 3 {
            if family == .rain, case .integer(let fen) = row[1] {
                (held.units, held.fen) = (held.units + 1, held.fen + fen)
                if case .text(let prize)? = row.last { held.prizes.append(prize) }
            } else if case .integer(let quantity) = row[2], !lapsed.contains(row[1]) {
                held.units += quantity
            }
        }
        return held
    }

    private func isBanned(_ user: UserName, from room: String) async throws -> Bool {
        guard !room.isEmpty else { return false }
        let command = GiftCommand.host.declared
        let given = try CommandArguments(
            command.spec, named: ["room": Array(room.utf8), "viewer": user.idBytes])
        let answer = await runner.loops[0].ask(command, given)
        if case .error(.noPermission, _) = answer { return true }
        try answer.check()
        return false
    }
}
