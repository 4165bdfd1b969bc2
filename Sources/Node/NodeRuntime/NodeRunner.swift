import Arbiters
import Audit
import Authentication
import EdgeBus
import EdgeCluster
import EdgeCore
import EdgeJournal
public import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeReplica
import EdgeServer
public import EdgeStores
public import EdgeTypes
import EventRuntime
import Foundation
public import Logging
import NIOCore
import NIOPosix
import Providers
import RedisStore
import Rooms
import Sinks
import StoreQueries
import Synchronization
import Wallets

/// One running node: its journal, its cores on their loops, its listeners and its reconciler.
///
/// Start: lock the directory, load snapshots, replay the journal, begin a boot, start a writer a
/// core, finish recovery, start the reconciler, listen. Stop: the same backwards.
public final class NodeRunner: Sendable {
    public let options: NodeOptions
    public let loops: [NodeLoop]
    public let shared: ServerShared
    package let directory: JournalDirectory
    package let writers: [LoopWriter]
    let group: MultiThreadedEventLoopGroup
    public let reconciler: Reconciler?
    /// Nil unless the store is a database server.
    package let prover: StoreProver?
    /// Who answers questions about the past; nil where there is no store.
    public let history: HistoryPool?
    /// Who asks the store for what has left memory; nil where there is none.
    public let archive: ArchiveReader?
    let eventFeed: EventFeed?
    let sinks: EventSinks
    package let exportCounters = ExportCounters()
    /// nil where there is no Redis behind the store.
    public let follower: RedisFollower?
    public let tls: TLSHolder?
    /// For the admin and RESP listeners.
    public let clusterTLS: TLSHolder?
    package var certificates: [TLSHolder] { [tls, clusterTLS].compactMap { $0 } }
    package let certificateWatch = CertificateWatch()
    let listeners = Mutex<ClientListeners?>(nil)
    private let joined = Mutex<ClusterService?>(nil)
    private let snapshotted: SavedSnapshots
    package let replicas: ReplicaParts?
    package let losses: LossBook
    package let backups = BackupSlot()
    package let limits: LimitWatch
    /// True while checkpoints fail, or the store's log cannot be cut behind them.
    package let isStoreLogHeld = Atomic(false)
    /// True while the data directory has a `FoundCopy`.
    package let isCopy = Atomic(false)
    private let logFacts: LogFacts
    package let installation: InstallationFile
    let webhookIDs: WebhookIDFile
    let timeKeeper: TimeKeeper
    package let log: Logger
    /// Entries that the start replayed from the journal, beyond snapshots.
    package let replayedEntries: UInt64

    public init(_ options: NodeOptions, log: Logger) async throws {
        self.log = log
        try await FirstStart.check(options)
        try RestoreFile.check(options)
        var configuration = JournalConfiguration()
        configuration.segmentBytes = Self.segmentBytes(options)
        configuration.isReplicated = options.cluster?.replicas != nil
        let time = NodeTime()
        let directory = try Self.open(
            log, time,
            path: options.dataDirectory,
            identity: JournalIdentity(
                cluster: options.cluster?.ownersKey ?? 0, node: options.cluster?.nodeKey ?? 0),
            configuration: configuration)
        self.directory = directory
        StartReserve(options).release(segmentBytes: configuration.segmentBytes, log)
        // One that a former process has left would tell of this one.
        Self.removeReadyFile(options)
        if let plan = options.cluster { try await NameCheck.run(options, at: plan.nodes[plan.own]) }
        if case .mysql(let address) = try Self.storeURL(options),
            options.cluster?.replicas == nil || options.etcd != nil
        {
            MySQLHosts.remember(address, in: directory.path + "/store-host")
        }
        var parts = try await ReplicaParts(options, directory, log)
        var options = options
        if let parts { options.cluster = parts.cluster }
        try options.raiseProtocol(to: max(directory.protocolFloor, parts?.protocolFloor ?? 0), log)
        self.options = options
        let cluster = options.cluster
        let losses = try LossBook(directory, log)
        self.losses = losses
        let checked = try NodeStart.recover(options, directory, &parts, losses, log)
        let (recovery, report) = (checked.recovery, checked.report)
        logFacts = checked.facts
        parts?.recovered(recovery, report)
        let boot = try directory.beginBoot()
        let isAlone = parts == nil && cluster?.nodes.count ?? 1 == 1
        try directory.remember(floor: isAlone ? options.newestProtocol : parts?.protocolFloor ?? 0)
        FirstStart.finish(directory, log)
        try parts?.begin(directory)
        replicas = parts
        let timeKeeper = TimeKeeper(options, directory, time, log)
        self.timeKeeper = timeKeeper
        let newestLogMs = checked.facts.ends.map(\.timeMs).max() ?? 0
        try await timeKeeper.begin(options, newestLogMs: newestLogMs)
        let installation = InstallationFile(
            directory, path: options.dataDirectory,
            isFounding: checked.facts.ends.allSatisfy { $0.sequence == 0 },
            nowMs: time.now().wallMs, log)
        self.installation = installation
        let webhookIDs = WebhookIDFile(directory, path: options.dataDirectory, log)
        self.webhookIDs = webhookIDs
        history = try Self.storeURL(options).map { store in
            HistoryPool(primary: store, replicas: options.storeReadURLs) { replica, problem in
                if let problem {
                    log.warning(
                        "a read replica of the store does not reply",
                        metadata: ["error": "\(problem)"])
                } else {
                    log.info(
                        "a read replica of the store replies again",
                        metadata: ["replica": "\(replica)"])
                }
            }
        }
        archive = history.map { ArchiveReader($0) }
        group = MultiThreadedEventLoopGroup(numberOfThreads: options.cores)
        let eventFeed = try Self.eventFeed(options, loops: group, time, log)
        self.eventFeed = eventFeed
        var settings = try Self.settings(options)
        settings.time = time
        settings.clock = { time.now() }
        settings.profile.startedMs = time.now().wallMs
        settings.tokens = try options.tokenVerifier(log: log)
        settings.archive = archive
        settings.payments.store = try Self.storeURL(options)
        settings.payments.restore = RestoredPayments.read(
            in: options.dataDirectory, nowMs: time.now().wallMs)
        // A backup from before the salt was journaled has the same id, and so gets the same salt.
        settings.payments.proposeSalt = {
            String(installation.agreed?.id ?? .random(in: 1 ... .max), radix: 16)
        }
        settings.retention = options.retention
        settings.storeRetentions = options.storeRetentions
        settings.events = eventFeed
        settings.log = log
        settings.providers = try Self.providers(options, log: log)
        settings.rooms.bannedWords?.logWarnings(to: log)
        options.warnOfUnplannedCores(log)
        DescriptorBudget.fit(
            &settings.limits, cores: options.cores, nodes: cluster?.nodes.count ?? 0,
            loopPorts: options.cluster?.loopPorts.count ?? 0, log: log)
        settings.hostNames = cluster?.nodes.map(\.host) ?? []
        settings.losses = losses
        settings.telemetry = try Telemetry(options.telemetry, node: options.name, log: log)
        let traces = settings.telemetry?.traces
        shared = ServerShared(settings)
        shared.setReady(false)
        tls = try options.tlsCertificate.map {
            try TLSHolder(certificatePath: $0, keyPath: options.tlsKey ?? "")
        }
        clusterTLS = try options.clusterCertificate.map {
            try TLSHolder(certificatePath: $0, keyPath: $0)
        }
        let relays = (0..<options.cores).map { _ in CommitRelay() }
        let writers = try (0..<options.cores).map { core in
            LoopWriter(
                try directory.makeWriter(
                    boot: boot, core: UInt16(core), cores: UInt16(options.cores),
                    resuming: report.sequences,
                    onCommit: { [relay = relays[core]] in relay.committed($0) }))
        }
        self.writers = writers
        StartReserve(options).refill()
        limits = LimitWatch(options)
        var loops: [NodeLoop] = []
        var iterator = group.makeIterator()
        for core in (0..<options.cores).reversed() {
            guard let eventLoop = iterator.next() else { preconditionFailure("a loop a core") }
            loops.append(
                NodeLoop(
                    index: UInt16(core), eventLoop: eventLoop, shared: shared,
                    journal: writers[core], core: recovery.cores.removeLast()))
        }
        loops.reverse()
        ServerLoop.connect(loops)
        if let traces {
            for loop in loops { loop.startTracing(to: traces, hasStore: settings.archive != nil) }
        }
        self.loops = loops
        let follower = try Self.follower(options, time, log)
        self.follower = follower
        reconciler = try Self.reconciler(
            options, directory, writers, loops, parts?.shipping, losses, time, log,
            source: parts?.storeSource,
            prepare: { store in
                let isNew = try installation.agreed == nil && store.isUnused()
                try webhookIDs.agree(with: store, proposal: isNew ? 0 : nil)
                try installation.agree(with: store)
            },
            follow: { [voter = parts?.voter] in
                voter?.noteStore()
                traces?.didStore($0.ranges)
                follower?.take($0)
                eventFeed?.service.noteStored($0.ranges)
            })
        parts?.voter?.watch(reconciler)
        prover = try StoreProver.make(options, reconciler, parts, log)
        sinks = try EventSinks(
            options.sinks, store: Self.storeURL(options), service: eventFeed?.service, reconciler,
            node: options.name,
            isInCluster: options.cluster != nil, time: time, startedMs: settings.profile.startedMs,
            log: log,
            webhookIDs: { webhookIDs.ids })
        let wake = reconciler.map { reconciler in { @Sendable in reconciler.wake() } }
        for core in 0..<options.cores { relays[core].connect(loops[core], wake: wake) }
        snapshotted = SavedSnapshots(try directory.snapshots.coveredSequences(keeping: 1))
        replayedEntries = report.entries
        try await openShards(logFacts, wasClean: report.wasClean)
        try await reportCopy()
        timeKeeper.follow(loops)
        Self.report(report, recovery.snapshots, log)
        follower?.start()
        reconciler?.start()
        await startEvents()
    }

    func removeReadyFile() { Self.removeReadyFile(options) }

    private static func removeReadyFile(_ options: NodeOptions) {
        if let path = options.readyFile { try? FileManager.default.removeItem(atPath: path) }
    }

    private static func open(
        _ log: Logger, _ time: NodeTime, path: String, identity: JournalIdentity,
        configuration: JournalConfiguration
    ) throws -> JournalDirectory {
        do throws(JournalError) {
            return try JournalDirectory(
                path: path, identity: identity, configuration: configuration,
                system: ClockedFileSystem { time.now().wallMs })
        } catch {
            error.logIdentityRemedy(log)
            guard case .foreign = error else { throw error }
            throw ClusterError(
                description: "\(path) belongs to another node, another cluster, or a topology "
                    + "with another number of shards or that gives them to other nodes: with `arbiter: none` they stay where they "
                    + "were created, and a cluster is created with an arbiter or without one. "
                    + "With `arbiter: none`, the key `cores` places shards too: if you added or changed "
                    + "it, undo that and use --cores. The data is unchanged")
        }
    }

    private static func report(_ report: RecoveryReport, _ snapshots: Int, _ log: Logger) {
        log.info(
            "recovered",
            metadata: [
                "entries": "\(report.entries)", "covered": "\(report.coveredEntries)",
                "snapshots": "\(snapshots)", "clean": "\(report.wasClean)",
            ])
        for cut in report.cuts {
            log.warning(
                "cut a torn tail: an unfinished write that was never acknowledged",
                metadata: [
                    "file": "\(cut.file)", "offset": "\(cut.offset)", "bytes": "\(cut.bytes)",
                ])
        }
    }

    /// Segments as asked for, or smaller where the disk could not hold a few of them.
    private static func segmentBytes(_ options: NodeOptions) -> Int {
        // Not by NSString, whose `deletingLastPathComponent` traps on a one-letter path.
        let parent = URL(fileURLWithPath: options.dataDirectory).deletingLastPathComponent().path
        guard let space = DiskSpace(at: options.dataDirectory) ?? DiskSpace(at: parent) else {
            return options.segmentBytes
        }
        let share = space.freeBytes / (8 * options.cores)
        var size = options.segmentBytes
        while size > share && size >= 256 << 10 { size = (size / 2) & ~4_095 }
        return size
    }

    private static func settings(_ options: NodeOptions) throws -> ServerShared.Settings {
        var profile = NodeProfile(name: options.name, version: Program.version)
        profile.durability = options.durability
        profile.shards = options.shards
        profile.isClustered = options.cluster != nil
        profile.replicates = options.cluster?.replicas != nil
        var settings = ServerShared.Settings(profile: profile)
        settings.limits = options.limits
        settings.rooms = options.rooms
        settings.strictRevocations = options.strictRevocations
        if let endpoint = options.chatReview, let policy = options.rooms.review {
            settings.reviewer = try ChatReviewer(endpoint, timeoutMs: policy.timeoutMs)
        }
        settings.rooms.bannedWords = try options.readBannedWords()
        settings.corsOrigins = options.corsOrigins
        settings.trustedProxies = options.trustedProxies
        settings.proxyProtocolSenders = options.proxyProtocolSenders
        if let users = options.respUsers { settings.respUsers = try RESPUser.parse(users) }
        settings.payments = options.payments
        if let secrets = options.paymentSecrets { settings.paymentSecrets = try .init(secrets) }
        settings.adminAccounts = options.adminAccounts ?? []
        settings.adminTokens = options.adminToken.map { [$0] } ?? []
        settings.adminReadTokens = options.adminReadToken.map { [$0] } ?? []
        settings.adminEraseTokens = options.adminEraseToken.map { [$0] } ?? []
        settings.isStoreShared = options.isStoreShared
        settings.acceptsUserHeader = options.insecure && !options.hasTokenKeys
        return settings
    }

    private static func reconciler(
        _ options: NodeOptions, _ directory: JournalDirectory, _ writers: [LoopWriter],
        _ loops: [NodeLoop], _ shipping: ShippingTable?, _ losses: LossBook, _ time: NodeTime,
        _ log: Logger, source: StoreFence.Writer?,
        prepare: @escaping @Sendable (SQLStore) throws -> Void,
        follow: @escaping @Sendable (StoreChanges) -> Void
    ) throws -> Reconciler? {
        guard let store = try storeURL(options) else { return nil }
        var configuration = ReconcilerConfiguration()
        configuration.recordGrowth = 2
        if options.cluster != nil { configuration.verifyAllMs = 3_600_000 }
        return Reconciler(
            configuration: configuration,
            openSources: {
                let verdict = shipping?.verdicts()
                return try sources(directory, writers) { header in
                    // A fence counts here at once; its core publishes it only in its next step.
                    losses.isFenced(header.shard) ? .skip : verdict?(header) ?? .ship
                }.map { $0.checkingJumps { jump in losses.update { $0.sequence(before: jump) } } }
            },
            openStore: {
                let opened = try store.open(extraEvents: options.extraEvents)
                opened.source = source
                opened.leadConnections()
                try prepare(opened)
                try opened.noteEvents(of: options.name)
                return opened
            }, follow: follow,
            committed: { shipping?.expectedInStore(nowNs: SystemClock.monotonicNs()) ?? [] },
            journaled: { LoopLogs(loops: loops).served() },
            witness: {
                LogWatch(LoopLogs(loops: loops), losses, isReplicated: shipping != nil).witness()
            },
            nowMs: { time.now().wallMs },
            report: { problem in
                if let problem {
                    log.warning("cannot write to the store", metadata: ["error": "\(problem)"])
                } else {
                    log.info("writes to the store have resumed")
                }
            })
    }

    /// Where the store is; nil where there is none (`DOWNPOUR_STORE_URL=none`).
    public static func storeURL(_ options: NodeOptions) throws -> StoreURL? {
        guard let url = options.storeURL else {
            return .sqlite(path: options.dataDirectory + "/store.sqlite")
        }
        return url == "none" ? nil : try StoreURL(url)
    }

    /// Every lane of the journal, the running ones as far as they are durable.
    static func sources(
        _ directory: JournalDirectory, _ writers: [LoopWriter],
        verdict: ((EntryHeader) -> ShippingVerdict)? = nil
    ) throws -> [JournalSource] {
        try directory.lanes().map { lane in
            guard let writer = writers.first(where: { $0.lane == lane }) else {
                return JournalSource(directory: directory, lane: lane, verdict: verdict)
            }
            return JournalSource(
                directory: directory, lane: lane, committed: { writer.committedPosition },
                verdict: verdict)
        }
    }

    // MARK: Serving

    /// nil: a node on its own, or one that has not joined yet.
    public var cluster: ClusterService? { joined.withLock { $0 } }

    /// See `ReplicaParts.isDiskReplaced`.
    package var isDiskReplaced: Bool { replicas?.isDiskReplaced ?? false }

    /// Takes its part in the cluster, where there is one.
    private func join() async throws {
        guard let plan = options.cluster, let keys = options.clusterKeys else {
            let members = [[UInt16]](repeating: [0], count: options.shards)
            let layout = ClusterLayout(members: members, loops: [loops.count], regions: nil)
            for loop in loops {
                let own = options.newestProtocol
                try await loop.eventLoop.submit {
                    (loop.batch.spoken, loop.batch.layout) = (own, layout)
                }.get()
            }
            return
        }
        let view = ClusterView(
            plan, newest: options.newestProtocol, remembered: directory.spoken,
            floor: directory.protocolFloor,
            floorWriter: replicas == nil ? FloorWriter(directory, log) : nil, log)
        let service = try await ClusterService.start(
            plan, keys: keys, boot: replicas?.start.me.boot ?? .random(in: 1 ... .max),
            bind: options.bus, seeds: options.join, shards: options.shards, group: group,
            loops: loops, writers: writers, toleratesLag: !options.sidelinesSlowNodes,
            view: view,
            replicas: replicas.map { parts in
                ReplicaService(
                    parts, loops: loops, saved: snapshotted, reconciler: reconciler, prover: prover,
                    view: view,
                    losses: ReplicaLosses(losses, logFacts, parts, loops, log), log: log,
                    onReady: { [shared] in shared.setReady(true) })
            }, log: log)
        if let clocks = timeKeeper.peers { service.exchange(clocks) }
        joined.withLock { $0 = service }
        shared.cluster = service.view
    }

    /// True if the store may be new. A server that did not reply at the start is not awaited again.
    private var mayLackTables: Bool {
        if let marks = logFacts.marks { return marks.shards.isEmpty }
        return (try? Self.storeURL(options))?.engine == .sqlite && isNewNode
    }

    private var isNewNode: Bool { logFacts.ends.allSatisfy { $0.sequence == 0 } }

    /// Binds the listeners.
    public func listen() async throws -> (http: SocketAddress?, resp: SocketAddress?) {
        for loop in loops { loop.eventLoop.execute { ThreadName.set("loop-\(loop.index)") } }
        try await join()
        startProofs()
        try await followAccess()
        if mayLackTables, let error = await reconciler?.awaitStore(within: .seconds(10)) {
            try Self.storeURL(options)?.checkStart(after: error, isNewNode: isNewNode)
        }
        eventService?.start()
        let started = try await ClientListeners.start(
            group: group, loops: loops, resp: options.resp, http: options.http,
            loopPorts: options.cluster?.loopPorts ?? 0..<0, tls: tls, respTLS: clusterTLS)
        listeners.withLock { $0 = started }
        // With replicas: once the arbiter has answered.
        if replicas == nil { shared.setReady(true) }
        return (started.httpAddress, started.respAddress)
    }

    /// Whether the other nodes speak with this one, as far as links that take a moment to be made tell.
    func isWelcome() async throws -> Bool {
        guard let cluster else { return true }
        for _ in 0..<20 {
            if try await cluster.reachesShards() { return true }
            try await Task.sleep(for: .milliseconds(50))
        }
        return try await !cluster.isRefused()
    }

    /// Waits until they do.
    func becomeWelcome(_ then: () throws -> Void) async throws {
        log.error("the other nodes reject this node, so it is not ready")
        while try await !isWelcome() { try await Task.sleep(for: .seconds(1)) }
        log.info("the other nodes accept this one")
        try then()
    }

    /// Asks whichever core owns what is asked for; the answer is durable.
    public func ask(_ request: Request, payload: Payload?) async -> CoreAnswer {
        await loops[0].ask(request, payload: payload)
    }

    /// Entries journaled since the start, on all cores.
    func entries() async throws -> UInt64 {
        var sum: UInt64 = 0
        for loop in loops { sum += try await loop.readCounters().get().entries }
        return sum
    }

    /// Claims and orders that have left memory since the start, on all cores.
    func archivedRecords() async throws -> UInt64 {
        var sum: UInt64 = 0
        for loop in loops {
            let counters = try await loop.readCounters().get()
            sum += counters.archivedClaims + counters.archivedOrders
        }
        return sum
    }

    /// Tells the cores how far the store has come; with replicas their service does.
    func tellStored() {
        guard replicas == nil, options.isArchiving, let reconciler else { return }
        let status = reconciler.status
        for (core, loop) in loops.enumerated() {
            let told = status.watermarks.shards.filter { Int($0) % loops.count == core }
                .map { ReplicaInput.stored($0, status.provedSequence(of: $0)) }
            if told.isEmpty { continue }
            loop.eventLoop.execute {
                loop.batch.replicas.append(contentsOf: told)
                loop.scheduleTick()
            }
        }
    }

    // MARK: Snapshots

    /// Saves every shard that has changed since it was saved last, one at a time.
    ///
    /// - Parameter chosen: these shards are saved too, whether or not they have changed.
    /// - Returns: the shards that were to be saved and are in memory.
    @discardableResult
    public func saveSnapshots(including chosen: [ShardID] = []) async throws -> [ShardID] {
        var found: [ShardID] = []
        for (core, loop) in loops.enumerated() {
            var saved = snapshotted.all
            for shard in chosen { saved[shard] = 0 }
            for shard in try await loop.shards(above: saved).get() {
                found.append(shard)
                let copy = try await loop.snapshot(shard).get()
                try await waitForCommit(of: copy.position, core)
                // One whose log was dropped meanwhile is of no use. If that was before the copy began,
                // it is empty, and would hide the log that the disk still has.
                guard copy.snapshot.header.sequence > 0, try await loop.holds(copy).get() else {
                    continue
                }
                let standing = copy.snapshot.header
                let (directory, lane) = (directory, writers[core].lane)
                let committed = writers[core].committedPosition
                let save: @Sendable () throws -> Void = {
                    try directory.save(copy, lane: lane, committed: committed)
                }
                if let disk = replicas?.disk {
                    try await disk.perform(save)
                } else {
                    try await BackgroundThread.run(save)
                }
                snapshotted[shard] = standing.sequence
                copy.release()
            }
        }
        try backups.unlessPinned { try directory.snapshots.removeOld(keeping: 2) }
        return found
    }

    /// How far each shard that is led here is committed; the disk has all of that. Empty where it takes
    /// nothing.
    package func durableShards() async -> [(shard: ShardID, sequence: UInt64)] {
        let committed = cluster?.replicas?.shipping.committed ?? []
        for (core, loop) in loops.enumerated() where !committed.isEmpty {
            do {
                let position = try await loop.eventLoop.submit { loop.lastPosition }.get()
                try await waitForCommit(of: position, core)
            } catch { return [] }
        }
        return committed
    }

    package func waitForCommit(of position: UInt64, _ core: Int) async throws {
        let writer = writers[core]
        guard writer.committedPosition < position else { return }
        try await loops[core].demandSync().get()
        let deadline = ContinuousClock.now + .seconds(10)
        while writer.committedPosition < position {
            // A full disk would take for ever.
            guard ContinuousClock.now < deadline else { throw SlowJournal() }
            try await Task.sleep(for: .milliseconds(1))
        }
    }
}

/// The journal has not taken to the disk what a snapshot follows.
struct SlowJournal: Error, CustomStringConvertible {
    let description = "the journal did not become durable within 10 s"
}

// MARK: The store

extension NodeRunner {
    /// Committed entries that the store lacks, about.
    public var unreconciled: UInt64 { reconciler?.status.lagEntries ?? 0 }

    /// Compares the journal with the store as of the store's watermarks. Blocks a thread of its
    /// own, not the loops.
    public func audit(_ store: StoreURL, isFull: Bool = false) async throws -> AuditReport {
        let directory = directory
        let writers = writers
        let redis = options.redis
        let losses = losses.file
        let time = shared.time
        let isOfOneNode = options.cluster?.nodes.count ?? 1 > 1
        return try await BackgroundThread.run { [self] in
            var scope = AuditOptions(isFull: isFull, isOfOneNode: isOfOneNode)
            scope.progressPath = options.dataDirectory + "/audit-progress.json"
            scope.note = { [log] in log.warning("\($0)") }
            scope.onPeriod = { [log] beforeMs, postings in
                log.info(
                    "a full audit has checked a period",
                    metadata: [
                        "before": "\(ChinaTime.text(beforeMs))+08:00", "postings": "\(postings)",
                    ])
            }
            var report = try StoreAudit.run(store: store, options: scope) { _ in
                var journals = AuditedJournals(
                    try NodeRunner.sources(directory, writers),
                    snapshots: try directory.snapshots.coveredSequences(keeping: 1))
                journals.runningAtMs = time.now().wallMs
                return journals
            }
            if let redis { report.merge(try MirrorAudit.run(store: store, redis: redis)) }
            losses.add(to: &report)
            return report
        }
    }
}
