public import EdgeTypes

/// A shard all of whose members have restarted: nobody is left to propose anything. Each tells the
/// others what its disk holds, and once all have told, whoever holds most goes on with it: sealed,
/// unless the journal is known to be complete. Whoever has a complete one does not wait for those who
/// stay away.
extension ReplicaAgent {
    struct Orphan: Sendable {
        /// What this node has.
        var mine: Claim
        /// What the other members' nodes have told, by node.
        var others: [Claim] = []
        /// Where this node's log ends. `mine` has epoch 0 instead if the log is in doubt, so that it
        /// loses against every log that is not.
        var log: Held
        var doubt: ShortLogReason?
        var stage = Stage.unchecked
        /// An operator has accepted the loss.
        var isAccepted = false
        /// This node is no member. The only member has lost its disk and told it to take over, or
        /// all members were forgotten.
        var isHeir = false
        /// The log has only the store's entries.
        var isRebuilt = false
        /// The former copies of nodes that are no members.
        var offers: [Claim] = []
    }

    /// Who goes on is the greatest.
    struct Claim: Sendable {
        var node: UInt64
        var boot: UInt64
        /// The member ended in good order: its disk has whatever was acknowledged.
        var isComplete: Bool
        var logEpoch: UInt32
        var last: UInt64
        /// The log is empty because the node discarded it while it was no member. The arbiter
        /// admitted it only afterwards, so it has served nothing that the other members lack.
        var hasDiscarded = false

        /// Of two that hold the same the one that led also knows what it granted for `memory` pools.
        func isGreater(than other: Claim, primary: UInt64) -> Bool {
            if isComplete != other.isComplete { return isComplete }
            if logEpoch != other.logEpoch { return logEpoch > other.logEpoch }
            if last != other.last { return last > other.last }
            if node == primary || other.node == primary { return node == primary }
            return node < other.node
        }
    }

    /// This node's part in a configuration that it was a member of; nil: it was not.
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

    /// A shard has another configuration.
    ///
    /// As long as an earlier life of this node is a member, nothing is acknowledged without it: what its
    /// disk holds counts as before. Its configurations may change all the same: the others go on, and
    /// what dead processes had asked for is decided late.
    mutating func followOrphan(
        _ told: ShardConfiguration, after before: ShardConfiguration?,
        _ outputs: inout [AgentOutput]
    ) {
        let shard = Int(told.shard)
        func isEarlier(_ member: ReplicaID) -> Bool {
            member.node == me.node && member.boot < me.boot
        }
        if let before, before.members.contains(where: isEarlier),
            // Or a later one that was to go on alone, with what was on this disk.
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
        // Somebody has gone on with it.
        if !keepsFormerCopy(told) || orphans[shard] != nil {
            let wasKept = formerCopies.remove(told.shard) != nil
            if orphans[shard].take() != nil || wasKept { rejoining.insert(told.shard) }
        }
        if rejoining.contains(told.shard), told.primary != before?.primary || !mayRejoin(told) {
            rejoining.remove(told.shard)
            outputs.append(.forget(told.shard))
        }
        // A process of this node that was dead already has become a member: what it held is
        // forgotten, and nothing was acknowledged since.
        orphans[shard] = orphan(told, holding: nil)
    }

    /// What the disk holds of the member's life; nil: nothing. What a later life has learned replaced
    /// it, and may lack entries that the store needs one by one.
    ///
    /// A later life that learned may have done so before the configuration: the member's admission was
    /// asked for while it lived, and decided after others had come and gone. One that was about to go
    /// on with the member's log, and did not get the arbiter's answer, has left a record, too: of the
    /// epoch at which it would have been alone, and of a log that began before.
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

    /// A core has taken another process's copy of a shard, or continues its own log as a learner: what
    /// the disk held at the start no longer counts.
    public mutating func learned(_ shard: ShardID) {
        guard Int(shard) < rows.count else { return }
        replaced.insert(shard)
        if let row = rows[Int(shard)], orphans[Int(shard)]?.isRebuilt == false {
            orphans[Int(shard)] = orphan(row, holding: nil)
        }
    }

    /// Another process tells what its disk holds.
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

    /// Tells what is here, and goes on with what nobody has more of.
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
                    // Not there yet; or a member still, who goes on by itself.
                    if life != nil || !isEnough { hasAll = false }
                    continue
                }
                outputs.append(
                    .send(
                        row.shard,
                        .holding(
                            epoch: row.epoch, logEpoch: orphan.mine.logEpoch,
                            last: orphan.mine.last, isComplete: orphan.mine.isComplete,
                            hasDiscarded: orphan.mine.hasDiscarded && reportsDiscards), to: life))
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
