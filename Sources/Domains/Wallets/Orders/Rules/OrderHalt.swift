import EdgeMemory
import EdgeTypes

/// Why `OrderRules` has not decided a step.
public enum OrderHalt: Error, Sendable {
    /// The caller reads these parts, and asks again.
    case needs(OrderView.Parts)
    case rejected(OrderRejection, OrderID)
}

/// Why a step cannot be taken. It has changed nothing.
public enum OrderRejection: Sendable {
    // Of a price.
    case isLine(cart: OrderID)
    case lacksPrice
    case badTotal(Fen)
    case pricedOtherwise
    case cannotBePriced(OrderState)

    // Of a payment.
    case notPriced
    /// The payment would bypass the order's price, escrow and fee.
    case ignoresPrice
    /// The order was priced while a provider's payment was on its way to it.
    case justPriced
    case otherAmount(orders: [String], costFen: Fen, fen: Fen)
    case otherCartAmount(costFen: Fen, fen: Fen)
    case reportNamesLine(cart: OrderID)
    case tooManyOrders
    case cannotShare
    case ofAnotherUser
    case needsShop
    case hasPayee
    /// Without a state, it is about to expire.
    case cannotBePaid(OrderState?)
    case beingPaid
    case paymentLost

    // Of a completion or a refund.
    case notInEscrow(OrderState)
    case held(byCase: String)
    case notPaid(OrderState, hasDue: Bool)
    case onlyRecords
    case otherRefund(fen: Fen, restock: Int64)
    case usedRequest
    case isCart
    case refundedByLines
    case exceeds(Fen, refundableFen: Fen, advice: String)
    case changesNothing(hasRest: Bool, advice: String)
    case exceedsUnits(Int64, sold: Int64)
    case payerNeedsPrice
    case tooManyRefunds
    case refundUnderWay(Repayment)

    // Of the return of a payment that bought nothing.
    case noSuchPayment(String)
    case returnNeedsAmount
    case returnedByCashier(String)

    public var code: ErrorCode {
        switch self {
        case .isLine, .lacksPrice, .badTotal, .hasPayee, .notPaid, .onlyRecords, .isCart, .exceeds,
            .changesNothing, .exceedsUnits, .payerNeedsPrice, .tooManyRefunds, .noSuchPayment,
            .returnNeedsAmount, .returnedByCashier, .refundedByLines:
            .badArgument
        case .pricedOtherwise, .cannotBePriced, .notPriced, .ignoresPrice, .otherAmount,
            .tooManyOrders, .cannotShare, .needsShop, .cannotBePaid, .notInEscrow, .otherRefund,
            .usedRequest, .otherCartAmount, .reportNamesLine:
            .mismatch
        case .ofAnotherUser: .noOrder
        case .justPriced, .beingPaid, .refundUnderWay: .tryAgain
        case .paymentLost, .held: .frozen
        }
    }

    public func text(of id: OrderID) -> String {
        let order = "order \(id.text)"
        return switch self {
        case .isLine(let cart): "\(order) is a line of cart \(cart.text); pay that with CART.PAY"
        case .lacksPrice: "the SKU of \(order) has no price; give GOODS, which may be 0"
        case .badTotal(let fen):
            "goods, shipping and discount come to \(fen) fen, and must come to 0 to \(Limits.amountFen)"
        case .pricedOtherwise: "\(order) is priced already, with other values"
        case .cannotBePriced(let state): "\(order) is \(state.word), so it cannot be priced"
        case .notPriced: "\(order) was not priced with ORDER.PRICE"
        case .ignoresPrice:
            "ORDER.PAY ignores the price, escrow and fee of \(order); use ORDER.CHARGE"
        case .justPriced: "\(order) has just been priced; try again"
        case .otherAmount(let orders, let costFen, let fen):
            (orders.count == 1 ? "\(order) costs" : "orders \(orders.joined(separator: ",")) cost")
                + " \(costFen) fen, not \(fen)"
        case .otherCartAmount(let costFen, let fen):
            "cart \(id.text) costs \(costFen) fen, not \(fen)"
        case .reportNamesLine(let cart):
            "\(order) is a line of cart \(cart.text); a payment must name that id, with its total"
        case .tooManyOrders: "a payment covers up to \(Trade.orderLimit) different orders"
        case .cannotShare: "\(order) needs ORDER.PRICE to share a payment with others"
        case .ofAnotherUser: "there is no \(order)"
        case .needsShop: "\(order) must be paid through its shop"
        case .hasPayee: "ORDER.PRICE has named the payee; leave out TO"
        case .cannotBePaid(let state):
            "\(order) is \(state?.word ?? "about to expire"), so it cannot be paid"
        case .beingPaid: "the payment of \(order) is being booked; try again"
        case .paymentLost:
            "a part of the payment of \(order) has been lost; `downpour recover` opens its case"
        case .notInEscrow(let state): "\(order) has no money in escrow (it is \(state.word))"
        case .held(let id): "\(order) is held by case \(id); decide that first"
        case .notPaid(let state, let hasDue):
            "\(order) is not paid (it is \(state.word))"
                + (hasDue ? "; to settle a refund that is due, name its PAYMENT" : "")
        case .onlyRecords:
            "ORDER.REFUND only records, and the buyer of \(order) gets no money; "
                + "use REFUND.CREATE (`downpour refund create`)"
        case .otherRefund(let fen, let restock):
            "this request id has refunded \(fen) fen with RESTOCK \(restock) on \(order); use a new one"
        case .usedRequest: "\(order) has a refund with this request id already; use a new one"
        case .refundedByLines:
            "this payment has bought cart \(id.text); record each line's refund with "
                + "REFUND.CREATE, and send the money at the provider yourself"
        case .isCart:
            "\(order) is a cart's id, so this would refund all its lines; give the first line's "
                + "amount, or use a new request id without RESTOCK"
        case .exceeds(let fen, let refundableFen, let advice):
            "refund of \(fen) fen exceeds the \(refundableFen) fen still refundable on \(order)\(advice)"
        case .changesNothing(let hasRest, let advice):
            (hasRest
                ? "a refund of 0 fen without RESTOCK changes nothing" : "nothing is left to refund")
                + " on \(order)\(advice)"
        case .exceedsUnits(let units, let sold):
            "RESTOCK \(units) exceeds the \(sold) units still sold on \(order)"
        case .payerNeedsPrice: "FROM needs an order that was priced with ORDER.PRICE"
        case .tooManyRefunds: "\(order) has had \(Trade.refundLimit) refunds"
        case .refundUnderWay(let other): "refund \(other.id) of \(order) is pending; try again"
        case .noSuchPayment(let id):
            "\(order) has no payment '\(id)'; ORDER.INFO lists the payments that are due"
        case .returnNeedsAmount: "PAYMENT needs the amount, and takes no RESTOCK or FROM"
        case .returnedByCashier(let id):
            "the cashier has taken payment '\(id)', and returns it by itself"
        }
    }
}

extension OrderView {
    func rejection(_ reason: OrderRejection) -> OrderHalt { .rejected(reason, order.id) }
}
