/// The one verdict of a plan: how many nodes to deploy, and why.
public struct CapacityAdvice: Codable, Sendable, Hashable {
    public enum Limit: String, Codable, Sendable {
        case cpu, connections, bandwidth, room, loss
    }

    /// The largest of the next four.
    public let nodes: Int
    /// The nodes that hold all connections after a loss; nil if no number does.
    public let forConnections: Int?
    /// The nodes that stay within the scenario's `bandwidth` after a loss; nil without one.
    public let forBandwidth: Int?
    /// Nodes that keep the SLO during a loss; nil if no number does.
    public let forSLODuringLoss: Int?
    /// The sum of the next three.
    public let forCPU: Int
    public let forLoad: Int
    /// Two thirds of `forLoad`, rounded up: the model has overrated a real node by up to 64 %.
    public let reserve: Int
    public let forLosses: Int
    /// True if the load may need fewer nodes than `forLoad`.
    public let isLoadUpperBound: Bool
    public let decidedBy: Limit
    /// Of each node, as are the next two.
    public let cores: Int
    public let connectionLimit: Int
    public let bandwidth: Int?
    /// Nil if the plan has no loss.
    public let equipment: Equipment?

    /// The most nodes for the load that, with their reserve, are no more than `nodes`.
    static func load(withReserve nodes: Int) -> Int { nodes * 3 / 5 }

    /// Nil if no number of nodes bears the load.
    init?(_ needs: [CapacityPlan.Need], _ scenario: CapacityScenario) {
        guard let load = needs.first(where: { $0.losses == 0 }), let forLoad = load.nodes
        else { return nil }
        let (reserve, anyLost) = ((2 * forLoad + 2) / 3, needs.map(\.losses).max() ?? 0)
        // A lost zone grows with the cluster.
        var sized = scenario
        sized.nodes = forLoad + reserve + anyLost
        while sized.nodes - sized.lostNodes < forLoad + reserve, sized.nodes < 10_000 {
            sized.nodes = forLoad + reserve + sized.lostNodes
        }
        (self.forLoad, self.reserve) = (forLoad, reserve)
        (forCPU, forLosses) = (sized.nodes, sized.nodes - forLoad - reserve)
        isLoadUpperBound = load.isUpperBound == true
        forConnections = scenario.nodesForConnections(losing: anyLost)
        forBandwidth = scenario.bandwidth.flatMap { bits in
            let phones = Double(bits) / max(1, load.bitsPerConnection ?? 1)
            return scenario.nodesForConnections(losing: anyLost, limit: max(1, Int(phones)))
        }
        let own = needs.compactMap(\.ownLosses).filter(\.holds).map(\.nodes)
        forSLODuringLoss = (own + needs.filter { $0.losses > 0 }.compactMap(\.nodes)).max()
        // Of equal counts, the first decides.
        let counts: [(limit: Limit, nodes: Int?)] = [
            (load.isLimitedByRoom == true ? .room : .cpu, isLoadUpperBound ? nil : forCPU),
            (.connections, forConnections), (.bandwidth, forBandwidth), (.cpu, forCPU),
            (.loss, forSLODuringLoss),
        ]
        let most = counts.compactMap(\.nodes).max() ?? sized.nodes
        (nodes, decidedBy) = (most, counts.first { $0.nodes == most }?.limit ?? .cpu)
        (cores, bandwidth) = (scenario.cores, scenario.bandwidth)
        connectionLimit = scenario.connectionLimit
        equipment = needs.compactMap(\.equipment).first
    }

    var sentence: String {
        let reason =
            switch decidedBy {
            case .cpu: "CPU decides"
            case .connections: "connections decide"
            case .bandwidth: "bandwidth decides"
            case .room: "the room's home decides, so several rooms would need fewer"
            case .loss: "the SLO during a loss decides"
            }
        let deploy =
            "Deploy \(Text.count(nodes, "node")) of \(Text.count(cores, "core")): \(reason)."
        guard forConnections == nil else { return deploy }
        return deploy + " Raise `max-connections` first: every number of nodes exceeds it."
    }

    /// What each limit asks for, and then the equipment.
    var lines: [CapacityReport.Entry] {
        let afterLoss = forLosses > 0 ? ", also after a loss" : ""
        var lines: [CapacityReport.Entry] = []
        func add(_ name: String, _ nodes: Int?, _ reason: String, bound: String = "") {
            guard let nodes else { return }
            lines.append(.init(name: name, value: bound + Text.count(nodes, "node") + reason))
        }
        add(
            "CPU", forCPU,
            ": \(forLoad) for the load, \(reserve) as a reserve"
                + (forLosses > 0 ? ", and \(forLosses) to take the load of lost nodes" : ""),
            bound: isLoadUpperBound ? "at most " : "")
        add(
            "connections", forConnections,
            ", so that none has over \(Text.grouped(Int64(connectionLimit)))" + afterLoss)
        add(
            "bandwidth", forBandwidth,
            ", so that none sends over \(Text.metric(bandwidth ?? 0, "bit/s"))" + afterLoss)
        if decidedBy == .loss { add("a loss", nodes, ": fewer miss the SLO during it") }
        return lines + (equipment?.lines ?? [])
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

    /// Marks the report of a plan's run as standing in for a scenario that its phones have outgrown.
    public mutating func standIn(for scenario: CapacityScenario) {
        (outgrownNodes, holds) = (scenario.nodes, false)
        verdict =
            "The scenario's \(Text.count(scenario.nodes, "node")) cannot hold its "
            + "\(Text.count(scenario.audience?.viewers ?? 0, "phone")), so the figures below are "
            + "those of \(Text.count(nodes, "node"))."
    }

    /// The first line of the report.
    var lead: String {
        guard advice == nil, let load = needs.first, load.isLimitedByRoom == true,
            load.nodes == nil, load.isUnfinished == nil
        else { return (advice?.sentence ?? verdict) + phonesCaveat }
        return
            "No number of nodes is enough: the room's home decides. Split the audience into several rooms."
    }

    /// What follows the advice: what users feel when nodes die, and how the scenario's own size does.
    var afterLead: [String] {
        guard let advice else { return lead.hasPrefix(verdict) ? [] : [verdict] }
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
        let written = "The scenario as written has \(Text.count(nodes, "node")). "
        return lines + [outgrownNodes == nil ? written + verdict : verdict]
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
