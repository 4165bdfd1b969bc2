import EdgeCore
import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeStores
import EdgeTypes
import Logging
import NIOCore

/// Short logs on a node without replicas, whose only witness is the store. With replicas the agent
/// decides: see `ReplicaAgent+Witnesses.swift`.
extension NodeRunner {
    /// Ends the recovery. Shards whose log is short are fenced first; those whose loss is accepted are
    /// then extended from the store and served with their pools quarantined.
    func openShards(_ facts: LogFacts, wasClean: Bool) async throws {
        let short = replicas == nil ? shortShards(facts) : []
        let pending = Set(losses.pending.map(\.shard))
        let mayAccept = facts.marks != nil || history == nil
        let accepted = short.filter {
            facts.acceptsLoss || (mayAccept && pending.contains($0.shard))
        }
        let waiting = short.filter { one in !accepted.contains { $0.shard == one.shard } }
        losses.fence(waiting, haveDiverged: false)
        for one in accepted where !pending.contains(one.shard) {
            losses.report(facts.describe(one.shard, one.reason, isAccepted: true))
        }
        if replicas == nil { try await noteUnconfirmed(facts, except: Set(short.map(\.shard))) }
        try await BackgroundThread.run { [losses] in try losses.save() }
        // A shard that was fenced has missed the quarantine of its `memory` rains after a crash.
        let isClean = wasClean && losses.atStart.waiting.isEmpty
        for loop in loops {
            try await loop.eventLoop.submit {
                for one in short { loop.core.fence(one.shard, into: &loop.effects) }
            }.get()
            try await loop.finishRecovery(cleanStop: isClean).get()
        }
        if !accepted.isEmpty { try await reopen(accepted.map(\.shard), facts) }
    }

    /// One short log shows that the directory is not the one that was written last. The other shards
    /// may then lack entries that had not reached the store, so all of them count as short.
    private func shortShards(_ facts: LogFacts) -> [ShortShard] {
        let known = Dictionary(uniqueKeysWithValues: provenShort(facts).map { ($0.shard, $0) })
        guard !known.isEmpty else { return [] }
        return options.ownShards.map {
            known[$0] ?? facts.describe($0, facts.isCut ? .journalCut : .otherDirectory)
        }
    }

    private func provenShort(_ facts: LogFacts) -> [ShortShard] {
        let file = losses.file
        return options.ownShards.compactMap { shard in
            let (end, mark) = (facts.ends[Int(shard)], facts.stored(shard))
            let isOther = mark.sequence == end.sequence && mark.timeMs != end.timeMs
            if mark.sequence > end.sequence || (mark.sequence > 0 && isOther) {
                return facts.describe(shard, .storeAhead)
            }
            // What an earlier process has learned holds while the store is down.
            let earlier = facts.marks == nil && history != nil ? losses.atStart.waiting : []
            return file.diverged.first { $0.shard == shard }
                ?? file.reports.first { $0.shard == shard && $0.isPending }
                ?? earlier.first { $0.shard == shard && $0.stored > end.sequence }
        }
    }

    /// Shards that are served although nothing vouches for them: the store will be asked when it is
    /// back, and a journal that was cut off is reported unless the store has nothing more.
    private func noteUnconfirmed(_ facts: LogFacts, except short: Set<ShardID>) async throws {
        let isReported = facts.isCut && facts.marks == nil
        for shard in options.ownShards where !short.contains(shard) {
            if facts.marks == nil { losses.serveUnverified(facts.ends[Int(shard)]) }
            guard isReported else { continue }
            var report = facts.describe(shard, .journalCut)
            report.add(pools: try await poolNames(on: shard))
            if !report.pools.isEmpty { losses.report(report) }
        }
    }

    private func poolNames(on shard: ShardID) async throws -> [String] {
        let loop = loops[Int(shard) % loops.count]
        return try await loop.eventLoop.submit { loop.core.poolNames(on: shard) }.get()
    }

    private func reopen(_ shards: [ShardID], _ facts: LogFacts) async throws {
        let restorer = try Self.storeURL(options).map { LogRestorer($0, loops, losses, log) }
        for shard in shards {
            if let restorer, facts.stored(shard).sequence > 0 {
                _ = try await BackgroundThread.run { try restorer.restore(shard) }
            } else {
                losses.describe(
                    shard, pools: try await poolNames(on: shard),
                    endMs: facts.ends[Int(shard)].timeMs)
            }
        }
        for (core, loop) in loops.enumerated() {
            let position = try await loop.eventLoop.submit {
                loop.batch.replicas.append(contentsOf: shards.map { .lostEntries($0) })
                loop.forceStep()
                return loop.lastPosition
            }.get()
            try await waitForCommit(of: position, core)
        }
        for shard in shards { losses.quarantined(shard) }
        try await BackgroundThread.run { [losses] in try losses.save() }
    }
}

/// Fences the shards that the store contradicts while the node runs. It is called in the reconciler's
/// thread, and blocks that.
struct LogWatch: Sendable {
    let loops: [NodeLoop]
    /// Without replicas, one short log puts all shards in doubt.
    let fencesAll: Bool
    let losses: LossBook
    let log: Logger

    func witness() -> StoreWitness {
        var marks = WatermarkTable()
        return StoreWitness(
            inspect: { found in
                marks = found
                var short = Set(losses.verify(found))
                for (shard, last) in served() where found[shard].sequence > last {
                    short.insert(shard)
                }
                _ = fence(short.sorted(), found)
            }, fence: { fence([$0], marks) })
    }

    /// The last entry of each shard that is served here.
    func served() -> [(shard: ShardID, sequence: UInt64)] {
        loops.flatMap { loop in
            let served = loop.eventLoop.submit {
                loop.core.served(atNs: SystemClock.now().monotonicNs)
            }
            return (try? served.wait()) ?? []
        }
    }

    /// - Returns: whether any of them was being served.
    private func fence(_ shards: [ShardID], _ marks: WatermarkTable) -> Bool {
        guard stop(shards, marks, haveDiverged: true) else { return false }
        if fencesAll { _ = stop(served().map(\.shard), marks, haveDiverged: false) }
        return true
    }

    private func stop(_ shards: [ShardID], _ marks: WatermarkTable, haveDiverged: Bool) -> Bool {
        let reason: ShortLogReason = haveDiverged ? .storeAhead : .otherDirectory
        let fenced = shards.compactMap { shard -> ShortShard? in
            let loop = loops[Int(shard) % loops.count]
            let mark = marks[shard]
            let stopped = loop.eventLoop.submit { () -> ShortShard? in
                guard loop.core.isServing(shard) else { return nil }
                loop.batch.replicas.append(.fence(shard))
                loop.forceStep()
                var short = ShortShard(
                    shard: shard, reason: reason, entries: loop.core.sequence(of: shard),
                    stored: mark.sequence, sinceMs: mark.timeMs)
                short.add(pools: loop.core.poolNames(on: shard))
                return short
            }
            return try? stopped.wait()
        }
        losses.fence(fenced, haveDiverged: haveDiverged)
        do { try losses.save() } catch {
            log.warning("cannot write \(LossFile.name)", metadata: ["error": "\(error)"])
        }
        return !fenced.isEmpty
    }
}
