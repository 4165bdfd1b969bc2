import EdgeMemory
import EdgeTypes
import Wallets

/// `ORDER.PRICE`: gives an unpaid order its account, and makes its reference lead to it.
struct OrderPricing: CashierSteps {
    private enum State { case addingClaim, movingClaim, addingAccount }

    private var state = State.addingClaim
    private let priced: PricedOrder
    private let account: OrderAccount
    private let cashier: Cashier

    init(_ priced: PricedOrder, _ terms: OrderAccount.Terms, _ cashier: Cashier) {
        let order = priced.order.id
        account = OrderAccount(id: cashier.id(.order, of: order), order: order, terms: terms)
        (self.priced, self.cashier) = (priced, cashier)
    }

    mutating func begin() -> CashierMove<PricedOrder> {
        if let known = priced.account { return finish(known) }
        let order = priced.order
        guard order.isReserved else {
            return .reject(.mismatch, "\(order.name) is \(order.state), so it cannot be priced")
        }
        guard !account.terms.reference.isEmpty else { return addAccount() }
        var claim = Trade(
            id: cashier.id(ofReference: account.terms.reference), kind: .claim,
            provider: Trade.ownProvider, fen: 0)
        (claim.state, claim.order) = (.closed, order.id.text)
        return .perform(.add(claim))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<PricedOrder> {
        switch state {
        case .addingClaim:
            let order = priced.order.id.text
            guard let claim = answer.trade, claim.order != order else { return addAccount() }
            // A shop whose database was restored uses its numbers again.
            state = .movingClaim
            return .perform(.change(claim.id) { $0.order = order })
        case .movingClaim: return addAccount()
        case .addingAccount: return finish(answer.account ?? account)
        }
    }

    private mutating func addAccount() -> CashierMove<PricedOrder> {
        state = .addingAccount
        return .perform(.add(account.trade))
    }

    private func finish(_ known: OrderAccount) -> CashierMove<PricedOrder> {
        var terms = account.terms
        if known.trade.mayBeOf(wallet: terms.payee) { terms.payee = known.terms.payee }
        guard terms == known.terms else {
            return .reject(.mismatch, "\(priced.order.name) is priced already, with other values")
        }
        return .end(PricedOrder(order: priced.order, account: known))
    }
}
