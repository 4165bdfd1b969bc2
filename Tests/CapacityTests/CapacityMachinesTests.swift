import EdgeServer
import ScenarioFiles
import Testing

@testable import CapacitySimulator

@Suite("The machines that a scenario needs")
struct CapacityMachinesTests {
    private func scenario(_ lines: String..., nodes: Int = 6, users: Int = 6_000, routed: Int = 0)
        throws
        -> CapacityScenario
    {
        let text = """
            kind: capacity
            name: machines
            nodes: \(nodes)
            replicas: 2
            shards: 256
            entrance: {via: websocket, routed: \(routed)%}
            pools:
              - {name: rain, kind: rain, users: \(users), packets: 100k, amount: 2000.00 CNY, funded: true,
                 arrivals: {notification: {uniform: {from: 0ms, to: 4s}}, reaction: 1ms}}

            """
        return try CapacityFileTests.read(text + lines.joined(separator: "\n")).scenario
    }

    private func report(_ scenario: CapacityScenario, losses: [Int] = []) -> CapacityReport {
        let plan = CapacityPlan(scenario, calibration: .constant(), seed: 1)
        return CapacityReport(
            scenario, file: "a.yaml", calibration: .constant(),
            results: [scenario.run(seed: 1, calibration: .constant())],
            plan: losses.isEmpty ? nil : plan.search(losses: losses).needs)
    }

    @Test(
        "phones beyond the default limit change the verdict's sentence, and beyond a named one its result"
    )
    func limit() throws {
        #expect(ConnectionSpread.defaultLimit == ServerLimits().connections)
        let crowd = "rooms: [{name: r, viewers: 300k, events-per-second: 1}]\nslo: {p99: 1m}"
        let unnamed = report(try scenario(crowd, nodes: 2))
        #expect(
            unnamed.holds
                && unnamed.verdict.hasPrefix("The phones do not fit: a node would have 153,"))
        let named = report(try scenario(crowd, "max-connections: 100k", nodes: 2))
        #expect(
            !named.holds && named.causes.count == 1 && named.verdict.contains("connections are"))
        let raised = report(try scenario(crowd, "max-connections: 200k", nodes: 2))
        #expect(raised.holds && raised.verdict.hasPrefix("The SLO holds"))
    }

    @Test(
        "a lost zone's copies go to the rest of its region, and so do phones without a spare",
        arguments: [0, 100], RetryPolicy.allCases)
    func loss(routed: Int, clients: RetryPolicy) throws {
        var scenario = try scenario(
            "regions: [{name: west, users: 50%, nodes: 50%}, {name: east, users: 50%, nodes: 50%}]",
            "losses: [{region: west, zone: a, at: 1s}]", routed: routed)
        scenario.entrance.retries = clients
        let machines = report(scenario).machines
        let after = try #require(machines.nodesAfterLoss)
        #expect(after.map(\.node) == [1, 2, 3, 4, 5])
        for node in after {
            let (before, isHeir) = (machines.nodes[node.node], node.node < 3)
            #expect((1_000...1_150).contains(before.connections))
            let inRegion = isHeir ? 1_500...1_650 : 1_000...1_150
            #expect((clients == .downpour ? 1_200...1_350 : inRegion).contains(node.connections))
            #expect((node.memoryBytes > before.memoryBytes) == (isHeir || clients == .downpour))
            #expect((node.diskBytes > before.diskBytes) == isHeir)
            #expect(before.bitsPerSecond >= node.bitsPerSecond)
            #expect(before.diskBytes > 1_000 * 64 && node.bitsPerSecond > 200 * 8 * 100)
        }
        #expect(machines.egressBytes == machines.messageBytes + 6_000 * 52)
    }

    @Test("the advice is the largest of the needs for CPU, connections and losses")
    func advice() throws {
        let cpu = try #require(report(try scenario("slo: {p99: 1m}"), losses: [0, 1]).advice)
        #expect(cpu.nodes == cpu.forCPU && cpu.forConnections == 2)
        let full = report(try scenario("slo: {p99: 1m}", "max-connections: 1000"), losses: [0, 1])
        #expect(full.lead == "Deploy 8 nodes of 1 core: connections decide.")
        #expect(full.machineRows.last?.prefix(3) == ["8", "1", "957"])
        let strict = try #require(report(try scenario("slo: {p95: 500ms}"), losses: [0, 1]).advice)
        #expect(strict.nodes == strict.forSLODuringLoss && strict.nodes > strict.forCPU)
    }

    @Test("the nodes for connections allow for the scenario's own lost zone")
    func zone() throws {
        let lost = try scenario("losses: [{zone: a, at: 1s}]", users: 1_000_000)
        #expect(lost.nodesForConnections(losing: 1) == 17)
    }

    @Test("the advice allows for the scenario's own losses, or says that it cannot")
    func ownLosses() throws {
        let loss = "losses: [{zone: a, at: 1s}]"
        let loose = report(try scenario(loss, "slo: {p99: 1m}", users: 500), losses: [0])
        #expect(
            loose.advice?.forLosses == 2 && loose.afterLead[0].contains("6 nodes. The SLO holds"))
        let strict = report(try scenario(loss, "slo: {p99: 500ms}", users: 500), losses: [0])
        #expect(strict.advice?.nodes == 6 && strict.afterLead[0].hasSuffix("did not hide them."))
        let one = report(
            try scenario("losses: [{nodes: 1, at: 1s}]", "slo: {p95: 500ms}", users: 500),
            losses: [0])
        #expect(one.advice?.decidedBy == .loss)
    }

    @Test("every built-in size is measured")
    func builtIn() {
        #expect(BuiltInCosts.bytes.filter { $0.value == 0 } == [:])
    }

    @Test("a search finds the fewest nodes whatever its estimates, and quickly with good ones")
    func search() {
        for needed in 1...301 {
            for estimate in [0, needed, 2 * needed, 1_000] {
                var (search, tries) = (NodeSearch(1...300), 0)
                while let nodes = search.next(estimate: estimate) {
                    search.record(nodes, isEnough: nodes >= needed)
                    tries += 1
                }
                #expect(search.enough == (needed <= 300 ? needed : nil))
                #expect(tries <= (estimate == needed && needed < 64 ? 2 : 20))
            }
        }
    }

    @Test("a plan runs nothing twice, and has a report at every step")
    func progress() throws {
        let scenario = try scenario("slo: {p99: 1m}", users: 500)
        var (runs, steps) = ([scenario], [CapacityPlan.Progress]())
        _ = CapacityPlan(scenario, calibration: .constant(), seed: 1).search(
            losses: [0, 1], written: scenario.run(seed: 1, calibration: .constant()),
            runner: {
                runs += $0
                return $0.map { $0.run(seed: 1, calibration: .constant()) }
            }, progress: { steps.append($0) })
        #expect(Set(runs).count == runs.count && runs.count <= 6 && steps.count > 2)
        for step in steps {
            var partial = report(scenario)
            partial.add(plan: step.needs, of: scenario, isInterrupted: true)
            #expect(partial.advice == nil && partial.text.contains("not found yet"))
            #expect(partial.html.contains("The plan was interrupted."))
        }
    }
}
