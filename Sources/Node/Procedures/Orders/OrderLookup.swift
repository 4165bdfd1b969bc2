import EdgeMemory
import EdgeTypes
import Wallets

/// Reads some orders and their accounts. It finishes with fewer if one does not exist.
struct OrderQuote: CashierSteps {
    private enum State {
        case readingOrder
        case readingAccount(PoolOrder)
    }

    private var state = State.readingOrder
    private var found: [PricedOrder] = []
    private let orders: [OrderID]
    private let cashier: Cashier

    init(_ orders: [String], _ cashier: Cashier) {
        self.orders = orders.prefix { Cashier.order($0) != nil }.compactMap(Cashier.order)
        self.cashier = cashier
    }

    mutating func begin() -> CashierMove<[PricedOrder]> {
        state = .readingOrder
        return found.count < orders.count ? .perform(.read(orders[found.count])) : .end(found)
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<[PricedOrder]> {
        switch state {
        case .readingOrder:
            let order = PoolOrder(orders[found.count], answer)
            state = .readingAccount(order)
            return .perform(.load(cashier.id(.order, of: order.id)))
        case .readingAccount(let order):
            found.append(PricedOrder(order: order, account: answer.account))
            return begin()
        }
    }

    func recover(from code: ErrorCode, _ text: String) -> CashierMove<[PricedOrder]>? {
        if case .readingOrder = state, code == .noOrder { .end(found) } else { nil }
    }
}

/// Finds out how an order was paid, and what has been refunded.
struct OrderLookup: CashierSteps {
    private enum State {
        case readingSource
        /// The receipts to try if this one has not paid the order.
        case findingReceipt(ArraySlice<String>)
        case findingPayee
        case readingRefund(ArraySlice<String>)
    }

    private var state = State.readingSource
    private var standing: OrderStanding
    private let cashier: Cashier

    init(_ priced: PricedOrder, _ cashier: Cashier) {
        standing = OrderStanding(order: priced.order, account: priced.account)
        self.cashier = cashier
    }

    mutating func begin() -> CashierMove<OrderStanding> {
        if let funded = standing.funded { return .perform(.load(funded.source)) }
        let payment = standing.order.payment
        guard !payment.isEmpty else { return .end(standing) }
        if standing.account != nil, [.receipt, .charge].contains(Trade.kind(ofID: payment)) {
            standing.source = .paying
            return .end(standing)
        }
        // A second provider's payment has that provider's name as a prefix.
        let receipts = cashier.providers.sorted().flatMap { provider in
            let bare =
                payment.hasPrefix(provider + ":") ? [payment.dropFirst(provider.count + 1)] : []
            return ([payment] + bare.map { String($0) }).map {
                cashier.receipt(for: PaymentReport(provider: provider, transaction: $0, fen: 0)).id
            }
        }
        return findReceipt(receipts[...])
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<OrderStanding> {
        switch state {
        case .readingSource:
            guard let source = answer.trade else {
                return .reject(.noOrder, "the payment of \(standing.order.name) has been lost")
            }
            standing.source = source.kind == .charge ? .charge(source) : .receipt(source)
            return readRefunds((standing.funded?.refunds.map(\.id) ?? [])[...])
        case .findingReceipt(let others):
            guard let receipt = answer.trade, receipt.order == standing.order.id.text else {
                return findReceipt(others)
            }
            if receipt.state == .pending {
                standing.source = .paying
                return .end(standing)
            }
            guard receipt.state == .paid, receipt.orderPayment == standing.order.payment else {
                return findReceipt(others)
            }
            standing.source = .receipt(receipt)
            return readRefunds(receipt.refundIDs[...])
        case .findingPayee:
            standing.source = answer.text("payee").map { .purchase(payee: $0) } ?? .outside
            return .end(standing)
        case .readingRefund(let others):
            if let refund = answer.trade { standing.refunds.append(refund) }
            return readRefunds(others)
        }
    }

    private mutating func findReceipt(_ ids: ArraySlice<String>) -> CashierMove<OrderStanding> {
        guard let id = ids.first else {
            state = .findingPayee
            return .perform(.findPayee(standing.order.id))
        }
        state = .findingReceipt(ids.dropFirst())
        return .perform(.load(id))
    }

    private mutating func readRefunds(_ ids: ArraySlice<String>) -> CashierMove<OrderStanding> {
        guard let id = ids.first else { return .end(standing) }
        state = .readingRefund(ids.dropFirst())
        return .perform(.load(id))
    }
}
