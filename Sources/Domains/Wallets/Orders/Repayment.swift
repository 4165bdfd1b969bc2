import EdgeMachine
import EdgeMemory
import EdgeTypes

/// One refund of an order: what is to go back, and by which way. The plan is fixed before any money
/// moves, and only the decision about a rejection changes it. It stays pending until its last step.
public struct Repayment: TradeRecord {
    public enum Way: Int64, Sendable {
        /// From an order's escrow to the wallet that has paid.
        case wallet = 1
        /// From an order's escrow to an external wallet. The caller sends the money.
        case booked
        /// From an order's escrow through the provider.
        case cashier
        /// As `cashier`, for a payment's share that has not bought its order.
        case surplus
        // These three are for orders without an `OrderAccount`.
        /// From the payee of `ORDER.PAY … WALLET`.
        case purchase
        /// From the wallet `TO` of a payment, through the provider.
        case receipt
        /// No money moves.
        case outside

        /// From an order's escrow to the clearing wallet, which has paid the provider's own refund.
        case cleared

        /// True if the order's account decides whether the refund fits.
        public var usesAccount: Bool { [.wallet, .booked, .cashier, .cleared].contains(self) }
        public var usesProvider: Bool { [.cashier, .surplus, .receipt].contains(self) }
    }

    /// What a provider's rejection does, or has done, to a pending repayment.
    public enum Stage: String, Sendable {
        /// A rejection ends it as failed, and makes its amount refundable again.
        case failing = ""
        /// A rejection leaves it `owed`.
        case paying
        /// Its last attempt has failed for certain, and it waits for the decision of its case.
        case owed
        /// It was owed, and the provider has returned all of the payment by itself since.
        case covered
    }

    public struct Plan: Equatable, Sendable {
        public var way: Way
        public var restock: Int64 = 0
        /// The receipt of a way that uses the provider.
        public var receipt = ""
        /// The wallet that gets the escrow's money if no provider does.
        public var destination = ""
        /// Stands in for the payee and the fee's wallet.
        public var payer = ""
        /// Of `surplus`: the amount that the order's entries have as due.
        public var dueFen: Fen = 0
        /// Of `purchase`: the wallets that were paid, and the fee's share of this refund.
        public var seller = ""
        public var feeWallet = ""
        public var feeFen: Fen = 0

        public init(_ way: Way) { self.way = way }

        init(seller: String, feeWallet: String?, feeFen: Fen) {
            (way, self.seller, self.feeWallet, self.feeFen) = (
                .purchase, seller, feeWallet ?? "", feeFen
            )
        }
    }

    public static let kinds = [Trade.Kind.repayment]
    public var stored: Trade
    public internal(set) var order = ""
    public internal(set) var plan = Plan(.outside)
    /// The id and the time of money that the provider or an operator has sent already.
    public var transaction = ""
    public var paidMs: UnixMs = 0
    /// The id of the rejected repayment that an operator has settled with this one.
    public var replaces = ""
    /// How many of its refunds the provider has rejected before the present one.
    public var rejections: Int64 = 0

    // Kept only while it is pending.
    public var stage = Stage.failing
    /// The caller's request id, if the order `hasOwnBooks`. Its events have it.
    public var request = ""
    /// The provider that has rejected it, and that provider's id of the payment.
    public internal(set) var rejectedBy = ""
    var payment = ""
    public internal(set) var decidedMs: UnixMs = 0

    public init(stored: Trade) { self.stored = stored }

    public init(id: String, order: String, fen: Fen, plan: Plan, actor: String) {
        precondition(fen >= 0)
        self.init(id: id, fen: fen)
        (self.order, self.plan, stored.actor) = (order, plan, actor)
    }

    /// The request id of its entry in the order's log.
    public var entryName: String { request.isEmpty ? id : request }
    /// True for a surplus that goes to its `destination`, since the provider has rejected it.
    public var isSettledByHand: Bool { plan.way == .surplus && !transaction.isEmpty }
    /// True if the provider has made the refund already.
    public var isReported: Bool {
        [.cashier, .cleared, .receipt].contains(plan.way) && !transaction.isEmpty
    }
    public var isOwed: Bool { isOpen && stage == .owed }
    /// True if its money is written off. It then ends in the state `closed`.
    public var isWaived: Bool { plan.destination == Trade.writeOffWallet }
    /// True if it has been paid or waived.
    public var isSettled: Bool { state == .succeeded || state == .closed }

    /// Records that an attempt has failed, unless that is known already.
    public mutating func owe(after refund: Outgoing, attempt: Int64) {
        precondition(refund.state == .failed, "the provider may still send the money")
        guard isOpen, stage == .paying, rejections == attempt else { return }
        (stage, rejections, stored.waiting) = (.owed, attempt + 1, nil)
        (rejectedBy, payment, stored.reason) = (refund.provider, refund.payment, refund.reason)
    }

    /// Lets an owed repayment go on.
    public mutating func resume(as next: Stage, by actor: String, note: String, nowMs: UnixMs) {
        precondition(isOwed, "an attempt may be under way")
        precondition(next == .paying || next == .covered)
        (stage, stored.actor, stored.reason, decidedMs) = (next, actor, note, nowMs)
        stored.waiting = nil
    }

    /// Sends its money to a wallet in place of the provider.
    public mutating func redirect(to wallet: String, transaction: String) {
        precondition(isOwed || stored.version == 0, "an attempt may be under way")
        plan.way = WalletName(wallet)?.kind == .external ? .booked : .wallet
        (plan.destination, self.transaction) = (wallet, transaction)
    }

    public mutating func settleByHand(into wallet: String, transaction: String, by actor: String) {
        precondition(isOpen, "the repayment has ended")
        (plan.destination, self.transaction, stored.actor) = (wallet, transaction, actor)
        precondition(isSettledByHand)
    }

    /// The id of a repayment's refund, or the other way round. The hash is reversed, since each
    /// needs a case of its own.
    public static func counterpart(of id: String, _ kind: Trade.Kind) -> String {
        kind.letter + String(id.dropFirst().dropLast(4).reversed()) + id.suffix(4)
    }

    /// The largest refund that has ended as failed because its provider has rejected it. Its shop may
    /// take the order for refunded, and never complete it. A refund that has lost a race is not one.
    ///
    /// - Parameter failed: an order's failed repayments, and its failed refunds at providers.
    public static func abandonedFen(among failed: [(id: String, fen: Fen)]) -> Fen {
        let ids = Set(failed.map(\.id))
        return failed.filter {
            Trade.kind(ofID: $0.id) == .repayment && ids.contains(counterpart(of: $0.id, .refund))
        }.map(\.fen).max() ?? 0
    }

    /// True if it has ended, and its caller must send the money.
    public var isRecorded: Bool {
        state == .succeeded && sendsNothing && fen > 0
    }

    /// True if it leaves the money for the team to send. One that staff have paid by hand does not.
    public var sendsNothing: Bool { [.booked, .outside].contains(plan.way) && rejections == 0 }

    public var shownState: String {
        isRecorded ? "recorded" : state == .closed ? "waived" : state.rawValue
    }

    /// A line's refund as it stands for those of its whole cart. It must not be stored.
    public func shown(forCart cart: OrderID, fen sumFen: Fen) -> Repayment {
        var shown = self
        (shown.order, shown.fen) = (cart.text, sumFen)
        return shown
    }

    public static let replyKeys = WalletReplies.refund.fields.map(\.name)

    public var reply: Value {
        let way =
            plan.way.usesProvider || plan.way == .cleared
            ? "cashier" : [.wallet, .purchase].contains(plan.way) ? "wallet" : "outside"
        var values: [Value] = [
            .text(id), .text(order), .text(shownState), .integer(fen),
            .integer(plan.restock), .text(way),
            Value(unlessEmpty: plan.way.usesAccount ? plan.payer : ""),
            Value(unlessEmpty: isOpen && !isOwed ? waiting?.message ?? "" : reason),
            Value(unlessEmpty: actor),
            .integer(createdMs), Value(unlessZero: stored.endedMs),
        ]
        if !replaces.isEmpty { values.append(.text(replaces)) }
        return .map(zip(Self.replyKeys, values).map { .init($0, $1) })
    }
}

extension Value {
    public init(unlessEmpty text: String) { self = text.isEmpty ? .null : .text(text) }
    public init(unlessZero number: Int64) { self = number == 0 ? .null : .integer(number) }
}
