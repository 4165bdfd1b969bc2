import EdgeTypes
import Wallets

/// Books what a provider has kept on one day for one kind of trade.
struct FeeBooking: CashierSteps {
    private enum State { case reading, adding }

    private let cashier: Cashier
    private let isAllowed: Bool
    private var fee: Trade
    private var state = State.reading

    init(_ cashier: Cashier, _ fact: ProviderFact) {
        let account = cashier.account(of: fact.provider)
        let name = account.names[0]
        (self.cashier, isAllowed) = (cashier, fact.trust >= .unknown)
        fee = Trade(
            id: cashier.id(.fee, [account.key, fact.id]), kind: .fee, provider: name, fen: fact.fen)
        (fee.state, fee.transaction, fee.paidMs) = (.succeeded, fact.id, fact.timeMs)
        fee.wallet = fact.line == .returned ? "external:" + name : Trade.feesWallet
    }

    func begin() -> CashierMove<FactVerdict> { .run(cashier.reading(fee.id)) }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<FactVerdict> {
        let value = answer.value
        guard let known = Trade(value) else {
            guard isAllowed, state == .reading else { return .end(.foreign) }
            state = .adding
            return .run(cashier.adding(fee))
        }
        guard known.fen == fee.fen,
            (known.wallet == Trade.feesWallet) == (fee.wallet == Trade.feesWallet)
        else {
            let reason = "an earlier bill of this day had fees of \(known.fen) fen"
            return .end(.doubt(.conflict, reason, trade: known.id))
        }
        return .end(state == .adding ? .booked(fee.id) : .known(fee.id))
    }
}
