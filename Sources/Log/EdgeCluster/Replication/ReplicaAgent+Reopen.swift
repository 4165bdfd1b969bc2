public import EdgeTypes

/// Recovers a shard all of whose members have restarted, so that no member is left to propose a
/// change. The nodes report to each other where their logs end. Once all have reported, the node
/// with the best log continues the shard, sealed unless its journal is known to be complete. A node
/// with a complete journal waits only `substituteNs` for absent nodes.
extension ReplicaAgent {
    struct Orphan: Sendable {
        /// This node's claim to continue the shard.
        var mine: Claim
        /// The claims of the other members' nodes, at most one for each node.
        var others: [Claim] = []
        /// Where this node's log ends. `mine` has epoch 0 instead if the log is in doubt, so that
        /// it loses against every log that is not.
        var log: Held
        var doubt: ShortLogReason?
        var stage = Stage.unchecked
        /// An operator has accepted the loss.
        var isAccepted = false
        /// True if this node recovers the shard without being a member: the only member has lost
        /// its disk and asked it to take over, or all members were forgotten.
        var isHeir = false
        /// The log has only the store's entries.
        var isRebuilt = false
        /// The former copies offered by nodes that are not members.
        var offers: [Claim] = []
    }

    /// A node's report of its log. The node with the greatest claim continues the shard.
    struct Claim: Sendable {
        var node: UInt64
        var boot: UInt64
        /// True if the member stopped cleanly, so that its disk has every acknowledged entry.
        var isComplete: Bool
        var logEpoch: UInt32
        var last: UInt64
        /// The log is empty because the node discarded it while it was no member. The arbiter
        /// admitted it only afterwards, so it has served nothing that the other members lack.
        var hasDiscarded = false

        /// The former primary wins a tie, because only it knows all its grants from `memory` pools.
        func isGreater(than other: Claim, primary: UInt64) -> Bool {
            if isComplete != other.isComplete { return isComplete }
            if logEpoch != other.logEpoch { return logEpoch > other.logEpoch }
            if last != other.last { return last > other.last }
            if node == primary || other.node == primary { return node == primary }
            return node < other.node
        }
    }

    /// The recovery state for a configuration that names an earlier process of this node; nil if it
    /// names none, or that process was forgotten.
    func orphan(_ row: ShardConfiguration, holding: Held?) -> Orphan? {
        guard let member = row.members.first(where: { $0.node == me.node }), member.boot < me.boot,
            !isForgotten(member)
        else { return nil }
        let held = holding ?? Held(logEpoch: 0, last: 0)
        let doubt = doubt(row)
        let isSound = holding != nil && doubt == nil && !isBehindStore(row.shard)
        return Orphan(
            mine: Claim(
                node: me.node, boot: me.boot, isComplete: isSound && cleanBoot == member.boot,
                logEpoch: doubt == nil ? held.logEpoch : 0, last: held.last,
                hasDiscarded: holding == nil && doubt == nil && evidence != nil),
            log: held, doubt: doubt)
    }

    /// Updates a shard's recovery state after its configuration has changed.
    ///
    /// While an earlier process of this node is a member, no entry is acknowledged without it, so
    /// the log on this disk stays valid. The configuration can still change: other members may
    /// continue, and the arbiter may apply the proposal of a dead process late.
    mutating func followOrphan(
        _ told: ShardConfiguration, after before: ShardConfiguration?,
        _ outputs: inout [AgentOutput]
    ) {
        let shard = Int(told.shard)
        func isEarlier(_ member: ReplicaID) -> Bool {
            member.node == me.node && member.boot < me.boot
        }
        if let before, before.members.contains(where: isEarlier),
            // Or a later process, dead too, had proposed to continue alone from this disk.
            told.members.contains(where: { isEarlier($0) && before.has($0) })
                || told.members.allSatisfy(isEarlier)
        {
            orphans[shard] = orphans[shard] ?? orphan(before, holding: heldByMember(before))
            orphans[shard]?.others = []
            if orphans[shard]?.stage != .restoring { orphans[shard]?.stage = .unchecked }
            return
        }
        if let before, evidence?.isCut == true, orphans[shard] != nil, told.isSealed,
            isEarlier(before.primary)
        {
            outputs.append(.mayHaveLost(before, .journalCut, isAccepted: false))
        }
        // Another process has continued the shard.
        if !keepsFormerCopy(told) || orphans[shard] != nil {
            let wasKept = formerCopies.remove(told.shard) != nil
            if orphans[shard].take() != nil || wasKept { rejoining.insert(told.shard) }
        }
        if rejoining.contains(told.shard), told.primary != before?.primary || !mayRejoin(told) {
            rejoining.remove(told.shard)
            outputs.append(.forget(told.shard))
        }
        // If a dead process of this node has only now become a member, its log has been discarded.
        // No entry has been acknowledged since its admission.
        orphans[shard] = orphan(told, holding: nil)
    }

    /// The log that this node's member left on the disk; nil if there is none. A copy that a later
    /// process received does not count: it replaced that log, and may lack entries that the store
    /// needs one by one.
    ///
    /// The later process may have received its copy before this configuration existed: the member's
    /// admission was proposed while it ran, and decided only after other processes had come and
    /// gone. A process that tried to continue the member's log, but got no reply from the arbiter,
    /// has left a record too. That record has the epoch in which it would have been alone and a log
    /// that began earlier, so it does not count as a replacement.
    func heldByMember(_ row: ShardConfiguration) -> Held? {
        guard let member = row.members.first(where: { $0.node == me.node }),
            Int(row.shard) < held.count, !replaced.contains(row.shard)
        else { return nil }
        let wasReplaced = sole.contains {
            $0.shard == row.shard && $0.boot > member.boot
                && ($0.hasLearned || $0.born >= row.epoch)
        }
        return wasReplaced ? nil : held[Int(row.shard)]
    }

    /// A core has taken another process's copy of a shard, or continues its own log as a learner:
    /// what the disk held at the start no longer counts.
    public mutating func learned(_ shard: ShardID) {
        guard Int(shard) < rows.count else { return }
        replaced.insert(shard)
        if let row = rows[Int(shard)], orphans[Int(shard)]?.isRebuilt == false {
            orphans[Int(shard)] = orphan(row, holding: nil)
        }
    }

    /// Takes another process's report of the log on its disk.
    public mutating func holding(
        _ shard: ShardID, epoch: UInt32, logEpoch: UInt32, last: UInt64, isComplete: Bool,
        hasDiscarded: Bool = false, from other: ReplicaID
    ) {
        guard Int(shard) < rows.count, let row = rows[Int(shard)], row.epoch == epoch
        else { return }
        let claim = Claim(
            node: other.node, boot: other.boot, isComplete: isComplete, logEpoch: logEpoch,
            last: last, hasDiscarded: hasDiscarded)
        if row.members.contains(where: { $0.node == other.node && $0.boot < other.boot }) {
            orphans[Int(shard)]?.others.removeAll { $0.node == other.node }
            orphans[Int(shard)]?.others.append(claim)
        } else if case .seeking = orphans[Int(shard)]?.stage {
            orphans[Int(shard)]?.offers.removeAll { $0.node == other.node }
            orphans[Int(shard)]?.offers.append(claim)
        }
    }

    /// Reports this node's logs to the other members' nodes, and reopens the shards for which it
    /// has the best log.
    mutating func reopen(_ nowNs: UInt64, _ outputs: inout [AgentOutput]) {
        let hasWaited = nowNs >= beganNs + Self.substituteNs
        for shard in orphans.indices where orphans[shard] != nil {
            guard let orphan = orphans[shard], let row = rows[shard] else { continue }
            let isEnough = hasWaited && orphan.mine.isComplete
            // This process may have joined while the arbiter still names its predecessor. It then
            // continues as any member does, and the disk of the predecessor is not needed.
            var hasAll = !row.has(me)
            var isGreatest = true
            for member in row.members where member.node != me.node && !orphan.isHeir {
                if isForgotten(member) {
                    orphans[shard]?.others.removeAll { $0.node == member.node }
                    orphans[shard]?.others.append(
                        Claim(
                            node: member.node, boot: member.boot, isComplete: false, logEpoch: 0,
                            last: 0))
                    continue
                }
                let life = alive(Int(member.node), nowNs)
                guard let life, life.boot > member.boot else {
                    // The node is not back yet, or the member still runs and will continue by
                    // itself.
                    if life != nil || !isEnough { hasAll = false }
                    continue
                }
                outputs.append(
                    .send(
                        row.shard,
                        .holding(
                            epoch: row.epoch, logEpoch: orphan.mine.logEpoch,
                            last: orphan.mine.last, isComplete: orphan.mine.isComplete,
                            hasDiscarded: orphan.mine.hasDiscarded), to: life))
                let told = orphan.others.first { $0.node == life.node && $0.boot == life.boot }
                guard let told else {
                    if !isEnough { hasAll = false }
                    continue
                }
                if told.isGreater(than: orphan.mine, primary: row.primary.node) {
                    isGreatest = false
                }
            }
            guard hasAll, isGreatest else {
                // A member that was away may have come back with its disk.
                if hasAll, case .waiting = orphan.stage { orphans[shard]?.stage = .unchecked }
                continue
            }
            guard clear(row, nowNs, &outputs) else { continue }
            if orphan.isRebuilt {
                outputs.append(.openRebuilt(row, last: orphan.mine.last))
                continue
            }
            outputs.append(
                .reopen(
                    row, last: orphan.mine.last, isSealed: row.isSealed || !orphan.mine.isComplete))
        }
    }
}
