import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// A crowd that enters draws and takes from the pools of a group. `DrawsOracle` judges the results.
final class DrawWorkload: DomainWorkload {
    static let name = "draws"

    static func faulty(_ domain: Domain) -> Domain { domain.with { ForgetfulRelay() } }

    private struct Pool {
        let family: PoolFamily
        let id: String
        let options: String

        var prefix: String { family == .rain ? "RAIN" : "STOCK" }
    }

    private static let crowd: UInt64 = 36
    /// The users of the group, who come again and again.
    private static let regulars: UInt64 = 6
    /// How long the crowd of a pool keeps coming.
    private static let visitsMs: UInt64 = 6_500
    /// The SKU that gets more units after its draw, for its waiting list.
    private static let refilled = "again"
    /// The pools whose host pauses them and moves the ends of their rounds.
    private static let hosted = ["late", "bag", "show"]
    /// The rain whose crowd comes after its round.
    private static let missed = "missed"
    private static let room = "hall"
    private static let riskTag = "risk"

    private unowned let driver: DomainDriver
    private let oracle: DrawsOracle
    private var openPools = 0
    private var hasBegun = false

    var isFinished: Bool { hasBegun && openPools <= 0 }

    init(_ driver: DomainDriver) {
        self.driver = driver
        guard let oracle = driver.world.oracles.lazy.compactMap({ $0 as? DrawsOracle }).first else {
            preconditionFailure("the world has no oracle of draws")
        }
        self.oracle = oracle
        driver.after(ms: driver.below(500)) { [unowned self] in begin() }
    }

    func ended() { oracle.checkWinners(driver.world) }

    private static func words(_ line: String) -> [String] {
        line.split(separator: " ").map(String.init)
    }

    private func begin() {
        let hasLayouts = driver.world.scenario.has(.layouts)
        let wide = hasLayouts ? "COUNT 900 DRAW 3" : "COUNT 200 DRAW 3 SLICES 2"
        let pools = [
            Pool(
                family: .rain, id: "waves",
                options: "AMOUNT 600 COUNT 6 LIMIT 2 DRAW 2 ROUNDS 3 CLOSES +6s "
                    + "TIERS 2x0=coupon EXCLUDE \(Self.riskTag)"),
            Pool(family: .rain, id: "wide", options: "AMOUNT 900 \(wide)"),
            Pool(family: .stock, id: "lot", options: "UNITS 4 PRICE 5 HOLD 2 DRAW 2 ROUNDS 2"),
            Pool(family: .stock, id: Self.refilled, options: "UNITS 1 HOLD 2 DRAW 1"),
            Pool(family: .rain, id: "day-1", options: "AMOUNT 4000 COUNT 40 LIMIT 9 GROUP day"),
            Pool(family: .stock, id: "day-2", options: "UNITS 30 HOLD 1 LIMIT 9 GROUP day"),
            Pool(family: .stock, id: "size-s", options: "UNITS 2 HOLD 1 DRAW 2 GROUP dress"),
            Pool(family: .stock, id: "size-m", options: "UNITS 3 HOLD 1 GROUP dress"),

            Pool(family: .rain, id: "late", options: "AMOUNT 900 COUNT 24 DRAW 1 SLICES 2"),
            Pool(
                family: .rain, id: "bag",
                options: "AMOUNT 900 COUNT 7 DRAW 2 ROUNDS 2 SLICES 4 CLOSES +4s"),
            Pool(family: .stock, id: "show", options: "UNITS 5 HOLD 1 DRAW 2 SLICES 3"),
            Pool(family: .stock, id: "day-3", options: "UNITS 2 HOLD 1 DRAW 1 GROUP day"),
            Pool(family: .rain, id: Self.missed, options: "AMOUNT 900 COUNT 9 DRAW 1 SLICES 2"),
            Pool(
                family: .stock, id: "fans",
                options: "UNITS 6 HOLD 1 DRAW 3 SLICES 2 ROOM \(Self.room)"),
        ]
        (openPools, hasBegun) = (pools.count, true)
        oracle.expect(group: "day", wins: 3, fen: 250, unpaid: 2)
        oracle.expect(group: "dress", wins: 1, fen: nil, unpaid: nil)
        let groups = [
            "group.set day wins 3 fen 250 unpaid 2 "
                + (hasLayouts ? "layout current" : "slices \(2 + driver.below(2))"),
            "group.set dress wins 1", "group.set spare wins 1 per day zone UTC", "group.drop spare",
        ]
        run(groups[...]) { [unowned self] in for pool in pools { open(pool) } }
    }

    private func run(_ lines: ArraySlice<String>, then: @escaping () -> Void) {
        guard let line = lines.first else { return then() }
        insist(line) { [unowned self] _ in run(lines.dropFirst(), then: then) }
    }

    /// Sends a command until it has a reply. After a loss of entries, a rejection ends it too.
    private func insist(_ line: String, then: @escaping (Value) -> Void) {
        driver.send(DomainCall(Self.words(line), driver.world), watcher: nil) {
            [unowned self] result in
            if let value = result?.value { return then(value) }
            if driver.world.lost.lastNs != nil { return then(.null) }
            // The reply to the creation was lost, and the pool's closing time has come.
            if case .error(.exists, _)? = result, line.contains("CLOSES") {
                return then(.null)
            }
            driver.after(ms: 50 + driver.below(200)) { [unowned self] in insist(line, then: then) }
        }
    }

    private func open(_ pool: Pool) {
        insist("\(pool.prefix).CREATE \(pool.id) \(pool.options)") { [unowned self] _ in
            let isGrouped = pool.options.contains("GROUP")
            let lateMs: UInt64 = pool.id == Self.missed ? 2_500 : 0
            for visit in 0..<(isGrouped ? Self.crowd : 2 * Self.crowd) {
                let number = driver.below(isGrouped ? Self.regulars : Self.crowd)
                driver.after(ms: lateMs + driver.below(Self.visitsMs - lateMs)) { [unowned self] in
                    take(from: pool, user: number, request: "r\(visit)")
                }
            }
            for refill in 1...2 where pool.id == Self.refilled {
                driver.after(ms: 1_500 + driver.below(4_000)) { [unowned self] in
                    driver.call(Self.words("STOCK.REFILL \(pool.id) 2 more-\(refill)")) { _ in }
                }
            }
            if Self.hosted.contains(pool.id) { host(pool) }
            driver.after(ms: Self.visitsMs + 500) { [unowned self] in close(pool) }
        }
    }

    /// Pauses the pool, moves the end of a round and bans some entrants, each at a random time.
    private func host(_ pool: Pool) {
        let (prefix, pauseMs) = (pool.prefix.lowercased(), driver.below(3_000))
        var plan = [
            (pauseMs, "\(pool.prefix).PAUSE \(pool.id)"),
            (pauseMs + driver.below(2_500), "\(pool.prefix).RESUME \(pool.id)"),
            (driver.below(3_000), "\(prefix).extend \(pool.id) longer 1"),
            (driver.below(5_000), "\(prefix).draw \(pool.id) now"),
        ]
        if pool.family == .stock {
            plan.append((driver.below(6_000), "STOCK.REFILL \(pool.id) 3 more"))
        }
        for _ in 0..<2 {
            let user = Self.user(driver.below(Self.crowd))
            oracle.banned.insert(user)
            plan.append((driver.below(3_000), "user.ban \(user) seconds 2"))
        }
        for (delayMs, line) in plan {
            driver.after(ms: delayMs) { [unowned self] in driver.call(Self.words(line)) { _ in } }
        }
    }

    private static func user(_ number: UInt64) -> String {
        number % 2 == 0 ? "\(7_000 + number)" : "guest-\(number)"
    }

    private func take(from pool: Pool, user number: UInt64, request: String) {
        let (user, sentNs) = (Self.user(number), driver.world.nowNs)
        let words =
            pool.family == .rain
            ? ["RAIN.GRAB", pool.id, user, request]
            : ["STOCK.RESERVE", pool.id, user, "1", request]
        let hasExclusion = pool.options.contains("EXCLUDE")
        let isExcluded = hasExclusion && number % 9 == 0
        var call = DomainCall(
            words + (hasExclusion && !isExcluded ? ["TAGS", "-"] : []), driver.world)
        if isExcluded { call.profile = Eligibility(tag: Self.riskTag) }
        if pool.options.contains("ROOM") {
            // Viewers come and go.
            call.profile = Eligibility(tag: "", room: driver.below(2) == 0 ? Self.room : "")
        }
        oracle.asked(pool.family, pool.id, user: user, isExcluded: isExcluded)
        driver.send(call, watcher: nil) { [unowned self] result in
            guard let reply = result?.value else { return }
            if reply[0] == .text("entered"), !isExcluded, let drawMs = reply[2].number {
                oracle.entered(pool.family, pool.id, user: user, drawMs: drawMs)
            }
            let hasEntered = reply[0] == .text("entered")
            let hasLost =
                reply[0] == .text("closed") || reply[0] == .text("denied")
                || (reply[0] == .text("soldout") && (reply[2].number ?? 0) == 0)
            if !isExcluded, hasEntered || hasLost {
                oracle.replied(
                    pool.family, pool.id,
                    .init(
                        user: user, hasEntered: hasEntered, sentNs: sentNs,
                        receivedNs: driver.world.nowNs))
            }
            // Some entrants come back for their result. The orders of the others expire unseen.
            if hasEntered, driver.below(3) == 0 {
                driver.after(ms: driver.below(2_000)) { [unowned self] in
                    take(from: pool, user: number, request: request)
                }
            }
            guard pool.family == .stock, [.text("reserved"), .text("repeat")].contains(reply[0]),
                let order = reply[1].text
            else { return }
            // Some pay in time, some late, some cancel, and some are banned.
            let lines = [
                "ORDER.PAY \(order) pay-\(order)", "ORDER.PAY \(order) pay-\(order)",
                "ORDER.CANCEL \(order)", "user.ban \(user) seconds 1 release yes",
            ]
            let line = lines[Int(driver.below(UInt64(lines.count)))]
            if line == lines.last { oracle.banned.insert(user) }
            driver.after(ms: driver.below(1_800)) { [unowned self] in
                driver.call(Self.words(line)) { _ in }
            }
        }
    }

    private func close(_ pool: Pool) {
        insist("\(pool.prefix).CLOSE \(pool.id)") { [unowned self] _ in awaitClosed(pool) }
    }

    private func awaitClosed(_ pool: Pool) {
        insist("\(pool.prefix).INFO \(pool.id)") { [unowned self] info in
            // A wrong clock may have made a hold very long.
            let mayStayOpen =
                info == .null
                || oracle.isExcused(.of(pool.family, Text64(pool.id)), group: false, driver.world)
                || driver.world.trueTime != nil
            if info["state"] == .text("closed") {
                oracle.closed(pool.family, pool.id)
            } else if !mayStayOpen {
                return driver.after(ms: 300) { [unowned self] in awaitClosed(pool) }
            }
            openPools -= 1
        }
    }
}

/// A bug for the oracle to find: a group's limits do not reach its other slices.
private struct ForgetfulRelay: ShardStateMachine, ~Copyable {
    private var inner = PoolRelay()

    var status: MachineStatus { inner.status }

    mutating func apply(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        guard let origin = record.origin, case .groupSet(var group)? = PoolRecord(record) else {
            return inner.apply(record, &step)
        }
        (group.wins, group.fen, group.unpaid) = (nil, nil, nil)
        var changed = PoolRecord.groupSet(group).record
        changed.origin = origin
        return inner.apply(changed, &step)
    }

    mutating func execute(_ command: Command, _ step: inout ShardStep) {
        inner.execute(command, &step)
    }
    mutating func serve(_ call: any Sendable, _ step: inout ShardStep) { inner.serve(call, &step) }
    mutating func tick(_ step: inout ShardStep) {}
    mutating func roleChanged(to role: ShardRole, _ step: inout ShardStep) {}
    func beginSnapshot() -> (any SnapshotSection)? { nil }
    mutating func load(_ reader: inout FieldReader) -> Bool { false }
}
