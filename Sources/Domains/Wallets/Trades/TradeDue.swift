import EdgeTypes
import Quantities

/// The signal that an open trade needs the cashier's attention. It is repeated until the trade ends.
/// A payout that `isInLine` is named by `WaitingPayouts` instead.
public struct TradeDue: Sendable {
    public let id: String
    public let provider: String
    /// True for a refund or payout that is sent next, without a query.
    public let isUnsent: Bool
    /// True for a payout that only waits for its payee. A notification usually ends it.
    public let isPoll: Bool

    public init(id: String, provider: String, isUnsent: Bool = false, isPoll: Bool = false) {
        (self.id, self.provider, self.isUnsent, self.isPoll) = (id, provider, isUnsent, isPoll)
    }
}

/// When a trade is due.
extension Trade {
    static let leastPauseMs: Int64 = 5_000
    private static let mostPauseMs: Int64 = 300_000
    /// Most buyers have paid by this time, and their notifications have arrived.
    private static let payingMs: Int64 = 30_000
    /// A payee has a day to confirm, and the provider needs a while to close the payout.
    private static let confirmingMs: Int64 = 24 * 3_600_000 + 1_800_000
    /// WeChat Pay's link of an H5 payment works for five minutes, so it is replaced at this age.
    public static let linkRenewalMs: Int64 = 180_000
    /// How often a refund looks whether its payment can take the next one.
    private static let refundTurnMs: Int64 = 10_000
    /// The gap between two polls of payouts that a cluster aims for.
    private static let pollGapMs: Int64 = 300

    private var isUndecided: Bool { state == .pending && reason.isEmpty && transaction.isEmpty }

    var isUnsent: Bool { isOutgoing && isUndecided && attempts == 0 }

    /// True for a payout that waits only for its turn, or for the merchant's account.
    public var isInLine: Bool {
        kind == .payout && isUndecided
            && (waiting == .account || waiting == .retry || waiting == .funds
                || (waiting == nil && attempts == 0))
    }

    /// True for a payout that was tried without a result so far, such as after a 429.
    var isBeingSent: Bool {
        kind == .payout && isUndecided && attempts > 0 && waiting == nil && parameters.isEmpty
    }

    var awaitsPayee: Bool { kind == .payout && isUndecided && !parameters.isEmpty }

    /// The pause between two checks grows with the trade's age. A decision makes an owed refund new.
    func pauseMs(nowMs: UnixMs) -> Int64 {
        let ageMs = nowMs - max(createdMs, kind == .repayment ? sentMs : 0)
        var pauseMs = min(ageMs / 2, Self.mostPauseMs)
        if isOutgoing, attempts > 0 {
            // The time in the queue does not count.
            let backoffMs = Backoff.pause(
                first: Self.leastPauseMs, doublings: attempts - 1, longest: 64 * Self.leastPauseMs)
            pauseMs = min(pauseMs, max((nowMs - sentMs) / 2, backoffMs))
        }
        if waiting == .payment { pauseMs = min(pauseMs, Self.refundTurnMs) }
        guard expiresMs > nowMs else { return pauseMs }
        if kind == .payment, sentMs > 0 {
            pauseMs = min(pauseMs, max(sentMs + Self.linkRenewalMs - nowMs, Self.payingMs))
        }
        if kind == .payment, hasCheckout, ageMs > Self.leastPauseMs - 1_000 {
            // A short reservation is still queried before it ends.
            pauseMs = max(pauseMs, min(Self.payingMs - ageMs, (expiresMs - nowMs) / 2))
        }
        return min(pauseMs, expiresMs - nowMs)
    }

    /// The least pause of a payout that `awaitsPayee`. The more there are, the rarer their polls.
    func pollPauseMs(others: Int, nowMs: UnixMs) -> Int64 {
        let waitedMs = min(max(0, nowMs - sentMs), Self.confirmingMs)
        return min(
            Int64(others) * Self.pollGapMs, max(15_000, 8 * waitedMs), Self.confirmingMs - waitedMs)
    }
}
