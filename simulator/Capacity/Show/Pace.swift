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
