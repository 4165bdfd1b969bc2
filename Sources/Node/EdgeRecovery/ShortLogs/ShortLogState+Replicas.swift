import EdgeCluster
import EdgeLedger
import EdgeTypes

/// Short logs on a node with replicas. The agent decides which log continues (see
/// `ReplicaAgent+Witnesses.swift`); these rules give it its evidence and record what it decides.
extension ShortLogState {
    /// What the agent checks the disk's logs against.
    package func evidence(_ facts: LogFacts, _ lives: DirectoryLives, _ held: HeldAtStart)
        -> LogEvidence
    {
        var evidence = LogEvidence(
            lives: lives, stored: facts.ends.map { facts.stored($0.shard).sequence })
        for shard in facts.unstorable { evidence.short[shard] = .journalCut }
        for shard in Array(held.lost.keys) + facts.dropped { evidence.short[shard] = .filesMissing }
        for shard in diverged.keys { evidence.short[shard] = .storeAhead }
        evidence.storedEpochs = facts.ends.map { facts.stored($0.shard).epoch }
        evidence.accepted = Set(pending.map(\.shard))
        evidence.isCut = isCut(facts)
        evidence.acceptsLoss = facts.setup.acceptsLoss
        return evidence
    }

    private func isCut(_ facts: LogFacts) -> Bool { facts.isCut || atStart.hasCut }

    /// Takes `AgentOutput.mayHaveLost`. The file must be saved before the shard serves.
    package mutating func mayHaveLost(
        _ row: ShardConfiguration, _ reason: ShortLogReason, isAccepted: Bool, _ facts: LogFacts
    ) {
        var short = facts.describe(row.shard, reason, isAccepted: isAccepted)
        short.epoch = row.epoch
        report(short)
    }

    /// A shard is opened from this disk. The store is asked once more, because it may have been down
    /// at the start, or have received entries from the old primary since. The file must be saved
    /// before the shard serves.
    ///
    /// - Parameter last: the log's last sequence; nil if the log is as it was at the start.
    package mutating func opened(_ row: ShardConfiguration, last: UInt64?, _ facts: LogFacts) {
        let end = last ?? facts.ends[Int(row.shard)].sequence
        let known = max(end, facts.stored(row.shard).sequence)
        serveUnverified(
            LossFile.Opening(shard: row.shard, epoch: row.epoch, last: known),
            isKept: facts.marks == nil)
    }

    /// False for a log that was empty at a start without the store, until the store has confirmed it.
    /// A backup would continue such a log without its fence. Copies of other logs are admitted only
    /// once the store has their entries.
    package func mayCopy(_ shard: ShardID, _ facts: LogFacts) -> Bool {
        facts.marks != nil || unverified[shard]?.last != 0
    }

    /// Takes over which shards wait, and ends the pending reports whose quarantine is committed or
    /// whose shard has moved on.
    ///
    /// - Parameter committed: how far the shards that are served here are committed.
    /// - Returns: the shards whose quarantine is committed now; the shell calls `describe` for them.
    package mutating func follow(
        _ agent: ReplicaAgent, _ facts: LogFacts,
        committed: () -> [(shard: ShardID, sequence: UInt64)]
    ) -> [ShardID] {
        wait(agent.waitingShards, facts)
        if agent.hasJudgedDisk { setCut(isUnreported: false) }
        let pending = pending
        guard !pending.isEmpty else { return [] }
        let served = committed()
        var durable: [ShardID] = []
        for one in pending {
            let row = Int(one.shard) < agent.rows.count ? agent.rows[Int(one.shard)] : nil
            let hasMoved = row.map { $0.epoch > one.epoch && $0.primary.node != agent.me.node }
            let isDurable = served.contains {
                $0.shard == one.shard && $0.sequence > max(one.entries, one.stored)
            }
            if isDurable { durable.append(one.shard) }
            if hasMoved == true || isDurable { quarantined([one.shard]) }
        }
        return durable
    }

    /// The agent says that these shards wait.
    mutating func wait(_ shards: [(shard: ShardID, reason: ShortLogReason)], _ facts: LogFacts) {
        let isCut = isCut(facts)
        setWaiting(
            shards.map { shard, reason in
                facts.describe(shard, isCut && reason == .otherDirectory ? .journalCut : reason)
            })
    }
}
