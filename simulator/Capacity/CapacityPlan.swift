import Simulator

/// Finds the fewest nodes with which a scenario keeps its SLO, by running it with other counts.
///
/// Assumes that more nodes never break an SLO that fewer keep. Slices stay as they are: a node
/// without one still accepts clients and forwards their requests.
public struct CapacityPlan: Sendable {
    public struct Need: Codable, Sendable, Hashable {
        /// Nodes that are lost at the busiest moment.
        public var losses: Int
        /// The fewest nodes, including those that are lost; nil if no number is enough.
        public var nodes: Int?
        /// The number of runs in `trials`.
        public var runs = 0
        /// The runs of the search, by number of nodes.
        public var trials: [Trial] = []
        /// Why no number of nodes is enough, and what would help.
        public var causes: [String] = []
        /// The loss that was simulated.
        public var assumption: String?
    }

    /// One run of the search.
    public struct Trial: Codable, Sendable, Hashable {
        public var nodes: Int
        public var seed: UInt64
        public var holds: Bool
        public var p99Ms: Double
        /// The use of all CPUs in the busiest 100 ms, 0 to 1.
        public var utilisation: Double
        public var objectives: [CapacityReport.Judged]
    }

    private let scenario: CapacityScenario
    private let calibration: Calibration
    private let seed: UInt64
    private let busiestNs: UInt64

    public init(_ scenario: CapacityScenario, calibration: Calibration, seed: UInt64) {
        self.scenario = scenario
        self.calibration = calibration
        self.seed = seed
        busiestNs = Self.busiestNs(scenario, seed: seed)
    }

    /// The busiest tenth of a second's beginning.
    private static func busiestNs(_ scenario: CapacityScenario, seed: UInt64) -> UInt64 {
        var counts: [UInt64] = []
        for (index, pool) in scenario.pools.enumerated() {
            let progress = PoolProgress(pool, index: index, random: RandomSource(seed: seed))
            for window in 0..<progress.plan.counts.count {
                let interval = Int(progress.plan.edgesNs[window] / LoadMap.intervalNs)
                while counts.count <= interval { counts.append(0) }
                counts[interval] += UInt64(progress.plan.counts[window])
            }
        }
        let busiest = counts.indices.max { counts[$0] < counts[$1] } ?? 0
        return UInt64(busiest) * LoadMap.intervalNs
    }

    /// Searches for each number of losses, in rising order. Each search begins at the answer of the
    /// one before.
    public func needs(losses: [Int], progress: (String) -> Void = { _ in }) -> [Need] {
        var needs: [Need] = []
        for count in Set(losses).sorted() {
            if let last = needs.last, last.nodes == nil {
                let cause = "No number is enough with fewer nodes lost either."
                needs.append(Need(losses: count, causes: [cause]))
            } else {
                needs.append(
                    need(losses: count, atLeast: needs.last?.nodes ?? 1, progress: progress))
            }
        }
        return needs
    }

    /// Doubles the scenario's nodes until the SLO holds, and then bisects.
    ///
    /// - Parameter progress: receives a line for each run.
    /// - Complexity: logarithmic in the number of nodes.
    public func need(losses: Int, atLeast: Int = 1, progress: (String) -> Void = { _ in }) -> Need {
        var need = Need(losses: losses, assumption: loss(of: losses).map(Self.text))
        let fewest = max(
            losses + 1, scenario.zones.count * scenario.fewestInZone, scenario.replicas, atLeast)
        let most = min(scenario.shards / scenario.cores, 10_000)
        let limit =
            "\(Text.count(scenario.shards, "shard")) allow at most \(Text.count(most, "node"))."
        guard fewest <= most else {
            need.causes = ["The scenario's \(limit) Raise `shards`."]
            return need
        }
        guard scenario.hasSLO else { return Need(losses: losses, nodes: fewest) }

        func attempt(_ nodes: Int) -> CapacityDiagnosis {
            let run = self.run(nodes: nodes, losses: losses)
            let trial = Trial(run)
            need.trials.append(trial)
            need.trials.sort { $0.nodes < $1.nodes }
            need.runs += 1
            progress(
                "\(Text.count(nodes, "node")), \(losses) lost: "
                    + (trial.holds ? "holds" : "does not hold"))
            return run
        }
        var tooFew = fewest - 1
        var enough = min(max(scenario.nodes, fewest), most)
        var failed: [CapacityDiagnosis] = []
        while true {
            let run = attempt(enough)
            if run.judgement.holds { break }
            let isFutile = run.isBeyondMoreNodes(
                earlier: failed.last { $0.scenario.nodes * 4 <= enough })
            if isFutile || enough == most {
                let end =
                    isFutile
                    ? "The search stopped at \(Text.count(enough, "node")), because more do not help."
                    : "The search reached its end: \(limit) More `shards` would allow more."
                need.causes = run.causes(run.judgement) + [end]
                return need
            }
            failed.append(run)
            tooFew = enough
            enough = min(enough * 2, most)
        }
        while enough - tooFew > 1 {
            let middle = (enough + tooFew) / 2
            if attempt(middle).judgement.holds { enough = middle } else { tooFew = middle }
        }
        need.nodes = enough
        return need
    }

    /// A loss at the busiest moment, which is detected as fast as the scenario's own.
    private func loss(of nodes: Int) -> CapacityScenario.Loss? {
        guard nodes > 0 else { return nil }
        var loss = scenario.losses.first ?? CapacityScenario.Loss(nodes: nodes, atNs: busiestNs)
        loss.nodes = nodes
        loss.atNs = busiestNs
        return loss
    }

    private static func text(_ loss: CapacityScenario.Loss) -> String {
        "The loss comes at the busiest moment (\(Text.duration(ns: loss.atNs))) and is detected "
            + "after \(Text.duration(ns: loss.detectedAfterNs)); clients retry after "
            + "\(Text.duration(ns: loss.retryAfterNs))."
    }

    private func run(nodes: Int, losses: Int) -> CapacityDiagnosis {
        var scenario = self.scenario
        scenario.nodes = nodes
        scenario.cpus = nil
        scenario.losses = loss(of: losses).map { [$0] } ?? []
        let run = CapacityDiagnosis(scenario, scenario.run(seed: seed, calibration: calibration))
        // The seed chooses the lost nodes. If they held no slice, the run was lucky.
        guard losses > 0, run.result.quarantined == 0,
            !run.result.nodes.contains(where: { $0.isLost && $0.granted > 0 }),
            let other = seedThatLosesASlice(run.result.nodes)
        else { return run }
        return CapacityDiagnosis(scenario, scenario.run(seed: other, calibration: calibration))
    }

    /// The next seed whose first lost node, as `CapacityRun.lose` draws it, has granted units.
    private func seedThatLosesASlice(_ nodes: [CapacityResult.NodeResult]) -> UInt64? {
        for step in 1...UInt64(nodes.count * 20) {
            let lost = RandomSource(seed: seed &+ step).below(
                UInt64(nodes.count), .faultTargets, 0, 0)
            if nodes[Int(lost)].granted > 0 { return seed &+ step }
        }
        return nil
    }
}

extension CapacityPlan.Trial {
    init(_ run: CapacityDiagnosis) {
        let judgement = run.judgement
        nodes = run.scenario.nodes
        seed = run.result.seed
        holds = judgement.holds
        p99Ms = CapacityReport.ms(run.result.percentileNs(99))
        utilisation = run.clusterCPU
        objectives = judgement.objectives
    }
}

extension CapacityScenario {
    /// True if the scenario has a limit to keep.
    public var hasSLO: Bool { !objectives.isEmpty || mostUnserved != nil || mostDoorsNs != nil }
}
