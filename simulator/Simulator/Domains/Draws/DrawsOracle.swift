import EdgeCluster
import EdgeMemory
import EdgeTypes
import Pools

/// Recomputes the winners of draws from the seed and from what clients were told, and counts each
/// user's wins in a group from the committed claims and orders.
///
/// It takes nothing from a slice's list of entrants. So an entry that was acknowledged and then lost,
/// or a win that came from arriving first or asking often, shows as a better rank that did not win.
final class DrawsOracle: Oracle {
    let name = DrawWorkload.name

    private struct Pool {
        var definition: PoolDefinition?
        var asked: Set<String> = []
        var excluded: Set<String> = []
        /// The users who got `entered`, by the time of their draw.
        var entrants: [UnixMs: Set<String>] = [:]
        /// Packets, or units that are reserved or sold.
        var held: [String: Int64] = [:]
        var wonRequests: Set<UInt64> = []
        /// The time of each request's claim or order.
        var writtenMs: [UInt64: UnixMs] = [:]
        var slices: [UInt32: Slice] = [:]
        var isClosed = false
    }

    private struct Slice {
        var startMs: UnixMs?
        /// The pool's first allotment to it.
        var share: Int64 = 0
        var closesMs = UnixMs.max
        /// The user whom the last record named as a winner, until the claim or order follows.
        var chosen: (user: String, round: Int64)?
        var winners: [Int64: [String]] = [:]
        var passed: [Int64: Set<String>] = [:]
        /// When each extra round is drawn.
        var extraDrawMs: [UnixMs] = []
        /// The rounds after which a user was served in order of arrival.
        var servedAfter: Set<Int64> = []
    }

    private struct Use {
        var wins: Int64 = 0
        var fen: Fen = 0
        var unpaid: Int64 = 0
    }

    /// A round keeps at least this many entrants.
    private static let leastKept = 16

    private var pools: [PoolKey: Pool] = [:]
    private var limits: [String: Use] = [:]
    private var uses: [String: [String: Use]] = [:]
    private var orders: [OrderID: (pool: PoolKey, user: String)] = [:]
    /// A ban of these may have come between entry and draw.
    private var banned: Set<String> = []

    // MARK: What clients see

    func expect(group: String, wins: Int64, fen: Fen?, unpaid: Int64?) {
        limits[group] = Use(wins: wins, fen: fen ?? .max, unpaid: unpaid ?? .max)
    }

    func asked(_ family: PoolFamily, _ id: String, user: String, isExcluded: Bool) {
        let key = PoolKey.of(family, Text64(id))
        pools[key, default: Pool()].asked.insert(user)
        if isExcluded { pools[key]?.excluded.insert(user) }
    }

    func entered(_ family: PoolFamily, _ id: String, user: String, drawMs: UnixMs) {
        pools[.of(family, Text64(id))]?.entrants[drawMs, default: []].insert(user)
    }

    func closed(_ family: PoolFamily, _ id: String) {
        pools[.of(family, Text64(id))]?.isClosed = true
    }

    /// How many more units the group of a pool allows a user; nil for a pool without a group.
    func room(of user: NodeBooks.UserKey, in books: NodeBooks) -> Int64? {
        guard let group = books.definitions[user.pool]?.group, let limit = limits[group.name] else {
            return nil
        }
        return books.definitions.filter { $0.value.group == group }.keys.reduce(limit.wins) {
            $0 - (books.units[NodeBooks.UserKey(pool: $1, user: user.user)] ?? 0)
        }
    }

    // MARK: What is committed

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        switch entry {
        case .claim(let claim): pools[claim.pool]?.writtenMs[claim.requestHash] = header.timeMs
        case .orderReserved(let order):
            pools[order.pool]?.writtenMs[order.requestHash] = header.timeMs
        default: break
        }
    }

    func committed(_ world: World, _ node: Int, _ entry: Entry) {
        guard !limits.isEmpty else { return }
        switch entry {
        case .sliceOpened(let definition, let slice, _) where definition.hasRules:
            let key = PoolKey.of(definition.kind.family, definition.name)
            pools[key, default: Pool()].definition = definition
            pools[key]?.slices[slice] = Slice()
        case .sliceCredited(let transfer) where transfer.number == 1:
            pools[transfer.pool]?.slices[transfer.slice]?.share = transfer.units
        case .sliceControlled(let key, let slice, let control) where control.closing:
            pools[key]?.slices[slice]?.closesMs = control.terms.closesMs
        case .claim(let claim):
            let user = claim.userText?.description ?? "\(claim.user)"
            won(world, claim.pool, claim.slice, user, claim.requestHash, fen: claim.amountFen)
        case .orderReserved(let order) where pools[order.pool] != nil:
            let user = order.userText?.description ?? "\(order.user)"
            orders[order.order] = (order.pool, user)
            won(world, order.pool, order.slice, user, order.requestHash, fen: nil)
        case .orderCancelled(let order), .orderExpired(let order): count(order, units: -1, world)
        case .orderPaid(let paid) where paid.late: count(paid.order, units: 1, world)
        case .record(let record): if let record = PoolRecord(record) { take(record, world) }
        default: break
        }
    }

    private func take(_ record: PoolRecord, _ world: World) {
        switch record {
        case .entered(let round, let startMs, let drawMs, _, _):
            pools[round.pool]?.slices[round.slice]?.startMs = startMs
            guard let pool = pools[round.pool], let rule = pool.definition?.draw,
                let slice = pool.slices[round.slice],
                round.number == rule.rounds + Int64(slice.extraDrawMs.count)
            else { return }
            pools[round.pool]?.slices[round.slice]?.extraDrawMs.append(drawMs)
        case .drawn(let round, let entrant, true):
            pools[round.pool]?.slices[round.slice]?.chosen = (
                entrant.name.description, round.number
            )
        case .drawn(let round, let entrant, false):
            let user = entrant.name.description
            pools[round.pool]?.slices[round.slice]?.chosen = nil
            pools[round.pool]?.slices[round.slice]?.passed[round.number, default: []].insert(user)
            guard let pool = pools[round.pool], let definition = pool.definition,
                pool.held[user] ?? 0 < Int64(definition.initial.limit), !banned.contains(user),
                !pool.wonRequests.contains(entrant.requestHash), isAllowed(user, definition)
            else { return }
            fail(world, "\(definition.name) passes over \(user), whom no limit stops")
        case .released(let user): banned.insert(user.description)
        default: break
        }
    }

    private func isAllowed(_ user: String, _ definition: PoolDefinition) -> Bool {
        guard let group = definition.group?.name, let limit = limits[group] else { return true }
        let use = uses[group]?[user] ?? Use()
        return use.wins < limit.wins
            && (definition.kind == .stock ? use.unpaid < limit.unpaid : use.fen < limit.fen)
    }

    /// - Parameter fen: nil for an order.
    private func won(
        _ world: World, _ key: PoolKey, _ slice: UInt32, _ user: String, _ request: UInt64,
        fen: Fen?
    ) {
        guard let pool = pools[key], let definition = pool.definition else { return }
        if !pool.asked.contains(user) || pool.excluded.contains(user) {
            fail(world, "\(user) wins from \(definition.name), and is excluded or has never asked")
        }
        if !isAllowed(user, definition) || pool.held[user] ?? 0 >= Int64(definition.initial.limit) {
            fail(world, "\(user) wins from \(definition.name) beyond a limit")
        }
        pools[key]?.held[user, default: 0] += 1
        pools[key]?.wonRequests.insert(request)
        if let group = definition.group?.name {
            uses[group, default: [:]][user, default: Use()].wins += 1
            uses[group]?[user]?.fen += fen ?? 0
        }
        if let chosen = pool.slices[slice]?.chosen, chosen.user == user {
            pools[key]?.slices[slice]?.winners[chosen.round, default: []].append(user)
            pools[key]?.slices[slice]?.chosen = nil
        } else if let rule = definition.draw, let state = pool.slices[slice],
            world.trueTime == nil
        {
            let last = rule.rounds + Int64(state.extraDrawMs.count) - 1
            pools[key]?.slices[slice]?.servedAfter.insert(last)
            let timeMs = pool.writtenMs[request] ?? .max
            let startMs = state.startMs ?? rule.startMs(definition.initial)
            guard timeMs < rule.lastDrawMs(startMs: startMs) else { return }
            fail(world, "\(user) is served by \(definition.name) before its last draw")
        }
    }

    /// An order has ended unpaid, or is paid late.
    private func count(_ order: OrderID, units: Int64, _ world: World) {
        guard let (key, user) = orders[order] else { return }
        pools[key]?.held[user, default: 0] += units
        guard let group = pools[key]?.definition?.group?.name, var use = uses[group]?[user] else {
            return
        }
        (use.wins, use.unpaid) = (use.wins + units, use.unpaid - units)
        uses[group]?[user] = use
        if use.wins > limits[group]?.wins ?? .max {
            fail(world, "the late payment of \(order.text) takes \(user) beyond a limit")
        }
    }

    // MARK: The winners

    func checkWinners(_ world: World) {
        for key in pools.keys.sorted(by: { $0.rawValue < $1.rawValue }) {
            guard let pool = pools[key], pool.isClosed, let definition = pool.definition,
                let rule = definition.draw
            else { continue }
            for number in pool.slices.keys.sorted() {
                guard let slice = pool.slices[number] else { continue }
                for round in 0..<(rule.rounds + Int64(slice.extraDrawMs.count)) {
                    check(round, slice, number, of: pool, definition, rule, world)
                }
            }
        }
    }

    private func check(
        _ round: Int64, _ slice: Slice, _ number: UInt32, of pool: Pool,
        _ definition: PoolDefinition,
        _ rule: DrawRule, _ world: World
    ) {
        let startMs = slice.startMs ?? rule.startMs(definition.initial)
        let drawMs =
            round < rule.rounds
            ? startMs + (round + 1) * rule.roundMs : slice.extraDrawMs[Int(round - rule.rounds)]
        let winners = slice.winners[round] ?? []
        let place = "round \(round) of slice \(number) of \(definition.name)"
        guard drawMs <= slice.closesMs else { return }
        let order = DrawOrder(seed: definition.seed, round: round)
        func rank(_ user: String) -> UInt64 { UserName(user).map(order.rank) ?? 0 }
        guard winners.map(rank) == Set(winners.map(rank)).sorted() else {
            return fail(world, "the winners of \(place) are not in the order of their ranks")
        }
        let due = slice.share * min(round + 1, rule.rounds) / rule.rounds
        let drawn = Int64((0...round).reduce(0) { $0 + (slice.winners[$1]?.count ?? 0) })
        if definition.kind != .stock, drawn > due {
            fail(world, "\(drawn) packets are drawn by \(place), and its share is \(due)")
        }
        let passed = slice.passed[round] ?? []
        let hasUnitsLeft = drawn < due && winners.count + passed.count < Self.leastKept
        let map = SliceMap(definition, pool: .of(definition.kind.family, definition.name))
        for user in (pool.entrants[drawMs] ?? []).subtracting(winners).subtracting(passed).sorted()
        {
            let id = UserText(user).map { UserKey(definition).number(of: $0) } ?? UserID(user) ?? 0
            guard map.slice(of: PoolUser(id, text: UserText(user)), region: 0) == number else {
                continue
            }
            if slice.servedAfter.contains(round) {
                fail(world, "\(user) has lost in \(place), and a latecomer was served")
            }
            if hasUnitsLeft || rank(user) < winners.last.map(rank) ?? 0 {
                fail(world, "\(user) has entered \(place), and should have won")
            }
        }
    }

    private func fail(_ world: World, _ text: String) {
        if world.lost.lastNs == nil { world.fail(name, text) }
    }
}
