import Simulator
import Testing

@Suite("Corrections, named refunds, text users and relative times in simulated worlds")
struct CorrectionWorldTests {
    private static var sale: Scenario {
        var scenario = Scenario()
        scenario.shards = 8
        scenario.users = 12
        scenario.poolsPerNode = 2
        scenario.crowdEndNs = 6_000_000_000
        scenario.faultsEndNs = 6_000_000_000
        scenario.mostFaultsPerKind = 1
        scenario.faults = [.crash, .powerLoss]
        scenario.extras = [.corrections, .namedRefunds, .textUsers, .relativeTimes]
        return scenario
    }

    /// The first failure among a few seeds.
    private func failure(_ scenario: Scenario, _ defect: PoolDefect?, seeds: UInt64) -> Failure? {
        for seed in 1...seeds {
            let world = World(scenario, seed: seed)
            world.poolDefect = defect
            world.run()
            if let failure = world.failure { return failure }
        }
        return nil
    }

    @Test("every oracle holds, also once the orders are archived")
    func holds() {
        var scenario = Self.sale
        scenario.archiveAfterNs = 400_000_000
        scenario.archiveOrdersAfterNs = 300_000_000
        #expect(failure(scenario, nil, seeds: 3) == nil)
    }

    @Test(
        "an oracle finds each bug",
        arguments: [
            (PoolDefect.withdrawsMore, "withdrawals"), (.withdrawalMiscounted, "withdrawals"),
            (.priceIgnored, "terms"), (.holdIgnored, "terms"), (.relativeTimeLate, "terms"),
            (.extendsMore, "order changes"), (.settlesLess, "order changes"),
            (.dueHidden, "order changes"), (.mismatchAccepted, "operators"),
            (.textUserFolded, "orders"),
        ])
    func finds(defect: PoolDefect, oracle: String) {
        #expect(failure(Self.sale, defect, seeds: 20)?.oracle == oracle)
    }

    @Test(
        "a consumer rebuilds a team's books from events, and notices an option that is ignored",
        arguments: [nil, PoolDefect.chargeIgnored, .pendingIgnored, .endHidden])
    func ownBooks(defect: PoolDefect?) {
        var scenario = Self.sale
        (scenario.isCluster, scenario.nodes, scenario.replicas) = (true, 2, 2)
        (scenario.users, scenario.poolsPerNode, scenario.hasRedis) = (1, 1, true)
        (scenario.faults, scenario.extras) = ([.crash], [.saleBooks])
        let found = failure(scenario, defect, seeds: defect == nil ? 1 : 5)
        #expect(found?.oracle == (defect == nil ? nil : "sale-books"), "\(found?.detail ?? "")")
    }

    @Test(
        "an oracle finds a sale that ends badly",
        arguments: [
            (PoolDefect.graceForgotten, ["holds"]),
            (.closingLocksUnits, ["sale-books", "refusals"]),
        ])
    func endings(defect: PoolDefect, oracles: [String]) {
        var scenario = Self.sale
        (scenario.isCluster, scenario.nodes, scenario.replicas) = (true, 2, 2)
        (scenario.users, scenario.poolsPerNode, scenario.hasRedis) = (1, 1, true)
        (scenario.faults, scenario.extras) = ([.crash, .powerLoss], [.saleBooks])
        #expect(oracles.contains(failure(scenario, defect, seeds: 12)?.oracle ?? ""))
    }

    @Test(
        "carts stay whole, and an oracle finds each bug in them",
        arguments: [
            nil, PoolDefect.chargeIgnored, .seenPriceIgnored, .lineDropped, .dueIgnored,
            .replacedCartKept, .productIgnored, .tagsIgnored,
        ])
    func carts(defect: PoolDefect?) {
        var scenario = Self.sale
        (scenario.isCluster, scenario.users, scenario.extras) = (true, 1, [.carts])
        let found = failure(scenario, defect, seeds: defect == nil ? 1 : 5)
        #expect(found?.oracle == (defect == nil ? nil : "carts"), "\(found?.detail ?? "")")
    }

    @Test("an oracle finds a retried reservation that hides its order's end")
    func findsHiddenEnd() {
        #expect(failure(Self.sale, .endHidden, seeds: 20)?.oracle == "orders")
    }

    @Test("an oracle finds a node that does not wait for the end of an upgrade")
    func findsEarlyUse() {
        var scenario = Self.sale
        scenario.isCluster = true
        scenario.nodes = 2
        scenario.isUpgraded = true
        let isFound = (1...UInt64(5)).contains {
            RunBundle(scenario, seed: $0, mutant: .writesUnread).run().failure?.oracle == "upgrade"
        }
        #expect(isFound)
    }
}
