import EdgeTypes

/// Error texts of operators' commands, the same for a pool in memory and a retired one.
enum PoolTexts {
    /// For a request that no slice serves. `key` is its region, or 0 if it names none.
    static func badRegion(_ key: UInt32) -> String {
        key != 0
            ? "no such region"
            : "this pool was created with REGIONS, so it requires the user's region; "
                + "give REGION, or a token with the claim reg"
    }

    static func closed(_ name: Text64) -> String {
        "the pool is closed, so '\(name)' cannot be changed; create another"
    }

    static func unpriced(_ name: Text64) -> String {
        "SKU '\(name)' was created without PRICE, so a wallet cannot pay this order; "
            + "give it one with STOCK.ALTER and reserve again, or make it free with PRICE 0"
    }

    static func unpriced(inCart name: Text64) -> String {
        "SKU '\(name)' was created without PRICE, which does not make it free; give each line's "
            + "amount with DUE, or the SKU a PRICE with STOCK.ALTER"
    }

    static let groupNotReady = "the pool's group is being set up"
    static let groupFull = "the pool's group counts too many users; use one with more SLICES"

    static let badOffer =
        "a SKU's PRICE must be 0 to \(Offer.prices.upperBound) fen, and its HOLD 1 to "
        + "\(Limits.holdMs / 1_000) seconds"

    static func nothingQuarantined(_ name: Text64) -> String {
        "nothing is quarantined in pool '\(name)'"
    }

    /// Why a funded rain or a closed pool rejects RELEASE.
    static func cannotRelease(_ pool: PoolDefinition) -> String {
        let subject =
            pool.funder != nil
            ? "rain '\(pool.name)' pays into wallets, so its quarantined packets"
            : "the pool is closed, so quarantined units of '\(pool.name)'"
        return "\(subject) can only be returned; use RETURN"
    }

    static func unproven(_ pool: PoolDefinition) -> String {
        "the total of rain '\(pool.name)' cannot be proved after its loss, so its slices stay "
            + "closed; run `downpour recover`"
    }

    static func heldByCopy(_ name: Text64) -> String {
        "pool '\(name)' stays paused, because the node's data directory is a copy; first run "
            + "`downpour recover`"
    }

    static func heldByRestore(_ name: Text64) -> String {
        "pool '\(name)' comes from a backup or a copy, and may have granted units since; close it, "
            + "or resume it by itself"
    }

    static func tooManyChanges(_ name: Text64) -> String {
        "pool '\(name)' has had \(Limits.operatorRequestsPerPool) changes by ALTER, RESOLVE and "
            + "the like, which is the limit; close it and create another"
    }
}
