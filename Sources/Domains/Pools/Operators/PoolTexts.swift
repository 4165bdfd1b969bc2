import EdgeTypes

/// Error texts of operators' commands, the same for a pool in memory and a retired one.
enum PoolTexts {
    static func closed(_ name: Text64) -> String {
        "the pool is closed, so '\(name)' cannot be changed; create another"
    }

    static func nothingQuarantined(_ name: Text64) -> String {
        "nothing is quarantined in pool '\(name)'"
    }

    static func tooManyChanges(_ name: Text64) -> String {
        "pool '\(name)' has had \(Limits.operatorRequestsPerPool) ALTER, REFILL and RESOLVE "
            + "commands, which is the limit; close it and create another"
    }
}
