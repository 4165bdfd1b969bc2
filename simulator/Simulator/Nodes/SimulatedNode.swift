import Coordinator
import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeTypes
import EdgeWire
import Pools

/// Numbers for draws, one after the other.
struct DrawCounter {
    private var count: UInt64 = 0

    mutating func next() -> UInt64 {
        count += 1
        return count
    }
}

/// One node: a machine with a disk, a clock and a store, and the process that runs on it.
///
/// The process is the real one but for threads and sockets: `EdgeNode`, the journal's files and
/// their recovery, RESP, the reconciler's cycle.
final class SimulatedNode {
    enum State {
        /// Why it does not run; nil: an order of the plan.
        case down(String?)
        case running
        /// Stands still; what arrives waits in the kernel.
        case paused
    }

    enum Standing {
        /// The machine has not joined the cluster yet.
        case spare
        case present
        case removed
    }

    /// An open connection: one request each.
    struct Connection {
        var operation: Int
        var attempt: Int
        var generation: UInt16
        /// Nil until a loop has read the request.
        var started: (ticket: Ticket, atNs: UInt64)?
        var deadlines = RequestDeadlines()
    }

    let index: Int
    unowned let world: World
    private(set) var disk: VirtualDisk
    let store: StoreModel
    /// Behind the store; nil: there is none.
    let redis: RedisModel?
    var machineClock: SimulatedClock
    /// The time by which the node serves, with the machine's monotonic clock.
    var clock: SimulatedClock
    /// Decides that time. Nil while no process runs, and in a release that follows its wall clock.
    var nodeClock: NodeClock?
    var state = State.down(nil)
    /// Counts the starts of the process.
    var boot = 0
    /// True once it has been restarted with today's executable.
    private(set) var isUpgraded = false
    /// What the nodes of the cluster know, as far as this process has heard.
    var versions = SpokenVersions(own: 0, newest: ProtocolVersion.newest, nodes: 1)
    /// Counts what asks for it to be down: it restarts when all of them have ended.
    var stops = 0
    var coreCount: Int
    /// Event loops from the next start on.
    var nextCoreCount: Int?
    private let segmentBytes: Int
    var cores: [SimulatedCore] = []
    /// Shards whose log was all on the disk, or on its way there, when the last process ended.
    private var whole: [ShardID] = []
    var directory: JournalDirectory?
    var reconciler: ReconcilerCycle?
    var status = ReconcilerStatus()
    var isReconcileScheduled = false
    /// Nil unless the scenario has a `switchover`.
    var proofRule: StoreProofRule?
    var follower = SimulatedFollower()
    /// Nil unless a process runs in a scenario with consumer groups.
    var events: SimulatedEventHost?

    var connections: [Connection?] = []
    var freeConnections: [Int] = []
    var generations: [UInt16] = []
    /// Requests of this node that others were asked, and requests of others that are answered here.
    var asked = BusLedger<AskedRequest>()
    var owed = BusLedger<OwedAnswer>()
    /// What the store is being asked, for clients of this node.
    /// By core.
    private(set) var listeners: [SimulatedListener] = []
    /// The queue of the provider's account; nil until this process needs it.
    var providerQueue: AccountQueue?
    /// What came while the process stood still.
    var backlog: [Happening] = []
    /// When the last pause ended.
    private(set) var resumedNs: UInt64 = 0
    /// When the process started.
    private(set) var startedNs: UInt64 = 0
    var maintenance = Maintenance()
    /// Of a world with replicas.
    var replicas: SimulatedReplicaHost?
    /// Nil while no process runs.
    var losses: LossShell?
    /// About the directory on `disk`.
    var notes = Volume.Notes()
    /// An operator has accepted its loss for its next start.
    var willAcceptLoss = false
    var stop = CleanStop.none
    /// It has said goodbye, and has not started again.
    var isLeaving = false
    var news = DrawCounter()
    /// Nil unless a process runs in a scenario with gossip.
    var gossip: SimulatedGossip?
    var standing = Standing.present
    /// The cluster's nodes by number, as far as this process has read them from the arbiter.
    var knownNodes: [ClusterNode] = []
    /// The last restore of the arbiter that this process has reported to, or has started after.
    var arbiterGeneration = 0
    /// The last process ended in good order.
    var stoppedCleanly = false
    /// It closed its journal, but did not mark the stop as clean: see `EdgeNode.owesQuarantine`.
    var stoppedDuringTakeover = false
    /// The last start was refused.
    private var hasFailedStart = false
    /// Memory slices were put out of play by a crash.
    var crashes = 0

    // Set by faults.
    var cpuFactor = 1.0
    var diskFactor = 1.0
    var isMemoryFull = false
    /// True while the reconciler's next batch is stuck on its way to the store.
    var isShippingHeld = false
    /// True while the node reaches neither peers, nor clients, nor the arbiter.
    var isCutOff = false
    var snapshotted = ShardSequences()
    /// What the last restart found, before anything was added to it.
    var recovered = ShardSequences()
    /// Count its own draws: what happens elsewhere does not change them.
    var steps = DrawCounter()
    var syncs = DrawCounter()
    var transactions = DrawCounter()
    var storeQuestions = DrawCounter()

    /// Most connections that wait while the process stands still.
    static let mostBacklog = 1_024
    static let supervisorNs: UInt64 = 300_000_000

    init(index: Int, store: StoreModel, redis: RedisModel?, world: World) {
        self.index = index
        self.world = world
        let id = UInt64(index)
        disk = VirtualDisk(number: id, now: Instant(wallMs: World.startMs))
        self.store = store
        self.redis = redis
        clock = SimulatedClock(
            baseMs: World.startMs, startsNs: 1 + world.random.below(1 << 40, .clocks, id))
        machineClock = clock
        let draw = Int(world.random.below(3, .plan, 2_000 + id))
        let asked = world.scenario.segmentBytes
        segmentBytes = asked > 0 ? asked : [16 << 10, 32 << 10, 128 << 10][draw]
        coreCount = 1 + Int(world.random.below(UInt64(world.scenario.mostCores), .plan, 1_000 + id))
        if index >= world.scenario.founders ?? .max { (standing, stops) = (.spare, 1) }
    }

    var name: String { "n\(index)" }

    func knows(_ peer: Int) -> Bool { peer < knownNodes.count }

    var isRunning: Bool {
        if case .running = state { return true }
        return false
    }

    var isDown: Bool {
        if case .down = state { return true }
        return false
    }

    var now: Instant { clock.read(world.nowNs) }

    // MARK: Start and end

    /// Starts the process from what is on the disk, as the server does.
    func start() {
        precondition(isDown && cores.isEmpty)
        guard register() else { return }
        if let count = nextCoreCount.take() { coreCount = count }
        disk.now = now
        boot += 1
        startedNs = world.nowNs
        // A node that founds shards takes its cluster for a new one, so no upgrade begins before that.
        if boot > 1, !world.arbiter.rows.contains(nil) { isUpgraded = true }
        isReconcileScheduled = false
        status = ReconcilerStatus()
        let opening: ShardOpening
        do {
            opening = try recover()
            hasFailedStart = false
        } catch {
            hasFailedStart = true
            cores = []
            directory = nil
            reconciler = nil
            losses = nil
            nodeClock = nil
            disk.processCrash()
            state = .down("\(error)")
            world.startRefused(self, world.mutant.reported(error))
            return
        }
        state = .running
        world.rooms?.started(self)
        if boot > 1 { world.probe(.restarted) }
        for oracle in world.oracles { oracle.restarted(world, self) }
        world.trueTime?.decides(world, self)
        for core in cores.indices { execute(core) }
        if replicas != nil {
            tickReplicas()
            startProofs()
            startGossip()
        }
        startProtocol()
        for core in cores.indices { cores[core].batch.regions = world.scenario.clusterRegions }
        planLayout()
        world.startsLinks(of: index)
        scheduleReconciler(afterNs: 0)
        scheduleFollower(afterNs: 0)
        scheduleMaintenance(afterNs: world.scenario.maintenanceNs)
        scheduleSweep()
        if world.eventGroups != nil { events = SimulatedEventHost(self) }
        events?.run { _ in }
        reopen(opening)
    }

    func makeRecovery() -> NodeRecovery {
        let shards = world.scenario.shards
        let isCluster = world.scenario.isCluster
        let recovery = NodeRecovery(
            shards: shards, cores: coreCount, node: isCluster ? index : 0,
            nodes: isCluster ? knownNodes.count : 1,
            owners: isCluster && world.scenario.replicas == 1
                ? (0..<shards).map { UInt16(world.scenario.owner(of: ShardID($0))) } : [],
            replica: world.scenario.replicas > 1 ? replicaID : nil,
            archiveAfterMs: world.scenario.archiveAfterNs > 0
                ? Int64(world.scenario.archiveAfterNs / 1_000_000) : .max,
            archiveOrdersAfterMs: world.scenario.archiveOrdersAfterNs > 0
                ? Int64(world.scenario.archiveOrdersAfterNs / 1_000_000) : .max,
            smallRains: world.scenario.smallRains,
            // Few, so that more than these change.
            touchedOrders: 2,
            orderSalt: world.random.word(.seeds, UInt64(index), UInt64(boot) << 32),
            // Few, so that orders change while their book is compacted.
            compactedRecords: 1,
            recentBytes: world.scenario.recentBytes,
            configure: {
                $0.outageGraceMs =
                    world.poolDefect == .graceForgotten ? 0 : world.scenario.outageGraceMs
                $0.takesLayoutAtAnySize = world.scenario.has(.layouts)
                // So that an upgrade also meets the orders that earlier releases have stored.
                $0.givesOrdersOwnBooks = isUpgraded || !world.scenario.isUpgraded
                $0.poolWrapper = FaultyPools(world.mutant, startedMs: now.wallMs)
                if let faulty = FaultyCore(world.mutant, on: self) { $0.poolWrapper = faulty }
                if let defect = world.poolDefect { $0.poolWrapper = DefectivePools(defect: defect) }
                $0.domains = DomainWorkloads.domains(
                    faulty: world.faultyDomain, walletDefect: world.walletDefect,
                    wallets: world.scenario.walletSettings)
            })
        let history = world.histories[index]
        if world.scenario.replicas == 1 { recovery.observer = { history.take($0) } }
        return recovery
    }

    private func recover() throws -> ShardOpening {
        var configuration = JournalConfiguration()
        configuration.segmentBytes = segmentBytes
        configuration.zeroFills = false
        configuration.isReplicated = world.scenario.replicas > 1
        disk.defect = DiskDefect(world.mutant)
        let directory = try JournalDirectory(
            path: "/node", identity: JournalIdentity(cluster: 0, node: UInt64(index)),
            configuration: configuration, system: disk)
        self.directory = directory
        let history = world.histories[index]
        history.begin(index, cores: coreCount)
        let checked = try recoverChecked(directory)
        let (recovery, report) = (checked.recovery, checked.report)
        let held = recovery.held
        // What was whole when the last process ended cannot be broken now.
        if let shard = recovery.lost.keys.filter(whole.contains).min(), !history.isDamaged {
            world.fail(
                "restart",
                "node \(index): the log of shard \(shard) is dropped: \(recovery.lost[shard] ?? "")"
            )
        }
        // Told by how the last process ended, not by the code that is looked at.
        let isMarked = stoppedCleanly && !stoppedDuringTakeover
        let isVouchedFor = isMarked && (report.wasClean || !history.isDamaged)
        if boot > 1, !isVouchedFor { crashes += 1 }
        if boot > 1, stoppedCleanly, !report.wasClean, !hasFailedStart, !history.isDamaged {
            world.fail("restart", "node \(index) takes a clean stop for a crash")
        }
        let cleanBoot = isMarked && report.wasClean && report.lanes > 0 ? boot - 1 : nil
        stoppedCleanly = false
        let number = try directory.beginBoot()
        var made: [SimulatedCore] = []
        for core in (0..<coreCount).reversed() {
            let writer = try directory.makeSteppedWriter(
                boot: number, core: UInt16(core), cores: UInt16(coreCount),
                resuming: report.sequences)
            made.append(
                SimulatedCore(node: recovery.cores.removeLast(), writer: writer))
        }
        recovered = report.sequences
        cores = made.reversed()
        listeners = cores.indices.map { SimulatedListener(self, core: $0) }
        startClock()
        snapshotted = try directory.snapshots.coveredSequences(keeping: 1)
        openReconciler(directory, number)
        openFollower()
        if world.scenario.replicas > 1 {
            try startReplicas(
                directory, lost: recovery.lost, held: held, cleanBoot: cleanBoot)
        }
        return openShards(wasClean: report.wasClean)
    }

    /// The process is gone: kill -9, or its own end. What the kernel holds stays.
    func die(_ reason: String?) {
        if world.mutant == .cleanStopForged { for core in cores { _ = try? core.writer.close() } }
        loseProcess()
        disk.processCrash()
        state = .down(reason)
        // The kernel says that the process is gone.
        world.breakLinks(of: index, afterNs: 100_000)
    }

    /// The machine stops.
    func losePower(_ id: UInt64) {
        loseProcess()
        disk.crash(world.random, id)
        state = .down(nil)
        // Nobody says anything: others notice by the silence.
        world.breakLinks(of: index, afterNs: Bus.silenceNs)
    }

    /// Another disk, with nothing on it.
    func loseDisk() {
        disk = VirtualDisk(number: UInt64(index) | UInt64(boot) << 32, now: now)
        notes = Volume.Notes()
        snapshotted = ShardSequences()
        whole = []
    }

    /// Puts another disk into a node that is down.
    ///
    /// - Returns: the disk that it had.
    func exchangeDisk(for volume: Volume) -> Volume {
        precondition(isDown)
        let before = Volume(disk: disk, notes: notes)
        disk = volume.disk
        notes = volume.notes
        whole = []
        stoppedCleanly = false
        return before
    }

    /// Cuts a share of the entries off each segment that the last process was writing.
    func cutJournal(by share: Double) {
        precondition(isDown)
        let (folder, headerBytes) = ("/node/journal", 4_096)
        var names: [String] = []
        guard disk.list(folder, into: &names) == 0, let newest = names.max()?.prefix(10) else {
            return
        }
        var lanes: Set<Substring> = []
        for name in names.sorted(by: >) where name.hasPrefix(newest) && name.hasSuffix(".log") {
            let bytes = disk.contents(folder + "/" + name)?.count ?? 0
            guard bytes > headerBytes, lanes.insert(name.split(separator: "-")[1]).inserted else {
                continue
            }
            disk.cut(folder + "/" + name, to: bytes - Int(Double(bytes - headerBytes) * share))
        }
        whole = []
        stoppedCleanly = false
    }

    func loseProcess() {
        whole = []
        for core in cores {
            whole += core.node.shardIDs.filter {
                core.node.replica(of: $0)?.wasSentNothing != true && core.node.isBased($0)
            }
        }
        if cores.contains(where: { !$0.held.isEmpty }) { world.probe(.crashWithAnswersWaiting) }
        if cores.contains(where: { !$0.isDurable }) { world.probe(.crashWithEntriesWaiting) }
        if cores.contains(where: { core in
            core.held.contains { if case .frame = $0.item { true } else { false } }
        }) {
            world.probe(.crashWithTransferWaiting)
        }
        cores = []
        directory = nil
        reconciler = nil
        follower = SimulatedFollower()
        events = nil
        replicas = nil
        gossip = nil
        losses = nil
        nodeClock = nil
        backlog = []
        maintenance = Maintenance()
        stop = .none
        asked = BusLedger()
        owed = BusLedger()
        (listeners, providerQueue) = ([], nil)
        breakConnections()
        world.rooms?.died(self)
    }

    /// Its own end: a supervisor starts it again.
    func abort(_ reason: String) {
        world.note("node \(index) ends itself: \(reason)")
        world.probe(.nodeAborted)
        die(reason)
        stops += 1
        world.schedule(
            world.nowNs + Self.supervisorNs, .restart(node: index, stops: 1))
    }

    func pause() {
        guard isRunning else { return }
        state = .paused
    }

    func resume() {
        guard case .paused = state, !machineClock.isSuspended else { return }
        state = .running
        resumedNs = world.nowNs
        let waiting = backlog
        backlog = []
        for happening in waiting { world.schedule(world.nowNs, happening) }
        for core in cores.indices { scheduleTick(core) }
        scheduleReconciler(afterNs: 0)
        scheduleFollower(afterNs: 0)
    }

    func breakConnections() {
        world.rooms?.breakConnections(of: self)
        for slot in connections.indices {
            guard let connection = connections[slot] else { continue }
            close(slot)
            world.clientLosesConnection(connection.operation, connection.attempt)
        }
    }
}
