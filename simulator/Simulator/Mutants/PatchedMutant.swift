import Foundation

/// The mutants that change a rule inside the product.
///
/// The product has no switch for them. `simulator/mutants/patch` adds the switches to a copy of the
/// sources, and only a build of that copy can play them. The methods take a `Mutant`, a
/// `ReplicationMutant` or a `MembershipMutant`.
public enum PatchedMutant: String, Sendable, CaseIterable {
    case acksBeforeBackups
    case anyoneRestarts
    case archivedMarkForgotten
    case archivedOrderOpen
    case archivedOrdersForgotten
    case archivedOrdersUnstored
    case archivedRepeatClosed
    case archivedReplicaKeeps
    case archivedUnsealed
    case archivedUnstored
    case archivedWinnerClosed
    case bootIgnored
    case branchAnswersUnswept
    case branchConfirmsEarly
    case branchCreditedTwice
    case branchReturnForgotten
    case cancelNotJournaled
    case cancelReturnsTwice
    case cancelsPaid
    case closesAtFormerTime
    case compactionForgets
    case controlNotJournaled
    case createOverwrites
    case damageCutOff
    case deadNeverContacted
    case definitionsClash
    case doorsNotAwaited
    case doorsOfQuarantined
    case epochCheckOff
    case evictionForgets
    case expiryReturnsTwice
    case filterBelieved
    case filterWithoutLatest
    case framesOfOneCoreEarly
    case grantsUnsecured
    case groupsForgotten
    case infoFenShort
    case inquiryKept
    case lastUnitKept
    case latePaymentNotJournaled
    case latePaymentRefused
    case latePaymentTakesNothing
    case lateWordsForget
    case learnerGivenUp
    case learnerLeftBehind
    case learnerProposes
    case learnerTooEarly
    case learnersBelowStore
    case leaseLongerThanGrace
    case leaseTwice
    case lifeguardOff
    case limitNeverLowered
    case localShrink
    case logTakesEpoch
    case lostNumbersReused
    case lostReturnForgotten
    case mirrorNotRebuilt
    case mismatchPaid
    case nameNotChecked
    case numbersReused
    case oldBootAccepted
    case openingNotMoved
    case opensUngreeted
    case operatorsBeforeDisk
    case outboxNotFed
    case oversell
    case pausedForGood
    case paymentForgotten
    case proposedGrantNothing
    case proposerAcknowledges
    case quarantineSkipped
    case readBackBelieved
    case recallForgetsSlice
    case recalledLosesPayment
    case recalledStale
    case refillTwice
    case refundDueDropped
    case refundTwice
    case regionsApart
    case reopensUnasked
    case replayForgetsRequests
    case reportCountedTwice
    case resolutionNotJournaled
    case resolvedTwice
    case restartSleeps
    case restockTwice
    case restocksLess
    case retiredGranted
    case returnTwice
    case sealedGrants
    case secondPaymentPaid
    case shrinksUnflushed
    case snapshotCopiesLater
    case snapshotForgetsHolds
    case snapshotOrdersLater
    case soldOutAtOnce
    case soldOutBelieved
    case soldOutForGood
    case soleWithoutFlush
    case standInDropped
    case stockClosesLate
    case storeTrusted
    case tailNotCommitted
    case takeoverKeepsMemory
    case unconfirmedForgotten
    case unleasedForgotten
    case waiterForgotten
    case withdrawnSold
    case writesUnread

    /// True in a build of the patched copy.
    public static var areBuiltIn: Bool { false }

    /// The exit code of a program that cannot play the mutant that it was given.
    public static let exitCode: Int32 = 69

    /// Says why this build cannot play a mutant; nil if it can.
    public static func obstacle(to mutant: some RawRepresentable<String>) -> String? {
        guard !areBuiltIn, PatchedMutant(rawValue: mutant.rawValue) != nil else { return nil }
        return "this build cannot play the mutant \(mutant.rawValue), which is a patch to the "
            + "sources; in a checkout, `Tests/mutants` builds a program that can"
    }

    /// Ends the process with a message if this build cannot play the mutant.
    public static func exitUnlessPlayable(_ mutant: some RawRepresentable<String>) {
        guard let obstacle = obstacle(to: mutant) else { return }
        FileHandle.standardError.write(Data((obstacle + "\n").utf8))
        exit(exitCode)
    }

    /// Runs a world with the mutant's switches on, if it has any.
    static func play(_ mutant: some RawRepresentable<String>, _ run: () -> Void) {
        exitUnlessPlayable(mutant)
        run()
    }
}
