import EdgeTypes
import Wallets

/// Asks the provider about money that the books have on a day whose bill lacks it. Usually it is
/// on the bill of another day.
struct MissingLineCheck: CashierSteps {
    private enum State { case reading, querying }

    private let cashier: Cashier
    private let fact: ProviderFact
    private var state = State.reading
    private var trade = ""

    init(_ cashier: Cashier, _ fact: ProviderFact) { (self.cashier, self.fact) = (cashier, fact) }

    func begin() -> CashierMove<FactVerdict> {
        guard fact.kind == .payment else { return .run(cashier.reading(fact.id)) }
        let names = cashier.account(of: fact.provider).names
        return .run(cashier.findingReceipt(of: fact.id, under: names[...]))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<FactVerdict> {
        let value = answer.value
        switch state {
        case .reading:
            let report = PaymentReport(provider: fact.provider, transaction: fact.id, fen: fact.fen)
            let known = Trade(value)
            trade = known?.id ?? ""
            guard var probe = known ?? (fact.kind == .payment ? cashier.receipt(for: report) : nil),
                cashier.providers.contains(probe.provider)
            else { return doubt }
            if probe.kind == .refund, probe.actor == Trade.providerActor {
                probe.id = probe.transaction
            }
            state = .querying
            return .run(cashier.calling(.query, probe))
        case .querying:
            guard let result = ProviderResult(value), result.state == .succeeded,
                result.fen == fact.fen
            else { return doubt }
            return .end(.known(trade))
        }
    }

    private var doubt: CashierMove<FactVerdict> {
        .end(
            .doubt(
                .conflict, "the books have this \(fact.kind), and the bill lacks it", trade: trade))
    }
}
