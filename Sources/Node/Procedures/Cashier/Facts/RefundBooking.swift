import EdgeMachine
import EdgeTypes
import Wallets

/// Books a refund that the cashier has no trade for.
///
/// The receipt decides once, by compare-and-set, whether the refund moves money or was recorded by
/// hand. The refund's own trade follows from that decision.
struct RefundBooking: CashierSteps {
    private enum State {
        case findingReceipt(isLastTry: Bool)
        case bookingPayment(PaymentBooking)
        case ofOrders(OrderRefundBooking, Trade)
        case querying(Trade)
        case readingOrder(Trade)
        case findingTransfer(Trade)
        case marking(id: String, HandRecords)
        case adding
        case capturing(String)
    }

    /// What was recorded by hand elsewhere than on the receipt.
    private struct HandRecords {
        /// The order's total of refunds.
        var orderFen: Fen = 0
        /// True if the wallet has transferred this amount to the provider's wallet.
        var hasTransfer = false
    }

    private enum Decision {
        case add(ReportedRefund.Match)
        case doubt(TradeCase, String)
    }

    private let cashier: Cashier
    private var fact: ProviderFact
    private var state = State.findingReceipt(isLastTry: false)

    init(_ cashier: Cashier, _ fact: ProviderFact) { (self.cashier, self.fact) = (cashier, fact) }

    func begin() -> CashierMove<FactVerdict> {
        guard PaymentReport.isID(fact.payment) else {
            return .end(.doubt(.conflict, "the refund names no payment"))
        }
        let names = cashier.account(of: fact.provider).names
        return .run(cashier.findingReceipt(of: fact.payment, under: names[...]))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<FactVerdict> {
        let value = answer.value
        switch state {
        case .findingReceipt(let isLastTry):
            if let receipt = Trade(value) {
                guard receipt.state == .pending, !isLastTry else { return confirm(receipt) }
                state = .findingReceipt(isLastTry: true)
                return .run(cashier.advancing(receipt))
            }
            guard !isLastTry else {
                return .end(.doubt(.conflict, "its payment was counted without a receipt"))
            }
            let payment = ProviderFact(
                .payment, provider: fact.provider, id: fact.payment, fen: 0, trust: fact.trust)
            let steps = PaymentBooking(cashier, payment)
            return follow(steps, steps.begin())
        case .bookingPayment(var steps):
            let move = steps.resume(with: answer)
            return follow(steps, move)
        case .ofOrders(var steps, let receipt):
            let move = steps.resume(with: answer)
            return follow(steps, move, receipt)
        case .querying(let receipt): return take(ProviderResult(value), receipt)
        case .readingOrder(let receipt):
            guard case .integer(let fen) = value else { return mark(receipt, HandRecords()) }
            return mark(receipt, HandRecords(orderFen: fen))
        case .findingTransfer(let receipt):
            return mark(receipt, HandRecords(hasTransfer: value != .null))
        case .marking(let id, let records):
            guard let receipt = Trade(value) else { return .run(Cashier.missing(id)) }
            if let move = addIfMarked(id, receipt) { return move }
            guard case .doubt(let problem, let reason) = decide(receipt, records) else {
                let reason = "the refund exceeds the \(receipt.restFen) fen left of its payment"
                return .end(.doubt(.conflict, reason, trade: receipt.id))
            }
            return .end(.doubt(problem, reason, trade: receipt.id))
        case .adding:
            guard let refund = Trade(value) else { return .run(Cashier.missing(fact.id)) }
            guard refund.isOpen else { return .end(.known(refund.id)) }
            state = .capturing(refund.id)
            return .run(cashier.advancing(refund))
        case .capturing(let id): return .end(.booked(id))
        }
    }

    /// A refund may be reported before its payment.
    private mutating func follow(_ steps: PaymentBooking, _ move: CashierMove<FactVerdict>)
        -> CashierMove<FactVerdict>
    {
        switch move {
        case .perform:
            state = .bookingPayment(steps)
            return move
        case .end(.booked), .end(.known):
            state = .findingReceipt(isLastTry: true)
            return begin()
        case .end(.foreign) where fact.trust > .none:
            return .end(.doubt(.unknownPayment, "this cluster does not know the refund's payment"))
        case .end(.foreign), .end(.doubt), .fail: return move
        }
    }

    /// The money of priced orders is not in one wallet.
    private mutating func bookForOrders(_ receipt: Trade, mayAdd: Bool) -> CashierMove<FactVerdict>
    {
        var steps = OrderRefundBooking(
            cashier, fact, receipt, number: number(receipt), mayAdd: mayAdd)
        let move = steps.begin()
        return follow(steps, move, receipt)
    }

    private mutating func follow(
        _ steps: OrderRefundBooking, _ move: CashierMove<FactVerdict?>, _ receipt: Trade
    ) -> CashierMove<FactVerdict> {
        switch move {
        case .perform(let action):
            state = .ofOrders(steps, receipt)
            return .perform(action)
        case .fail(let error): return .fail(error)
        case .end(let verdict): return verdict.map { .end($0) } ?? confirm(new: receipt)
        }
    }

    // MARK: Identity

    /// The merchant's number. A refund by hand may have none, or that of its payment.
    private func number(_ receipt: Trade) -> String {
        [receipt.transaction, receipt.reference].contains(fact.id) ? "" : fact.id
    }

    private static func payer(_ receipt: Trade) -> String {
        receipt.wasSuspended ? Trade.suspenseWallet : receipt.wallet
    }

    /// A refund that the cashier has lost keeps its id, so that a repeated request finds it.
    private func id(_ number: String, _ receipt: Trade) -> String {
        let parts = [receipt.id, Trade.providerActor, number]
        let derived = cashier.id(.refund, parts, payer: Self.payer(receipt))
        let known = receipt.refundIDs.first { $0 == number || $0.prefix(28) == derived.prefix(28) }
        let isOwn = Trade.kind(ofID: number) == .refund && number.suffix(4) == derived.suffix(4)
        return known ?? (isOwn ? number : derived)
    }

    // MARK: Evidence

    private mutating func confirm(_ receipt: Trade) -> CashierMove<FactVerdict> {
        guard receipt.state != .pending else {
            return .run(.fail(.tryAgain, "receipt \(receipt.id) is not booked yet; try again"))
        }
        guard receipt.shares.isEmpty else { return bookForOrders(receipt, mayAdd: false) }
        return addIfMarked(id(number(receipt), receipt), receipt) ?? confirm(new: receipt)
    }

    private mutating func confirm(new receipt: Trade) -> CashierMove<FactVerdict> {
        let number = number(receipt)
        guard fact.trust > .none else { return .end(.foreign) }
        let isCertain = fact.isConfirmed || number.isEmpty || fact.trust == .decided
        if fact.fen > 0, isCertain || !cashier.providers.contains(receipt.provider) {
            return readRecords(receipt)
        }
        var probe = Trade(
            id: number.isEmpty ? receipt.reference : number, kind: .refund,
            provider: receipt.provider, fen: fact.fen)
        probe.reference = receipt.transaction
        state = .querying(receipt)
        return .run(cashier.calling(.query, probe))
    }

    private mutating func take(_ result: ProviderResult?, _ receipt: Trade)
        -> CashierMove<FactVerdict>
    {
        if result?.state == .failed { return .end(.known("")) }
        guard let result, result.state == .succeeded, [0, result.fen].contains(fact.fen) else {
            let reason = "the provider's query does not confirm this refund yet"
            return .end(.doubt(.conflict, reason, trade: receipt.id))
        }
        fact.fen = result.fen
        if result.timeMs > 0 { fact.timeMs = result.timeMs }
        return readRecords(receipt)
    }

    private mutating func readRecords(_ receipt: Trade) -> CashierMove<FactVerdict> {
        guard receipt.shares.isEmpty else { return bookForOrders(receipt, mayAdd: true) }
        guard receipt.state == .paid else { return mark(receipt, HandRecords()) }
        guard receipt.order.isEmpty else {
            state = .readingOrder(receipt)
            return .run(
                cashier.inspect(order: receipt.order, fen: receipt.fen) { fields, _ in
                    .reply(.body(fields["refunded"] ?? .null))
                })
        }
        state = .findingTransfer(receipt)
        return .run(cashier.findingTransfer(of: fact.fen, backFrom: receipt))
    }

    // MARK: Deciding

    private func decide(_ receipt: Trade, _ records: HandRecords) -> Decision {
        let isDecided = fact.trust == .decided
        if receipt.state == .unapplied { return .add(.moved) }
        guard receipt.state == .paid || receipt.wasSuspended else {
            return .doubt(.conflict, "its payment is not in the books")
        }
        let mayBeSame =
            number(receipt).isEmpty
            ? receipt.refundedFen > 0 : receipt.refundIDs.contains(id("", receipt))
        if mayBeSame, !isDecided {
            return .doubt(.maybeRecorded, "a refund of this payment has no number to tell it by")
        }
        guard receipt.state == .paid, !receipt.order.isEmpty else {
            let recordedFen = receipt.unreportedFen
            if recordedFen == fact.fen { return .add(.moved) }
            if isDecided || (recordedFen == 0 && !records.hasTransfer) { return .add(.alone) }
            let what = records.hasTransfer ? "a transfer" : "\(recordedFen) fen recorded by hand"
            return .doubt(.maybeRecorded, "\(what) may be this refund")
        }
        let matched = receipt.reportedRefunds.filter { $0.match == .moved }
        let recordedFen = matched.reduce(records.orderFen - receipt.refundedFen) { $0 - $1.fen }
        if recordedFen >= fact.fen { return .add(receipt.wallet.isEmpty ? .moved : .noted) }
        guard !receipt.wallet.isEmpty else {
            return .doubt(.conflict, "its payment is in no wallet; record it with ORDER.REFUND")
        }
        // A program that has started the payment itself also records its refunds.
        let isCashiers = Trade.kind(ofID: receipt.reference) == .payment
        if isDecided || (recordedFen <= 0 && isCashiers) { return .add(.alone) }
        return .doubt(.maybeRecorded, "order \(receipt.order) does not record this amount yet")
    }

    private mutating func mark(_ receipt: Trade, _ records: HandRecords)
        -> CashierMove<FactVerdict>
    {
        let (id, steps) = (id(number(receipt), receipt), self)
        state = .marking(id: id, records)
        return .run(
            cashier.editing(receipt.id) { newest in
                guard Self.payer(newest) == Self.payer(receipt),
                    case .add(let match) = steps.decide(newest, records)
                else { return }
                newest.add(ReportedRefund(id: id, fen: steps.fact.fen, match: match))
            })
    }

    /// Nil if the receipt does not count the refund.
    private mutating func addIfMarked(_ id: String, _ receipt: Trade) -> CashierMove<FactVerdict>? {
        // After a loss, a receipt may count a refund of the cashier's whose own trade is gone.
        let own =
            receipt.counts(refund: id) && fact.fen > 0 && fact.trust > .none
            ? ReportedRefund(id: id, fen: fact.fen, match: .alone) : nil
        guard let marked = receipt.reportedRefunds.first(where: { $0.id == id }) ?? own else {
            return nil
        }
        guard [0, marked.fen].contains(fact.fen) else {
            let reason = "the provider has \(fact.fen) fen, and the books have \(marked.fen)"
            return .end(.doubt(.conflict, reason, trade: id))
        }
        var refund = Trade(id: id, kind: .refund, provider: receipt.provider, fen: marked.fen)
        (refund.receipt, refund.reference) = (receipt.id, receipt.transaction)
        (refund.order, refund.totalFen) = (receipt.order, receipt.fen)
        (refund.transaction, refund.paidMs) = (fact.id, fact.timeMs)
        refund.actor = Trade.providerActor
        switch marked.match {
        case .alone:
            (refund.wallet, refund.orderPayment) = (Self.payer(receipt), receipt.orderPayment)
            // Under this id, the order matches it with a later `ORDER.REFUND` of the same amount.
            let first = receipt.reportedRefunds.first { $0.match == .alone && $0.fen == marked.fen }
            if receipt.state == .paid, first?.id == id, Trade.kind(ofID: fact.id) == nil {
                refund.subject = NamedRefund.reportedID(fen: marked.fen).description
            }
            if receipt.state == .paid, receipt.order.isEmpty, fact.trust != .decided {
                refund.method = TransferCheck.method
            }
        case .noted: refund.wallet = Self.payer(receipt)
        case .moved: refund.state = .succeeded
        }
        state = .adding
        return .run(cashier.adding(refund))
    }
}
