import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeRecovery
import EdgeStores
import EdgeTypes
import Logging
import Pools

/// Runs a server's `CheckedRecovery` against its store and its arbiter.
final class NodeStart: RecoveryHost {
    /// How long a start waits for the store after the replay, without and with `--accept-loss`.
    private static let storeSeconds = (usual: 3, accepting: 30)

    private let options: NodeOptions
    private let directory: JournalDirectory
    private let store: StoreURL?
    private let reading: StoreMarks?
    private var parts: ReplicaParts?

    private init(_ options: NodeOptions, _ directory: JournalDirectory, _ parts: ReplicaParts?)
        throws
    {
        self.options = options
        self.directory = directory
        self.parts = parts
        store = try NodeRunner.storeURL(options)
        reading = store.map { StoreMarks($0) }
    }

    static func recover(
        _ options: NodeOptions, _ directory: JournalDirectory, _ parts: inout ReplicaParts?,
        _ losses: LossBook, _ log: Logger
    ) throws -> CheckedRecovery {
        try RestoreFile.rejectUnrestored(options, directory)
        let start = try NodeStart(options, directory, parts)
        let checked = try CheckedRecovery(start.setup, directory, losses, start)
        parts = start.parts
        let recovery = checked.recovery
        var highest: UInt64 = 0
        for core in 0..<recovery.cores.count {
            highest = max(highest, recovery.cores[core].highestOrderNumber)
        }
        try RestoreFile.finish(options, directory, highestOrderNumber: highest, log)
        if let skip = try OrderFloor.read(in: directory)?.drawSkip() {
            for core in 0..<recovery.cores.count { recovery.cores[core].skipOrderNumbers(skip) }
        }
        return checked
    }

    /// Logs the remedy for a damaged `boot`, `sole`, `lives` or `dropped` file.
    static func logRemedy(forIdentity error: JournalError, _ log: Logger) {
        guard case .damaged(let damage) = error else { return }
        log.critical(
            """
            a file that identifies the data directory is damaged; restore it, or move everything \
            but store.sqlite* out of the directory and start as after a lost disk
            """, metadata: ["file": "\(damage.file)"])
    }

    private var setup: LogSetup {
        LogSetup(
            shards: options.shards, role: role, hasStore: store != nil,
            acceptsLoss: options.acceptsLoss)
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

    func makeRecovery() -> NodeRecovery { Self.makeRecovery(options, directory, parts, store) }

    static func makeRecovery(
        _ options: NodeOptions, _ directory: JournalDirectory, _ parts: ReplicaParts?,
        _ store: StoreURL?
    ) -> NodeRecovery {
        let cluster = options.cluster
        return NodeRecovery(
            shards: options.shards, cores: options.cores, node: cluster?.own ?? 0,
            nodes: cluster?.nodes.count ?? 1, owners: cluster?.owners ?? [],
            replica: parts?.start.me, hasStore: store != nil,
            archiveAfterMs: options.archiveAfterMs,
            archiveOrdersAfterMs: options.archiveOrdersAfterMs,
            smallRains: SmallRainSettings(
                protocolAtStart: min(
                    options.newestProtocol, cluster == nil ? .max : directory.spoken)),
            orderSalt: PoolSeed.random().words.0,
            configure: { [wallets = options.wallets] in
                $0.domains = Domain.all(
                    timeZones: SystemTimeZones(), hasStore: $0.hasStore, wallets: wallets)
            })
    }

    func storeMarks() -> WatermarkTable? {
        reading?.wait(
            seconds: options.acceptsLoss ? Self.storeSeconds.accepting : Self.storeSeconds.usual)
    }

    func openStoredHistory() throws -> any StoredHistory {
        guard let store else { preconditionFailure("a node without a store has no watermarks") }
        return try StoredLog(store)
    }

    func soleRecords() -> [SoleRecord] { parts?.start.records ?? [] }

    func othersHoldEveryShard() throws -> Bool { try parts?.othersHoldEveryShard() ?? false }

    func forgetDisk() throws { try parts?.forgetDisk(directory) }
}
