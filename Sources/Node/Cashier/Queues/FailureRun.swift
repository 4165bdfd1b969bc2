import Wallets

/// Stops a node's payouts while those of one payee after another fail for good, as they do at a
/// restricted merchant. Each probe may fail a payout, so the probes grow rarer.
struct FailureRun {
    private static let payeeLimit = 10
    private static let leastGapMs: Int64 = 5_000
    private static let mostGapMs: Int64 = 3_600_000

    private var payees = PayeeSet()
    private var gapMs = Self.leastGapMs
    /// True from a probe until its failure. The calls that were under way at the stop are none.
    private var isProbing = false
    /// Set during a stop. From this time on, one payout may be sent.
    private(set) var probeMs: Int64?

    /// Call it for each reply to a payout that was sent, before `fail`.
    mutating func send(nowMs: Int64) {
        guard let dueMs = probeMs, nowMs >= dueMs else { return }
        (probeMs, isProbing) = (nowMs + Self.leastGapMs, true)
    }

    /// A payee who has failed before says nothing new, and does not use up a probe.
    mutating func fail(_ payout: Trade, nowMs: Int64) {
        guard payees.insert(payout) else {
            if isProbing { (probeMs, isProbing) = (nowMs, false) }
            return
        }
        guard payees.count >= Self.payeeLimit, probeMs == nil || isProbing else { return }
        if isProbing { gapMs = min(2 * gapMs, Self.mostGapMs) }
        (probeMs, isProbing) = (nowMs + gapMs, false)
    }

    mutating func end() { if payees.count > 0 { self = FailureRun() } }

    /// - Returns: false if the payouts have not stopped.
    mutating func probe(nowMs: Int64) -> Bool {
        guard probeMs != nil else { return false }
        (probeMs, gapMs) = (nowMs, Self.leastGapMs)
        return true
    }
}
