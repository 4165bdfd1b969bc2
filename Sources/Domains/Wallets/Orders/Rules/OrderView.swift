import EdgeMemory
import EdgeTypes

/// What is known about an order and its money. `OrderRules` decides from this alone.
///
/// A shard fills in the parts that it has in memory, and a listener reads those that a rule needs.
public struct OrderView: Sendable {
    public struct Parts: OptionSet, Sendable {
        public let rawValue: UInt8

        public init(rawValue: UInt8) { self.rawValue = rawValue }

        public static let account = Self(rawValue: 1)
        public static let source = Self(rawValue: 2)
        /// Its refunds and cases.
        public static let history = Self(rawValue: 4)
        public static let fee = Self(rawValue: 8)
        public static let providers = Self(rawValue: 16)
        /// The record of the refund that is being decided.
        public static let requested = Self(rawValue: 32)
        /// What the cart with the order's id costs.
        public static let cart = Self(rawValue: 64)
    }

    /// How the order was paid. It never changes once it is neither `unpaid` nor `paying`.
    public enum Source: Sendable {
        case unpaid
        /// The order is paid, and its account or its receipt is about to learn that.
        case paying
        /// `ORDER.CHARGE`.
        case charge(payer: String)
        /// A provider has reported the money. For a priced order, it may be a `receiptSummary`.
        case receipt(PaymentReceipt)
        /// `ORDER.PAY … WALLET`.
        case purchase(payee: String)
        case outside
        /// The record of its payment has been lost.
        case lost
    }

    /// What the wallets of the order's shard know of `ORDER.PAY … WALLET`.
    public struct Books: Sendable {
        /// Nil if the order was not bought that way.
        public var payee: String?
        /// Known only for an order with its own books.
        public var fee: WalletFee?
        /// The open case of a loss, which holds the purchase. Likewise.
        public var hold: String?
    }

    /// What a purchase's payee has passed on to another wallet.
    public struct Fee: Sendable {
        public let wallet: String
        public let fen: Fen
        public var shares: FeeShares
        /// The last refund that has a share, while it is pending.
        public var pending: Repayment?

        public init(wallet: String, fen: Fen, shares: FeeShares, pending: Repayment?) {
            (self.wallet, self.fen, self.shares, self.pending) = (wallet, fen, shares, pending)
        }
    }

    public private(set) var order: OrderSummary
    /// Nil for an archived order.
    public let books: Books?
    /// The payment that an `OrderStep` has added, found or ended.
    public internal(set) var payment: Payment?
    public private(set) var known: Parts = []
    public private(set) var account: OrderAccount?
    public private(set) var source = Source.unpaid
    /// The account's repayments or, without one, the receipt's refunds.
    public private(set) var refunds: [Trade] = []
    /// The open cases that hold it.
    public private(set) var cases: [CashierCase] = []
    public private(set) var fee: Fee?
    private(set) var providers: [String] = []
    public private(set) var requested: Repayment?
    private(set) var cartFen: Fen = 0

    init(_ order: OrderSummary, books: Books?) { (self.order, self.books) = (order, books) }

    func require(_ parts: Parts) throws(OrderHalt) {
        guard known.isSuperset(of: parts) else { throw .needs(parts.subtracting(known)) }
    }

    // MARK: Filling it in

    /// Also sets the source, if that follows from the account and the order.
    public mutating func know(account: OrderAccount?) {
        self.account = account
        known = known.union(.account).subtracting([.source, .history])
        if let funded {
            if let receipt = funded.receiptSummary { know(source: .receipt(receipt)) }
            if !funded.fields.payer.isEmpty { know(source: .charge(payer: funded.fields.payer)) }
        } else if order.payment.isEmpty {
            know(source: .unpaid)
        } else if let payee = books?.payee {
            know(source: .purchase(payee: payee))
        }
    }

    public mutating func know(source: Source) {
        (self.source, known) = (source, known.union(.source))
    }

    public mutating func know(refunds: [Trade], cases: [CashierCase]) {
        (self.refunds, self.cases, known) = (refunds, cases, known.union(.history))
    }

    public mutating func know(fee: Fee?) { (self.fee, known) = (fee, known.union(.fee)) }

    /// - Parameter providers: those that the cashier can call.
    public mutating func know(providers: [String]) {
        (self.providers, known) = (providers, known.union(.providers))
    }

    public mutating func know(requested: Repayment?) {
        (self.requested, known) = (requested, known.union(.requested))
    }

    /// - Parameter cartFen: the sum of the cart's `DUE`, or else of its lines' prices.
    public mutating func know(cartFen: Fen) {
        (self.cartFen, known) = (cartFen, known.union(.cart))
    }

    /// Call it once the order's shard has accepted a payment.
    public mutating func know(payment id: String) {
        (order.state, order.payment) = (.paid, id)
        know(account: account)
        if funded == nil { know(source: .paying) }
    }

    // MARK: What follows from it

    /// The account, if the order's money has gone into its escrow.
    public var funded: OrderAccount? { account?.isPaid == true ? account : nil }

    public var receipt: PaymentReceipt? {
        if case .receipt(let receipt) = source { receipt } else { nil }
    }

    /// The ids of the cases that hold it, unless they have ended since.
    public var holds: [String] { account?.holds ?? books?.hold.map { [$0] } ?? [] }

    /// True for a cart's first line, whose id is the cart's.
    public var namesCart: Bool { order.cart == order.id }

    /// What a payment of it must be.
    public var costFen: Fen { account?.fen ?? order.payableFen ?? order.listedFen }

    /// The fee that `books` has, unless the payee has kept it.
    public var bookedFee: (wallet: String, fen: Fen)? {
        guard let fee = books?.fee, case let wallet = fee.wallet.description,
            case let fen = FeeRate(basisPoints: fee.basisPoints).fee(of: order.paidFen),
            fen > 0, wallet != books?.payee
        else { return nil }
        return (wallet, fen)
    }
}

// MARK: Between a shard and a listener

extension OrderView {
    /// A shard's reply: the order's fields, and then those of its books.
    ///
    /// - Parameter account: as the reply to `TradeStep.get`; nil if the shard cannot have it.
    func value(account: Value?) -> Value {
        var fields = order.fields
        fields.append(.init("payee", Value(unlessEmpty: books?.payee ?? "")))
        if let fee = books?.fee {
            fields.append(.init("fee", .text(fee.wallet.description)))
            fields.append(.init("points", .integer(fee.basisPoints)))
        }
        if let hold = books?.hold { fields.append(.init("hold", .text(hold))) }
        if let account { fields.append(.init("account", account)) }
        if let payment { fields.append(.init("trade", payment.trade.value)) }
        return .map(fields)
    }

    /// Reads that reply, or the store's for an archived order. Nil if it is neither.
    public init?(_ value: Value) {
        guard case .map(let fields) = value, let order = OrderSummary(fields) else { return nil }
        let rest = fields.drop { $0.key != "payee" }
        func field(_ key: String) -> Value? { rest.first { $0.key == key }?.value }
        var books = Books()
        if case .text(let name)? = rest.first?.value { books.payee = name }
        if case .text(let name)? = field("fee"), let wallet = WalletName(name),
            case .integer(let points)? = field("points")
        {
            books.fee = WalletFee(wallet: wallet, basisPoints: points)
        }
        if case .text(let id)? = field("hold") { books.hold = id }
        self.init(order, books: rest.isEmpty ? nil : books)
        payment = field("trade").flatMap { Trade($0) }.flatMap { Payment($0) }
        guard let shown = field("account") else { return }
        let account = Trade(shown).flatMap { OrderAccount($0) }
        if account != nil || shown == .null { know(account: account) }
    }
}
