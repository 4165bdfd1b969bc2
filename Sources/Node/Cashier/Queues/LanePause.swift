import Wallets

/// Decides from the provider's replies whether one lane of one node stops, and what may pass then.
///
/// A paused lane makes one call at a time. Each probe comes 5 s after the last, and the first that
/// succeeds ends the pause. While the pause `isInDoubt`, trades that have not been tried do not wait.
struct LanePause {
    enum Reply {
        case accepted
        /// The provider has said no, and that concerns no other trade.
        case rejected
        /// The account cannot cover this amount.
        case short
        /// The provider has blamed the account or this node.
        case refused
        /// The outcome is not known.
        case silent
        /// A rejection by a code that is not known to be final.
        case unlisted
        /// One of a long run of rejections by a code that names no cause.
        case ambiguous
        case throttled
    }

    static let probeIntervalMs: Int64 = 5_000
    /// The account is at fault after this many refusals in a row, or failures of different trades.
    private static let refusalLimit = 3
    private static let failureLimit = 5

    var payees = PayeeEvidence()
    var run = FailureRun()
    var shortages = Shortages()
    private var faultProbeMs: Int64?
    /// Since when the account has been at fault.
    private(set) var faultMs: Int64?
    /// True if the last error may be the trade's own. Only another trade can show that.
    private var isVague = false
    /// True if it may also be that of the few payees who have failed so far.
    private var isNarrow = false
    private var refusals = 0
    private var failed: Set<String> = []
    /// The payees whose payouts have got no clear reply since the provider last gave one.
    private var unanswered = PayeeSet()

    /// Set during a pause. From this time on, one call may try again.
    var probeMs: Int64? { run.probeMs.map { max($0, faultProbeMs ?? $0) } ?? faultProbeMs }

    var isAccountAtFault: Bool {
        refusals >= Self.refusalLimit || failed.count >= Self.failureLimit
    }

    var isInDoubt: Bool { isAccountAtFault && isVague && run.probeMs == nil }

    /// The most calls under way.
    var places: Int { probeMs == nil || (isInDoubt && isNarrow) ? shortages.places : 1 }

    /// - Parameter mayPause: false for the calls of buyers, which are never held back.
    /// - Parameter countsPayees: true if only the first silence about each payee counts.
    mutating func record(
        _ reply: Reply, about trade: Trade, mayPause: Bool, countsPayees: Bool, nowMs: Int64
    ) {
        let wasAtFault = isAccountAtFault
        count(reply, about: trade, countsPayees: countsPayees)
        faultMs = isAccountAtFault ? faultMs ?? nowMs : nil
        guard mayPause else { return }
        let nextMs = nowMs + Self.probeIntervalMs
        guard !isAccountAtFault else {
            faultProbeMs = nextMs
            return shortages.removeAll()
        }
        shortages.record(reply, about: trade, nowMs: nowMs)
        switch reply {
        case .accepted, .short: faultProbeMs = nil
        case .rejected where wasAtFault: faultProbeMs = nil
        case .rejected, .refused, .silent, .unlisted, .ambiguous, .throttled:
            if faultProbeMs != nil { faultProbeMs = nextMs }
        }
    }

    /// Takes a reply that was its payee's fault, so it says nothing about the account. It has used up
    /// the probe of a retry, but not that of the trades that have not been tried.
    mutating func recordPayeesFault(nowMs: Int64) {
        guard isAccountAtFault else { return }
        (isVague, faultProbeMs) = (true, nowMs + Self.probeIntervalMs)
    }

    private mutating func count(_ reply: Reply, about trade: Trade, countsPayees: Bool) {
        var isRepeated = false
        if reply == .silent, countsPayees { isRepeated = !unanswered.insert(trade) }
        switch reply {
        case .accepted, .rejected, .short: (refusals, failed, unanswered) = (0, [], PayeeSet())
        case .refused, .ambiguous: refusals += 1
        case .silent, .unlisted:
            if !isRepeated, failed.count < Self.failureLimit { failed.insert(trade.id) }
        case .throttled: return
        }
        isNarrow = reply != .silent && payees.isNarrow
        isVague =
            reply == .unlisted || reply == .ambiguous || isRepeated
            || (reply == .refused && (isNarrow || payees.isRepeated))
    }
}
