import EdgeTypes
import Simulator
import StrictYAML
import Testing

@testable import CapacitySimulator
@testable import ScenarioFiles

@Suite("Capacity of a described cluster")
struct CapacityClusterTests {
    private static func topology(_ regions: [(name: String, weight: Int, nodes: Int)]) -> String {
        let parts = regions.map { region in
            "  - name: \(region.name)\n    weight: \(region.weight)\n    nodes:\n"
                + (0..<region.nodes).map {
                    "      - {name: \(region.name)\($0), zone: z\($0), host: \(region.name)\($0)}\n"
                }.joined()
        }
        return "version: 1\ncluster: c\nshards: 16\nreplicas: 2\nregions:\n" + parts.joined()
    }

    private static let rain = ["kind": "rain", "packets": "400", "amount": "¥40.00"]

    private func read(
        _ extra: String = "", pool: String = "name: eve", declared: [String: String] = rain,
        topology: String = topology([("east", 1, 3)])
    ) throws -> CapacityScenario {
        let text = """
            kind: capacity
            name: s
            topology: t.yaml
            pool-file: p.yaml
            pools:
              - {\(pool), users: 600, arrivals: {notification: {uniform: {from: 0ms, to: 1800ms}}, reaction: 1ms}}
            \(extra)
            """
        return try CapacityFile.read(StrictYAML.read(text, file: "a.yaml")) { _ in
            topology
        } loadPools: { _ in
            [DeclaredPool(name: "eve", values: declared)]
        }.scenario
    }

    private func run(_ scenario: CapacityScenario) -> CapacityResult {
        let result = scenario.run(seed: 1, calibration: .constant(stepNs: 100, syncNs: 100_000))
        #expect(result.contradictions == [])
        return result
    }

    @Test("the files give the nodes, copies and terms, and a node's default durability")
    func defaults() throws {
        let scenario = try read()
        #expect((scenario.nodes, scenario.shards, scenario.replicas) == (3, 16, 2))
        let pool = scenario.pools[0]
        #expect((pool.packets, pool.amountFen, pool.slices) == (400, 4_000, 1))
        #expect(pool.durability == .journal && scenario.viewerBytes == 2_800)
        #expect(scenario.differences == [])
        let regional = try read(topology: Self.topology([("east", 3, 2), ("west", 1, 2)]))
        #expect(regional.zones == [.init(users: 0.75, nodes: 0.5), .init(users: 0.25, nodes: 0.5)])
    }

    @Test("other copies or another durability stand under the verdict")
    func differences() throws {
        let scenario = try read("replicas: 1", pool: "name: eve, durability: memory")
        let report = CapacityReport(
            scenario, file: "a.yaml", calibration: .constant(stepNs: 100, syncNs: 100_000),
            results: [run(scenario)], isBuiltIn: true)
        let first = report.text.split(separator: "\n\n")[0].split(separator: "\n")
        #expect(first[0].hasPrefix(report.verdict + " This scenario has no phones"))
        #expect(first[1].contains("1 copy of each shard, but t.yaml has 2 copies"))
        #expect(first[2].contains("durability memory, but a node's default is journal"))
        #expect(first[3].contains("built-in"))
    }

    @Test("the topology gives the cores, and a run with others gets a warning")
    func cores() throws {
        let topology = "cores: 4\n" + Self.topology([("east", 1, 3)])
        #expect(try read(topology: topology).cores == 4)
        #expect(try read("nodes: 8", topology: topology).cores == 2)
        #expect(try read("cores: 4", topology: topology).differences == [])
        #expect(
            try read("cores: 1", topology: topology).differences == [
                "This run has `cores: 1`, but t.yaml gives east0 4."
            ])
    }

    @Test("with a port for each loop, a routed grab changes no loop", arguments: [true, false])
    func loopPorts(hasPorts: Bool) throws {
        let keys = "cores: 2\n" + (hasPorts ? "loop-ports: 7610\n" : "")
        let scenario = try read(
            "entrance: {via: http, routed: 100%}", pool: "name: eve, packets: 20k, amount: 20000",
            topology: keys + Self.topology([("east", 1, 3)]))
        #expect((run(scenario).forwards == 0) == hasPorts)
    }

    @Test(
        "users cross regions unless the pool file gives the pool its regions",
        arguments: [
            (nil, 240...360), ("all", 0...0), ("east=60,west=40", 0...0), ("east=1", 240...360),
        ] as [(String?, ClosedRange<UInt64>)], ["400", "20k"])
    func regions(terms: (regions: String?, crossed: ClosedRange<UInt64>), packets: String) throws {
        var declared = ["kind": "rain", "packets": packets, "amount": "¥400.00"]
        declared["regions"] = terms.regions
        let scenario = try read(
            declared: declared, topology: Self.topology([("east", 1, 2), ("west", 1, 2)]))
        let result = run(scenario)
        #expect(terms.crossed.contains(result.forwardsBetweenRegions))
        #expect(result.pools[0].granted == (packets == "400" ? 400 : 600))
    }

    @Test("a pool that would reject a region's users is an error")
    func missingRegion() {
        let error = #expect(throws: StrictYAMLError.self) {
            try read(
                pool: "name: eve, regions: north=1",
                topology: Self.topology([("east", 1, 2), ("west", 1, 2)]))
        }
        #expect(error?.description.contains("one or all of the regions east, west") == true)
    }

    @Test("a funded rain makes more rows and more work")
    func funded() throws {
        let (plain, funded) = (run(try read()), run(try read(pool: "name: eve, funded: true")))
        #expect((plain.store.rows, funded.store.rows) == (400, 1_600))
        #expect(funded.admission.cpuSeconds > plain.admission.cpuSeconds)
    }

    @Test(
        "every user enters a draw, and all its units find winners",
        arguments: [
            "draw: 2s", "draw: 2s, slices: 5",
            "draw: 1s, rounds: 2, slices: 2, packets: 400, funded: true",
            "draw: 2s, kind: sale, units: 400, price: 100",
        ], [[("east", 1, 3)], [("east", 1, 2), ("west", 1, 2)]])
    func draws(terms: String, regions: [(String, Int, Int)]) throws {
        let scenario = try read(
            pool: "name: eve, " + terms, declared: Self.rain.merging(["packets": "200"]) { $1 },
            topology: Self.topology(regions))
        let pool = run(scenario).pools[0]
        #expect(pool.answers.map(\.outcome) == ["entered"])
        #expect(pool.granted == UInt64(pool.packets))
        #expect(pool.unserved == 0)
    }

    @Test(
        "terms that a node would reject are errors",
        arguments: [
            ("name: eva", "p.yaml has no eva"), ("name: eve, rounds: 2", "rounds needs draw"),
            ("name: eve, draw: 1500ms", "whole seconds"),
            ("name: eve, draw: 5s, closes: 4s", "closes before its last draw"),

            ("name: eve, draw: 5s, durability: memory", "needs DURABILITY journal"),
            ("name: eve, funded: true, durability: replicated", "has the durability journal"),
        ])
    func errors(pool: String, part: String) {
        let error = #expect(throws: StrictYAMLError.self) { try read(pool: pool) }
        #expect(error?.description.contains(part) == true)
    }
}
