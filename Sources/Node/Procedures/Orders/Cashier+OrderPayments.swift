import EdgeMemory
import EdgeTypes
import Wallets

/// A provider's payment for one or several orders: its start, its end, and its money.
extension Cashier {
    /// No payer could pay in less time.
    private static let leastPayingMs: Int64 = 5_000

    /// Starts a payment that ends with the first of its orders.
    func create(forOrders new: Trade, _ user: UserName?, checked: Int64, then: @escaping Next)
        -> Flow
    {
        run(OrderQuote(new.orders, self)) { found in
            if let user, !found.allSatisfy({ $0.order.isOf(user) }) {
                return Self.missing(order: new.order)
            }
            // The shop that has priced an order may need an address first.
            if user != nil, found.contains(where: { $0.account != nil }) {
                return .fail(.mismatch, "order \(new.order) must be paid through its shop")
            }
            if let problem = Self.problem(paying: found, with: new) { return .reply(problem) }
            var payment = new
            for order in found.map(\.order) {
                guard order.isReserved, order.expiresMs - nowMs >= Self.leastPayingMs else {
                    let state = order.isReserved ? "about to expire" : order.state
                    return .fail(.mismatch, "\(order.name) is \(state), so it cannot be paid")
                }
                payment.expiresMs = min(payment.expiresMs, order.expiresMs)
            }
            guard found.first?.account != nil else {
                return add(payment, checked: checked, then: then)
            }
            guard new.wallet == Trade.ordersWallet else {
                return .fail(.badArgument, "ORDER.PRICE has named the payee; leave out TO")
            }
            payment.wallet = ""
            return add(payment, checked: checked, then: then)
        }
    }

    /// The lasting reason why a payment or a receipt does not fit the orders that were found.
    static func problem(paying found: [PricedOrder], with trade: Trade) -> CoreAnswer? {
        let wanted = trade.orders
        if let text = wanted.dropFirst(found.count).first ?? (wanted.isEmpty ? trade.order : nil) {
            return .error(
                .noOrder,
                order(text) == nil
                    ? "an order id has 13 letters and digits" : "there is no order \(text)")
        }
        guard Set(found.map(\.order.id)).count == found.count, found.count <= Trade.orderLimit
        else {
            return .error(.mismatch, "a payment covers up to \(Trade.orderLimit) different orders")
        }
        if found.count > 1, let plain = found.first(where: { $0.account == nil }) {
            return .error(
                .mismatch, "\(plain.order.name) needs ORDER.PRICE to share a payment with others")
        }
        let totalFen = found.reduce(0) { $0 &+ $1.totalFen }
        guard totalFen != trade.fen else { return nil }
        let name = found.count == 1 ? "order \(trade.order) costs" : "orders \(trade.order) cost"
        return .error(.mismatch, "\(name) \(totalFen) fen, not \(trade.fen)")
    }

    /// Queries a pending payment, and closes it if its time is over or one of its orders has ended.
    func watch(_ payment: Trade) -> Flow {
        guard nowMs < payment.expiresMs else { return poll(payment, isClosing: true) }
        let found = run(OrderQuote(payment.orders, self)) { found in
            .reply(.body(.boolean(found.contains { !$0.order.isReserved })))
        }
        return found.then { poll(payment, isClosing: $0 == .body(.boolean(true))) }
    }

    /// Books a receipt of priced orders, and goes on with `otherwise` if its order is not priced.
    func count(ofOrders receipt: Trade, otherwise: Flow, then: @escaping Received) -> Flow {
        guard receipt.shares.isEmpty, receipt.orderPayment != receipt.id else {
            return then(Self.outcome(of: receipt, isNew: false), receipt)
        }
        guard receipt.state == .pending else { return otherwise }
        return run(OrderQuote(receipt.orders, self)) { found in
            // The order may have been priced after this receipt had begun to pay it.
            let hasPaid = found.first?.order.payment == short(receipt.transaction).description
            if receipt.orders.count == 1, found.first?.account == nil || hasPaid {
                return otherwise
            }
            if let problem = Self.problem(paying: found, with: receipt),
                case .error(_, let text) = problem
            {
                let edit: @Sendable (inout Trade) -> Void = {
                    if $0.state == .pending {
                        ($0.state, $0.reason, $0.wallet) = (.suspense, text, "")
                    }
                }
                return change(receipt, edit) { then(problem, $0) }
            }
            guard let ended = found.first(where: { !$0.order.isReserved })?.order else {
                return split(receipt, found, then: then)
            }
            return mayRefundUnasked(receipt) { isAllowed in
                guard !isAllowed else { return split(receipt, found, then: then) }
                let edit: @Sendable (inout Trade) -> Void = {
                    guard $0.state == .pending, $0.reason != ReceiptSplit.begun else { return }
                    ($0.state, $0.wallet, $0.orderPayment) = (.suspense, "", $0.id)
                    $0.reason =
                        "\(ended.name) is \(ended.state); after a restore or a loss, check whether "
                        + "it was delivered"
                }
                return change(receipt, edit) { split($0, found, then: then) }
            }
        }
    }

    private func split(_ receipt: Trade, _ orders: [PricedOrder], then: @escaping Received) -> Flow
    {
        run(ReceiptSplit(receipt, orders, self)) { ended, returns in
            returns.reduce(then(Self.outcome(of: ended, isNew: true), ended)) { rest, one in
                repay(one).then { _ in rest }
            }
        }
    }

    private static func outcome(of receipt: Trade, isNew: Bool) -> CoreAnswer {
        let hasBought = receipt.state == .paid && !receipt.hasBoughtNothing
        return .outcome(hasBought ? (isNew ? .paid : .repeat) : .refund)
    }
}
