import EdgeCluster
import EdgeTypes
import StrictYAML
import Testing

@testable import CapacitySimulator
@testable import ScenarioFiles

@Suite("Capacity with a cluster's costs")
struct CapacityFleetTests {
    private static let regions =
        "regions: [{name: west, users: 50%, nodes: 50%}, {name: east, users: 50%, nodes: 50%}]"

    private func scenario(
        _ lines: String..., nodes: Int = 6, shards: Int = 64, replicas: Int = 2,
        pool: String = "packets: 100k"
    ) throws -> CapacityScenario {
        let text = """
            kind: capacity
            name: fleet
            nodes: \(nodes)
            shards: \(shards)
            replicas: \(replicas)
            pools:
              - {name: rain, kind: rain, users: 2000, amount: 2000.00 CNY, durability: journal, \(pool),
                 arrivals: {notification: {uniform: {from: 0ms, to: 4s}}, reaction: 1ms}}

            """
        return try CapacityFileTests.read(text + lines.joined(separator: "\n")).scenario
    }

    private func run(_ scenario: CapacityScenario) -> CapacityResult {
        let result = scenario.run(seed: 1, calibration: .constant())
        #expect(result.contradictions == [])
        return result
    }

    private func report(_ scenario: CapacityScenario) -> CapacityReport {
        CapacityReport(scenario, file: "a.yaml", calibration: .constant(), results: [run(scenario)])
    }

    @Test(
        "only users who are not routed take a hop",
        arguments: [(100, 0...0), (50, 600...740), (0, 1_250...1_420)])
    func routing(percent: Int, forwards: ClosedRange<Int>) throws {
        let result = run(try scenario(Self.regions, "entrance: {via: http, routed: \(percent)%}"))
        #expect(result.pools[0].layoutSlices == 6)
        #expect(forwards.contains(Int(result.forwards)) && result.forwardsBetweenRegions == 0)
    }

    @Test("a backup is in another zone of the same region")
    func backups() throws {
        let scenario = try scenario(Self.regions, "cores: 2", nodes: 24, shards: 256)
        let zones = scenario.topologyNodes.map(\.zone)
        for (loop, backups) in ClusterPlan(scenario).backups.enumerated() {
            #expect(zones[loop / 2] != zones[backups[0] / 2] && loop / 24 == backups[0] / 24)
        }
    }

    @Test(
        "idle work grows with a node's partners, which are few",
        arguments: [(1, 3.9...4.1), (3, 8.9...9.1), (24, 14.0...25)])
    func idle(nodes: Int, expectedMs: ClosedRange<Double>) throws {
        let cpu = run(try scenario(nodes: nodes, shards: 256, replicas: min(nodes, 2))).cpu
        #expect(expectedMs.contains(cpu.idleCPUs * 1_000 / Double(nodes)))
    }

    @Test("an escrow's work grows with the slices' records, and not with the wins")
    func escrow() throws {
        var calibration = Calibration.constant()
        calibration.node = NodeCosts()
        calibration.node?.payoutNs = 40_000_000
        let scenario = try scenario(nodes: 32, pool: "packets: 100k, funded: true")
        let dearWins = scenario.run(seed: 1, calibration: calibration)
        #expect(dearWins.settlement.escrowLimit == nil && dearWins.contradictions == [])
        calibration.node?.payoutNs = 0
        calibration.node?.creditRecordNs = 200_000_000
        #expect(scenario.run(seed: 1, calibration: calibration).settlement.escrowLimit != nil)
    }

    @Test(
        "only phones on a cluster with backups pay for cold caches",
        arguments: [("resp", 2, 0), ("http", 1, 0), ("http", 2, 2), ("websocket", 2, 2)])
    func coldCaches(via: String, replicas: Int, seconds: Int) throws {
        var calibration = Calibration.constant()
        calibration.node = NodeCosts()
        calibration.node?.coldNs = 1_000_000
        let result = try scenario("entrance: {via: \(via)}", replicas: replicas).run(
            seed: 1, calibration: calibration)
        #expect(Int(result.cpu.loopsSeconds.rounded()) == seconds)
    }

    @Test("more shards make a funded win dearer")
    func shards() throws {
        let runs = try [16, 4_096].map {
            run(try scenario(nodes: 3, shards: $0, pool: "packets: 100k, funded: true"))
        }
        #expect(runs[1].cpu.storeSeconds > 1.3 * runs[0].cpu.storeSeconds)
        #expect(runs.allSatisfy { $0.store.rows == 8_000 })
    }

    @Test(
        "a lost zone delays users, and every win still reaches its wallet",
        arguments: ["a", "b", "c"])
    func zone(name: String) throws {
        let scenario = try scenario(
            Self.regions, "entrance: {via: websocket, tls: true, routed: 90%}",
            "losses: [{zone: \(name), at: 1s}]",
            nodes: 12, pool: "packets: 100k, funded: true")
        let result = run(scenario)
        let impact = try #require(LossImpact(CapacityDiagnosis(scenario, result)))
        #expect(impact.lostNodes == 4 && impact.shardsWithoutCopy == 0 && impact.unserved == 0)
        #expect((300...1_000).contains(impact.waitingUsers) && impact.longestWaitMs > 2_000)
        #expect(result.settlement.uncredited == 0)
        #expect(
            result.digest == scenario.run(seed: 1, calibration: .constant(), queue: .heap).digest)
    }

    @Test("money that never arrives breaks a limit on wallets")
    func uncredited() throws {
        let report = report(
            try scenario(
                "losses: [{nodes: 1, at: 1s}]", "slo: {wallets: 1h}", replicas: 1,
                pool: "packets: 100k, funded: true"))
        #expect(!report.holds && report.warnings[0].hasPrefix("No wallet gets"))
    }

    @Test(
        "rows that die with their only copy break a limit on the store", arguments: [10, 100_000])
    func unstored(rows: Int) throws {
        let report = report(
            try scenario(
                "store: {rows: \(rows)}", "losses: [{nodes: 1, at: 6s}]", "slo: {store: 1h}",
                replicas: 1))
        #expect(report.holds == (rows > 10))
        #expect(!report.consequences.joined().contains("everything"))
    }

    @Test("users whose packets are lost stand beside a verdict that ignores them")
    func lostPackets() throws {
        let report = report(
            try scenario("losses: [{nodes: 1, at: 0s}]", "slo: {p99: 1m}", replicas: 1))
        #expect(report.holds && report.warnings.contains { $0.contains("`unserved`") })
    }

    @Test("no SLO holds once all copies of a shard are lost, and no number of nodes prevents that")
    func allCopies() throws {
        let scenario = try scenario("losses: [{nodes: 2, at: 1s}]", "slo: {p99: 1m}", nodes: 3)
        let report = report(scenario)
        #expect(!report.holds && report.causes == [CapacityDiagnosis.copiesCause])
        #expect(
            CapacityPlan(scenario, calibration: .constant(), seed: 1).need(losses: 2).nodes == nil)
    }

    @Test("an escrow that is less than a second behind can explain a missed limit")
    func escrowCause() throws {
        var calibration = Calibration.constant()
        calibration.node = NodeCosts()
        calibration.node?.creditRecordNs = 80_000_000
        let scenario = try scenario(
            "slo: {p99: 100ms}", nodes: 32, pool: "packets: 100k, funded: true")
        let run = CapacityDiagnosis(scenario, scenario.run(seed: 1, calibration: calibration))
        #expect(run.result.settlement.escrowLimit == nil)
        #expect(run.causes(run.judgement).first?.contains("escrow") == true)
    }

    @Test(
        "a long delay is a warning, or a failure if the SLO limits it",
        arguments: [
            ("store: {rows: 10}", "store"), ("store: {writer-rows: 2}", "store"),
            ("consumers: {events: 10}", "consumers"),
        ])
    func delays(line: String, key: String) throws {
        let warned = report(try scenario(line, "slo: {p99: 1s}"))
        #expect(warned.holds && warned.warnings[0].contains("`\(key)`"))
        #expect(warned.notes.joined().contains("keeps up") == (key != "store"))
        let limited = report(try scenario(line, "slo: {\(key): 1m}"))
        #expect(!limited.holds && limited.causes.count == 1)
        #expect((160...200).contains(limited.objectives[0].value))
    }

    @Test("consumers that take events after their commit do not wait for a slow store")
    func earlyConsumers() throws {
        func seconds(_ after: String) throws -> Double {
            let scenario = try scenario(
                "store: {rows: 10}", "consumers: {events: 1M, after: \(after)}")
            let settlement = run(scenario).settlement
            return try #require(settlement.consumersSeconds)
        }
        #expect(try seconds("store") > 100 && seconds("commit") < 1)
    }

    @Test(
        "the plan loses its node before the sell-out, whatever the seed", arguments: 1...UInt64(2))
    func plan(seed: UInt64) throws {
        let scenario = try scenario("slo: {p99: 500ms}", nodes: 3, pool: "packets: 1000, slices: 8")
        let needs = CapacityPlan(scenario, calibration: .constant(), seed: seed).search(losses: [
            0, 1,
        ]).needs
        #expect(needs.map(\.nodes) == [2, nil])
        let impact = try #require(needs[1].impact)
        #expect(impact.nodes == 5 && impact.atSeconds < 2 && impact.waitingUsers > 500)
    }

    @Test("a report with a plan has one verdict: the nodes to deploy", arguments: [64, 4])
    func advice(shards: Int) throws {
        let scenario = try scenario(
            "slo: {p99: 500ms}", nodes: 3, shards: shards, pool: "packets: 1000, slices: 4")
        let plan = CapacityPlan(scenario, calibration: .constant(), seed: 1).search(losses: [
            0, 1, 2,
        ]).needs
        let report = CapacityReport(
            scenario, file: "a.yaml", calibration: .constant(), results: [run(scenario)], plan: plan
        )
        #expect(report.text.hasPrefix("Deploy 6 nodes of 1 core: CPU decides."))
        #expect(report.text.contains("6 nodes: 2 for the load, 2 as a reserve, and 2 to "))
        let next = shards == 4 ? "Raise `shards` first" : "With 1 of 6 nodes lost at "
        #expect(report.afterLead[0].hasPrefix(next))
        for page in [report.text, report.html] {
            #expect(!page.lowercased().contains("no number is enough"))
        }
    }

    @Test(
        "mistakes are named",
        arguments: [
            ("losses: [{zone: d, at: 1s}]", "the zones are a, b, c"),
            ("losses: [{zone: a, nodes: 1, at: 1s}]", "either nodes or zone"),
            ("losses: [{nodes: 1, region: x, at: 1s}]", "region needs zone"),
            ("losses: [{zone: a, region: x, at: 1s}]", "one of the scenario's regions"),
            ("losses: [{zone: a, at: 1s}, {nodes: 4, at: 2s}]", "no node would be left"),
            ("slo: {wallets: 1s}", "no rain is funded"), ("slo: {consumers: 1s}", "add consumers"),
            ("entrance: {via: http, routed: 120%}", "routed"), ("consumers: {events: 0}", "events"),
        ])
    func mistakes(line: String, message: String) {
        let error = #expect(throws: StrictYAMLError.self) { try scenario(line) }
        #expect(error?.description.contains(message) == true)
    }
}
