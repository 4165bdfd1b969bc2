/// Lets something happen at most once in an interval.
struct Pace {
    private var nextNs: UInt64 = 0

    /// True if the last interval has ended. A new one then begins.
    mutating func allows(atNs nowNs: UInt64, everyNs: UInt64) -> Bool {
        guard nowNs >= nextNs else { return false }
        nextNs = nowNs + everyNs
        return true
    }
}

/// Lets so much happen in a second, with a burst of one second.
struct Allowance {
    /// When all that was spent is paid off.
    private var paidNs: UInt64 = 0

    func isUsedUp(atNs nowNs: UInt64) -> Bool { paidNs >= nowNs + 1_000_000_000 }

    mutating func spend(_ amount: Int, perSecond: Int, atNs nowNs: UInt64) {
        paidNs = max(paidNs, nowNs) + UInt64(amount * 1_000_000_000 / max(1, perSecond))
    }

    mutating func giveBack(_ amount: Int, perSecond: Int) {
        paidNs -= min(paidNs, UInt64(amount * 1_000_000_000 / max(1, perSecond)))
    }
}
