import EdgeLedger
import EdgeTypes

/// What a node does before it serves, in this order. With replicas the lists are empty, because the
/// agent decides later.
package struct ShardOpening: Equatable, Sendable {
    /// The cores fence these shards, once the loss file is saved.
    package var fenced: [ShardID] = []
    /// The argument of `EdgeNode.finishRecovery`.
    package var isClean: Bool
    /// The logs of these shards are extended from the store.
    package var restored: [ShardID] = []
    /// The cores get `ReplicaInput.lostEntries` for these shards. Once that step is durable, the shell
    /// calls `ShortLogState.quarantined`.
    package var accepted: [ShardID] = []
    /// These shards continue with a report. The cores get `EdgeNode.mayHaveLost` first.
    package var reported: [ShardID] = []
}

/// Short logs on a node without replicas, whose only witness is the store.
extension ShortLogState {
    /// Decides which shards wait, and which continue because their loss is accepted.
    ///
    /// - Parameter wasClean: true if the last process stopped in good order.
    package mutating func open(_ facts: LogFacts, wasClean: Bool) -> ShardOpening {
        let short = shortShards(facts)
        let wasAccepted = Set(pending.map(\.shard))
        let mayAccept = facts.marks != nil || !facts.setup.hasStore
        func isAccepted(_ one: ShortShard) -> Bool {
            facts.setup.acceptsLoss || (mayAccept && wasAccepted.contains(one.shard))
        }
        fence(short.filter { !isAccepted($0) }, haveDiverged: false)
        for one in short where isAccepted(one) && !wasAccepted.contains(one.shard) {
            report(facts.describe(one.shard, one.reason, isAccepted: true))
        }
        let reported = short.isEmpty && facts.marks == nil ? serveWithoutStore(facts) : []
        let accepted = short.filter(isAccepted).map(\.shard)
        // A shard that was fenced has missed the quarantine of its `memory` rains after a crash.
        return ShardOpening(
            fenced: short.map(\.shard), isClean: wasClean && atStart.waiting.isEmpty,
            restored: accepted.filter { facts.stored($0).sequence > 0 }, accepted: accepted,
            reported: reported)
    }

    /// One short log shows that the directory is not the one that was written last. The other shards
    /// may then lack entries that had not reached the store, so all of them count as short.
    private func shortShards(_ facts: LogFacts) -> [ShortShard] {
        let own = facts.setup.ownShards
        let proven = own.map { provenShort($0, facts) }
        guard proven.contains(where: { $0 != nil }) else { return [] }
        return zip(own, proven).map { shard, short in
            short ?? facts.describe(shard, facts.isCut ? .journalCut : .otherDirectory)
        }
    }

    private func provenShort(_ shard: ShardID, _ facts: LogFacts) -> ShortShard? {
        let (end, mark) = (facts.ends[Int(shard)], facts.stored(shard))
        let isOther = mark.sequence == end.sequence && mark.timeMs != end.timeMs
        if mark.sequence > end.sequence || (mark.sequence > 0 && isOther) {
            return facts.describe(shard, .storeAhead)
        }
        if facts.unstorable.contains(shard) { return facts.describe(shard, .journalCut) }
        if let known = diverged[shard] { return known }
        if let report = reports[shard], report.isPending { return report }
        // What an earlier process has learned holds while the store is down.
        guard facts.marks == nil, facts.setup.hasStore else { return nil }
        return atStart.waiting.first { $0.shard == shard && $0.stored > end.sequence }
    }

    /// No witness vouches for the logs. The store is asked when it is back, and a journal that was cut
    /// off is reported.
    ///
    /// - Returns: the reported shards.
    private mutating func serveWithoutStore(_ facts: LogFacts) -> [ShardID] {
        var reported: [ShardID] = []
        for shard in facts.setup.ownShards {
            let end = facts.ends[Int(shard)]
            serveUnverified(
                LossFile.Opening(shard: shard, epoch: end.epoch, last: end.sequence), isKept: false)
            guard let pools = facts.poolsAtCut?[shard], !pools.isEmpty else { continue }
            var cut = facts.describe(shard, .journalCut)
            cut.add(pools: pools)
            report(cut)
            reported.append(shard)
        }
        return reported
    }
}
