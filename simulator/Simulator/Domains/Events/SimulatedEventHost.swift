import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import EdgeWire
import EventDelivery
import Pools

/// Runs the `EventHub` and the `EventTap`s of one simulated process.
final class SimulatedEventHost: EventHost {
    /// The bus orders the messages of each core; the hub's travel as those of this one.
    private static let busCore = 15

    private unowned let node: SimulatedNode
    private var world: World { node.world }
    private var taps: [(log: TappedCore, tap: EventTap)] = []
    private var timerMs: Int64?
    private var wentBack: UInt64 = 0
    let ringBytes: Int
    private(set) lazy var hub = EventHub(
        settings, host: self,
        observer: { [unowned self] in world.eventGroups?.oracle.sent($0, by: node) })

    init(_ node: SimulatedNode) {
        self.node = node
        // A ring of one or two events overflows all the time.
        let draw = node.world.random.below(
            3, .domains, 1 << 45 | UInt64(node.index), UInt64(node.boot))
        ringBytes = [600, 8 << 10, 1 << 20][Int(draw)]
    }

    private var settings: EventHub.Settings {
        var settings = EventHub.Settings(shards: world.scenario.shards, cores: node.cores.count)
        (settings.node, settings.ringBytes) = (node.index, ringBytes)
        settings.isReplicated = world.scenario.replicas > 1
        // A world has few events, so some nodes must call a queue busy much sooner, or always.
        settings.busyRate = [0, 20, settings.busyRate][(node.index + Int(node.boot)) % 3]
        return settings
    }

    /// Runs an action as soon as the process does.
    func run(afterNs: UInt64 = 0, _ action: @escaping (EventHub) -> Void) {
        node.after(ns: afterNs) { [self] in
            action(hub)
            if hub.ringBytes > ringBytes {
                world.fail(
                    EventGroupsOracle.name, "the ring of node \(node.index) is above its limit")
            }
            guard let dueMs = hub.deadlineMs, dueMs < timerMs ?? .max else { return }
            timerMs = dueMs
            run(afterNs: UInt64(max(1, dueMs - nowMs)) * 1_000_000) { [self] _ in
                if timerMs == dueMs { tick() }
            }
        }
    }

    private func tick() {
        timerMs = nil
        for core in taps.indices {
            taps[core].tap.sweep(position: node.cores[core].submitted)
            release(core)
        }
        let marks = node.status.watermarks
        hub.noteStored(marks.shards.map { ($0, marks[$0].sequence) })
        if exchange(&wentBack, with: node.status.wentBack) != node.status.wentBack {
            hub.noteStoreWentBack()
        }
        hub.tick()
    }

    // MARK: The cores

    /// Call it after a step, once the gate has its entries.
    func tapStep(_ core: Int) {
        guard core < taps.count else { return }
        let (shell, tap) = (node.cores[core], taps[core].tap)
        if world.eventDefect == .otherEntry {
            let step = Self.withLongerHolds(shell.effects.journal.bytes)
            step.withUnsafeBytes { tap.read($0, position: shell.submitted) }
        } else {
            tap.read(shell.effects.journal.bytes, position: shell.submitted)
        }
        for shard in shell.effects.replicas.compactMap(\.shardWithNewRole) {
            tap.check(shard, position: shell.submitted)
        }
    }

    private static func withLongerHolds(_ step: UnsafeRawBufferPointer) -> [UInt8] {
        var changed = ByteSink()
        var offset = 0
        while let frame = try? JournalFrame.parse(step, at: offset) {
            offset += frame.length
            guard case .orderReserved(var reserved, let note)? = try? frame.entry() else {
                changed.append(frame.bytes)
                continue
            }
            reserved.expiresMs += 1
            JournalCodec.encode(
                .orderReserved(reserved, note: note), header: frame.header, into: &changed)
        }
        return Array(changed.bytes)
    }

    func release(_ core: Int) {
        guard core < taps.count else { return }
        if taps[core].tap.takeSyncRequest() { run { [self] _ in node.demandSync(core) } }
        let synced = world.eventDefect == .deliversUncommitted ? .max : node.cores[core].committed
        if let news = taps[core].tap.takeNews(synced: synced) { run { $0.take(news) } }
    }

    private final class TappedCore: TappedLog {
        private let shell: SimulatedCore
        private let defect: EventDefect?

        init(_ shell: SimulatedCore, _ defect: EventDefect?) {
            self.shell = shell
            self.defect = defect
        }

        var tappedShards: [ShardID] { shell.node.shardIDs }

        func end(of shard: ShardID) -> LogEnd {
            let end = shell.node.end(of: shard)
            guard defect == .deliversUncommitted else { return end }
            return LogEnd(
                sequence: end.sequence, committed: end.sequence, epoch: end.epoch,
                incarnation: end.incarnation, isServing: end.isServing)
        }

        func subject(_ order: OrderID) -> PoolMachine.OrderSubject? {
            var subject = shell.node.pools.subject(order)
            if defect == .otherFacts { subject?.quantity += 1 }
            return subject
        }

        func subject(_ pool: PoolKey) -> PoolMachine.PoolSubject? {
            shell.node.pools.subject(pool)
        }

        func nextOrderNumber(of shard: ShardID) -> UInt64 {
            shell.node.pools.nextOrderNumber(of: shard)
        }
    }

    // MARK: EventHost

    var nowMs: Int64 { Int64(node.now.monotonicNs / 1_000_000) }
    var wallMs: UnixMs { node.now.wallMs }
    var installation: Installation? { StoreModel.installation }

    var peers: [Int] {
        world.nodes.indices.filter { $0 != node.index && world.bus.isUp(node.index, $0) }
    }

    func holders(of shard: ShardID) -> [Int] {
        guard world.scenario.replicas > 1 else { return [world.scenario.owner(of: shard)] }
        guard let row = world.arbiter.rows[Int(shard)] else { return [] }
        return ([row.primary] + row.members.filter { $0 != row.primary }).map { Int($0.node) }
    }

    func send(_ message: EventMessage, to peer: Int) {
        let (own, world, bytes) = (node.index, world, message.bytes)
        guard world.bus.isUp(own, peer), !world.bus.isDoomed(own, peer), world.bus.passes(own, peer)
        else { return }
        let arrivalNs = world.bus.arrivalNs(own, Self.busCore, peer, nowNs: world.nowNs)
        let generation = world.bus.generation(own, peer)
        world.nodes[peer].events?.run(afterNs: arrivalNs - world.nowNs) { [unowned world] hub in
            guard world.bus.generation(own, peer) == generation else { return }
            guard let message = EventMessage(bytes, shards: world.scenario.shards) else {
                return world.fail(EventGroupsOracle.name, "a message cannot be read")
            }
            hub.receive(message, from: own)
        }
    }

    func capture(_ capture: Capture) {
        run { [self] _ in
            for (core, shell) in node.cores.enumerated() {
                if core == taps.count {
                    let log = TappedCore(shell, world.eventDefect)
                    taps.append(
                        (log, EventTap(log, core: core, capture, position: shell.submitted)))
                }
                taps[core].tap.change(to: capture, position: shell.submitted)
                release(core)
            }
        }
    }

    /// A job takes effect in the middle of its time, also if its process is gone by then. A slow store
    /// may hang for seconds, and one that loses replies may run a job long after it has failed.
    func inStore<Found: Sendable>(
        _ job: @escaping @Sendable (any QueueStore) throws -> Found,
        then: @escaping (Found?) -> Void
    ) {
        guard let groups = world.eventGroups else { return }
        let (store, world) = (node.store, world)
        let hangs = store.faults.slowness > 1 && groups.chance(20)
        let delayNs = hangs ? 5_000_000_000 : world.storeQuestionNs(node)
        let isLost = store.faults.losesAnswers && groups.chance(40)
        if isLost { run(afterNs: delayNs / 2) { _ in then(nil) } }
        let (index, boot) = (node.index, node.boot)
        let effectNs = isLost && groups.chance(50) ? 1_000_000_000 : delayNs / 2
        world.schedule(
            world.nowNs + effectNs,
            .domains { [unowned world, unowned groups] in
                let found = try? job(ModelQueueStore(store, world.eventDefect))
                groups.oracle.checkStore()
                guard !isLost else { return }
                world.alive(index, boot)?.events?.run(afterNs: delayNs / 2) { _ in then(found) }
            })
    }
}
