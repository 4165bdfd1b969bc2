/// A deliberate bug in replication, with which the simulator's oracles are tested.
public enum ReplicationMutant: String, Sendable, CaseIterable {
    case none
    case epochCheckOff
    case acksBeforeBackups
    case localShrink
    case bootIgnored
    case readBackBelieved
    case proposerAcknowledges
    case compareWithoutMembers
    case leaseLongerThanGrace
    case leaseFromAnswer
    case readsWithoutLease
    case answersWhileTakingOver
    case readsUncommitted
    case soleWithoutFlush
    case shrinksUnflushed
    case anyoneRestarts
    case learnerTooEarly
    case tailNotCommitted
    case opensUngreeted
    case divergedFollows
    case gapAccepted
    case learnersBelowStore
    case standInDropped
    case proposedGrantNothing
    case reopensUnasked
    case learnerProposes
    case anyNoteCounts
    case lateWordsForget
    case learnerGivenUp
    case unknownWithdrawn
    case runningAttemptsIgnored
    case resumesWithoutHandshake

    /// What the bug is, in a sentence.
    public var summary: String {
        switch self {
        case .none: "no bug"
        case .epochCheckOff: "a backup takes entries of an epoch that is over"
        case .acksBeforeBackups: "the primary acknowledges before its backups have the entry"
        case .localShrink: "a primary drops a backup without asking the arbiter"
        case .bootIgnored: "a restarted process goes on as the member that it was"
        case .readBackBelieved:
            "a proposal without an answer counts as failed once it reads the old configuration"
        case .proposerAcknowledges:
            "a primary acknowledges without whoever its open proposal makes a member"
        case .compareWithoutMembers: "the arbiter compares the primary alone"
        case .leaseLongerThanGrace: "a primary's lease is longer than its backup's grace"
        case .leaseFromAnswer: "a lease counts from the beacon's answer, not from its sending"
        case .answersWhileTakingOver:
            "a backup that takes over still renews the old primary's lease"
        case .readsWithoutLease: "a primary without its lease goes on answering reads"
        case .readsUncommitted: "a read is answered before what it has read is committed"
        case .soleWithoutFlush: "a configuration of one acknowledges before its disk has the entry"
        case .shrinksUnflushed: "a configuration shrinks before its proposer's disk has everything"
        case .anyoneRestarts: "any member goes on from its disk, not only the sole one"
        case .learnerTooEarly: "a learner becomes a member before it has caught up"
        case .tailNotCommitted: "a new primary serves before its tail is committed"
        case .opensUngreeted: "a new primary serves before every member has told what it holds"
        case .divergedFollows: "a backup that holds more than its new primary follows it"
        case .learnersBelowStore:
            "a learner becomes a member without entries that the store still lacks"
        case .standInDropped:
            "whoever stands in for a dead member is dropped before that one is back"
        case .proposedGrantNothing:
            "a primary answers without the lease of whoever its open proposal makes a member"
        case .reopensUnasked:
            "after a crash of all members one goes on without asking those who stay away"
        case .learnerProposes: "a learner takes a shard over like a member"
        case .anyNoteCounts:
            "a deposed primary that knows an earlier configuration counts as told"
        case .lateWordsForget:
            "a node forgets what its dead process was a member with, where that is decided late"
        case .learnerGivenUp:
            "a primary goes on without a silent learner that its open proposal makes a member"
        case .unknownWithdrawn: "a proposal is withdrawn after an attempt without an outcome"
        case .runningAttemptsIgnored: "a proposal is withdrawn while an attempt is on its way"
        case .resumesWithoutHandshake:
            "a backup that has withdrawn a takeover is not sent the entries that it ignored"
        case .gapAccepted: "a backup takes entries that do not follow its last"
        }
    }
}
