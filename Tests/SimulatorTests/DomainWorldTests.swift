import Simulator
import Testing

@Suite("Locks, timers and rate limits in simulated worlds")
struct DomainWorldTests {
    private func run(_ domains: [String], faulty: String?) -> Failure? {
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
        let world = World(scenario, seed: 1)
        world.faultyDomain = faulty
        world.run()
        return world.failure
    }

    @Test("every oracle holds")
    func holds() { #expect(run(DomainWorkloads.names, faulty: nil) == nil) }

    @Test("each oracle finds its domain's bug", arguments: DomainWorkloads.names)
    func finds(domain: String) { #expect(run([domain], faulty: domain)?.oracle == domain) }
}
