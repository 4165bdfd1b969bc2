public import EdgeTypes

/// Keeps proposals from an arbiter that cannot decide, and withdraws those against a peer that is
/// heard again. `ShardReplica` decides whether a proposal may be withdrawn.
///
/// A peer whose shards were being taken over gets leases again only when every core has confirmed
/// that it has no takeover open. A core takes its inputs in order, so after that confirmation it
/// proposes none until a new grace period is over.
extension ReplicaAgent {
    struct Withdrawal: Sendable {
        /// Tells the confirmations apart from those that preceded a later `graceIsOver`.
        let round: UInt64
        var confirmedCores: Set<Int> = []
    }

    /// Called for each heartbeat of the peer.
    mutating func withdrawProposals(against place: Int, _ outputs: inout [AgentOutput]) {
        guard let pair = pairs[place], pair.isDropping || isTakingOver(pair)
        else { return }
        withdrawalRounds += 1
        let withdrawal = pair.withdrawal ?? Withdrawal(round: withdrawalRounds)
        pairs[place]?.withdrawal = withdrawal
        pairs[place]?.isDropping = false
        returnUnsent(&outputs) { $0.expected.has(pair.id) && !$0.next.has(pair.id) }
        outputs.append(.withdraw(pair.id, round: withdrawal.round))
    }

    /// Takes `ReplicaOutput.withdrawn`.
    public mutating func withdrawn(_ other: ReplicaID, round: UInt64, core: Int, of cores: Int) {
        precondition((0..<cores).contains(core))
        let place = Int(other.node)
        guard isCurrent(other), pairs[place]?.withdrawal?.round == round else { return }
        pairs[place]?.withdrawal?.confirmedCores.insert(core)
        guard pairs[place]?.withdrawal?.confirmedCores.count == cores else { return }
        pairs[place]?.withdrawal = nil
        pairs[place]?.isTaking = false
    }

    /// Notes that an attempt certainly failed. The proposal may then have to be withdrawn.
    mutating func noteFailure(
        of change: ConfigurationChange, _ nowNs: UInt64, _ outputs: inout [AgentOutput]
    ) {
        guard change.expected.has(me), change.next.primary == me else { return }
        for member in change.expected.members where !change.next.has(member) && isCurrent(member) {
            pairs[Int(member.node)]?.isDropping = true
        }
        if let learner = silentLearner(of: change, nowNs) {
            outputs.append(.drop(change.next.shard, learner))
        }
    }

    /// The learner that a change would admit, if it grants no lease. Its shard then waits for it.
    private func silentLearner(of change: ConfigurationChange, _ nowNs: UInt64) -> ReplicaID? {
        guard change.expected.primary == me else { return nil }
        return change.next.members.first { learner in
            !change.expected.has(learner)
                && !(isCurrent(learner)
                    && pairs[Int(learner.node)]?.lease.holdsLease(nowNs: nowNs) == true)
        }
    }

    /// While the arbiter cannot decide, only the node's probes go to it, however many shards wait.
    /// Leadership transfers and the admissions of silent learners do not even wait behind a call
    /// that may hang, since their shards may be rejecting requests.
    mutating func returnHopelessProposals(_ nowNs: UInt64, _ outputs: inout [AgentOutput]) {
        guard arbiterHealth != .proved, !proposals.isEmpty else { return }
        let hopeless = proposals.filter { change in
            let isTransfer = change.expected.primary == me && change.next.primary != me
            return !arbiterHealth.mayDecide || (isTransfer && arbiterHealth == .overdue)
                || silentLearner(of: change, nowNs) != nil
        }
        let shards = Set(hopeless.map(\.next.shard))
        returnUnsent(&outputs) { shards.contains($0.next.shard) }
        for change in hopeless { noteFailure(of: change, nowNs, &outputs) }
    }

    /// Returns queued proposals to their cores as not committed.
    private mutating func returnUnsent(
        _ outputs: inout [AgentOutput], where isMeant: (ConfigurationChange) -> Bool
    ) {
        outputs += proposals.filter(isMeant).map { .decided($0, .notCommitted) }
        proposals.removeAll(where: isMeant)
    }
}
