import EdgeTypes

/// States that must be reached somewhere in a batch of runs: a simulator that never gets there
/// tests nothing of them.
public enum Probe: String, Sendable, CaseIterable {
    case restarted
    case cleanStop
    case gaveAll
    case crashWithAnswersWaiting
    case crashWithEntriesWaiting
    case crashWithTransferWaiting
    case snapshotted
    case snapshottedWhileServing
    case heldBack
    case tooManyForwards
    case maintenanceFailed
    case storeFailed
    case storeLostAnswer
    case storeRestored
    case steppedWithFullDisk
    case diskExhausted
    case nodeAborted
    case startRefusedForDamage
    case shippingRefusedForDamage
    case compromised
    case repliedAfterRestart
    case retriedAfterUnknown
    case duplicateAnswered
    case grantedThenRepeated
    case soldOut
    case refusedAtDoor
    case packetsLost
    case quarantined
    case released
    case grantedAgain
    case retired
    case paidLate
    case refundDue
    case expired
    case closedByItself
    case openingMoved
    case closingMoved
    case clockWentBack
    case linked
    case linkLost
    case forwardedToNode
    case forwardRefused
    case shardCopied
    case shardStopped
    case shardMoved
    case zoneLost
    case tookOver
    case securedAlone
    case diskGivenUp
    case shardInherited
    case forgottenDiskRejected
    case reopened
    case arbiterAnswerLost
    case arbiterStalled
    case arbiterRestored
    case rebalancingFrozen
    case nodeAdded
    case nodeRemoved
    case storeFed
    case writerFenced
    case archived
    case archivedWinnerAnswered
    case archiveUnanswered
    case archiveAheadOfStore
    case archivedOrders
    case archivedOrderAnswered
    case orderRecalled
    case recalledTooLate
    case compacted
    case snapshotBroken
    case redisLost
    case redisAnswerLost
    case redisLate
    case followerFailed
    case shardRebuilt
    case eventBuried
    case eventReplayed
    case eventTrimmed
    case eventStreamFull
    case outboxCleaned
    case shardWaited
    case shardFenced
    case diskReturned
    case lossReported
    case lossAccepted
    case logDropped
    case logRestored
    case storeLogCut
    case checkpointRestored
    case formerCopyWon
    case entriesLost
    case lostBeyondQuarantine
    case storedPacketGrantedAgain
    case poolBroken
    case journalCut
    case walletWaited
    case addressMoved
    case wroteToFormerServer
    case storeReconnected
    case renouncedServerFenced
    case switchoverAgreed
    case switchoverByOperator
    case allSettled
    case withdrawnInSteps
    case withdrawalFellShort
    case extended
    case extendedTooOften
    case settled
    case archivedOrderSettled
    case sliceReopened

    private static let ofCorrections: [Probe] = [
        .withdrawnInSteps, .withdrawalFellShort, .extended, .extendedTooOften,
    ]

    private static let ofWrongDisks: [Probe] = [
        .shardWaited, .shardFenced, .diskReturned, .lossReported, .lossAccepted, .logDropped,
        .logRestored, .checkpointRestored, .formerCopyWon, .entriesLost, .lostBeyondQuarantine,
        .sliceReopened,
    ]

    private static let betweenNodes: [Probe] = [
        .linked, .linkLost, .forwardedToNode, .forwardRefused,
    ]

    private static let ofReplicas: [Probe] = [
        .shardCopied, .shardStopped, .tookOver, .securedAlone, .reopened, .arbiterAnswerLost,
    ]

    private static let ofArchive: [Probe] = [
        .archived, .archivedWinnerAnswered, .archiveUnanswered, .archiveAheadOfStore,
        .snapshotBroken,
    ]
    private static let ofArchivedOrders: [Probe] = [
        .archivedOrders, .archivedOrderAnswered, .orderRecalled, .recalledTooLate, .compacted,
    ]
    private static let ofRedis: [Probe] = [
        .redisLost, .redisAnswerLost, .redisLate, .followerFailed, .shardRebuilt, .eventBuried,
        .eventReplayed, .eventTrimmed, .eventStreamFull, .outboxCleaned,
    ]

    private static let ofSwitchovers: [Probe] = [
        .addressMoved, .wroteToFormerServer, .storeReconnected,
    ]
    private static let ofVotes: [Probe] = [
        .renouncedServerFenced, .switchoverAgreed, .switchoverByOperator,
    ]

    private static let ofDamage: [Probe] = [
        .startRefusedForDamage, .shippingRefusedForDamage, .compromised,
    ]

    /// What can be reached in a scenario's worlds.
    public static func expected(in scenario: Scenario) -> [Probe] {
        allCases.filter { probe in
            if scenario.replicas == 1, ofReplicas.contains(probe) { return false }
            if scenario.archiveAfterNs == 0, ofArchive.contains(probe) { return false }
            if scenario.archiveOrdersAfterNs == 0, ofArchivedOrders.contains(probe) {
                return false
            }
            if probe == .archiveAheadOfStore, !scenario.allows(.storeRestored) { return false }
            if !scenario.hasRedis, ofRedis.contains(probe) { return false }
            if ofWrongDisks.contains(probe), !scenario.allows(.wrongDiskOfLastMember) {
                return false
            }
            if probe == .storeLogCut || probe == .checkpointRestored, !scenario.hasCheckpoints {
                return false
            }
            if probe == .diskGivenUp { return scenario.replicas > 1 && scenario.allows(.diskStuck) }
            if probe == .shardInherited || probe == .forgottenDiskRejected {
                return scenario.allows(.regionLost) || scenario.allows(.regionCutOff)
            }
            if ofSwitchovers.contains(probe) { return scenario.switchover != nil }
            if ofVotes.contains(probe) { return scenario.switchover == .store }
            if probe == .writerFenced { return scenario.allows(.regionCutOff) }
            if probe == .rebalancingFrozen {
                return scenario.hasGossip == true && scenario.nodes > 2
            }
            if probe == .nodeAdded { return scenario.allows(.nodeAdded) }
            if probe == .nodeRemoved { return scenario.allows(.nodeRemoved) }
            if probe == .storeFed { return scenario.allows(.databaseRestored) }
            if probe == .journalCut { return scenario.allows(.journalCut) }
            if probe == .walletWaited {
                return scenario.hasWallets && scenario.allows(.wrongDiskOfLastMember)
            }
            if ofCorrections.contains(probe) { return scenario.has(.corrections) }
            if probe == .settled { return scenario.has(.namedRefunds) }
            if probe == .archivedOrderSettled {
                return scenario.has(.namedRefunds) && scenario.archiveOrdersAfterNs > 0
            }
            // Once in some thousand seeds.
            if probe == .grantedAgain { return false }
            // Known limits, not goals.
            if probe == .storedPacketGrantedAgain || probe == .poolBroken { return false }
            if probe == .shardMoved, scenario.topology?.move == nil { return false }
            if probe == .zoneLost, scenario.topology == nil { return false }
            if probe == .storeRestored, !scenario.allows(.storeRestored) { return false }
            if probe == .arbiterStalled, !scenario.allows(.arbiterStalled) { return false }
            if probe == .arbiterRestored, !scenario.allows(.arbiterRestored) { return false }
            if probe == .gaveAll, scenario.replicas == 1 || !scenario.allows(.leave) {
                return false
            }
            return !(scenario.isCluster ? ofDamage : betweenNodes).contains(probe)
        }
    }
}
