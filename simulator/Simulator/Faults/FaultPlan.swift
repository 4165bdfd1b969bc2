/// All that goes wrong in one run: drawn from a seed, or read from a bundle.
public struct FaultPlan: Sendable, Hashable, Codable {
    public var faults: [Fault]

    public init(_ faults: [Fault]) { self.faults = faults }

    /// Most faults of one plan.
    static let most = 256

    /// Swarm testing (Groce et al., "Swarm Testing", 2012): each seed leaves out a random half or
    /// so of the kinds, and draws its own rates for the others.
    public static func draw(_ scenario: Scenario, _ random: RandomSource) -> FaultPlan {
        var faults: [Fault] = []
        let window = scenario.faultsStartNs..<scenario.faultsEndNs
        let inclusion = 0.15 + 0.7 * RandomSource.unit(random.word(.plan, 0))
        for kind in FaultKind.allCases where scenario.allows(kind) {
            let entity = kind.number
            // What a single node cannot survive ends most of what a run could find.
            let share = kind.isFatalAlone ? inclusion / 8 : inclusion
            guard kind.isInEverySeed || random.happens(share, .plan, entity) else { continue }
            let times = 1 + random.below(scenario.mostFaultsPerKind, .plan, entity, 1)
            for time in 0..<times {
                faults.append(one(kind, entity << 16 | time, window, scenario, random))
            }
        }
        faults += zoneLoss(window, scenario, random)
        if faults.count > most {
            // Which are too many is drawn: it does not depend on the place of a kind in the list.
            faults.sort { (random.word(.plan, $0.id), $0.id) < (random.word(.plan, $1.id), $1.id) }
            faults.removeLast(faults.count - most)
        }
        faults += rollingUpgrade(window, scenario)
        faults += outage(window, scenario, random)
        faults += storeOutage(scenario, random)
        faults += switchovers(scenario, random)
        faults += regionCut(window, scenario)
        faults += halfFailures(window, scenario, random)
        faults += lasting(scenario, random)
        faults += slowNode(scenario, random)
        faults.sort { ($0.startNs, $0.id) < ($1.startNs, $1.id) }
        return FaultPlan(faults)
    }

    /// Of a cluster whose zones are known: now and then one of them is without power.
    private static func zoneLoss(
        _ window: Range<UInt64>, _ scenario: Scenario, _ random: RandomSource
    ) -> [Fault] {
        guard let topology = scenario.topology, scenario.allows(.powerLoss),
            random.happens(0.5, .plan, Self.zone)
        else { return [] }
        let first = one(.powerLoss, Self.zone << 16, window, scenario, random)
        return topology.zone(of: first.node).map { node in
            var fault = first
            fault.node = node
            fault.id += UInt64(node)
            return fault
        }
    }

    /// In a run with domains or extras, the upgrade must end while their clients are busy. So an
    /// operator restarts the nodes in turn, during the first half of the faults.
    private static func rollingUpgrade(_ window: Range<UInt64>, _ scenario: Scenario) -> [Fault] {
        guard scenario.isUpgraded, scenario.domains != nil || scenario.extras != nil else {
            return []
        }
        let turnNs = (window.upperBound - window.lowerBound) / 2 / UInt64(scenario.nodes)
        return (0..<scenario.nodes).map { node in
            let startNs = window.lowerBound + turnNs * UInt64(node) + turnNs / 2
            return Fault(
                kind: scenario.replicas > 1 ? .leave : .drain, startNs: startNs,
                endNs: startNs + turnNs / 4, node: node, magnitude: 1,
                id: (Self.upgrade << 16) + UInt64(node))
        }
    }

    /// One half-failure of each kind, each near the start of its half of the window.
    private static func halfFailures(
        _ window: Range<UInt64>, _ scenario: Scenario, _ random: RandomSource
    ) -> [Fault] {
        guard let lengthNs = scenario.halfFailureNs else { return [] }
        var kinds: [FaultKind] = [.busSmallOnly, .busOneWay]
        if random.happens(0.5, .plan, FaultKind.busOneWay.number) { kinds.reverse() }
        let halfNs = (window.upperBound - window.lowerBound) / 2
        let nodes = UInt64(scenario.nodes)
        return kinds.enumerated().map { (turn: Int, kind: FaultKind) -> Fault in
            let id = kind.number << 16
            let delayNs = random.below(1_000_000_000, .faultTimes, id)
            let startNs = window.lowerBound + halfNs * UInt64(turn) + delayNs
            let node = random.below(nodes, .faultTargets, id)
            let source = (node + 1 + random.below(nodes - 1, .faultTargets, id, 1)) % nodes
            return Fault(
                kind: kind, startNs: startNs, endNs: min(startNs + lengthNs, window.upperBound),
                node: Int(node), magnitude: kind == .busOneWay ? Double(source) : 1, id: id)
        }
    }

    /// Names the restarts of an upgrade in draws: no kind of faults has this number.
    private static let upgrade: UInt64 = 1 << 26

    /// Names a zone's losses in draws: no kind of faults has this number.
    private static let zone: UInt64 = 1 << 25

    private static func one(
        _ kind: FaultKind, _ id: UInt64, _ window: Range<UInt64>, _ scenario: Scenario,
        _ random: RandomSource
    ) -> Fault {
        let length = window.upperBound - window.lowerBound
        // Many while pools are made and opened: what comes later finds everything in its place.
        let isEarly = random.happens(0.25, .faultTimes, id, 3)
        let latest = isEarly ? max(1, length / 16) : length
        let start = window.lowerBound + random.below(latest, .faultTimes, id)
        // Short ones are frequent, and some take a good part of the run.
        let unit = RandomSource.unit(random.word(.faultTimes, id, 1))
        let longest = Double(length) / 2
        // A dump is mostly old enough for the topology to have changed since.
        let drawn = kind == .databaseRestored ? 2 * longest * unit : longest * unit * unit * unit
        let duration = UInt64(2_000_000 + drawn)
        let end = min(start + duration, window.upperBound)
        // All wrong clocks of a run are one machine's.
        let target = kind.isWrongClock ? FaultKind.wrongClock.number : id
        let node = Int(random.below(UInt64(scenario.nodes), .faultTargets, target))
        let draw = RandomSource.unit(random.word(.faultTargets, id, 1))
        return Fault(
            kind: kind, startNs: start, endNs: end, node: node,
            magnitude: magnitude(kind, draw), id: id)
    }

    private static func magnitude(_ kind: FaultKind, _ unit: Double) -> Double {
        switch kind {
        case .slowCPU, .slowLink, .diskStall, .busSlow: 2 + 98 * unit * unit
        case .storeSlow, .redisSlow: 10 + 990 * unit
        case .arbiterSlow: 50 + 1_500 * unit * unit
        case .diskStuck: 1_000 + 9_000 * unit
        case .clockForward, .clockBack: 1 + 5_000 * unit * unit
        case .clockDrift: -500 + 1_000 * unit
        case .wrongClock, .wrongClockAccepted, .wrongClockAtStart: WrongClocks.stepSeconds(unit)
        case .wallClockDrift: -900_000 + 1_800_000 * unit
        case .requestLoss, .replyLoss, .duplication: 0.02 + 0.4 * unit * unit
        case .reordering: 5 + 200 * unit
        case .bandwidth: 2_000 + 200_000 * unit * unit
        case .retryStorm: 0.1 + 0.9 * unit
        case .wrongDisk, .wrongDiskOfLastMember, .wrongDiskAfterBlackout:
            unit < 0.5 ? 0 : 50 + 8_000 * (unit - 0.5)
        case .journalCut: 0.3 * unit * unit
        default: 1
        }
    }
}
