import EdgeMemory
import EdgeTypes
import RoomTypes

/// The price of an order, and where its money is.
///
/// What was paid is at any time refunded, released to the payee and the fee's wallet, or waiting in
/// the order's escrow wallet. It is stored as a trade of the kind `order`, on that wallet's shard.
public struct OrderAccount: TradeRecord {
    /// What `ORDER.PRICE` sets. It never changes.
    public struct Terms: Equatable, Sendable {
        /// The order's quantity times its SKU's price.
        public var listedFen: Fen = 0
        public var goodsFen: Fen = 0
        public var shippingFen: Fen = 0
        public var discountFen: Fen = 0
        public var payee = ""
        /// Empty without a fee.
        public var feeWallet = ""
        public var feeBasisPoints: Int64 = 0
        /// The shop's own number of the order; empty if it has none.
        public var reference = ""

        public init() {}

        public var totalFen: Fen { goodsFen + shippingFen - discountFen }

        var rate: FeeRate { FeeRate(basisPoints: feeBasisPoints) }

        /// Splits the difference between two released totals.
        func shares(between lowFen: Fen, and highFen: Fen) -> (payeeFen: Fen, feeFen: Fen) {
            let feeFen = rate.share(
                of: highFen - lowFen, above: lowFen, keptFen: rate.fee(of: highFen))
            return (highFen - lowFen - feeFen, feeFen)
        }
    }

    /// The decision about one repayment, which is made once.
    public struct Refund: Equatable, Sendable {
        public let id: String
        /// 0 if it did not fit, or has failed.
        public var fen: Fen = 0
        /// What the payee and the fee's wallet return. The rest is waiting in escrow.
        /// A failed refund keeps these amounts only if another wallet has paid them.
        public var payeeFen: Fen = 0
        public var feeFen: Fen = 0
        /// Its part of the account's `enteredFen`.
        public var enteredFen: Fen = 0
    }

    /// What an account has beside the id, order, state and amount of every trade.
    struct Fields: Equatable, Sendable {
        var terms = Terms()
        /// The id of the receipt or the charge that has paid it.
        var source = ""
        /// A receipt's provider, and its id of the money. Empty if only the receipt has them.
        var provider = ""
        var transaction = ""
        /// A charge's wallet. Empty if only the charge has it.
        var payer = ""
        var refunds: [Refund] = []
        /// Pending refunds count as made.
        var refundedFen: Fen = 0
        /// What the payee and the fee's wallet have got, and not returned.
        var releasedFen: Fen = 0
        /// The part of `waitingFen` that dismissals have moved from the escrow to the write-offs.
        /// A completion or a refund takes back as much of it as it needs.
        var writtenOffFen: Fen = 0
        var paidMs: UnixMs = 0
        var completedMs: UnixMs = 0
        /// The ids of the cases that keep its money from being released.
        var holds: [String] = []
    }

    public static let kinds = [Trade.Kind.order]
    public var stored: Trade
    var fields = Fields()

    public var order: String { stored.order }
    public var terms: Terms { fields.terms }
    public var source: String { fields.source }
    public var refunds: [Refund] { fields.refunds }
    public var refundedFen: Fen { fields.refundedFen }
    public var releasedFen: Fen { fields.releasedFen }
    public var writtenOffFen: Fen { fields.writtenOffFen }
    public var paidMs: UnixMs { fields.paidMs }
    public var completedMs: UnixMs { fields.completedMs }
    public var holds: [String] { fields.holds }

    /// The receipt that has paid it, with only its id, provider and transaction. Nil if the account
    /// does not have these.
    public var receiptSummary: PaymentReceipt? {
        guard !fields.provider.isEmpty, Trade.kind(ofID: source) == .receipt else { return nil }
        var receipt = PaymentReceipt(id: source, provider: fields.provider, state: .paid)
        receipt.transaction = fields.transaction
        return receipt
    }

    public init(stored: Trade) { self.stored = stored }

    public init(id: String, order: OrderID, terms: Terms) {
        precondition(terms.totalFen >= 0, "a discount exceeds its order")
        self.init(id: id, fen: terms.totalFen, state: .closed)
        (stored.order, fields.terms) = (order.text, terms)
    }

    /// The id of the account of an order that `hasOwnBooks`.
    public static func id(of order: OrderID) -> String {
        precondition(order.hasOwnBooks, "the account of an earlier order has a hash as its id")
        let digits = sortableID((0, 11), (order.rawValue, 16))
        return Trade.id(.order, hash: digits, shard: order.shard)
    }

    /// No rain has this wallet, since a rain's id cannot contain `=`.
    public static func escrow(of order: String) -> String { escrowPrefix + order }

    public static let escrowPrefix = "escrow:order="

    public var isPaid: Bool { state != .closed }
    public var isCompleted: Bool { state == .settled }
    public var isHeld: Bool { !holds.isEmpty }
    public var refundableFen: Fen { isPaid ? fen - refundedFen : 0 }
    public var waitingFen: Fen { refundableFen - releasedFen }
    /// What the fee's wallet has of `releasedFen`.
    public var feeFen: Fen { terms.rate.fee(of: releasedFen) }

    /// The part of `waitingFen` that other wallets have paid for refunds that then failed. The payee
    /// has had this money already, so only a refund can use it.
    private var advancedFen: Fen {
        refunds.reduce(0) { max(0, $0 + $1.payeeFen + $1.feeFen - $1.fen) }
    }

    public func refund(_ id: String) -> Refund? { refunds.first { $0.id == id } }

    /// What a refund would take from the payee and from the fee's wallet.
    public func shares(ofRefund fen: Fen) -> (payeeFen: Fen, feeFen: Fen) {
        terms.shares(between: releasedFen - max(0, fen - waitingFen), and: releasedFen)
    }

    // MARK: Changes. Each may be repeated.

    /// The first payment counts.
    public mutating func fund(
        by source: String, through receipt: PaymentReceipt? = nil, from payer: String = "",
        nowMs: UnixMs
    ) {
        guard !isPaid else { return }
        (stored.state, fields.source, fields.paidMs) = (.paid, source, nowMs)
        (fields.provider, fields.transaction) = (
            receipt?.provider ?? "", receipt?.transaction ?? ""
        )
        fields.payer = payer
        precondition(waitingFen == fen, "money has left an order before it was paid")
        assertConserved()
    }

    /// Makes refunds go to another wallet than the one whose debit was lost.
    public mutating func setPayer(_ wallet: String) {
        if !fields.payer.isEmpty { fields.payer = wallet }
    }

    /// Beyond the limit, the order is held anyway, and the case tries again at its next check.
    public mutating func hold(for id: String) {
        if isPaid, !holds.contains(id), holds.count < Trade.refundLimit { fields.holds.append(id) }
    }

    public mutating func endHold(for id: String) { fields.holds.removeAll { $0 == id } }

    /// Releases the money that is waiting.
    public mutating func complete(nowMs: UnixMs) {
        guard isPaid, refundableFen > 0 || fen == 0, !isHeld else { return }
        if !isCompleted { (stored.state, fields.completedMs) = (.settled, nowMs) }
        fields.releasedFen += max(0, waitingFen - advancedFen)
        fields.writtenOffFen = min(writtenOffFen, waitingFen)
        assertConserved()
    }

    /// - Parameter totalFen: the sum of the failed refunds whose cases are dismissed.
    public mutating func writeOff(totalFen: Fen) {
        fields.writtenOffFen = max(writtenOffFen, min(totalFen, waitingFen))
        assertConserved()
    }

    /// Decides whether a refund fits, and who returns its money.
    public mutating func reserve(refund id: String, fen: Fen) {
        guard refund(id) == nil, refunds.count < Trade.refundLimit else { return }
        var new = Refund(id: id)
        if fen <= refundableFen {
            new.fen = fen
            (new.payeeFen, new.feeFen) = shares(ofRefund: fen)
            fields.releasedFen -= new.payeeFen + new.feeFen
            fields.refundedFen += fen
            fields.writtenOffFen = min(writtenOffFen, waitingFen)
            let dueFen = enteredFen.part(refundedFen, of: self.fen)
            new.enteredFen = max(0, dueFen - refunds.reduce(0) { $0 + $1.enteredFen })
        }
        fields.refunds.append(new)
        assertConserved()
    }

    /// Makes the amount of a failed refund refundable again. Its money waits in escrow.
    ///
    /// - Parameter isAdvanced: true if another wallet has paid in place of the payee.
    public mutating func release(refund id: String, isAdvanced: Bool) {
        guard let index = refunds.firstIndex(where: { $0.id == id }) else { return }
        fields.refundedFen -= refunds[index].fen
        (fields.refunds[index].fen, fields.refunds[index].enteredFen) = (0, 0)
        if !isAdvanced { fields.refunds[index] = Refund(id: id) }
        assertConserved()
    }

    private func assertConserved() {
        precondition(releasedFen >= 0, "more was taken back than was released")
        precondition(waitingFen >= 0, "an order's money is spent twice")
        precondition(writtenOffFen <= waitingFen, "money is both spent and written off")
        precondition(isCompleted || releasedFen == 0, "money was released before completion")
        precondition(refunds.reduce(0) { $0 + $1.fen } == refundedFen, "the refunds do not add up")
    }
}
