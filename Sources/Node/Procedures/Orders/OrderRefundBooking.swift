import EdgeMemory
import EdgeTypes
import Wallets

/// Books a refund that a provider has made of a payment for priced orders, as a repayment of one
/// of them. A refund that the cashier has started and lost gets its old repayment's id again, so a
/// repeated `REFUND.CREATE` finds it.
struct OrderRefundBooking: CashierSteps {
    private typealias Move = CashierMove<FactVerdict?>

    private enum State {
        /// The ids to try if there is no repayment with this one.
        case findingRepayment(others: ArraySlice<String>)
        case readingAccount
        case adding
        case running(isNew: Bool)
    }

    private var state = State.readingAccount
    private var accounts: [OrderAccount] = []
    private let cashier: Cashier
    private let fact: ProviderFact
    private let receipt: Trade
    /// The merchant's number of the refund; empty if it has none.
    private let number: String
    private let mayAdd: Bool
    /// Those that the receipt has bought.
    private let orders: [OrderID]

    /// - Parameter mayAdd: if false, it ends with nil unless the refund is known.
    init(_ cashier: Cashier, _ fact: ProviderFact, _ receipt: Trade, number: String, mayAdd: Bool) {
        (self.cashier, self.fact, self.receipt) = (cashier, fact, receipt)
        (self.number, self.mayAdd) = (number, mayAdd)
        orders = zip(receipt.orders, receipt.shares).filter { $1 > 0 }
            .compactMap { Cashier.order($0.0) }
    }

    private var isOwn: Bool { Trade.kind(ofID: number) == .refund }

    private func id(for order: OrderID, number: String) -> String {
        Trade.kind(ofID: number) == .refund
            ? Repayment.counterpart(of: number, .repayment)
            : cashier.id(.repayment, of: order, Trade.providerActor, receipt.id, number)
    }

    mutating func begin() -> CashierMove<FactVerdict?> {
        find(orders.prefix(isOwn ? 1 : .max).map { id(for: $0, number: number) }[...])
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<FactVerdict?> {
        let value = answer.value
        switch state {
        case .findingRepayment(let others):
            return Trade(value).map { run($0, isNew: false) } ?? find(others)
        case .readingAccount:
            guard let account = Trade(value).flatMap({ OrderAccount($0) }) else {
                return doubt(.conflict, "an order of its payment has been lost")
            }
            accounts.append(account)
            return readAccounts()
        case .adding:
            return Trade(value).map { run($0, isNew: true) } ?? .run(Cashier.missing(number))
        case .running(let isNew):
            guard let repayment = Trade(value), repayment.state != .failed,
                [0, repayment.fen].contains(fact.fen)
            else { return doubt(.conflict, "it does not fit what is left of its order") }
            // One that stays pending gets a case of its own.
            return .end(isNew ? .booked(repayment.id) : .known(repayment.id))
        }
    }

    private mutating func find(_ ids: ArraySlice<String>) -> Move {
        guard let id = ids.first else { return mayAdd ? readAccounts() : .end(nil) }
        state = .findingRepayment(others: ids.dropFirst())
        return .run(cashier.reading(id))
    }

    private mutating func run(_ repayment: Trade, isNew: Bool) -> Move {
        state = .running(isNew: isNew)
        return .run(cashier.advancing(repayment))
    }

    private mutating func readAccounts() -> Move {
        guard accounts.count < orders.count else { return decide() }
        state = .readingAccount
        return .run(cashier.reading(cashier.id(.order, of: orders[accounts.count])))
    }

    private mutating func decide() -> Move {
        let isDecided = fact.trust == .decided
        let hasNameless = zip(orders, accounts).contains {
            $1.refund(id(for: $0, number: "")) != nil
        }
        if !isDecided, number.isEmpty ? receipt.refundedFen > 0 : hasNameless {
            return doubt(.maybeRecorded, "a refund of this payment has no number to tell it by")
        }
        // The cashier's own number ends with the shard of its order.
        var fitting = zip(orders, accounts).filter { _, account in
            account.refundableFen >= fact.fen
                && (!isOwn || account.trade.id.suffix(4) == number.suffix(4))
                && (fact.wallet.isEmpty || account.terms.payee == fact.wallet)
        }
        let exact = fitting.filter { $0.1.refundableFen == fact.fen }
        if isDecided, !exact.isEmpty { fitting = exact }
        guard let (order, _) = fitting.first else {
            return doubt(.conflict, "no order of its payment has that much left")
        }
        // It may also be for a share that has bought nothing.
        guard isDecided || (fitting.count == 1 && orders.count == receipt.orders.count) else {
            return doubt(
                .noWallet, "its payment is for several orders; name the payee of its order")
        }
        var plan = Repayment.Plan(.cashier)
        plan.receipt = receipt.id
        var new = Repayment(
            id: id(for: order, number: number), order: order, fen: fact.fen, plan: plan,
            actor: Trade.providerActor)
        (new.trade.transaction, new.trade.paidMs) = (fact.id, fact.timeMs)
        state = .adding
        return .run(cashier.adding(new.trade))
    }

    private func doubt(_ problem: TradeCase, _ reason: String) -> Move {
        .end(.doubt(problem, reason, trade: receipt.id))
    }
}
