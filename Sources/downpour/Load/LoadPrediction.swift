import CLIShared
import CapacitySimulator
import Foundation
import Simulator

/// What the simulator predicts for the run that `downpour load` has just made.
struct LoadPrediction: Encodable {
    let holds: Bool
    let verdict: String
    /// Nil without an SLO.
    let range: CapacityRange?
    let latency: LoadReport.Latency
    let repliesPerSecond: Double
    let unserved: UInt64
    /// The busiest event loop's share of its busiest 100 ms.
    let peakUtilisation: Double
    /// The measured time of a `PING`, which stands in for the scenario's links.
    let roundTripMs: Double
    let calibration: String

    /// Returns the scenario as the load generator executes it: on the nodes that it was given, from
    /// one place, without losses.
    static func executed(
        _ scenario: CapacityScenario, nodes: Int, connections: Int
    ) -> CapacityScenario {
        var scenario = scenario
        scenario.nodes = nodes
        scenario.replicas = min(scenario.replicas, nodes)
        scenario.cpus = scenario.cpus.map { min($0, scenario.loops) }
        scenario.zones = [CapacityScenario.Zone(users: 1, nodes: 1)]
        scenario.regions = []
        for index in scenario.pools.indices {
            scenario.pools[index].region = nil
            scenario.pools[index].hasAutomaticSlices = false
        }
        scenario.entrance.routedShare = 0
        scenario.mostSettlingNs = [:]
        scenario.losses = []
        scenario.mostDoorsNs = nil
        scenario.maxConnections = nil
        if scenario.entrance.connections != .each {
            scenario.entrance.connections = .perNode(connections / nodes)
        }
        return scenario
    }

    /// - Parameter scenario: from `executed`, without a `problem`.
    init(_ scenario: CapacityScenario, seed: UInt64, calibration: Calibration, roundTripNs: UInt64)
    {
        var scenario = scenario
        scenario.links.client = .constant(ns: roundTripNs / 2)
        scenario.links.node = .constant(ns: roundTripNs / 2)
        let result = scenario.run(seed: seed, calibration: calibration)
        let judgement = CapacityJudgement(scenario, [result])
        holds = judgement.holds
        verdict = judgement.sentence
        range =
            scenario.hasSLO
            ? CapacityRange(scenario, judgement, calibration: calibration, seed: seed) : nil
        latency = LoadReport.Latency(result.latencies)
        repliesPerSecond = result.repliesPerSecond
        unserved = result.unserved
        peakUtilisation = result.nodes.map(\.peakUtilisation).max() ?? 0
        roundTripMs = Double(roundTripNs / 1_000) / 1_000
        self.calibration = "\(calibration.name) (\(calibration.cpu), \(calibration.date))"
    }

    func lines(beside report: LoadReport) -> [String] {
        func ratio(_ predicted: Double, _ measured: Double) -> String {
            measured > 0 ? String(format: "%.2f", predicted / measured) : "-"
        }
        func time(_ name: String, _ value: KeyPath<LoadReport.Latency, Double>) -> [String] {
            let (predicted, measured) = (latency[keyPath: value], report.latency[keyPath: value])
            return [name + ", ms"] + [predicted, measured].map { String(format: "%.2f", $0) }
                + [ratio(predicted, measured)]
        }
        let rates = [repliesPerSecond, report.repliesPerSecond]
        let verdicts = [holds, report.objectives.allSatisfy(\.holds)]
        let rows: [[String]] = [
            ["", "predicted", "measured", "ratio"],
            ["replies a second"] + rates.map { Figures.grouped(Int64($0)) }
                + [ratio(rates[0], rates[1])],
            time("p50", \.p50Ms), time("p90", \.p90Ms), time("p99", \.p99Ms),
            time("p99.9", \.p999Ms), time("max", \.maxMs),
            ["unserved users"] + [unserved, report.unserved].map { Figures.grouped(Int64($0)) } + [
                ""
            ],
            ["SLO"] + verdicts.map { $0 ? "holds" : "fails" } + [""],
        ]
        return ["Prediction, calibrated by \(calibration)"] + Figures.table(rows)
            + (range.map { [$0.sentence] } ?? [])
    }
}
