import Wallets

/// Counts different payees. One user or merchant who names many accounts is one payee, and so is one
/// account that many of them name.
struct PayeeSet {
    private static let mostKeys = 20_000

    private var keys: Set<String> = []
    private(set) var count = 0

    private static func keys(of payout: Trade) -> [String] {
        // The platform's own wallets pay many people.
        let isOneParty = payout.wallet.hasPrefix("user") || payout.wallet.hasPrefix("merchant")
        return ["account " + payout.account] + (isOneParty ? [payout.wallet] : [])
    }

    func contains(_ payout: Trade) -> Bool {
        !keys.isEmpty && Self.keys(of: payout).contains(where: keys.contains)
    }

    /// - Returns: true if it did not have the payee.
    @discardableResult
    mutating func insert(_ payout: Trade) -> Bool {
        let isNew = !contains(payout)
        if isNew { count += 1 }
        if keys.count < Self.mostKeys { keys.formUnion(Self.keys(of: payout)) }
        return isNew
    }

    /// This and `forget` leave `count` alone.
    mutating func remember(_ other: PayeeSet) {
        if keys.count + other.keys.count > Self.mostKeys { keys = [] }
        keys.formUnion(other.keys)
    }

    mutating func forget(_ payout: Trade) {
        if !keys.isEmpty { keys.subtract(Self.keys(of: payout)) }
    }
}

/// Tells a payee's trouble from the account's. A provider's code only suggests whose it is.
struct PayeeEvidence {
    /// Fewer payees than this explain their own trouble.
    private static let accountPayees = 3
    /// So many payees in a row have something in common, even if others are paid.
    private static let crowdPayees = 10

    /// Since the last accepted payout: the payees who were refused, and those whose transfers the
    /// provider has but does not go on with.
    private var refused = PayeeSet()
    private var stalled = PayeeSet()
    /// Those who had trouble before another payee's payout was accepted.
    private var suspects = PayeeSet()
    /// True if the last refusal was of a payee who had been refused before.
    private(set) var isRepeated = false

    /// True while payouts are refused, but those of too few payees to blame the account.
    var isNarrow: Bool { (1..<Self.accountPayees).contains(refused.count) }

    mutating func accept(_ payout: Trade) {
        if (1..<Self.crowdPayees).contains(refused.count) { suspects.remember(refused) }
        // Many stall while the account is empty, and new money may cover only some.
        if (1..<Self.accountPayees).contains(stalled.count) { suspects.remember(stalled) }
        suspects.forget(payout)
        (refused, stalled, isRepeated) = (PayeeSet(), PayeeSet(), false)
    }

    /// - Parameter namesAccount: true if the provider's code suggests the account.
    /// - Returns: true if the payee is to blame.
    mutating func refuse(_ payout: Trade, namesAccount: Bool) -> Bool {
        guard !suspects.contains(payout) else { return true }
        isRepeated = !refused.insert(payout)
        return isNarrow && !namesAccount
    }

    /// - Returns: true if the payee is to blame, and not a lack of funds.
    mutating func stall(_ payout: Trade) -> Bool {
        guard !suspects.contains(payout) else { return true }
        stalled.insert(payout)
        return stalled.count < Self.accountPayees
    }
}
