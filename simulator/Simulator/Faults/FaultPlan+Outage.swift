extension FaultPlan {
    /// Names an outage in draws: no kind of faults has this number.
    private static let outageID: UInt64 = 1 << 28

    /// The arbiter goes down, and then a node fails. Neither returns before the outage ends, so
    /// the shards of which that node is a member cannot commit.
    static func outage(
        _ window: Range<UInt64>, _ scenario: Scenario, _ random: RandomSource
    ) -> [Fault] {
        guard let lengthNs = scenario.outageNs else { return [] }
        let id = outageID << 16
        let downNs = window.lowerBound + random.below(1_000_000_000, .faultTimes, id)
        let failsNs = downNs + random.below(1_000_000_000, .faultTimes, id, 1)
        let node = Int(random.below(UInt64(scenario.nodes), .faultTargets, id))
        let kind: FaultKind = random.happens(0.5, .plan, outageID) ? .crash : .powerLoss
        let endNs = failsNs + lengthNs
        return [
            Fault(
                kind: .arbiterDown, startNs: downNs, endNs: endNs, node: node, magnitude: 1, id: id),
            Fault(kind: kind, startNs: failsNs, endNs: endNs, node: node, magnitude: 1, id: id + 1),
        ]
    }
}
