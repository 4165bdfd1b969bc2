extension FaultPlan {
    /// Names a store's outage in draws: no kind of faults has this number.
    private static let storeOutageID: UInt64 = 1 << 37

    /// The store goes down, and meanwhile the nodes are restarted in good order, one in each turn.
    /// Some stay away for so long that temporary copies are begun.
    static func storeOutage(_ scenario: Scenario, _ random: RandomSource) -> [Fault] {
        let turns = scenario.storeOutageTurns
        guard let first = turns.first, let last = turns.last else { return [] }
        let id = storeOutageID << 16
        let down = Fault(
            kind: .storeDown, startNs: first.lowerBound, endNs: last.upperBound, node: 0,
            magnitude: 1, id: id)
        return [down]
            + turns.enumerated().map { (node: Int, turn: Range<UInt64>) -> Fault in
                let id = id + 1 + UInt64(node)
                let startNs = turn.lowerBound + random.below(1_000_000_000, .faultTimes, id)
                let awayNs = 2_000_000_000 + random.below(6_000_000_000, .faultTimes, id, 1)
                return Fault(
                    kind: .leave, startNs: startNs, endNs: startNs + awayNs, node: node,
                    magnitude: 1, id: id)
            }
    }
}

extension Scenario {
    /// The shortest turn of a store's outage: a node is back after 9 s at the latest.
    public static let storeOutageTurnNs: UInt64 = 12_000_000_000

    /// By node: when it is restarted during the store's outage. Empty without such an outage.
    var storeOutageTurns: [Range<UInt64>] {
        guard let storeOutageNs else { return [] }
        let turnNs = storeOutageNs / UInt64(nodes)
        return (0..<UInt64(nodes)).map { node in
            let startNs = faultsStartNs + node * turnNs
            return startNs..<(startNs + turnNs)
        }
    }
}
