/// The one verdict of a plan: how many nodes to deploy.
public struct CapacityAdvice: Codable, Sendable, Hashable {
    /// The largest of the next three.
    public let nodes: Int
    /// The nodes that hold all connections after a loss; nil if no number does.
    public let forConnections: Int?
    /// Nodes that keep the SLO during a loss; nil if no number does.
    public let forSLODuringLoss: Int?
    /// The sum of the next three.
    public let forCPU: Int
    public let forLoad: Int
    /// Two thirds of `forLoad`, rounded up: the model has overrated a real node by up to 64 %.
    public let reserve: Int
    public let forLosses: Int

    /// Nil if no number of nodes bears the load.
    init?(_ needs: [CapacityPlan.Need], _ scenario: CapacityScenario) {
        guard let forLoad = needs.first(where: { $0.losses == 0 })?.nodes else { return nil }
        (self.forLoad, reserve) = (forLoad, (2 * forLoad + 2) / 3)
        let anyLost = needs.map(\.losses).max() ?? 0
        // A lost zone grows with the cluster.
        var sized = scenario
        sized.nodes = forLoad + reserve + anyLost
        while sized.nodes - sized.lostNodes < forLoad + reserve, sized.nodes < 10_000 {
            sized.nodes = forLoad + reserve + sized.lostNodes
        }
        (forCPU, forLosses) = (sized.nodes, sized.nodes - forLoad - reserve)
        forConnections = scenario.nodesForConnections(losing: anyLost)
        let own = needs.compactMap(\.ownLosses).filter(\.holds).map(\.nodes)
        forSLODuringLoss = (own + needs.filter { $0.losses > 0 }.compactMap(\.nodes)).max()
        nodes = max(forCPU, forConnections ?? 0, forSLODuringLoss ?? 0)
    }

    var sentence: String {
        let deploy = "Deploy \(Text.count(nodes, "node")): "
        let parts =
            "\(forLoad) for the load, \(reserve) as a reserve"
            + (forLosses > 0 ? ", and \(forLosses) to take the load of lost nodes." : ".")
        guard let forConnections else {
            return deploy + parts
                + " Raise `max-connections` first: every number of nodes exceeds it."
        }
        if nodes == forCPU { return deploy + parts }
        let reason =
            nodes == forConnections
            ? "fewer exceed `max-connections`\(forLosses > 0 ? " after a loss" : ""). "
            : "fewer miss the SLO during a loss. Connections need \(forConnections). "
        return deploy + reason + "CPU needs \(forCPU): " + parts
    }
}

extension CapacityReport {
    /// An interrupted plan gives no advice, because a search that it lacks may need more nodes.
    public mutating func add(
        plan: [CapacityPlan.Need], of scenario: CapacityScenario, isInterrupted: Bool = false
    ) {
        self.plan = plan
        let found = scenario.hasSLO ? CapacityAdvice(plan, scenario) : nil
        guard isInterrupted else { return advice = found }
        self.isInterrupted = true
        let bound = found.map { " It would advise at least \(Text.count($0.nodes, "node"))." }
        warnings.insert("The plan was interrupted." + (bound ?? ""), at: 0)
    }

    /// The first line of the report.
    var lead: String { advice?.sentence ?? verdict }

    /// What follows the advice: what users feel when nodes die, and how the scenario's own size does.
    var afterLead: [String] {
        guard let advice else { return [] }
        let impacts = needs.compactMap(\.impact)
        var lines = impacts.map(\.sentence)
        if let own = needs.first?.ownLosses {
            lines.insert(
                "The scenario's own losses were tried on \(Text.count(own.nodes, "node")). \(own.verdict)"
                    + (own.holds ? "" : " More nodes did not hide them."), at: 0)
        }
        // The plan loses nodes from a smaller cluster only if the shards allow no larger one.
        if let most = impacts.first?.nodes, most < advice.nodes {
            lines.insert(
                "Raise `shards` first: they allow only \(Text.count(most, "node")).", at: 0)
        }
        return lines + ["The scenario as written has \(Text.count(nodes, "node")). \(verdict)"]
    }

    /// Stands for the count of a need that has none.
    func shortfall(of need: CapacityPlan.Need) -> String {
        if need.isUnfinished == true {
            let bounds = [
                need.trials.last { !$0.holds }.map { "; fails with \($0.nodes)" },
                need.trials.first(where: \.holds).map { "; has held with \($0.nodes)" },
            ]
            return "Not found yet" + bounds.compactMap { $0 }.joined()
        }
        return needs.first?.nodes != nil && need.losses > 0
            ? "More nodes do not hide the loss" : "No number is enough"
    }
}
