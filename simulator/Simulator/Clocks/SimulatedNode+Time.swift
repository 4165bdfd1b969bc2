import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeTypes

/// Connects the server's `NodeClock` to a simulated machine, its witnesses and its cores.
///
/// Only a scenario with wrong clocks spends events on it. In the others, witnesses reply at once.
extension SimulatedNode {
    /// The machine's wall clock minus the true time, apart from the drift of its oscillator.
    var clockErrorMs: Int64 { machineClock.errorMs(at: world.nowNs) }

    var hasStoreAsWitness: Bool {
        world.scenario.clocks?.isStoreWitness == true && !store.faults.isDown
    }

    /// Nil for a release that has no `NodeClock`.
    var verdict: TimeVerdict? {
        nodeClock.map { world.clockDefect?.distort($0.verdict) ?? $0.verdict }
    }

    private var raw: Instant { machineClock.read(world.nowNs) }

    // MARK: Inputs

    /// Starts the time of a process that has recovered its shards, and asks before it leads.
    func startClock() {
        var newestLogMs: UnixMs = 0
        for core in cores {
            for shard in core.node.shardIDs {
                newestLogMs = max(newestLogMs, core.node.standing(of: shard).timeMs)
            }
        }
        world.trueTime?.starts(self, lastKnownMs: max(notes.clock?.lastMs ?? 0, newestLogMs))
        let peerCount = world.scenario.isCluster ? world.nodes.count - 1 : 0
        nodeClock = NodeClock(
            raw: raw, newestLogMs: newestLogMs, memory: notes.clock,
            expectedWitnesses: peerCount + (world.scenario.clocks?.isStoreWitness == true ? 1 : 0))
        if world.clockDefect != .leadsAtOnce {
            let sentNs = raw.monotonicNs
            for peer in peers { record("\(peer.index)", peer.raw.wallMs, sentNs: sentNs) }
            askStoreForTime()
        }
        nodeClock?.expect(witnesses: 0)
        publishTime()
    }

    /// Reads the machine's clocks, as the server does several times a second.
    func observeClock() {
        let raw = raw
        if isRunning { nodeClock?.observe(raw) }
        if isRunning || nodeClock == nil { publishTime() }
    }

    func askWitnesses() {
        guard isRunning, !isHalted, nodeClock != nil else { return }
        for peer in peers where isLinked(to: peer) { ask(peer) }
        askStoreForTime()
        publishTime()
    }

    /// An operator says that the machine's wall clock is right.
    func acceptClock() {
        guard isRunning, nodeClock != nil else { return }
        world.note("node \(index): an operator accepts its clock")
        world.trueTime?.accepts(world, self)
        let raw = raw
        nodeClock?.accept(raw)
        publishTime()
    }

    // MARK: Witnesses

    /// The nodes that could tell this one their wall clocks.
    private var peers: [SimulatedNode] {
        guard world.scenario.isCluster else { return [] }
        return world.nodes.filter { peer in
            peer !== self && peer.isRunning && peer.nodeClock != nil
                && world.bus.passes(index, peer.index)
        }
    }

    private func isLinked(to peer: SimulatedNode) -> Bool {
        world.bus.isUp(index, peer.index) && !world.bus.isDoomed(index, peer.index)
            && world.bus.passes(index, peer.index)
    }

    private func ask(_ peer: SimulatedNode) {
        let (name, sentNs, askingBoot) = ("\(peer.index)", raw.monotonicNs, boot)
        guard world.scenario.clocks != nil else {
            return record(name, peer.raw.wallMs, sentNs: sentNs)
        }
        deliver(to: peer) { [unowned self, unowned peer] in
            guard boot == askingBoot else { return }
            let wallMs = peer.raw.wallMs
            peer.deliver(to: self) { [unowned self] in
                record(name, wallMs, sentNs: sentNs)
                publishTime()
            }
        }
    }

    /// Runs `action` after a message's delay, unless the link breaks or the peer stands still.
    private func deliver(to peer: SimulatedNode, _ action: @escaping () -> Void) {
        let generation = world.bus.generation(index, peer.index)
        let arrivalNs = world.bus.arrivalNs(index, 0, peer.index, nowNs: world.nowNs)
        world.schedule(
            arrivalNs,
            .clocks { [unowned self, unowned peer] in
                guard world.bus.generation(index, peer.index) == generation, isLinked(to: peer),
                    peer.isRunning
                else { return }
                action()
            })
    }

    private func askStoreForTime() {
        guard hasStoreAsWitness else { return }
        record(ClockSample.store, World.trueMs(world.nowNs), sentNs: raw.monotonicNs)
    }

    private func record(_ witness: String, _ wallMs: UnixMs, sentNs: UInt64) {
        let raw = raw
        let sample = ClockSample(
            witness: witness, wallMs: wallMs, sentNs: sentNs, receivedNs: raw.monotonicNs)
        nodeClock?.record(sample, raw: raw)
    }

    // MARK: Outputs

    /// Sets the node's time to what its `NodeClock` has decided, and persists that clock's memory.
    private func publishTime() {
        let raw = raw
        var stepMs = raw.wallMs - now.wallMs
        if let kept = nodeClock, kept.source != .wallClock, world.clockDefect != .followsWallClock {
            stepMs = kept.timeMs(atNs: raw.monotonicNs) - now.wallMs
            // The two round their milliseconds differently.
            if abs(stepMs) <= 1 { stepMs = 0 }
        }
        if stepMs != 0 { clock.step(stepMs, at: world.nowNs) }
        if let memory = nodeClock?.takeMemory() { notes.clock = memory }
        for event in nodeClock?.takeEvents() ?? [] { world.note("clock of \(index): \(event)") }
        guard isRunning, let verdict else { return }
        let hasJumped = abs(stepMs) > TimeVerdict.toleranceMs
        for core in cores.indices
        where hasJumped || (world.scenario.clocks != nil && cores[core].time != verdict) {
            cores[core].batch.time = verdict
            scheduleTick(core)
        }
    }

    /// Gives a core the verdict that belongs to the time of its next step.
    func prepareTime(_ shell: SimulatedCore) {
        world.trueTime?.decides(world, self)
        guard shell.time != verdict || shell.batch.time != nil else { return }
        shell.time = verdict
        shell.batch.time = verdict
    }
}

extension World {
    private static let clockTickNs: UInt64 = 100_000_000

    /// Runs the nodes' clocks if that is due. It rides on other events, and so changes no seed.
    func tickClocks() {
        guard nowNs >= clockTicks * Self.clockTickNs else { return }
        let intervalNs = UInt64(NodeClock.queryIntervalMs) * 1_000_000
        let asks = nowNs / intervalNs != (max(clockTicks, 1) - 1) * Self.clockTickNs / intervalNs
        clockTicks = nowNs / Self.clockTickNs + 1
        for node in nodes {
            node.observeClock()
            if asks { node.askWitnesses() }
        }
    }
}
