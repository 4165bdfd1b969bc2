import EdgeMemory
import EdgeTypes

/// Decides what each step of an order does with its money. README.md has the steps as a table.
///
/// Each rule is a pure function of an `OrderView`. It returns the changes, or throws an `OrderHalt`.
/// The order's shard and a listener ask the same rules, and only carry out what they return.
public enum OrderRules {
    // MARK: Pricing

    /// `ORDER.PRICE`. Returns the account that the order has, or else the new one.
    ///
    /// - Parameter goodsFen: nil for the quantity times the SKU's price.
    public static func price(
        _ wanted: OrderAccount.Terms, goodsFen: Fen?, as id: String, _ view: OrderView
    ) throws(OrderHalt) -> OrderAccount {
        try view.require(.account)
        let order = view.order
        if let cart = order.cart { throw view.rejection(.isLine(cart: cart)) }
        guard goodsFen != nil || order.listedFen > 0 else { throw view.rejection(.lacksPrice) }
        var terms = wanted
        (terms.listedFen, terms.goodsFen) = (order.listedFen, goodsFen ?? order.listedFen)
        guard (0...Limits.amountFen).contains(terms.totalFen) else {
            throw view.rejection(.badTotal(terms.totalFen))
        }
        if let known = view.account {
            if Trade.wallet(known.terms.payee, mayBe: terms.payee) {
                terms.payee = known.terms.payee
            }
            guard terms == known.terms else { throw view.rejection(.pricedOtherwise) }
            return known
        }
        guard order.isReserved else { throw view.rejection(.cannotBePriced(order.state)) }
        return OrderAccount(id: id, order: order.id, terms: terms)
    }

    // MARK: Payments that know only the SKU's price

    public enum PlainPayment: Sendable {
        /// `ORDER.PAY` without an amount.
        case outside
        /// `ORDER.PAY … WALLET`.
        case wallet
        /// A receipt whose money goes to its own wallet.
        case provider
    }

    /// The amount that the order records for such a payment; nil for the SKU's price.
    public static func amount(
        of payment: PlainPayment, for order: OrderID, _ account: OrderAccount?
    )
        throws(OrderHalt) -> Fen?
    {
        guard let account else { return nil }
        switch payment {
        case .outside: return account.fen
        case .wallet: throw .rejected(.ignoresPrice, order)
        case .provider: throw .rejected(.justPriced, order)
        }
    }

    // MARK: Payments through the cashier

    /// Throws unless an amount is what these orders cost together.
    public static func check(paying fen: Fen, for views: [OrderView]) throws(OrderHalt) {
        precondition(!views.isEmpty)
        for view in views { try view.require(.account) }
        if views.count > 1 {
            guard Set(views.map(\.order.id)).count == views.count, views.count <= Trade.orderLimit
            else { throw views[0].rejection(.tooManyOrders) }
            if let plain = views.first(where: { $0.account == nil }) {
                throw plain.rejection(.cannotShare)
            }
        }
        let costFen = views.reduce(0) { $0 &+ $1.costFen }
        guard costFen != fen else { return }
        throw views[0].rejection(
            .otherAmount(orders: views.map(\.order.id.text), costFen: costFen, fen: fen))
    }

    /// Throws unless a provider's payment fits what it names: these orders, or a whole cart.
    public static func check(reported fen: Fen, for views: [OrderView]) throws(OrderHalt) {
        guard views.count == 1, case let view = views[0], let cart = view.order.cart else {
            return try check(paying: fen, for: views)
        }
        guard view.namesCart else { throw view.rejection(.reportNamesLine(cart: cart)) }
        try view.require(.cart)
        guard fen == view.cartFen else {
            throw view.rejection(.otherCartAmount(costFen: view.cartFen, fen: fen))
        }
    }

    /// `PAYMENT.CREATE`. Returns the payment, which ends with the first of its orders.
    ///
    /// - Parameter user: the signed-in user, if a phone asks.
    public static func open(_ new: Payment, for views: [OrderView], user: String?, nowMs: UnixMs)
        throws(OrderHalt) -> Payment
    {
        precondition(new.orders.count == views.count, "an order was not read")
        if let user,
            let other = views.first(where: { !$0.order.user.utf8.elementsEqual(user.utf8) })
        {
            throw other.rejection(.ofAnotherUser)
        }
        // The shop that has priced an order may need an address first.
        if user != nil, let priced = views.first(where: { $0.account != nil }) {
            throw priced.rejection(.needsShop)
        }
        try check(paying: new.fen, for: views)
        var payment = new
        for view in views {
            if let cart = view.order.cart { throw view.rejection(.isLine(cart: cart)) }
            guard view.order.isReserved else {
                throw view.rejection(.cannotBePaid(view.order.state))
            }
            guard view.order.expiresMs - nowMs >= Payment.leastPayingMs else {
                throw view.rejection(.cannotBePaid(nil))
            }
            payment.expiresMs = min(payment.expiresMs, view.order.expiresMs)
        }
        guard views[0].account != nil else { return payment }
        guard new.wallet == Trade.ordersWallet else { throw views[0].rejection(.hasPayee) }
        payment.wallet = ""
        return payment
    }

    /// Ends the payment that a pending receipt names, if that receipt has bought its only order.
    static func end(_ payment: Payment, with receipt: PaymentReceipt, _ view: OrderView) -> Payment?
    {
        guard view.account?.source == receipt.id, payment.isOpen,
            (payment.provider, payment.fen) == (receipt.provider, receipt.fen),
            payment.orders == [view.order.id.text]
        else { return nil }
        var ended = payment
        ended.end(with: receipt, as: .paid, reason: "")
        return ended
    }

    // MARK: Paying into the escrow

    /// The money of a receipt or a charge, for one priced order.
    public struct Funds: Sendable {
        public let id: String
        public let fen: Fen
        let receipt: PaymentReceipt?
        let payer: String

        /// - Parameter record: nil if only its id is known.
        public init(id: String, fen: Fen, record: Trade?) {
            (self.id, self.fen) = (id, fen)
            receipt = record.flatMap { PaymentReceipt($0) }
            payer = record.flatMap { OrderCharge($0) }?.payer ?? ""
        }
    }

    public enum Paying: Sendable {
        /// The pools decide whether this payment buys the order. If it does, ask again.
        case record(Fen)
        /// Write this account, and ask again.
        case fund(OrderAccount)
        case bought
        /// The account has another payment, which the order has forgotten in a loss.
        case surplus
    }

    public static func pay(with funds: Funds, _ view: OrderView, nowMs: UnixMs) throws(OrderHalt)
        -> Paying
    {
        var account = try priced(view)
        try check(paying: funds.fen, for: [view])
        if account.source == funds.id { return .bought }
        guard view.order.payment == funds.id else { return .record(account.enteredFen) }
        guard !account.isPaid else { return .surplus }
        account.fund(by: funds.id, through: funds.receipt, from: funds.payer, nowMs: nowMs)
        precondition(account.waitingFen == funds.fen, "the escrow gets another amount")
        return .fund(account)
    }

    /// `ORDER.CHARGE`. Returns what to take from the buyer; nil if the order can no longer be paid.
    public static func charge(_ view: OrderView) throws(OrderHalt) -> Fen? {
        let account = try priced(view)
        return view.order.isPayable ? account.fen : nil
    }

    /// Throws if a loss has parted a charge that has ended, or is missing, from its order.
    public static func check(charge id: String, hasPaid: Bool, _ view: OrderView) throws(OrderHalt)
    {
        guard try (priced(view).source == id) == hasPaid else { throw view.rejection(.paymentLost) }
    }

    // MARK: Completing

    /// `ORDER.COMPLETE`. Returns the account with its money released.
    public static func complete(_ view: OrderView, nowMs: UnixMs) throws(OrderHalt) -> OrderAccount
    {
        var account = try priced(view)
        guard account.isPaid else {
            try view.require(.source)
            if case .paying = view.source { throw view.rejection(.beingPaid) }
            throw view.rejection(.notInEscrow(view.order.state))
        }
        if !account.isCompleted, let id = account.holds.first {
            throw view.rejection(.held(byCase: id))
        }
        let refundableFen = account.refundableFen
        account.complete(nowMs: nowMs)
        precondition(account.refundableFen == refundableFen, "a completion has changed a refund")
        return account
    }

    private static func priced(_ view: OrderView) throws(OrderHalt) -> OrderAccount {
        try view.require(.account)
        guard let account = view.account else { throw view.rejection(.notPriced) }
        return account
    }
}
