/// The one verdict of a plan: how many nodes to deploy.
public struct CapacityAdvice: Codable, Sendable, Hashable {
    /// The sum of the next three.
    public let nodes: Int
    public let forLoad: Int
    /// Two thirds of `forLoad`, rounded up: the model has overrated a real node by up to 64 %.
    public let reserve: Int
    public let forLosses: Int

    init(forLoad: Int, losses: Int) {
        (self.forLoad, reserve, forLosses) = (forLoad, (2 * forLoad + 2) / 3, losses)
        nodes = forLoad + reserve + losses
    }

    /// Nil if no number of nodes bears the load.
    init?(_ needs: [CapacityPlan.Need]) {
        guard let forLoad = needs.first(where: { $0.losses == 0 })?.nodes else { return nil }
        self.init(forLoad: forLoad, losses: needs.map(\.losses).max() ?? 0)
    }

    var sentence: String {
        "Deploy \(Text.count(nodes, "node")): \(forLoad) for the load, \(reserve) as a reserve"
            + (forLosses > 0 ? ", and \(forLosses) to take the load of lost nodes." : ".")
    }
}

extension CapacityReport {
    /// The first line of the report.
    var lead: String { advice?.sentence ?? verdict }

    /// What follows the advice: what users feel when nodes die, and how the scenario's own size does.
    var afterLead: [String] {
        guard let advice else { return [] }
        let impacts = needs.compactMap(\.impact)
        var lines = impacts.map(\.sentence)
        // The plan loses nodes from a smaller cluster only if the shards allow no larger one.
        if let most = impacts.first?.nodes, most < advice.nodes {
            lines.insert(
                "Raise `shards` first: they allow only \(Text.count(most, "node")).", at: 0)
        }
        return lines + ["The scenario as written has \(Text.count(nodes, "node")). \(verdict)"]
    }

    /// Stands for the count of a need that has none.
    func shortfall(of need: CapacityPlan.Need) -> String {
        advice != nil && need.losses > 0
            ? "More nodes do not hide the loss" : "No number is enough"
    }
}
