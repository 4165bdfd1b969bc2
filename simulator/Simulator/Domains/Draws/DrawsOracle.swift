import EdgeCluster
import EdgeMemory
import EdgeTypes
import Pools

/// Recomputes the winners of draws from the seed and from what clients were told, and counts each
/// user's wins in a group from the committed claims and orders.
///
/// It takes nothing from a slice's list of entrants. So an entry that was acknowledged and then lost,
/// or a win that came from arriving first or asking often, shows as a better rank that did not win.
/// `SealedDrawModel` judges the draws that keep every entry.
final class DrawsOracle: Oracle {
    let name = DrawWorkload.name

    /// A reply that says that a user has entered, or else has lost for good.
    struct Reply {
        let user: String
        let hasEntered: Bool
        let sentNs: UInt64
        let receivedNs: UInt64
    }

    private struct Pool {
        var model: SealedDrawModel?
        var replies: [Reply] = []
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
    var banned: Set<String> = []
    /// The orders from draws, each with whether its user has seen it.
    private var offers: [OrderID: Bool] = [:]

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

    func replied(_ family: PoolFamily, _ id: String, _ reply: Reply) {
        pools[.of(family, Text64(id))]?.replies.append(reply)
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
        case .orderReserved(let order, _):
            pools[order.pool]?.writtenMs[order.requestHash] = header.timeMs
        default: break
        }
    }

    func committed(_ world: World, _ node: Int, _ entry: Entry) {
        guard !limits.isEmpty, !world.histories[node].isRetaking else { return }
        switch entry {
        case .poolCreated(let definition, _) where definition.keepsEveryEntry:
            pools[.of(definition.kind.family, definition.name), default: Pool()].model =
                SealedDrawModel(definition)
        case .poolControlled(let key, let control, _, _, _, _): pools[key]?.model?.control = control
        case .sliceQuarantined(let key, let slice): pools[key]?.model?.lostSlices.insert(slice)
        case .sliceOpened(let definition, let slice, _) where definition.hasRules:
            let key = PoolKey.of(definition.kind.family, definition.name)
            pools[key, default: Pool()].definition = definition
            pools[key]?.slices[slice] = Slice()
        case .sliceCredited(let transfer) where transfer.number == 1:
            pools[transfer.pool]?.slices[transfer.slice]?.share = transfer.units
        case .sliceControlled(let key, let slice, let control) where control.closing:
            pools[key]?.slices[slice]?.closesMs = control.terms.closesMs
            judge(key, world) {
                $0.noteClosing(slice)
                return nil
            }
        case .claim(let claim):
            let user = claim.userText?.description ?? "\(claim.user)"
            won(world, claim.pool, claim.slice, user, claim.requestHash, fen: claim.amountFen)
        case .orderReserved(let order, _) where pools[order.pool] != nil:
            let user = order.userText?.description ?? "\(order.user)"
            orders[order.order] = (order.pool, user)
            if let pool = pools[order.pool], pool.model != nil,
                pool.slices[order.slice]?.chosen?.user == user
            {
                offers[order.order] = false
            }
            won(world, order.pool, order.slice, user, order.requestHash, fen: nil)
        case .orderCancelled(let order, _): count(order, units: -1, world)
        case .orderExpired(let order):
            count(order, units: -1, isOffer: offers[order] == false, world)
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
            judge(round.pool, world) {
                $0.decide(
                    user, hasWon: false, slice: round.slice, round: round.number, nowNs: world.nowNs
                )
            }
            guard let pool = pools[round.pool], let definition = pool.definition,
                pool.held[user] ?? 0 < Int64(definition.initial.limit), !banned.contains(user),
                !pool.wonRequests.contains(entrant.requestHash), isAllowed(user, definition)
            else { return }
            fail(
                world, round.pool, byLimit: true,
                "\(definition.name) passes over \(user), whom no limit stops")
        case .shared(let round, let eligible, let units, let lot):
            judge(round.pool, world) { $0.share(round, eligible: eligible, units: units, lot) }
        case .offerSeen(let order): offers[order] = true
        case .entries(let round, let pack):
            judge(round.pool, world) {
                $0.enter(pack.names.map(\.description), round, nowNs: world.nowNs)
            }
        case .sliceAdvanced(let key, let slice, let progress):
            judge(key, world) {
                $0.advance(slice: slice, to: progress, nowNs: world.nowNs)
                return nil
            }
        case .treasuryAdvanced(let key, let seat, let part, let progress):
            let group = pools[key]?.definition?.group?.name ?? ""
            judge(key, world) { $0.checkEmptyRound(part: part, progress) }
            judge(key, world) { model in
                model.advance(part: part, isAtHome: seat == 0, to: progress) {
                    banned.contains($0) || uses[group]?[$0] != nil
                        || isExcused(key, group: true, world)
                }
            }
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
            world.fail(
                name, "\(user) wins from \(definition.name), and is excluded or has never asked")
        }
        if !isAllowed(user, definition) || pool.held[user] ?? 0 >= Int64(definition.initial.limit) {
            fail(world, key, byLimit: true, "\(user) wins from \(definition.name) beyond a limit")
        }
        pools[key]?.held[user, default: 0] += 1
        pools[key]?.wonRequests.insert(request)
        if let group = definition.group?.name {
            uses[group, default: [:]][user, default: Use()].wins += 1
            uses[group]?[user]?.fen += fen ?? 0
        }
        let round = pool.slices[slice]?.chosen.flatMap { $0.user == user ? $0.round : nil }
        judge(key, world) {
            $0.decide(user, hasWon: true, slice: slice, round: round, nowNs: world.nowNs)
        }
        if let chosen = pool.slices[slice]?.chosen, chosen.user == user {
            pools[key]?.slices[slice]?.winners[chosen.round, default: []].append(user)
            pools[key]?.slices[slice]?.chosen = nil
        } else if let rule = definition.draw, !rule.keepsEveryEntry, let state = pool.slices[slice],
            world.trueTime == nil
        {
            let last = rule.rounds + Int64(state.extraDrawMs.count) - 1
            pools[key]?.slices[slice]?.servedAfter.insert(last)
            let timeMs = pool.writtenMs[request] ?? .max
            let startMs = state.startMs ?? rule.startMs(definition.initial)
            guard timeMs < rule.lastDrawMs(startMs: startMs) else { return }
            fail(world, key, "\(user) is served by \(definition.name) before its last draw")
        }
    }

    /// An order has ended unpaid, or is paid late.
    private func count(_ order: OrderID, units: Int64, isOffer: Bool = false, _ world: World) {
        guard let (key, user) = orders[order] else { return }
        pools[key]?.held[user, default: 0] += units
        guard let group = pools[key]?.definition?.group?.name, var use = uses[group]?[user] else {
            return
        }
        (use.wins, use.unpaid) = (
            use.wins + units, isOffer ? use.unpaid : max(0, use.unpaid - units)
        )
        uses[group]?[user] = use
        if use.wins > limits[group]?.wins ?? .max {
            fail(
                world, key, byLimit: true,
                "the late payment of \(order.text) takes \(user) beyond a limit")
        }
    }

    // MARK: The winners

    func checkWinners(_ world: World) {
        for key in pools.keys.sorted(by: { $0.rawValue < $1.rawValue }) {
            for reply in pools[key]?.replies ?? [] { judge(key, world) { $0.check(reply) } }
            if pools[key]?.isClosed == true { judge(key, world) { $0.checkLots() } }
            guard let pool = pools[key], pool.isClosed, pool.model == nil,
                let definition = pool.definition,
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
        let key = PoolKey.of(definition.kind.family, definition.name)
        let place = "round \(round) of slice \(number) of \(definition.name)"
        guard drawMs <= slice.closesMs else { return }
        let order = DrawOrder(seed: definition.seed, round: round)
        func rank(_ user: String) -> UInt64 { UserName(user).map(order.rank) ?? 0 }
        guard winners.map(rank) == Set(winners.map(rank)).sorted() else {
            return fail(world, key, "the winners of \(place) are not in the order of their ranks")
        }
        let due = slice.share * min(round + 1, rule.rounds) / rule.rounds
        let drawn = Int64((0...round).reduce(0) { $0 + (slice.winners[$1]?.count ?? 0) })
        if definition.kind != .stock, drawn > due {
            fail(world, key, "\(drawn) packets are drawn by \(place), and its share is \(due)")
        }
        let passed = slice.passed[round] ?? []
        let hasUnitsLeft = drawn < due && winners.count + passed.count < Self.leastKept
        let map = SliceMap(definition, pool: key)
        for user in (pool.entrants[drawMs] ?? []).subtracting(winners).subtracting(passed).sorted()
        {
            let id = UserText(user).map { UserKey(definition).number(of: $0) } ?? UserID(user) ?? 0
            guard map.slice(of: PoolUser(id, text: UserText(user)), region: 0) == number else {
                continue
            }
            if slice.servedAfter.contains(round) {
                fail(world, key, "\(user) has lost in \(place), and a latecomer was served")
            }
            if hasUnitsLeft || rank(user) < winners.last.map(rank) ?? 0 {
                fail(world, key, "\(user) has entered \(place), and should have won")
            }
        }
    }

    private func judge(_ key: PoolKey, _ world: World, _ check: (inout SealedDrawModel) -> String?)
    {
        guard !isExcused(key, group: false, world), var model = pools[key]?.model.take() else {
            return
        }
        let problem = check(&model)
        pools[key]?.model = model
        if let problem { world.fail(name, "\(pools[key]?.definition?.name ?? ""): \(problem)") }
    }

    /// - Parameter byLimit: true if the fault depends on the counts of the pool's group.
    private func fail(_ world: World, _ key: PoolKey, byLimit: Bool = false, _ text: String) {
        if !isExcused(key, group: byLimit, world) { world.fail(name, text) }
    }

    /// True if an entry of the pool was lost; with `group`, also one that its group's counts depend on.
    func isExcused(_ key: PoolKey, group: Bool, _ world: World) -> Bool {
        guard world.lost.lastNs != nil else { return false }
        func isInLostRecord(_ bits: UInt64) -> Bool {
            world.lost.lastNs(
                of: PoolRecord.domain,
                containing: withUnsafeBytes(of: bits.littleEndian) { Array($0) }) != nil
        }
        if world.lost.has(.pool(key)) || isInLostRecord(key.rawValue) { return true }
        guard group, let link = pools[key]?.definition?.group else { return false }
        return world.lost.lastNs(of: PoolRecord.domain, naming: link.name) != nil
            || offers.keys.contains { isInLostRecord($0.rawValue) }
            || pools.contains {
                $0.value.definition?.group == link && isExcused($0.key, group: false, world)
            }
    }
}
