import EdgeTypes
import Wallets

/// A refund that a provider has made, and for which the cashier has no trade.
struct ReportedRefund {
    /// What was recorded by hand elsewhere than on the receipt.
    struct HandRecords {
        /// The total of refunds of the order, or of the cart.
        var orderFen: Fen = 0
        /// True if the wallet has transferred this amount to the provider's wallet.
        var hasTransfer = false
    }

    enum Match {
        case add(PaymentReceipt.Refund.Outcome)
        case doubt(TradeCase, String)
    }

    static let namelessReason = "a refund of this payment has no number to tell it by"

    var fact: ProviderFact
    let receipt: PaymentReceipt
    /// The merchant's number. Empty for a refund by hand that has none, or that of its payment.
    let number: String
    /// The id of its trade, and the one that a refund without a number would have.
    let id: String
    let namelessID: String

    init(_ fact: ProviderFact, of receipt: PaymentReceipt, _ cashier: Cashier) {
        /// A refund that the cashier has lost keeps its id, so that a repeated request finds it.
        func tradeID(_ number: String) -> String {
            let derived = cashier.id(
                .refund, [receipt.id, Trade.providerActor, number], payer: receipt.refundingWallet)
            let known = receipt.refunds.first {
                $0.id == number || $0.id.prefix(28) == derived.prefix(28)
            }
            let isOwn = Trade.kind(ofID: number) == .refund && number.suffix(4) == derived.suffix(4)
            return known?.id ?? (isOwn ? number : derived)
        }
        (self.fact, self.receipt) = (fact, receipt)
        number = [receipt.transaction, receipt.merchantID].contains(fact.id) ? "" : fact.id
        (id, namelessID) = (tradeID(number), tradeID(""))
    }

    /// True if the cashier has started it, and lost it in a restore.
    var isOwn: Bool { Trade.kind(ofID: number) == .refund }
    var isDecided: Bool { fact.trust == .decided }
    /// True if it goes through the clearing wallet, since nothing says which orders it is for.
    var isOfCart: Bool { receipt.shares.count > 1 && !receipt.boughtOrders.isEmpty && !isOwn }

    func doubt(_ problem: TradeCase, _ reason: String) -> FactVerdict {
        .doubt(problem, reason, trade: receipt.id, fen: fact.fen)
    }

    /// Decides whether the refund moves money, or was recorded by hand.
    func match(in receipt: PaymentReceipt, _ records: HandRecords) -> Match {
        if receipt.state == .unapplied { return .add(.moved) }
        guard receipt.state == .paid || receipt.wasSuspended else {
            return .doubt(.conflict, "its payment is not in the books")
        }
        if !isDecided, number.isEmpty ? receipt.refundedFen > 0 : receipt.refund(namelessID) != nil
        {
            return .doubt(.maybeRecorded, Self.namelessReason)
        }
        guard receipt.shares.isEmpty else { return .add(.alone) }
        guard receipt.state == .paid, let order = receipt.orders.first else {
            let recordedFen = receipt.unreportedFen
            if recordedFen == fact.fen { return .add(.moved) }
            if isDecided || (recordedFen == 0 && !records.hasTransfer) { return .add(.alone) }
            let what = records.hasTransfer ? "a transfer" : "\(recordedFen) fen recorded by hand"
            return .doubt(.maybeRecorded, "\(what) may be this refund")
        }

        let recordedFen = records.orderFen - receipt.refundedFen - receipt.totalFen(.moved)
        if recordedFen >= fact.fen { return .add(receipt.wallet.isEmpty ? .moved : .noted) }
        guard !receipt.wallet.isEmpty else {
            return .doubt(.conflict, "its payment is in no wallet; record it with ORDER.REFUND")
        }
        // A program that has started the payment itself also records its refunds.

        let isCashiers = Trade.kind(ofID: receipt.merchantID) == .payment
        if isDecided || (recordedFen <= 0 && isCashiers) { return .add(.alone) }
        return .doubt(.maybeRecorded, "order \(order) does not record this amount yet")
    }

    /// The trade that follows from the receipt's decision.
    func trade(for mark: PaymentReceipt.Refund, in receipt: PaymentReceipt) -> Outgoing {
        var refund = Outgoing(
            refund: id, of: receipt, fen: mark.isReported ? mark.fen : fact.fen,
            from: receipt.refundingWallet)
        refund.setReported(as: fact.id, atMs: fact.timeMs)
        switch mark.outcome {
        case .alone, .reserved:
            guard receipt.state == .paid else { break }
            let first = receipt.refunds.first { $0.outcome == .alone && $0.fen == refund.fen }
            refund.isMatchedByAmount = first?.id == id && Trade.kind(ofID: fact.id) == nil
            refund.needsTransferCheck = receipt.orders.isEmpty && !isDecided
        case .noted: refund.orderPayment = ""
        case .moved: (refund.state, refund.wallet, refund.orderPayment) = (.succeeded, "", "")
        case .failed, .reversed: preconditionFailure("the receipt does not count the refund")
        }
        return refund
    }
}
