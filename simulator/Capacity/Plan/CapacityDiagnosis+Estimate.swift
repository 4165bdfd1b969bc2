extension CapacityScenario {
    /// Where a plan's search begins. An event loop serves about 21,000 viewers of a usual show.
    var guessedNodes: Int { audience.map { $0.viewers / 21_000 / cores } ?? nodes }
}

/// What one run says about the nodes that its scenario needs. It only steers the plan's search.
extension CapacityDiagnosis {
    /// At most four times the run's nodes, which is the step that shows whether more nodes help.
    var estimatedNodes: Int {
        let nodes = Double(scenario.nodes)
        let lost = Double(result.nodes.count(where: \.isLost))
        var estimate = loopsForLoad / Double(scenario.cores) + lost
        if lost > 0 {
            // A lost node's users are a smaller part of a larger cluster's.
            estimate = max(estimate, nodes * excess)
        } else if !judgement.holds, !isClusterSaturated {
            estimate = 2 * nodes
        } else if scenario.audience != nil, isClusterSaturated {
            // A backlog sheds chat long before it delays a tap, so the answer is near.
            estimate = nodes
        }
        return Int(min(estimate, 4 * nodes).rounded(.up))
    }

    /// The fewest event loops that do the run's work with no longer a backlog than the SLO allows.
    private var loopsForLoad: Double {
        let intervalSeconds = Double(LoadMap.intervalNs) / 1e9
        let userSeconds = result.cpu.loopsSeconds / Double(max(1, scenario.users))
        let work: [Double] =
            scenario.audience == nil
            ? result.arrivals.map { Double($0) * userSeconds }
            : result.load.map { $0.mean * Double(scenario.loops) * intervalSeconds }
        let waitSeconds = Double(scenario.objectives.last?.atMostNs ?? scenario.maxWaitNs) / 2e9
        var (low, high) = (0.0, (work.max() ?? 0) / intervalSeconds)
        for _ in 0..<16 {
            let loops = (low + high) / 2
            var backlog = 0.0
            let keepsUp = work.allSatisfy {
                backlog = max(0, backlog + $0 - loops * intervalSeconds)
                return backlog <= loops * waitSeconds
            }
            if keepsUp { high = loops } else { low = loops }
        }
        return high
    }

    /// The users who miss an objective, in multiples of those who may.
    private var excess: Double {
        judgement.objectives.map { objective -> Double in
            if let percentile = objective.percentile, percentile < 100 {
                return share(aboveMs: objective.limit) * 100 / (100 - percentile)
            }
            if objective.unit == "%", objective.limit > 0 {
                return objective.value / objective.limit
            }
            return objective.holds ? 0 : 2
        }.max() ?? 0
    }
}
