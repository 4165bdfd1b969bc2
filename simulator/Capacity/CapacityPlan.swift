import EdgeTypes
import Simulator

/// Finds the fewest nodes with which a scenario keeps its SLO, by running it with other counts.
///
/// Assumes that more nodes never break an SLO that fewer keep. A pool with a layout gets that
/// of each count; other pools keep their slices.
public struct CapacityPlan: Sendable {
    public struct Need: Codable, Sendable, Hashable {
        /// Nodes that are lost at the worst moment.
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
        /// What the worst loss does to a cluster of the advised size.
        public var impact: LossImpact?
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
    /// The times at which a loss may be worst.
    private let momentsNs: [UInt64]

    public init(_ scenario: CapacityScenario, calibration: Calibration, seed: UInt64) {
        self.scenario = scenario
        self.calibration = calibration
        self.seed = seed
        momentsNs = Self.momentsNs(scenario)
    }

    /// The start of the outage in which most users arrive, and two moments shortly before the sell-out
    /// that most users come too late for. Without backups also the opening, when slices are full.
    private static func momentsNs(_ scenario: CapacityScenario) -> [UInt64] {
        var counts: [UInt64] = []
        // By the percentage that is sold.
        var sellOut: [Int64: (losers: Int64, interval: Int)] = [:]
        for (index, pool) in scenario.pools.enumerated() {
            // One seed for all, so that the moments do not depend on the run's.
            let progress = PoolProgress(pool, index: index, random: RandomSource(seed: 1))
            let losers = Int64(pool.users) - pool.packets
            var arrived: Int64 = 0
            for window in 0..<progress.plan.counts.count {
                let interval = Int(progress.plan.edgesNs[window] / LoadMap.intervalNs)
                while counts.count <= interval { counts.append(0) }
                counts[interval] += UInt64(progress.plan.counts[window])
                arrived += Int64(progress.plan.counts[window])
                for percent: Int64 in [90, 98]
                where arrived * 100 >= pool.packets * percent
                    && losers > sellOut[percent]?.losers ?? -1
                {
                    sellOut[percent] = (losers, interval)
                }
            }
        }
        let outage = max(1, Int(scenario.failoverNs(scenario.typicalLoss) / LoadMap.intervalNs))
        var before: [UInt64] = [0]
        for count in counts { before.append(before[before.count - 1] + count) }
        let hit = counts.indices.map { before[min($0 + outage, counts.count)] - before[$0] }
        var intervals: Set = [hit.indices.max { hit[$0] < hit[$1] } ?? 0]
        intervals.formUnion(sellOut.values.map(\.interval))
        if scenario.replicas == 1 || scenario.pools.contains(where: { $0.durability == .memory }) {
            intervals.insert(0)
        }
        return intervals.sorted().map { UInt64($0) * LoadMap.intervalNs }
    }

    private var mostNodes: Int { min(scenario.shards / scenario.cores, 10_000) }

    /// Searches for each number of losses, in rising order. Each search begins at the answer of the
    /// one before.
    public func needs(losses: [Int], progress: (String) -> Void = { _ in }) -> [Need] {
        var needs: [Need] = []
        for count in Set(losses).sorted() {
            if let last = needs.last, last.nodes == nil {
                let cause = "Every count already misses the SLO with fewer nodes lost."
                needs.append(Need(losses: count, causes: [cause]))
            } else {
                needs.append(
                    need(losses: count, atLeast: needs.last?.nodes ?? 1, progress: progress))
            }
            guard count > 0, scenario.hasSLO, let forLoad = needs[0].nodes else { continue }
            let advice = CapacityAdvice(forLoad: forLoad, losses: losses.max() ?? count)
            let nodes = min(advice.nodes, mostNodes)
            guard nodes > count else { continue }
            progress("\(Text.count(nodes, "node")), \(count) lost: looking for the worst moment")
            needs[needs.count - 1].impact = candidates(count).compactMap {
                LossImpact(run(nodes: nodes, $0))
            }.max { $0.harm < $1.harm }
        }
        return needs
    }

    /// Doubles the scenario's nodes until the SLO holds, and then bisects.
    ///
    /// - Parameter progress: receives a line for each run.
    /// - Complexity: logarithmic in the number of nodes.
    public func need(losses: Int, atLeast: Int = 1, progress: (String) -> Void = { _ in }) -> Need {
        var need = Need(losses: losses, assumption: losses > 0 ? assumption : nil)
        let fewest = max(
            losses + 1, scenario.zones.count * scenario.fewestInZone, scenario.replicas, atLeast)
        let most = mostNodes
        let limit =
            "\(Text.count(scenario.shards, "shard")) allow at most \(Text.count(most, "node"))."
        guard fewest <= most else {
            need.causes = ["The scenario's \(limit) Raise `shards`."]
            return need
        }
        guard scenario.hasSLO else { return Need(losses: losses, nodes: fewest) }
        guard scenario.replicas == 1 || losses < scenario.replicas else {
            need.causes = [CapacityDiagnosis.copiesCause]
            return need
        }

        var candidates = candidates(losses)
        func attempt(_ nodes: Int) -> CapacityDiagnosis {
            var run = self.run(nodes: nodes, candidates.first)
            for index in candidates.indices.dropFirst() where run.judgement.holds {
                run = self.run(nodes: nodes, candidates[index])
                // A loss that breaks this count probably breaks the next one too.
                if !run.judgement.holds { candidates.swapAt(0, index) }
            }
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

    /// The losses of so many nodes that may be the worst. A count must survive them all.
    private func candidates(_ nodes: Int) -> [CapacityScenario.Loss] {
        guard nodes > 0 else { return [] }
        return momentsNs.flatMap { atNs in
            [CapacityScenario.Loss.Target.busiest, .home].map { target in
                var loss = scenario.typicalLoss
                (loss.nodes, loss.atNs, loss.target) = (nodes, atNs, target)
                return loss
            }
        }
    }

    private var assumption: String {
        let loss = scenario.typicalLoss
        let moments = momentsNs.map { Text.duration(ns: $0) }.joined(separator: " or ")
        return
            "The busiest nodes, or the largest pool's home, are lost at \(moments). That is detected "
            + "after \(Text.duration(ns: scenario.failoverNs(loss))); clients retry after "
            + "\(Text.duration(ns: loss.retryAfterNs))."
    }

    private func run(nodes: Int, _ loss: CapacityScenario.Loss?) -> CapacityDiagnosis {
        var scenario = self.scenario
        scenario.nodes = nodes
        scenario.cpus = nil
        scenario.losses = loss.map { [$0] } ?? []
        return CapacityDiagnosis(scenario, scenario.run(seed: seed, calibration: calibration))
    }
}

extension CapacityPlan.Trial {
    /// Nil for an objective that only some runs have, such as `errors`.
    func judged(_ name: String) -> CapacityReport.Judged? { objectives.first { $0.name == name } }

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
    public var hasSLO: Bool {
        !objectives.isEmpty || mostUnserved != nil || mostDoorsNs != nil || !mostSettlingNs.isEmpty
    }

    /// Gives the planner's losses their times for detection and retries.
    fileprivate var typicalLoss: Loss { losses.first ?? Loss(nodes: 1, atNs: 0) }
}
