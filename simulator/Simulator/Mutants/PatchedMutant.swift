import Foundation

/// The mutants that change a rule inside the product.
///
/// The product has no switch for them. `simulator/mutants/patch` adds the switches to a copy of the
/// sources, and only a build of that copy can play them. The methods take a `Mutant`, a
/// `ReplicationMutant` or a `MembershipMutant`.
public enum PatchedMutant: String, Sendable, CaseIterable {
    case acksBeforeBackups
    case anyoneRestarts
    case archivedOrderOpen
    case archivedReplicaKeeps
    case bootIgnored
    case compactionForgets
    case damageCutOff
    case deadNeverContacted
    case definitionsClash
    case epochCheckOff
    case feeShareRoundedAlone
    case giftRowOvertaken
    case inquiryKept
    case lastUnitKept
    case lateWordsForget
    case learnerGivenUp
    case learnerProposes
    case learnerTooEarly
    case learnersBelowStore
    case leaseLongerThanGrace
    case lifeguardOff
    case localShrink
    case logTakesEpoch
    case lostNumbersReused
    case nameNotChecked
    case numbersReused
    case oldBootAccepted
    case opensUngreeted
    case paymentIgnoresNewPrice
    case proposedGrantNothing
    case proposerAcknowledges
    case readBackBelieved
    case recordsUnpaidOrder
    case reopensUnasked
    case shrinksUnflushed
    case snapshotForgetsHolds
    case soleWithoutFlush
    case standInDropped
    case tailNotCommitted
    case unleasedForgotten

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
