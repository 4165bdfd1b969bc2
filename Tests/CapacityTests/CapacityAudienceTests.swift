import StrictYAML
import Testing

@testable import CapacitySimulator
@testable import ScenarioFiles

@Suite("The plan for an audience")
struct CapacityAudienceTests {
    private func root(_ keys: String, packets: Int = 100) throws -> StrictValue {
        let text = """
            kind: capacity
            name: s
            nodes: 3
            replicas: 2
            shards: 8
            slo: {p99: 1m, unserved: 5%}
            show:
              viewers: 200
              duration: 4s
              present: 90%
              join: 1s
              pools:
                - {name: rain, kind: rain, opens: 1s, packets: \(packets), amount: 50000, funded: true,
                   reaction: 100ms}

            """
        return try StrictYAML.read(text + keys, file: "a.yaml")
    }

    private func read(_ keys: String = "", viewers: Int? = nil, packets: Int = 100) throws
        -> CapacityScenario
    {
        try CapacityFile.read(root(keys, packets: packets), viewers: viewers) { _ in nil }.scenario
    }

    private func plan(_ scenario: CapacityScenario) throws -> (
        advice: CapacityAdvice, runs: [CapacityScenario]
    ) {
        var runs: [CapacityScenario] = []
        let outcome = CapacityPlan(scenario, calibration: .constant(), seed: 1).search(
            losses: [0, 1],
            runner: {
                runs += $0
                return $0.map { $0.run(seed: 1, calibration: .constant()) }
            })
        return (try #require(CapacityAdvice(outcome.needs, scenario)), runs)
    }

    @Test("another number of viewers scales the pools, and only those who are not present join")
    func scaling() throws {
        let scenario = try read(viewers: 600)
        let pool = scenario.pools[0]
        #expect(pool.users == 600 && pool.packets == 300 && pool.amountFen == 150_000)
        let result = scenario.run(seed: 1, calibration: .constant())
        #expect(result.show?.requests["subscribe"]?.count == 60)
        #expect(scenario.phonesCaveat.isEmpty)
    }

    @Test("packets that no user wanted are not stranded")
    func stranded() throws {
        let result = try read(packets: 5_000).run(seed: 1, calibration: .constant())
        #expect(result.pools[0].granted == 200 && result.stranded == 0)
    }

    @Test("if connections decide, the plan tries no count that could not change its advice")
    func connections() throws {
        let scenario = try read("max-connections: 200", viewers: 2_000)
        #expect(CapacityPlan(scenario, calibration: .constant(), seed: 1).isOutgrown)
        let (advice, runs) = try plan(scenario)
        #expect(advice.decidedBy == .connections && advice.nodes > 10)
        #expect(advice.isLoadUpperBound && advice.forCPU <= advice.nodes)
        #expect(Set(runs.map(\.nodes)) == [advice.forLoad, advice.nodes])
        let equipment = try #require(advice.equipment)
        #expect(equipment.tooFewShards == 8 && equipment.peakCores == advice.nodes)
        #expect(equipment.balancers?.count == 2 && equipment.database.poolsBytes == 1_000 * 267)
    }

    @Test("a narrow network decides, and fails a cluster that is too small for it")
    func bandwidth() throws {
        let scenario = try read("bandwidth: 4M", viewers: 2_000)
        let written = CapacityJudgement(scenario, [scenario.run(seed: 1, calibration: .constant())])
        #expect(written.objectives.filter { !$0.holds }.map(\.name) == ["bandwidth"])
        #expect(try plan(scenario).advice.decidedBy == .bandwidth)
    }

    @Test("a reserve fits beside the load that is tried first")
    func reserve() {
        for nodes in 2...200 {
            let load = CapacityAdvice.load(withReserve: nodes)
            #expect(load + (2 * load + 2) / 3 <= nodes && load + 1 + (2 * load + 4) / 3 > nodes)
        }
    }

    @Test("`load` gets the scenario's show and SLO, and can leave out its money")
    func played() throws {
        let show = try #require(try CapacityFile.show(root("")) { _ in nil })
        #expect(show.present == 180 && show.mostUnserved == 0.05 && show.objectives.count == 1)
        #expect(show.movesMoney && !show.withoutMoney.movesMoney)
        let later = show.delayed(byNs: 7)
        #expect(later.pools[0].opensNs == 1_000_000_007 && later.mix == show.mix)
        #expect(show.arrivalNs(place: 0.9) == 0 && show.arrivalNs(place: 1) == show.joinNs)
    }
}
