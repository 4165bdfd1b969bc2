import EdgeMemory
import EdgeTypes

/// Users with and without the right tag and room, who empty a rain with tiers and try a sale.
///
/// Its oracle: exactly the users who lack something are denied, and the wins are the prizes and the
/// equal rest.
final class PrizeClients {
    private static let rain = "prizes"
    private static let sale = "members"
    private static let needed = Eligibility(tag: "vip", room: "show")
    private static let amounts: [Fen] = [10, 10, 10, 10, 10, 200, 200, 5_000]

    private unowned let driver: DomainDriver
    private var won: [Fen] = []
    private(set) var isFinished = false

    init(_ driver: DomainDriver) {
        self.driver = driver
        let options = [
            "REQUIRE", Self.needed.tag, "ROOM", Self.needed.room, "SLICES",
            "\(1 + driver.below(3))",
        ]
        let rain = [
            "RAIN.CREATE", Self.rain, "AMOUNT", "5450", "COUNT", "8", "KIND", "equal", "TIERS",
            "1x5000,2x200",
        ]
        driver.after(ms: driver.below(500)) { [unowned self, unowned driver] in
            driver.insist(rain + options) { [unowned self, unowned driver] _ in
                driver.insist(["STOCK.CREATE", Self.sale, "UNITS", "90", "HOLD", "2"] + options) {
                    [unowned self] _ in visit(0)
                }
            }
        }
    }

    func ended() {
        guard won.sorted() != Self.amounts else { return }
        // Quarantined packets are not granted, but no prize may be won too often.
        if driver.world.histories[0].wasQuarantined(.of(.rain, Text64(Self.rain))),
            won.allSatisfy({ fen in won.count { $0 == fen } <= Self.amounts.count { $0 == fen } })
        {
            return
        }
        fail("the wins are \(won.sorted()), not \(Self.amounts)")
    }

    /// The grab of a back end, which only the ban stops.
    func grab(asBanned user: String, at node: SimulatedNode) {
        guard
            case .request(let request, let payload) = DomainCall(
                ["RAIN.GRAB", Self.rain, user, "TAGS", Self.needed.tag], driver.world
            ).work
        else { return }
        driver.after(ms: 0) { [unowned self, unowned node, boot = node.boot] in
            guard node.boot == boot, node.isRunning, node.acceptsConnections else { return }
            driver.ask(request, payload, at: node, core: 0) { [unowned self] in
                if case .grab(.granted, _, _, _) = $0 { fail("banned user \(user) has won") }
            }
        }
    }

    /// Every second user is eligible, and some of those are served by a back end.
    private func visit(_ turn: Int) {
        guard turn < 2 * Self.amounts.count else { return isFinished = true }
        let isEligible = turn % 2 == 1
        var profile: Eligibility? = turn % 8 == 7 ? nil : Self.needed
        if turn % 4 == 0 { profile?.tag = "new" }
        if turn % 4 == 2 { profile?.room = "" }
        let user = driver.below(2) == 0 ? "\(turn + 1)" : "fan-\(turn)"
        take(["RAIN.GRAB", Self.rain, user], profile, isEligible) { [unowned self] grab in
            if let fen = grab[1].number, fen > 0 { won.append(fen) }
            take(["STOCK.RESERVE", Self.sale, user, "1", "key"], profile, isEligible) {
                [unowned self] _ in visit(turn + 1)
            }
        }
    }

    private func take(
        _ words: [String], _ profile: Eligibility?, _ isEligible: Bool,
        then: @escaping (Value) -> Void
    ) {
        let tags = profile == nil ? ["TAGS", "old,\(Self.needed.tag)"] : []
        var call = DomainCall(words + tags, driver.world)
        call.profile = profile
        driver.send(call, watcher: nil) { [unowned self] result in
            driver.after(ms: 20 + driver.below(400)) { [unowned self] in
                guard !hasLostEntries else { return isFinished = true }
                guard let reply = result?.value else {
                    return take(words, profile, isEligible, then: then)
                }
                if (reply[0] == .text("denied")) == isEligible { fail("\(words) got \(reply[0])") }
                then(reply)
            }
        }
    }

    private var hasLostEntries: Bool {
        driver.world.lost.has(.pool(.of(.rain, Text64(Self.rain))))
            || driver.world.lost.has(.pool(.of(.stock, Text64(Self.sale))))
    }

    private func fail(_ text: String) {
        if !hasLostEntries { driver.world.fail(AccessWorkload.name, text) }
    }
}
