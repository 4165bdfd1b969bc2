extension FaultPlan {
    /// The faults of one node that the cluster must outlast without an operator.
    static let lastingKinds: [FaultKind] = [
        .crash, .pause, .busCut, .busSmallOnly, .busOneWay, .arbiterCut, .diskFull, .diskStuck,
        .memoryFull,
    ]

    /// Names the lasting fault in draws: no kind of faults has this number.
    static let lastingID: UInt64 = 1 << 46

    /// One fault that begins in the first second of the faults' time.
    ///
    /// - Parameter kind: nil to draw it.
    static func lasting(_ scenario: Scenario, _ random: RandomSource, kind: FaultKind? = nil)
        -> [Fault]
    {
        guard let lengthNs = scenario.lastingFaultNs else { return [] }
        let kind =
            kind ?? lastingKinds[Int(random.below(UInt64(lastingKinds.count), .plan, lastingID))]
        let node = Int(random.below(UInt64(scenario.nodes), .faultTargets, lastingID))
        let startNs = scenario.faultsStartNs + random.below(1_000_000_000, .faultTimes, lastingID)
        var fault = Fault(
            kind: kind, startNs: startNs, endNs: min(startNs + lengthNs, scenario.faultsEndNs),
            node: node, magnitude: 1, id: lastingID)
        if kind == .busOneWay { fault.magnitude = Double((node + 1) % scenario.nodes) }
        // A sync then takes about half a minute.
        if kind == .diskStuck { fault.magnitude = 100_000 }
        return fault.startNs < fault.endNs ? [fault] : []
    }
}
