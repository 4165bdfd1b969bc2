import EdgeTypes

/// Money that a provider has taken. There is one receipt for each of the provider's ids.
///
/// The receipt decides once whether each refund fits, so no more goes back than has come in.
public struct PaymentReceipt: TradeRecord {
    /// The decision about one refund.
    public struct Refund: Equatable, Sendable {
        public enum Outcome: Character, Sendable {
            // Of the cashier's own refunds.
            case reserved = "+"
            case failed = "-"
            /// It has failed after the top-up was reversed, so its amount was reversed too.
            case reversed = "="

            // Of those that the provider reports. Programs also record these by hand, and each
            // report is paired with at most one such record, so that the money moves once.
            /// The report moves the money, and nothing was recorded by hand.
            case alone = "!"
            /// The report moves the money, and a record by hand that moves none belongs to it.
            case noted = "*"
            /// A record by hand has moved the money already.
            case moved = "~"
        }

        public var id: String
        public var outcome: Outcome
        /// 0 for `reserved` and `failed`, whose own trades have the amount.
        public var fen: Fen = 0

        public var isReported: Bool { [.alone, .noted, .moved].contains(outcome) }
        /// True if it is a part of `refundedFen`.
        public var counts: Bool { [.reserved, .alone, .noted].contains(outcome) }
    }

    public static let kinds = [Trade.Kind.receipt]
    public var stored: Trade
    /// The provider's id of the payment, and the merchant's.
    public var transaction = ""
    public var merchantID = ""
    public var paidMs: UnixMs = 0
    /// The wallet that gets the money. Empty for priced orders, and in suspense.
    public var wallet = ""
    public var orders: [String] = []
    /// The id under which a plain order knows the payment.
    public var orderPayment = ""
    /// What it has brought to the escrow of each of its `orders`, negated where it has not bought
    /// the order. Empty unless the orders are priced.
    public internal(set) var shares: [Fen] = []
    public internal(set) var refunds: [Refund] = []
    public internal(set) var refundedFen: Fen = 0
    /// What has left suspense for a wallet or, of a top-up, what was reversed.
    public internal(set) var settledFen: Fen = 0
    var hasBegunSplit = false

    public init(stored: Trade) { self.stored = stored }

    /// What can still be refunded or settled.
    public var restFen: Fen { fen - refundedFen - settledFen }
    /// True for a pending receipt that may have paid an order, and so must not be suspended.
    public var isSplitting: Bool { hasBegunSplit && state == .pending }
    public var wasSuspended: Bool { stored.wasSuspended }
    /// True if it was suspended, and no later report may apply it.
    public var isSuspendedForGood: Bool { orderPayment == id }
    public var boughtOrders: [String] { zip(orders, shares).filter { $1 > 0 }.map(\.0) }
    public var hasSurplus: Bool { shares.contains { $0 < 0 } }
    /// True if any of its money has reached its purpose.
    public var hasBought: Bool { state == .paid && !(hasSurplus && boughtOrders.isEmpty) }

    /// The wallet that pays a refund, unless an order's escrow does.
    public var refundingWallet: String {
        wasSuspended ? Trade.suspenseWallet : shares.isEmpty ? wallet : Trade.clearingWallet
    }

    public func isFor(fen: Fen, orders: [String], wallet: String) -> Bool {
        self.fen == fen && self.orders == orders
            && (!orders.isEmpty || Trade.wallet(self.wallet, mayBe: wallet))
    }

    public func agrees(with other: Self) -> Bool {
        isFor(fen: other.fen, orders: other.orders, wallet: other.wallet)
    }

    public func refund(_ id: String) -> Refund? { refunds.first { $0.id == id } }

    public func counts(refund id: String) -> Bool { refund(id)?.counts == true }

    public func totalFen(_ outcomes: Refund.Outcome...) -> Fen {
        refunds.filter { outcomes.contains($0.outcome) }.reduce(0) { $0 + $1.fen }
    }

    /// What was reversed, or settled as given back, and belongs to no reported refund yet.
    public var unreportedFen: Fen {
        guard state == .paid || wallet == "external:" + provider else { return 0 }
        return max(0, settledFen - totalFen(.reversed, .moved))
    }

    public func mayRefund(_ fen: Fen) -> Bool {
        (state == .paid || wasSuspended) && fen <= restFen && refunds.count < Trade.refundLimit
    }

    // MARK: Changes. Each may be repeated.

    public mutating func suspend(_ reason: String, forGood: Bool) {
        guard state == .pending else { return }
        (stored.state, stored.reason, wallet) = (.suspense, reason, "")
        if forGood { orderPayment = id }
    }

    /// Ends a pending receipt that does not fit its purpose. Its money goes into suspense, unless it
    /// has none, or the books have it already.
    public mutating func misfit(_ reason: String, forGood: Bool, isCounted: Bool) {
        guard state == .pending else { return }
        suspend(reason, forGood: forGood)
        if isCounted || fen == 0 { (stored.state, orderPayment) = (.failed, "") }
    }

    /// True if it did not fit, and its money is untouched, so that a report that fits may replace it.
    public var isReplaceable: Bool {
        state == .failed || (state == .suspense && orderPayment.isEmpty && restFen == fen)
    }

    public mutating func replace(by new: Self) {
        guard isReplaceable else { return }
        (stored.state, stored.reason) = (.pending, "")
        (stored.fen, wallet, orders) = (new.fen, new.wallet, new.orders)
    }

    public mutating func beginSplit() { hasBegunSplit = true }

    /// Gives the money to the escrows of its orders.
    public mutating func split(into shares: [Fen], reason: String) {
        guard state == .pending else { return }
        precondition(shares.count == orders.count, "an order has no share")
        precondition(shares.reduce(0) { $0 + abs($1) } == fen, "the shares are not the amount")
        (stored.state, stored.reason, wallet, self.shares) = (.paid, reason, "", shares)
    }

    /// Moves what is left in suspense to a wallet.
    public mutating func settle(into wallet: String, by actor: String) {
        guard state == .suspense else { return }
        (stored.state, stored.actor, self.wallet) = (.settled, actor, wallet)
        settledFen += restFen
    }

    /// Sets a part of a top-up aside for its reversal, if that much is left.
    public mutating func setAside(_ fen: Fen) {
        precondition(state == .paid, "only a top-up is reversed")
        if fen > 0, fen <= restFen { settledFen += fen }
    }

    public mutating func reserve(_ new: Outgoing) {
        precondition(new.receipt == id, "the refund is of another payment")
        guard refunds.count < Trade.refundLimit, refund(new.id) == nil else { return }
        let fits = mayRefund(new.fen) && wasSuspended == (new.wallet == Trade.suspenseWallet)
        refunds.append(Refund(id: new.id, outcome: fits ? .reserved : .failed))
        if fits { refundedFen += new.fen }
        restate()
    }

    /// Keeps the amount of a plain order's rejected repayment from other refunds, under the id of
    /// its next attempt. The repayment's own id is listed too, so that the order's details find it.
    public mutating func reserve(_ next: Outgoing, forRejected repayment: String) {
        precondition(next.receipt == id, "the refund is of another payment")
        guard refunds.count < 4 * Trade.refundLimit, refund(next.id) == nil else { return }
        if refund(repayment) == nil { refunds.append(Refund(id: repayment, outcome: .failed)) }
        let fits = next.fen <= restFen
        refunds.append(Refund(id: next.id, outcome: fits ? .reserved : .failed))
        if fits { refundedFen += next.fen }
        restate()
    }

    /// Makes the amount of a failed refund available again. If the top-up was reversed in full
    /// meanwhile, the amount is reversed too.
    public mutating func release(_ failed: Outgoing) {
        precondition(failed.receipt == id, "the refund is of another payment")
        guard let index = refunds.firstIndex(where: { $0.id == failed.id && $0.counts }) else {
            return
        }
        let isReversed = state == .paid && settledFen > 0 && restFen == 0
        refunds[index].outcome = isReversed ? .reversed : .failed
        refunds[index].fen = isReversed ? failed.fen : 0
        refundedFen -= failed.fen
        settledFen += refunds[index].fen
        restate()
    }

    /// Adds a refund that the provider has made, unless the receipt cannot cover it.
    public mutating func add(reported id: String, fen: Fen, as outcome: Refund.Outcome) {
        let new = Refund(id: id, outcome: outcome, fen: fen)
        precondition(new.isReported)
        precondition(fen > 0)
        // A provider's console has its own limit of refunds, so this only bounds the row's size.
        guard refunds.count < 4 * Trade.refundLimit, refund(id) == nil,
            !new.counts || fen <= restFen
        else { return }
        refunds.append(new)
        if new.counts { refundedFen += fen }
        restate()
    }

    private mutating func restate() {
        precondition(restFen >= 0, "more goes back than the provider has taken")
        guard wasSuspended else { return }
        state = restFen > 0 ? .suspense : settledFen > 0 ? .settled : .refunded
    }
}
