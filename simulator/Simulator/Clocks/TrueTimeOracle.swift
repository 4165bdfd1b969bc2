import EdgeTypes

/// One wrong clock among correct witnesses decides nothing, and no wrong clock affects what is decided
/// after its correction.
///
/// The other oracles judge each decision by the time of its entry. This one compares that time with
/// the true time. A node that cannot know better may spoil the time until the cluster has healed.
final class TrueTimeOracle: Oracle {
    let name = "true time"

    /// Includes what a drifting clock gains between two reports of a witness.
    private static let toleranceMs = TimeVerdict.toleranceMs + 500
    /// A node without witnesses follows a step forwards at once if it ends at most this far past the
    /// latest time that the process has had or has found at its start.
    private static let followedStepMs: Int64 = 60_000
    /// A step this close to that limit may be followed or not.
    private static let marginMs: Int64 = 1_000
    /// The time for a broken link to come back, and for witnesses to report on it.
    private static let askingNs: UInt64 = 4_000_000_000
    /// How long after the faults an operator acts, and by when the time must be right again.
    private static let operatorNs: UInt64 = 2_000_000_000
    private static let healingNs: UInt64 = 5_000_000_000
    private static let watchNs: UInt64 = 50_000_000

    private struct Node {
        /// Until then it may lack the reports of two witnesses.
        var aloneUntilNs: UInt64 = 0
        /// Until then it may not have noticed that its machine was suspended.
        var behindUntilNs: UInt64 = 0
        var hasStartedWrong = false
        /// The latest time that the process has had or has found, less its monotonic clock then.
        var latestBaseMs: Int64 = 0
    }

    private var nodes: [Node]
    /// Nil while a wrong time that was excused may be in some shard.
    private var rightSinceNs: UInt64? = 0
    /// True if only `clock accept` can repair the time.
    private var needsOperator = false
    /// Since when there has been no fault, restart or failover.
    private var calmSinceNs: UInt64 = 0
    private var changes = 0
    /// Nil unless the cluster is calm, and has been for long enough to serve by the true time.
    private(set) var healedSinceNs: UInt64?
    /// From the time that was furthest behind to the one furthest ahead, of those that were excused.
    private var excusedErrorsMs: ClosedRange<Int64> = 0...0

    init(nodes: Int) { self.nodes = Array(repeating: Node(), count: nodes) }

    /// True if no wrong time has been excused since then.
    func isTimeRight(since ns: UInt64) -> Bool { rightSinceNs.map { $0 <= ns } ?? false }

    /// The most that excused times can have taken off the length of anything.
    var excusedSpanMs: Int64 { excusedErrorsMs.upperBound - excusedErrorsMs.lowerBound }

    func wrote(_ world: World, _ node: Int, _ header: EntryHeader, _ entry: Entry) {
        let errorMs = header.timeMs - World.trueMs(world.nowNs)
        guard rightSinceNs != nil, abs(errorMs) > Self.toleranceMs else { return }
        world.fail(
            name,
            "node \(node), shard \(header.shard), sequence \(header.sequence) is \(abs(errorMs)) ms "
                + "\(errorMs > 0 ? "ahead" : "behind"), "
                + (rightSinceNs == 0 ? "without an excuse" : "after the correction")
                + "; the machine's clock is off by \(world.nodes[node].clockErrorMs) ms")
    }

    // MARK: Excuses

    func restarted(_ world: World, _ node: SimulatedNode) {
        nodes[node.index].hasStartedWrong = node.clockErrorMs != 0
    }

    /// A process starts its clock, and has found this time on its disk.
    func starts(_ node: SimulatedNode, lastKnownMs: UnixMs) {
        nodes[node.index].latestBaseMs = lastKnownMs - Self.monotonicMs(node)
    }

    private static func monotonicMs(_ node: SimulatedNode) -> Int64 {
        Int64(node.now.monotonicNs / 1_000_000)
    }

    /// How far the latest time that a process knows is from the true time.
    private func latestErrorMs(_ world: World, _ node: SimulatedNode) -> Int64 {
        nodes[node.index].latestBaseMs + Self.monotonicMs(node) - World.trueMs(world.nowNs)
    }

    /// True if a node that never has a witness has started so far behind that the correction of its
    /// clock looks like a wrong step. It would follow that step only after ten minutes.
    private func distrustsCorrection(_ world: World, _ node: SimulatedNode) -> Bool {
        world.nodes.count == 1 && world.scenario.clocks?.isStoreWitness != true
            && node.now.wallMs < World.trueMs(world.nowNs) - Self.toleranceMs
            && latestErrorMs(world, node) < Self.marginMs - Self.followedStepMs
    }

    /// An operator tells a node that its clock is right.
    func accepts(_ world: World, _ node: SimulatedNode) {
        guard abs(node.clockErrorMs) > TimeVerdict.toleranceMs else { return }
        needsOperator = true
        spoil(world, node, "an operator has accepted its wrong clock")
    }

    /// A node is about to decide something by its time.
    func decides(_ world: World, _ node: SimulatedNode) {
        let errorMs = node.now.wallMs - World.trueMs(world.nowNs)
        let followedMs = max(0, latestErrorMs(world, node)) + Self.followedStepMs + Self.marginMs
        nodes[node.index].latestBaseMs = max(
            nodes[node.index].latestBaseMs, node.now.wallMs - Self.monotonicMs(node))
        guard abs(errorMs) > TimeVerdict.toleranceMs else { return }
        let state = nodes[node.index]
        if errorMs < 0, world.nowNs < state.behindUntilNs {
            return spoil(world, node, "its machine was suspended")
        }
        guard world.nowNs < state.aloneUntilNs || !hasWitnesses(world, node),
            state.hasStartedWrong || errorMs < followedMs
        else { return }
        spoil(world, node, "it lacks witnesses")
    }

    private func spoil(_ world: World, _ node: SimulatedNode, _ why: String) {
        if rightSinceNs != nil { world.note("node \(node.index) may spoil the time: \(why)") }
        rightSinceNs = nil
        let errorMs = node.now.wallMs - World.trueMs(world.nowNs)
        excusedErrorsMs =
            min(excusedErrorsMs.lowerBound, errorMs)...max(excusedErrorsMs.upperBound, errorMs)
    }

    /// True if two other clocks can outvote the node's.
    private func hasWitnesses(_ world: World, _ node: SimulatedNode) -> Bool {
        let peers = world.nodes.count { peer in
            peer !== node && peer.isRunning && !peer.isHalted
                && world.bus.passes(node.index, peer.index)
                && !world.bus.isDoomed(node.index, peer.index)
        }
        return peers + (node.hasStoreAsWitness ? 1 : 0) >= 2
    }

    // MARK: Healing

    /// Looks at the cluster, and again until the run ends.
    func watch(_ world: World) {
        let nowNs = world.nowNs
        world.schedule(
            nowNs + Self.watchNs, .clocks { [unowned self, unowned world] in watch(world) })
        for node in world.nodes {
            if !hasWitnesses(world, node) { nodes[node.index].aloneUntilNs = nowNs + Self.askingNs }
            if node.machineClock.isSuspended {
                nodes[node.index].behindUntilNs = nowNs + Self.askingNs
            }
            if node.clockErrorMs == 0, rightSinceNs != nil, healedSinceNs != nil {
                nodes[node.index].hasStartedWrong = false
            }
        }
        let count = world.nodes.reduce(world.domains?.takeovers ?? 0) { $0 + $1.boot }
        if count != changes || !isCalm(world) {
            (changes, calmSinceNs, healedSinceNs) = (count, nowNs, nil)
        }
        if nowNs >= calmSinceNs + Self.operatorNs,
            needsOperator || world.nodes.contains(where: { distrustsCorrection(world, $0) })
        {
            needsOperator = false
            for node in world.nodes { node.acceptClock() }
        }
        guard healedSinceNs == nil, nowNs >= calmSinceNs + Self.healingNs else { return }
        world.note("the time must be right from now on")
        healedSinceNs = nowNs
        rightSinceNs = rightSinceNs ?? nowNs
    }

    private func isCalm(_ world: World) -> Bool {
        !world.active.contains(true)
            && world.nodes.allSatisfy { node in
                node.isRunning && node.acceptsConnections && !node.isLeaving
                    && (0..<node.index).allSatisfy {
                        world.bus.isUp($0, node.index) && !world.bus.isDoomed($0, node.index)
                    }
            }
    }
}
