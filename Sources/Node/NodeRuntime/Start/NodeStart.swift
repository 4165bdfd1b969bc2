import Arbiters
import Checkpoints
import EdgeBus
import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeServer
import EdgeStores
import EdgeTypes
import Foundation
import Logging
import Pools
import Wallets

/// Runs a server's `CheckedRecovery` against its store and its arbiter.
final class NodeStart: RecoveryHost {
    /// How long a start waits for the store after the replay, without and with an accepted loss.
    private static let storeSeconds = (usual: 3, accepting: 30)

    private let options: NodeOptions
    private let directory: JournalDirectory
    private let store: StoreURL?
    private let reading: StoreMarks?
    private let acceptsLoss: Bool
    private var parts: ReplicaParts?
    private let log: Logger

    private init(
        _ options: NodeOptions, _ directory: JournalDirectory, _ parts: ReplicaParts?, _ log: Logger
    )
        throws
    {
        self.options = options
        self.directory = directory
        self.parts = parts
        self.log = log
        acceptsLoss = OfflineLoss(in: directory.path).isAccepted
        store = try NodeRunner.storeURL(options)
        reading = store.map { StoreMarks($0, hasTopology: options.cluster != nil) }
    }

    static func recover(
        _ options: NodeOptions, _ directory: JournalDirectory, _ parts: inout ReplicaParts?,
        _ losses: LossBook, _ log: Logger
    ) throws -> CheckedRecovery {
        try RestoreFile.rejectUnrestored(options, directory)
        let start = try NodeStart(options, directory, parts, log)
        let checked = try CheckedRecovery(start.setup, directory, losses, start)
        try OfflineLoss(in: directory.path).clear()
        let isNew = checked.facts.ends.allSatisfy { $0.sequence == 0 }
        if checked.facts.marks == nil, let error = start.reading?.failure {
            try start.store?.checkStart(after: error, isNewNode: isNew)
        }
        parts = start.parts
        let recovery = checked.recovery
        var highest: UInt64 = 0
        for core in 0..<recovery.cores.count {
            highest = max(highest, recovery.cores[core].highestOrderNumber)
        }
        try RestoreFile.finish(options, directory, highestOrderNumber: highest, log)
        if Birthmark.isNeeded(options) {
            if Birthmark.showsCopy(directory) {
                try OrderFloor(above: highest).write(to: directory)
                var copy = FoundCopy.read(in: directory) ?? FoundCopy()
                copy.original = Birthmark.recorded(in: directory)
                try copy.write(to: directory)
            }
            Birthmark.renew(directory, log)
        }
        let isCopy = FoundCopy.read(in: directory) != nil
        for core in 0..<recovery.cores.count { recovery.cores[core].isCopy = isCopy }
        if let skip = try OrderFloor.read(in: directory)?.drawSkip() {
            for core in 0..<recovery.cores.count { recovery.cores[core].skipOrderNumbers(skip) }
        }
        return checked
    }

    private var setup: LogSetup {
        LogSetup(
            shards: options.shards, role: role, hasStore: store != nil,
            acceptsLoss: acceptsLoss)
    }

    private var role: LogSetup.Role {
        guard let cluster = options.cluster else { return .single }
        guard parts == nil else { return .replica }
        let own = (0..<options.shards).filter {
            cluster.owners.isEmpty || Int(cluster.owners[$0]) == cluster.own
        }
        return .owner(of: own.map { ShardID($0) })
    }

    var nowMs: UnixMs { SystemClock.now().wallMs }

    func makeRecovery() -> NodeRecovery { Self.makeRecovery(options, directory, parts, store, log) }

    static func makeRecovery(
        _ options: NodeOptions, _ directory: JournalDirectory, _ parts: ReplicaParts?,
        _ store: StoreURL?, _ log: Logger? = nil
    ) -> NodeRecovery {
        let cluster = options.cluster
        let hasClusterLogs = cluster != nil && (try? directory.lanes().isEmpty) != true
        // Without an arbiter, a directory records only the floor.
        let recorded = max(directory.spoken, directory.protocolFloor)
        let remembered = hasClusterLogs ? recorded : ProtocolVersion.newest
        return NodeRecovery(
            shards: options.shards, cores: options.cores, node: cluster?.own ?? 0,
            nodes: cluster?.nodes.count ?? 1, owners: cluster?.owners ?? [],
            replica: parts?.start.me, hasStore: store != nil,
            archiveAfterMs: options.archiveAfterMs,
            archiveOrdersAfterMs: options.archiveOrdersAfterMs,
            smallRains: SmallRainSettings(openRedPackets: options.openRedPackets),
            orderSalt: PoolSeed.random().words.0,
            configure: { [log] in
                ($0.timeZones, $0.groupSecret) = (SystemTimeZones(), PoolSeed.random())
                $0.closeSoldOutAfterMs = Limits.soldOutRainMs
                $0.rememberedProtocol = remembered
                $0.warn = { log?.warning("\($0)") }
                var wallets = options.wallets
                wallets.isStoreShared = options.isStoreShared
                wallets.providerWallets = options.providerWallets
                $0.domains = Domain.all(
                    timeZones: $0.timeZones, hasStore: $0.hasStore,
                    wallets: wallets)
            })
    }

    func storeMarks() -> WatermarkTable? {
        reading?.wait(
            seconds: acceptsLoss ? Self.storeSeconds.accepting : Self.storeSeconds.usual)
    }

    /// With etcd, a node gets this far while its database is down. It goes on once its peers have
    /// taken over every shard whose log only the store could confirm, or the store replies.
    func awaitStoreMarks(after report: RecoveryReport) throws -> WatermarkTable? {
        guard options.etcd != nil, let store, let parts, var reading else { return nil }
        let isIntact = report.wasClean && report.lanes > 0 && report.truncatedFiles.isEmpty
        let cleanBoot = isIntact ? parts.start.cleanBoot : nil
        var hasWarned = false
        while true {
            let unproven = try? parts.arbiter.read(after: 0).configurations.count {
                $0.needsStore(toStart: parts.start.me.node, cleanBoot: cleanBoot)
            }
            if unproven == 0 { return nil }
            if !hasWarned {
                hasWarned = true
                log.warning(
                    "this node waits for the store to confirm its logs, or for other replicas to take its shards over",
                    metadata: unproven.map { ["shards": "\($0)"] })
            }
            if reading.failure != nil { reading = StoreMarks(store, hasTopology: true) }
            Thread.sleep(forTimeInterval: 1)
            guard let marks = reading.wait(seconds: 0) else { continue }
            try RestoreFile.rejectUnrestored(options, directory)
            return marks
        }
    }

    func openStoredHistory() throws -> any StoredHistory {
        guard let store else { preconditionFailure("a node without a store has no watermarks") }
        return try StoredLog(store)
    }

    func soleRecords() -> [SoleRecord] { parts?.start.records ?? [] }

    func othersHoldEveryShard() throws -> Bool { try parts?.othersHoldEveryShard() ?? false }

    func forgetDisk() throws { try parts?.forgetDisk(directory) }
}
