import EdgeCluster
import EdgeTypes
import Simulator

/// Finds the fewest nodes with which a scenario keeps its SLO, by running it with other counts.
///
/// Assumes that more nodes never break an SLO that fewer keep. A pool with a layout gets that
/// of each count; other pools keep their slices.
///
/// A show's runs are long, so its plan tries no count that could not change the advice.
public struct CapacityPlan: Sendable {
    public struct Need: Codable, Sendable, Hashable {
        /// Nodes that are lost at the worst moment.
        public var losses: Int
        /// The fewest nodes, including those that are lost; nil if no number is enough.
        public var nodes: Int?
        /// True if fewer nodes were not tried, and otherwise nil.
        public var isUpperBound: Bool?
        /// True if the largest count that failed did so because of the room, and otherwise nil.
        public var isLimitedByRoom: Bool?
        /// What a node sent for each of its connections in the run with `nodes`.
        public var bitsPerConnection: Double?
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
        /// The machines of that cluster.
        public var machines: MachineSizes?
        /// What that cluster needs besides its nodes.
        public var equipment: Equipment?
        /// Only in the need without losses, and only if the scenario has losses of its own.
        public var ownLosses: OwnLosses?
        /// True until the search has ended, and then nil.
        public var isUnfinished: Bool?
    }

    /// How a cluster of the advised size does under the scenario's own losses.
    public struct OwnLosses: Codable, Sendable, Hashable {
        public var nodes: Int
        public var holds: Bool
        public var verdict: String
        public var machines: MachineSizes
    }

    public struct Progress: Sendable {
        /// What the search has found, or does next.
        public let line: String
        /// An estimate.
        public let runsLeft: Int
        public let needs: [Need]
    }

    /// Runs scenarios with the plan's seed and calibration, and returns the results in their order.
    public typealias Runner = ([CapacityScenario]) -> [CapacityResult]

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

    let scenario: CapacityScenario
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

    /// The start of the outage in which most users arrive, and moments shortly before the sell-out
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
                for percent: Int64 in scenario.audience == nil ? [90, 98] : [90]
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

    var isOfShow: Bool { scenario.audience != nil }

    var mostNodes: Int {
        min(max(scenario.shards, isOfShow ? SliceLayout.mostSlices : 0) / scenario.cores, 10_000)
    }

    /// True if a show's phones exceed the scenario's own nodes, so that a run on those tells nothing.
    public var isOutgrown: Bool {
        guard isOfShow, scenario.maxConnections != nil, variant(nodes: scenario.nodes, []).hasSLO,
            let needed = scenario.nodesForConnections(losing: 0)
        else { return false }
        return needed > scenario.nodes && needed <= mostNodes
    }

    /// Searches for each number of losses, in rising order.
    ///
    /// - Parameter written: the result of the scenario as it is, if the caller has it.
    /// - Complexity: a few runs for each search, and at worst logarithmically many in the nodes.
    /// - Returns: with the needs, the run of the advised cluster with the fewest nodes lost.
    public func search(
        losses: [Int], written: CapacityResult? = nil, runner: Runner? = nil,
        progress: @escaping (Progress) -> Void = { _ in }
    ) -> (needs: [Need], advised: (CapacityScenario, CapacityResult)?) {
        var known = variant(nodes: scenario.nodes, scenario.losses)
        known.cpus = scenario.cpus
        let inTurn: Runner = { $0.map { $0.run(seed: seed, calibration: calibration) } }
        var search = PlanSearch(
            self, losses: losses, results: written.map { [known: $0] } ?? [:],
            runner: runner ?? inTurn, progress: progress)
        let needs = search.finish()
        guard let run = search.advised else { return (needs, nil) }
        var limited = run.scenario
        (limited.maxConnections, limited.bandwidth) = (scenario.maxConnections, scenario.bandwidth)
        return (needs, (limited, run.result))
    }

    public func need(losses: Int) -> Need { search(losses: [losses]).needs[0] }

    /// The moments and targets at which a loss may be worst.
    var candidates: [CapacityScenario.Loss] {
        momentsNs.flatMap { atNs in
            (isOfShow ? [.home] : [CapacityScenario.Loss.Target.busiest, .home]).map { target in
                var loss = scenario.typicalLoss
                (loss.atNs, loss.target) = (atNs, target)
                return loss
            }
        }
    }

    var assumption: String {
        let loss = scenario.typicalLoss
        let moments = momentsNs.map { Text.duration(ns: $0) }.joined(separator: " or ")
        return
            (isOfShow
            ? "The largest pool's home is" : "The busiest nodes, or the largest pool's home, are")
            + " lost at \(moments). That is detected "
            + "after \(Text.duration(ns: scenario.failoverNs(loss))); clients retry after "
            + "\(Text.duration(ns: loss.retryAfterNs))."
    }

    /// The advice finds the nodes for standing connections without a run, so only others are limited.
    func variant(nodes: Int, _ losses: [CapacityScenario.Loss]) -> CapacityScenario {
        var scenario = self.scenario.resized(nodes: nodes)
        (scenario.cpus, scenario.bandwidth) = (nil, nil)
        if !scenario.entrance.hasPassingConnections { scenario.maxConnections = nil }
        scenario.losses = losses
        return scenario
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
            || maxConnections != nil || bandwidth != nil
    }

    /// A show gets the shards that its loops need, since it may be planned before its cluster exists.
    func resized(nodes: Int) -> CapacityScenario {
        var resized = self
        resized.nodes = nodes
        if audience != nil, resized.loops > shards {
            resized.shards = max(shards, Topology.shards(peakCores: resized.loops))
        }
        return resized
    }

    /// Gives the planner's losses their times for detection and retries.
    fileprivate var typicalLoss: Loss { losses.first ?? Loss(nodes: 1, atNs: 0) }
}
