public import EdgeTypes

/// What has become of the attempts to send an open proposal to the arbiter.
struct ProposalAttempts: Sendable {
    /// The attempts that were made, less those that certainly did not commit.
    var unsettled = 0
    /// True once the reason for the proposal has gone. It is then repeated only to settle a doubt.
    var isUnwanted = false
    /// How often the replica was reminded while the proposal was open.
    var reminders = 0
}

/// Withdraws a takeover, a drop or an admission that the arbiter has certainly not recorded.
///
/// Each attempt gets at most one outcome. Once all have ended as `notCommitted`, the proposal can
/// never be applied, and the replica is where it was before it proposed.
extension ShardReplica {
    /// A withdrawn proposal to go on alone leaves a record on the disk, which recovery would take
    /// for evidence about its epoch. It is replaced by one of this epoch, which is long over.
    private static let voidEpoch: UInt32 = 1
    /// About a second.
    private static let overdueReminders = 5

    /// True if a takeover or a drop has stopped the shard for longer than the arbiter should take.
    public var awaitsArbiter: Bool {
        guard let proposal, attempts.reminders >= Self.overdueReminders, !isReopening,
            proposal.next.primary == me
        else { return false }
        return role != .primary || proposal.next.members.count == 1
    }

    /// Gives up the proposal to go on without `member`, which is heard again. If an attempt is
    /// still running, the proposal ends when that has failed.
    public mutating func withdraw(against member: ReplicaID, into effects: inout [ReplicaEffect]) {
        guard let proposal, !isReopening, proposal.expected.has(member), !proposal.next.has(member)
        else { return }
        attempts.isUnwanted = true
        finishWithdrawal(&effects)
    }

    /// The same for the proposal to admit a learner that has fallen silent. Commits wait for it.
    public mutating func withdraw(admitting learner: ReplicaID, into effects: inout [ReplicaEffect])
    {
        guard role == .primary, let proposal, proposal.next.has(learner),
            !proposal.expected.has(learner)
        else { return }
        attempts.isUnwanted = true
        finishWithdrawal(&effects)
    }

    /// A proposal that waits for the disk stays open. Otherwise the end of that write could be
    /// taken for the end of a later proposal's, which has more entries to persist.
    mutating func finishWithdrawal(_ effects: inout [ReplicaEffect]) {
        guard let change = proposal, attempts.isUnwanted, attempts.unsettled == 0,
            !hasUnknownAttempt, !proposalWaits
        else { return }
        precondition(change.next.primary == me, "a leadership transfer is not withdrawn here")
        defer { checkInvariants() }
        proposal = nil
        if change.next.members.count == 1 { effects.append(.secure(epoch: Self.voidEpoch)) }
        guard isPrimary else {
            needsHandshake = true
            return askForHandshake(&effects)
        }
        followers.removeAll { !$0.isMember && change.next.has($0.id) }
        // The member may have been dropped for its log. The handshake finds that out again.
        for index in followers.indices
        where followers[index].isMember && !change.next.has(followers[index].id) {
            greet(index, &effects)
        }
        advance(into: &effects)
    }

    func askForHandshake(_ effects: inout [ReplicaEffect]) {
        guard let configuration else { preconditionFailure("a backup has a configuration") }
        effects.append(.send(.resumed(epoch: configuration.epoch), to: configuration.primary))
    }
}
