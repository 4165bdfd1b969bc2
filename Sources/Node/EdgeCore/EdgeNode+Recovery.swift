import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// A restart: each shard's snapshot, then its entries in order, then `finishRecovery` once.
extension EdgeNode {
    /// The sequence of a local shard's last entry.
    public func sequence(of shard: ShardID) -> UInt64 {
        log.shards[placement.localIndex(of: shard)].sequence
    }

    /// Applies an entry from the journal, the store or the shard's primary.
    public mutating func replay(_ entry: Entry, _ header: EntryHeader) throws(ReplayError) {
        if entry.setsTimeBack {
            let local = try log.replaySetBack(header)
            pools.applySetBack(local, log)
        } else if case .record(let record) = entry {
            try domains.replay(record, header, &log)
            if domains.hasPoolWork { try pools.replay(domains.takePoolWork(), header, log) }
        } else {
            try pools.replay(entry, header, &log)
            if !log.notices.isEmpty { domains.takeNotices(&log) }
        }
    }

    /// Ends a restart: the state machines resume the work that the journal does not record.
    ///
    /// - Parameter cleanStop: true if the journal proves that it is complete. Otherwise it may lack
    ///   entries whose replies did not wait for the disk.
    /// - Parameter time: the node's verdict on `now`; nil if it comes with a later batch.
    public mutating func finishRecovery(
        cleanStop: Bool, now: Instant, time: TimeVerdict? = nil, into effects: inout EffectBuffer
    ) {
        if let time { log.time = time }
        // With replicas, nothing is served before the arbiter has been read: see `serve`.
        guard !log.isReplicated else { return }
        log.now = now
        // Nothing is forgotten by a clock on which there is no verdict yet.
        let verdict = log.time
        if time == nil { log.time.unconfirmedSinceNs = .max }
        defer { log.time = verdict }
        setTimesBack(into: &effects)
        pools.finishRecovery(cleanStop: cleanStop, &log, into: &effects)
        for local in 0..<log.shards.count where log.isLocal(log.shards[local].id) {
            domains.startServing(local, cleanStop ? .nothing : .memory, &log, into: &effects)
        }
        if domains.isInUse { domains.tick(&log, into: &effects) }
    }
}
