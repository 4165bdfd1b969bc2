import EdgeCore
import EdgeMemory
import EdgeTypes

/// Draws in the engine alone. Each measurement prints one JSON object; see `bench/draws`.
struct DrawBench: ~Copyable {
    private static let startMs: UnixMs = 1_700_000_000_000
    private static let roundMs: Int64 = 10_000
    private static let holdMs: Int64 = 60_000
    private static let batchSize = 32
    private static let ticket = Ticket(core: 0, generation: 0, connection: 0, position: 0)

    private var node = EdgeNode(NodeConfiguration(shards: 64, cores: 1, core: 0))
    private var batch = RequestBatch()
    private var effects = EffectBuffer()
    private var nowMs = startMs
    private let family: PoolFamily
    private let key: PoolKey

    private init(_ kind: PoolKind, units: Int64, hasDraw: Bool, seed: UInt64 = 1) {
        (family, key) = (kind.family, .of(kind.family, "pool"))
        var definition = PoolDefinition(
            name: "pool", kind: kind, units: units, amountFen: kind == .stock ? 100 : units * 2_000,
            minFen: 1, maxFen: 0, holdMs: Self.holdMs, slices: 1, regions: [],
            seed: Bits256(seed, 2, 3, 4), seedWasGiven: true, commitment: .zero,
            durability: .journal, initial: PoolTerms())
        definition.draw = hasDraw ? DrawRule(roundMs: Self.roundMs) : nil
        batch.append(
            Request(ticket: Self.ticket, operation: .poolCreate, family: family, pool: key),
            payload: .definition(definition, actor: "bench"))
        step()
        precondition(effects.replies[0].shape == .ok)
    }

    /// Runs the batch. Messages between shards, such as winners' notices, come back in the next one.
    ///
    /// - Returns: how long the step took.
    @discardableResult
    private mutating func step() -> UInt64 {
        effects.removeAll()
        effects.journal.removeAll()
        let now = Instant(wallMs: nowMs, monotonicNs: UInt64(nowMs - Self.startMs + 1) * 1_000_000)
        let beganNs = monotonicNs()
        node.step(batch, now: now, into: &effects)
        let tookNs = monotonicNs() - beganNs
        batch.removeAll()
        for outbound in effects.frames { batch.frames.append(outbound.frame) }
        return tookNs
    }

    private mutating func add(user: Int) {
        batch.requests.append(
            Request(
                ticket: Self.ticket, operation: family == .rain ? .grab : .reserve, family: family,
                pool: key, user: UserID(user) &* 0x9e37_79b9_7f4a_7c15,
                quantity: family == .rain ? 0 : 1, requestHash: family == .rain ? 0 : 1))
    }

    /// Has each of so many users ask once.
    ///
    /// - Returns: the time of each step.
    private mutating func crowd(_ users: Int, keepsTimes: Bool = true) -> [UInt64] {
        var times: [UInt64] = []
        for first in stride(from: 0, to: users, by: Self.batchSize) {
            for user in first..<min(users, first + Self.batchSize) { add(user: user) }
            let tookNs = step()
            if keepsTimes { times.append(tookNs) }
        }
        return times
    }

    private mutating func operate(_ operation: Operation) {
        batch.append(
            Request(ticket: Self.ticket, operation: operation, family: family, pool: key),
            payload: .actor("bench"))
        _ = draw(afterMs: 0)
    }

    /// Has so many users repeat their request, and returns those with an order, the oldest order first.
    private mutating func orders(of users: Int) -> [(user: Int, order: OrderID)] {
        var found: [(user: Int, order: OrderID)] = []
        for user in 0..<users {
            add(user: user)
            step()
            if effects.replies[0].order.rawValue != 0 {
                found.append((user, effects.replies[0].order))
            }
        }
        return found.sorted { $0.order.rawValue < $1.order.rawValue }
    }

    private mutating func pay(_ order: OrderID) {
        var request = Request(ticket: Self.ticket, operation: .orderPay, family: family, pool: key)
        (request.order, request.amountFen) = (order, 100)
        batch.append(request, payload: .text(Text64(order.text)))
        step()
        precondition(effects.replies[0].outcome == .paid)
    }

    /// Lets time pass, and steps until nothing is left to do.
    private mutating func draw(afterMs: Int64 = roundMs) -> [UInt64] {
        nowMs += afterMs
        var times: [UInt64] = []
        repeat {
            times.append(step())
        } while effects.nextDeadlineMs <= nowMs || !batch.frames.isEmpty
        return times
    }

    static func measure(_ arguments: [String]) -> String {
        let size = arguments.dropFirst().first.flatMap { Int($0) }.map { max(1, $0) }
        return switch arguments.first {
        case "share": share(sales: size ?? 100)
        case "memory": memory(entrants: size ?? 10_000_000)
        case "entry": entry(users: size ?? 10_000_000)
        case "seal": seal(entrants: size ?? 1_000_000)
        case "steps": steps(winners: size ?? 1_000_000)
        default: "usage: downpour-engine draw share|memory|entry|seal|steps [size]"
        }
    }

    private enum Show: String, CaseIterable {
        case firstCome = "first_come"
        case draw
        /// It is paused from its opening until after the planned draw.
        case late
        /// 20 winners do not pay, and only their units count.
        case unpaid
    }

    /// A script with 60 accounts asks first and 20 times each; then 600 people ask once.
    private static func share(sales: Int) -> String {
        let (units, paid, accounts, people) = (50, 30, 60, 600)
        let fields = Show.allCases.map { show in
            var winners: [Int] = []
            for sale in 0..<sales {
                var bench = DrawBench(
                    .stock, units: Int64(units), hasDraw: show != .firstCome, seed: UInt64(sale))
                if show == .late {
                    bench.operate(.poolPause)
                    _ = bench.draw(afterMs: 2 * roundMs)
                    bench.operate(.poolResume)
                }
                for _ in 0..<20 { _ = bench.crowd(accounts) }
                _ = bench.crowd(accounts + people)
                _ = bench.draw()
                var orders = bench.orders(of: accounts + people)
                precondition(orders.count == units)
                if show == .unpaid {
                    for winner in orders.prefix(paid) { bench.pay(winner.order) }
                    _ = bench.draw(afterMs: holdMs + 5_000)
                    let first = Set(orders.map(\.user))
                    orders = bench.orders(of: accounts + people).filter { !first.contains($0.user) }
                    precondition(orders.count == units - paid)
                }
                winners += orders.map(\.user)
            }
            let permille = winners.count { $0 < accounts } * 1_000 / winners.count
            return "\"script_percent_\(show.rawValue)\":\(Double(permille) / 10)"
        }
        return "{\"sales\":\(sales),\(fields.joined(separator: ","))}"
    }

    /// The time from the seal until 1,000 winners are known, against that of taking the entries.
    private static func seal(entrants: Int) -> String {
        var bench = DrawBench(.spread, units: 1_000, hasDraw: true)
        let (entriesNs, steps) = (bench.crowd(entrants).reduce(0, +), bench.draw())
        precondition(
            bench.node.counters.grabs[Int(Outcome.granted.rawValue)] == UInt64(min(entrants, 1_000))
        )
        let drawNs = steps.reduce(0, +)
        return "{\"entrants\":\(entrants),\"entries_ns\":\(entriesNs),\"draw_ns\":\(drawNs),"
            + "\"ratio\":\(Double(drawNs * 1_000 / entriesNs) / 1_000),\"longest_step_ns\":\(steps.max() ?? 0)}"
    }

    /// The growth of the process while users enter a draw of 1,000 units. One size a process.
    private static func memory(entrants: Int) -> String {
        var bench = DrawBench(.spread, units: 1_000, hasDraw: true)
        let before = residentBytes()
        _ = bench.crowd(entrants, keepsTimes: false)
        let grown = residentBytes() - before
        return "{\"entrants\":\(entrants),\"records\":\(bench.node.counters.entries),"
            + "\"grown_bytes\":\(grown),\"bytes_per_entrant\":\(Int(grown) / entrants)}"
    }

    /// The fastest of three runs of entries into a draw of 1,000 units, and of grabs that all win.
    private static func entry(users: Int) -> String {
        var ns = [UInt64.max, .max]
        for _ in 0..<3 {
            for (place, hasDraw) in [false, true].enumerated() {
                var bench = DrawBench(
                    .spread, units: hasDraw ? 1_000 : Int64(users), hasDraw: hasDraw)
                ns[place] = min(ns[place], bench.crowd(users).reduce(0, +))
            }
        }
        return "{\"users\":\(users),\"ns_per_grab\":\(ns[0] / UInt64(users)),"
            + "\"ns_per_entry\":\(ns[1] / UInt64(users))}"
    }

    /// The steps of a draw with twice as many entrants as winners, their notices included, and those
    /// of as many plain grabs. Each step counts with its shortest time in three runs.
    private static func steps(winners: Int) -> String {
        var shortest: [[UInt64]] = [[], []]
        for _ in 0..<3 {
            for (place, hasDraw) in [false, true].enumerated() {
                var bench = DrawBench(.spread, units: Int64(winners), hasDraw: hasDraw)
                var times = bench.crowd(hasDraw ? 2 * winners : winners)
                if hasDraw { times = bench.draw() }
                precondition(
                    bench.node.counters.grabs[Int(Outcome.granted.rawValue)] == UInt64(winners))
                shortest[place] =
                    shortest[place].isEmpty
                    ? times : zip(shortest[place], times).map { min($0, $1) }
            }
        }
        let fields = zip(["grabs", "draw"], shortest.map { $0.sorted() }).map { name, times in
            "\"\(name)_median_step_ns\":\(times[times.count / 2]),"
                + "\"\(name)_longest_step_ns\":\(times[times.count - 1]),"
                + "\"\(name)_total_ms\":\(times.reduce(0, +) / 1_000_000)"
        }
        return "{\"winners\":\(winners),\(fields.joined(separator: ","))}"
    }
}
