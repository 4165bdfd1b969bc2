import EdgeTypes
import Wallets

/// Books a payment of which only the provider's id is known. The provider says what it was for, and
/// from there on it takes the way of a notification.
struct PaymentBooking: CashierSteps {
    private enum State {
        case findingReceipt
        case findingCount
        case querying
        case readingPayment(PaymentReport)
        case receiving
        case confirming
    }

    private let cashier: Cashier
    private let fact: ProviderFact
    private let account: ProviderAccount
    private var state = State.findingReceipt

    init(_ cashier: Cashier, _ fact: ProviderFact) {
        (self.cashier, self.fact, account) = (cashier, fact, cashier.account(of: fact.provider))
    }

    func begin() -> CashierMove<FactVerdict> {
        .run(cashier.findingReceipt(of: fact.id, under: account.names[...]))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<FactVerdict> {
        let value = answer.value
        switch state {
        case .findingReceipt:
            if let receipt = Trade(value) { return .end(compare(receipt) ?? .known(receipt.id)) }
            state = .findingCount
            return .run(cashier.findingCount(of: fact.id, under: account.names[...]))
        case .findingCount:
            // An earlier release has counted it, and kept no receipt.
            if value == .boolean(true) { return .end(.known("")) }
            guard fact.trust > .none else { return .end(.foreign) }
            var report = PaymentReport(provider: fact.provider, transaction: fact.id, fen: fact.fen)
            report.paidMs = fact.timeMs
            guard cashier.providers.contains(fact.provider) else { return adopt(report) }
            state = .querying
            return .run(cashier.calling(.query, cashier.receipt(for: report)))
        case .querying: return take(ProviderResult(value))
        case .readingPayment(var report):
            guard let payment = Trade(value), account.names.contains(payment.provider) else {
                return adopt(report)
            }
            report.provider = payment.provider
            state = .receiving
            return .run(cashier.notified(report))
        case .receiving:
            state = .confirming
            return begin()
        case .confirming:
            guard let receipt = Trade(value) else {
                return .run(.fail(.tryAgain, "payment \(fact.id) is not booked yet; try again"))
            }
            return .end(compare(receipt) ?? .booked(receipt.id))
        }
    }

    private mutating func take(_ result: ProviderResult?) -> CashierMove<FactVerdict> {
        guard let result, result.state == .succeeded, [0, result.fen].contains(fact.fen) else {
            return .end(.doubt(.conflict, "the provider's query does not confirm this payment"))
        }
        var report = PaymentReport(
            provider: account.namesByApp[result.app] ?? fact.provider, transaction: fact.id,
            fen: result.fen)
        (report.reference, report.paidMs) = (result.reference, result.timeMs)
        // The purpose of an app that is not in the settings may name another system's wallet.
        if result.app.isEmpty || account.namesByApp[result.app] != nil {
            report.read(note: result.note)
        }
        guard Trade.kind(ofID: report.reference) == .payment else { return adopt(report) }
        state = .readingPayment(report)
        return .run(cashier.reading(report.reference))
    }

    private mutating func adopt(_ report: PaymentReport) -> CashierMove<FactVerdict> {
        guard fact.trust >= .unknown, report.fen > 0 else { return .end(.foreign) }
        state = .receiving
        return .run(cashier.notified(report))
    }

    private func compare(_ receipt: Trade) -> FactVerdict? {
        guard fact.fen > 0, receipt.fen != fact.fen else { return nil }
        let reason = "the provider has taken \(fact.fen) fen, and the books have \(receipt.fen)"
        return .doubt(.conflict, reason, trade: receipt.id)
    }
}
