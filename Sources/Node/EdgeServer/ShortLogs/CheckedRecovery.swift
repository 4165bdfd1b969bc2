import EdgeCore
import EdgeJournal
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeStores
import EdgeTypes
import Logging
import Pools

/// A node's recovery from its data directory, together with what the store knows of its shards.
///
/// A damaged journal is set aside if other nodes have copies of all its shards, or if the operator
/// accepts the loss. With `--accept-loss`, logs that contradict the store are given up as well.
struct CheckedRecovery {
    let recovery: NodeRecovery
    let report: RecoveryReport
    let facts: LogFacts

    /// How long a start waits for the store after the replay, without and with `--accept-loss`.
    private static let storeSeconds = (usual: 3, accepting: 30)

    init(
        _ options: NodeOptions, _ directory: JournalDirectory, _ parts: inout ReplicaParts?,
        _ losses: LossBook, _ log: Logger
    ) throws {
        try RestoreFile.rejectUnrestored(options, directory)
        let store = try NodeRunner.storeURL(options)
        let reading = store.map { StoreMarks($0) }
        var marks = options.acceptsLoss ? reading?.wait(seconds: Self.storeSeconds.accepting) : nil
        let acceptsLoss = options.acceptsLoss
        if acceptsLoss {
            guard store == nil || marks != nil else {
                throw StoreError.unreachable(
                    "--accept-loss needs its entries; start the store first")
            }
            log.warning("started with --accept-loss; remove the flag before the next start")
        }
        let run = Run(options: options, directory: directory, losses: losses, log: log)
        var (recovery, report) = try run.recover(&parts, acceptsLoss: acceptsLoss)
        if !options.acceptsLoss { marks = reading?.wait(seconds: Self.storeSeconds.usual) }
        if let marks { losses.judgeUnconfirmed(marks) }
        for one in losses.file.diverged {
            // Another store, or one that was restored: the comparison begins anew.
            if let marks, marks[one.shard].sequence != one.stored {
                losses.forgetDiverged(one.shard)
            }
        }
        let dropped = acceptsLoss ? try run.dropUnusableLogs(recovery, parts, store, marks) : []
        if !dropped.isEmpty {
            let first = report
            (recovery, report) = try run.recover(&parts, acceptsLoss: true)
            report.truncatedFiles = first.truncatedFiles
        }
        for file in report.truncatedFiles {
            log.warning("a journal file was cut off", metadata: ["file": "\(file)"])
        }
        var highest: UInt64 = 0
        for core in 0..<recovery.cores.count {
            highest = max(highest, recovery.cores[core].highestOrderNumber)
        }
        try RestoreFile.finish(options, directory, highestOrderNumber: highest, log)
        if let skip = try OrderFloor.read(in: directory)?.drawSkip() {
            for core in 0..<recovery.cores.count { recovery.cores[core].skipOrderNumbers(skip) }
        }
        self.recovery = recovery
        self.report = report
        facts = LogFacts(
            ends: (0..<options.shards).map { [recovery] in recovery.end(of: ShardID($0)) },
            marks: marks, isCut: !report.truncatedFiles.isEmpty, acceptsLoss: acceptsLoss,
            dropped: dropped)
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

    private struct Run {
        let options: NodeOptions
        let directory: JournalDirectory
        let losses: LossBook
        let log: Logger

        func recover(
            _ parts: inout ReplicaParts?, acceptsLoss: Bool
        ) throws -> (NodeRecovery, RecoveryReport) {
            let cluster = options.cluster
            var hasSetAside = false
            while true {
                let recovery = NodeRecovery(
                    shards: options.shards, cores: options.cores, node: cluster?.own ?? 0,
                    nodes: cluster?.nodes.count ?? 1, owners: cluster?.owners ?? [],
                    replica: parts?.start.me, hasStore: try NodeRunner.storeURL(options) != nil,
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
                do {
                    return (recovery, try recovery.run(directory))
                } catch {
                    guard !hasSetAside, case .damaged(let damage)? = error as? JournalError else {
                        throw error
                    }
                    let isCopied = try parts?.othersHoldEveryShard() ?? false
                    guard isCopied || acceptsLoss else { throw refusal(damage) }
                    if !isCopied, try directory.setAside(snapshot: damage.file) { continue }
                    if !isCopied { try salvage(recovery, isReplicated: parts != nil) }
                    try setAside(damage, withSnapshots: isCopied)
                    try parts?.forgetDisk(directory)
                    hasSetAside = true
                }
            }
        }

        private func refusal(_ damage: JournalDamage) -> JournalError {
            log.critical(
                """
                the data directory is damaged, and no other node has all of its shards; restore \
                the file, or start once with --accept-loss to continue from what is readable and \
                what the store has
                """, metadata: ["file": "\(damage.file)"])
            return .damaged(damage)
        }

        /// Keeps what was read before the damage. With replicas the arbiter will show which shards
        /// are short; without, all of them are.
        private func salvage(_ recovery: NodeRecovery, isReplicated: Bool) throws {
            for shard in options.ownShards where !isReplicated {
                let end = recovery.end(of: shard)
                losses.report(
                    ShortShard(
                        shard: shard, reason: .filesMissing, entries: end.sequence, stored: 0,
                        sinceMs: SystemClock.now().wallMs, isAccepted: true, isPending: true))
            }
            try losses.save()
            try recovery.saveWhatWasRead(to: directory)
        }

        private func setAside(_ damage: JournalDamage, withSnapshots: Bool) throws {
            guard let folder = try directory.setAside(withSnapshots: withSnapshots) else {
                log.critical(
                    "the damaged journal cannot be set aside; remove the set-aside folders first",
                    metadata: ["directory": "\(directory.path)"])
                throw JournalError.damaged(damage)
            }
            log.error(
                "the damaged journal was set aside; remove the folder once the audit is clean",
                metadata: ["damage": "\(damage)", "folder": "\(folder)"])
        }

        /// Gives up the logs that cannot be replayed, and those that contradict a store that has the
        /// shard from its first entry.
        ///
        /// - Returns: their shards.
        func dropUnusableLogs(
            _ recovery: NodeRecovery, _ parts: ReplicaParts?, _ store: StoreURL?,
            _ marks: WatermarkTable?
        ) throws -> [ShardID] {
            var unusable = Set(recovery.lost.keys)
            for record in parts?.start.records ?? []
            where recovery.end(of: record.shard).sequence < record.least {
                unusable.insert(record.shard)
            }
            let diverged = Set(losses.file.diverged.map(\.shard))
            if let store, let marks, !marks.shards.isEmpty {
                let stored = try StoredLog(store)
                for shard in marks.shards where Int(shard) < options.shards {
                    let end = recovery.end(of: shard)
                    let isOther = try diverged.contains(shard) || stored.contradicts(end)
                    if isOther, try stored.hasBeginning(of: shard) { unusable.insert(shard) }
                }
                // A single node that served without its store may have spread a new pool over shards
                // that are given up and shards that are not. It returns to the store's state in all.
                if options.cluster == nil, !diverged.isEmpty, diverged.isSubset(of: unusable),
                    try marks.shards.allSatisfy({ try stored.hasBeginning(of: $0) })
                {
                    unusable.formUnion(options.ownShards)
                }
            }
            guard !unusable.isEmpty else { return [] }
            let shards = unusable.sorted()
            log.error(
                "accepting a loss: these logs cannot be continued, and are rebuilt from the store",
                metadata: ["shards": "\(shards.map { "\($0)" }.joined(separator: " "))"])
            // What such a log granted after it had left the store's history is lost.
            for shard in shards where parts == nil {
                let end = recovery.end(of: shard)
                losses.report(
                    ShortShard(
                        shard: shard, reason: .storeAhead, entries: end.sequence,
                        stored: marks?[shard].sequence ?? 0, sinceMs: marks?[shard].timeMs ?? 0,
                        pools: Array(recovery.poolNames(on: shard).prefix(ShortShard.mostPools)),
                        isAccepted: true, isPending: true))
            }
            try directory.drop(shards)
            try losses.save()
            return shards
        }
    }
}

/// What a start has found out about the logs of a node.
struct LogFacts: Sendable {
    /// By shard: the last entry of the log.
    let ends: [EntryHeader]
    /// nil: there is no store, or it did not reply.
    let marks: WatermarkTable?
    let isCut: Bool
    let acceptsLoss: Bool
    /// The shards whose logs this start has given up.
    let dropped: [ShardID]

    func stored(_ shard: ShardID) -> Watermark { marks?[shard] ?? .origin }

    func describe(_ shard: ShardID, _ reason: ShortLogReason, isAccepted: Bool = false)
        -> ShortShard
    {
        let (end, mark) = (ends[Int(shard)], stored(shard))
        return ShortShard(
            shard: shard, reason: reason, entries: end.sequence, stored: mark.sequence,
            sinceMs: max(end.timeMs, mark.timeMs), isAccepted: isAccepted, isPending: isAccepted)
    }
}

extension NodeOptions {
    /// The shards of a node without replicas.
    var ownShards: [ShardID] {
        (0..<shards).filter { shard in
            cluster.map { $0.owners.isEmpty || Int($0.owners[shard]) == $0.own } ?? true
        }.map { ShardID($0) }
    }
}
