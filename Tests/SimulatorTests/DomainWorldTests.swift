import Simulator
import TestRun
import Testing

@Suite("Locks, timers, rate limits and wallets in simulated worlds")
struct DomainWorldTests {
    private func run(
        _ domains: [String], faulty: String?, defect: WalletDefect? = nil, seed: UInt64 = 1,
        poolDefect: PoolDefect? = nil, cashier mutant: Mutant? = nil
    ) -> Failure? {
        var scenario = Scenario()
        scenario.isCluster = true
        scenario.nodes = 2
        scenario.replicas = 2
        scenario.shards = 4
        scenario.users = 1
        scenario.poolsPerNode = 1
        scenario.crowdEndNs = 10_000_000_000
        scenario.faultsEndNs = 10_000_000_000
        scenario.mostFaultsPerKind = 1
        scenario.faults = [.crash]
        scenario.domains = domains
        if defect == .replacedAfterGrant { scenario.hasReplacements = true }
        if defect == .unstoredRequest { scenario.hasLateRetries = true }
        if mutant != nil { scenario.hasCashier = true }
        let world = World(scenario, seed: seed, mutant: mutant ?? Mutant.none)
        world.faultyDomain = faulty
        world.walletDefect = defect
        world.poolDefect = poolDefect
        world.run()
        return world.failure
    }

    @Test("every oracle holds")
    func holds() { #expect(run(DomainWorkloads.names, faulty: nil) == nil) }

    @Test("every oracle holds on busy cores")
    func holdsWhenBusy() { #expect(run(DomainWorkloads.names, faulty: nil, seed: 3) == nil) }

    @Test("the oracle of wallets finds a credit that a busy core has heard too early")
    func findsEarlyHearing() {
        // Cores are busy with every third seed, which also decides whether a crash drops a credit.
        let isFound = (1...UInt64(12)).contains {
            run(["wallets"], faulty: nil, defect: .heardWhenSent, seed: 3 * $0)?.oracle == "wallets"
        }
        #expect(isFound)
    }

    @Test("each oracle finds its domain's bug", arguments: DomainWorkloads.names)
    func finds(domain: String) { #expect(run([domain], faulty: domain)?.oracle == domain) }

    @Test("the oracle of draws finds an entry that was acknowledged and dropped")
    func findsDroppedEntry() throws {
        let failure = try #require(run(["draws"], faulty: nil, poolDefect: .entriesDropped))
        #expect(failure.detail.contains("is in no round"), "\(failure.detail)")
    }

    @Test(
        "the oracle of wallets finds money that is doubled or not paid",
        arguments: [WalletDefect.doubledCredit, .unpaidGrant, .unpaidOrder])
    func findsMoney(defect: WalletDefect) {
        #expect(run(["wallets"], faulty: nil, defect: defect)?.oracle == "wallets")
    }

    @Test(
        "the oracle of wallets finds a retry that pays again",
        arguments: [
            (WalletDefect.forgottenRequest, "took effect twice within"),
            (.redPacketPaidTwice, "packet-"),
        ])
    func findsRetry(defect: WalletDefect, detail: String) throws {
        // A forgotten request has other effects too, and the seed decides which one comes first.
        var details: [String] = []
        for seed in 1...UInt64(8) where details.last?.contains(detail) != true {
            let failure = run(["wallets"], faulty: nil, defect: defect, seed: seed)
            // A red packet is sent again only if a fault hits it, which some seeds lack.
            if failure == nil, defect == .redPacketPaidTwice { continue }
            details.append(try #require(failure).detail)
        }
        #expect(details.last?.contains(detail) == true, "\(details)")
    }

    @Test("the oracle of wallets finds a late retry that the store has not recognised")
    func findsLateRetry() throws {
        let failure = try #require(run(["wallets"], faulty: nil, defect: .unstoredRequest))
        #expect(failure.oracle == "wallets" && failure.detail.contains("a later retry got"))
    }

    @Test("the oracle of replacements finds a successor of a rain that has granted a packet")
    func findsSecondGiver() {
        // The seed decides whether a host opens a rain before it is replaced.
        let isFound = (1...UInt64(24)).contains {
            run(["wallets"], faulty: nil, defect: .replacedAfterGrant, seed: $0)?.detail
                .contains("closes empty") == true
        }
        #expect(isFound)
    }

    @Test(
        "the oracle of refunds finds one that is paid twice or never",
        arguments: [
            (Mutant.owedRefundFails, "was paid twice"),
            (.owedRefundDropped, "neither paid nor waived"),
        ])
    func findsRefund(mutant: Mutant, detail: String) {
        // The seed decides whether the provider rejects a refund.
        let isFound = (1...UInt64(24)).contains {
            run(["wallets"], faulty: nil, seed: $0, cashier: mutant)?.detail
                .contains(detail) == true
        }
        #expect(isFound)
    }

    @Test(
        "the oracle of the provider's limits finds payouts that are too fast, stuck or failed",
        .enabled(if: isLongRun),
        arguments: [
            (WalletDefect.unpacedPayouts, "payouts were sent within"),
            (.throttleAsSilence, "stuck"),
            (.unfundedPayoutFails, "NOT_ENOUGH"),
        ])
    func findsPayout(defect: WalletDefect, detail: String) {
        // The seed decides whether a crowd withdraws, and which limits it meets.
        let isFound = (1...UInt64(32)).contains {
            run(["wallets"], faulty: nil, defect: defect, seed: $0, cashier: Mutant.none)?.detail
                .contains(detail) == true
        }
        #expect(isFound)
    }

    @Test(
        "the oracles of orders find a call that bypasses the cashier, and an event's wrong amount",
        arguments: [
            (WalletDefect.uncheckedOrders, "bypassed the cashier"),
            (.scaledRefunds, "has events order.refunded of"),
        ])
    func findsOrder(defect: WalletDefect, detail: String) {
        let isFound = (1...UInt64(8)).contains {
            run(["wallets"], faulty: nil, defect: defect, seed: $0, cashier: Mutant.none)?
                .detail.contains(detail) == true
        }
        #expect(isFound)
    }

    @Test(
        "the oracle of wallets finds a gift that is not counted once",
        arguments: [WalletDefect.lostGift, .doubledGift])
    func findsGift(defect: WalletDefect) throws {
        let failure = try #require(run(["wallets"], faulty: nil, defect: defect))
        #expect(failure.detail.contains("the payments exceed the events"), "\(failure.detail)")
    }
}
