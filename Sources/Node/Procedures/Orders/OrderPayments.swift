import EdgeMemory
import EdgeTypes
import Wallets

/// Gives a receipt's money to the priced orders that it is for, and ends the receipt.
///
/// An order's shard decides whether a share buys the order. A share that does not gets a repayment,
/// which is written before the receipt ends and waits for that.
struct ReceiptSplit: CashierSteps {
    private enum State { case beginning, paying, funding, returning, ending }

    /// The `reason` of a pending receipt that may have paid an order, and must not be suspended.
    static let begun = "it is being given to its orders"

    private var state = State.beginning
    /// Of the orders so far, as in `Trade.shares`.
    private var shares: [Fen] = []
    private var returns: [Repayment] = []
    private let receipt: Trade
    private let orders: [PricedOrder]
    private let cashier: Cashier

    init(_ receipt: Trade, _ orders: [PricedOrder], _ cashier: Cashier) {
        precondition(orders.allSatisfy { $0.account != nil }, "an order has no account")
        precondition(orders.reduce(0) { $0 + $1.totalFen } == receipt.fen, "the amounts differ")
        (self.receipt, self.orders, self.cashier) = (receipt, orders, cashier)
    }

    typealias Outcome = (receipt: Trade, returns: [Repayment])

    private var current: PricedOrder { orders[shares.count] }

    func begin() -> CashierMove<Outcome> {
        .perform(.change(receipt.id) { if $0.state == .pending { $0.reason = Self.begun } })
    }

    private mutating func pay() -> CashierMove<Outcome> {
        guard shares.count < orders.count else { return end() }
        if current.account?.source == receipt.id { return next(share: current.totalFen) }
        state = .paying
        return .perform(.pay(current.order.id, payment: receipt.id))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Outcome> {
        switch state {
        case .beginning:
            return answer.trade?.state == .pending ? pay() : .end((answer.trade ?? receipt, []))
        case .paying:
            guard answer != .outcome(.refund) else { return sendBack() }
            state = .funding
            let (source, nowMs) = (receipt.id, cashier.nowMs)
            return .perform(
                .changeAccount(cashier.id(.order, of: current.order.id)) {
                    $0.fund(by: source, nowMs: nowMs)
                })
        case .funding:
            // After a loss, the account may know of a payment that the order has forgotten.
            return answer.account?.source == receipt.id ? next(share: current.totalFen) : sendBack()
        case .returning:
            if let repayment = answer.trade.flatMap({ Repayment($0) }) { returns.append(repayment) }
            return next(share: -current.totalFen)
        case .ending: return .end((answer.trade ?? receipt, returns))
        }
    }

    private mutating func next(share: Fen) -> CashierMove<Outcome> {
        shares.append(share)
        return pay()
    }

    private mutating func sendBack() -> CashierMove<Outcome> {
        let order = current.order
        guard cashier.providers.contains(receipt.provider) || orders.count > 1 else {
            return suspend("\(order.name) was paid already, or can no longer be paid")
        }
        var plan = Repayment.Plan(.surplus)
        (plan.receipt, plan.extraFen) = (receipt.id, order.listedFen)
        plan.wallet = "external:" + receipt.provider
        let repayment = Repayment(
            id: cashier.id(.repayment, of: order.id, "surplus", receipt.id), order: order.id,
            fen: current.totalFen, plan: plan, actor: "")
        state = .returning
        return .perform(.add(repayment.trade))
    }

    /// For money that the cashier cannot send back.
    private mutating func suspend(_ reason: String) -> CashierMove<Outcome> {
        state = .ending
        return .perform(
            .change(receipt.id) {
                guard $0.state == .pending else { return }
                ($0.state, $0.reason, $0.wallet, $0.orderPayment) = (.suspense, reason, "", $0.id)
            })
    }

    private mutating func end() -> CashierMove<Outcome> {
        let unbought = zip(orders, shares).filter { $1 < 0 }.map { $0.0.order.name }
        let reason =
            unbought.isEmpty
            ? "" : unbought.joined(separator: ", ") + " was paid already, or can no longer be paid"
        state = .ending
        return .perform(
            .change(receipt.id) { [shares] in
                guard $0.state == .pending else { return }
                ($0.state, $0.reason, $0.wallet) = (.paid, reason, "")
                $0.shares = shares
            })
    }
}

/// Pays a priced order with money that a charge has taken from the buyer's wallet, or gives it back.
struct ChargeApply: CashierSteps {
    private enum State { case paying, funding, settling, ending }

    private var state = State.paying
    private let charge: Trade
    private let order: PricedOrder
    private let cashier: Cashier

    init(_ charge: Trade, _ order: PricedOrder, _ cashier: Cashier) {
        precondition(charge.kind == .charge, "not a charge")
        (self.charge, self.order, self.cashier) = (charge, order, cashier)
    }

    mutating func begin() -> CashierMove<Trade> {
        guard charge.isOpen else { return .end(charge) }
        if order.account?.source == charge.id { return end(as: .succeeded) }
        return .perform(.pay(order.order.id, payment: charge.id))
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Trade> {
        let id = order.order.id
        switch state {
        case .paying where answer == .outcome(.refund):
            // The order lists the payment as due until this is recorded.
            state = .settling
            return .perform(
                .record(
                    id, request: charge.id, fen: order.order.listedFen, restock: 0,
                    payment: charge.id))
        case .paying:
            state = .funding
            let (source, nowMs) = (charge.id, cashier.nowMs)
            return .perform(
                .changeAccount(cashier.id(.order, of: id)) { $0.fund(by: source, nowMs: nowMs) })
        case .funding: return end(as: answer.account?.source == charge.id ? .succeeded : .failed)
        case .settling: return end(as: .failed)
        case .ending: return .end(answer.trade ?? charge)
        }
    }

    private mutating func end(as outcome: Trade.State) -> CashierMove<Trade> {
        state = .ending
        return .perform(.end(charge.id, as: outcome))
    }
}
