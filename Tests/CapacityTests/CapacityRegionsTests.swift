import StrictYAML
import Testing

@testable import CapacitySimulator
@testable import ScenarioFiles

@Suite("Capacity with regions")
struct CapacityRegionsTests {
    private static let text = """
        kind: capacity
        name: two
        nodes: 6
        shards: 64
        replicas: 2
        regions:
          - {name: east, users: 50%, nodes: 50%}
          - {name: west, users: 50%, nodes: 50%}
        links: {client: 1ms, far: 100ms}
        pools:
          - name: rain
            kind: rain
            users: 1000
            packets: 100k
            amount: 2000.00 CNY
            durability: replicated
            slices: 16
            arrivals: {notification: {uniform: {from: 0ms, to: 1s}}}
        """

    private func scenario(_ old: String = "two", _ new: String = "two") throws -> CapacityScenario {
        try CapacityFileTests.read(Self.text.replacing(old, with: new)).scenario
    }

    private func run(_ scenario: CapacityScenario) -> CapacityResult {
        let result = scenario.run(seed: 1, calibration: .constant())
        #expect(result.contradictions.isEmpty && result.pools[0].granted == 1_000)
        return result
    }

    @Test(
        "a sliced pool and a pool of one region are served and copied within the region",
        arguments: ["slices: 16", "slices: 1\n    region: east", "slices: 1\n    region: west"])
    func local(_ pool: String) throws {
        let result = run(try scenario("slices: 16", pool))
        #expect(result.forwards > 0 && result.forwardsBetweenRegions == 0)
        #expect(result.percentileNs(100) < 100_000_000)
    }

    @Test("half of the users cross to a pool of one slice")
    func far() throws {
        let result = run(try scenario("slices: 16", "slices: 1"))
        #expect((400...600).contains(result.forwardsBetweenRegions))
        #expect(result.percentileNs(25) < 100_000_000 && result.percentileNs(75) > 200_000_000)
    }

    @Test("the report says what the database and the mesh must bear")
    func demands() throws {
        let scenario = try scenario("nodes: 6", "nodes: 6\ncores: 2")
        let report = CapacityReport(
            scenario, file: "a.yaml", calibration: .constant(), results: [run(scenario)])
        #expect(report.demands.databaseRows == 1_000 && report.demands.dataSocketsPerNode == 20)
        #expect(report.demands.dataConnections == 60)
        #expect(report.text.contains("Between regions there are 36 data connections"))
    }

    @Test("every region has enough nodes for all copies")
    func smallRegion() {
        let zones = [0.01, 0.98, 0.01].map { CapacityScenario.Zone(users: $0, nodes: $0) }
        let plan = ZonePlan(zones, nodes: 9, fewest: 2)
        #expect((0..<3).map { plan.nodes(in: $0).count } == [2, 5, 2])
    }

    @Test(
        "mistakes in regions are named",
        arguments: [
            ("name: west", "name: east", "different names"),
            ("nodes: 6", "nodes: 3", "at least 4 nodes"),
            ("slices: 16", "slices: 16\n    region: north", "one of the scenario's regions"),
            ("nodes: 6", "nodes: 6\nzones: [{users: 100%, nodes: 100%}]", "zones or regions"),
        ])
    func mistakes(_ old: String, _ new: String, _ message: String) {
        let error = #expect(throws: StrictYAMLError.self) { try scenario(old, new) }
        #expect(error.map { "\($0)" }?.contains(message) == true)
    }
}
