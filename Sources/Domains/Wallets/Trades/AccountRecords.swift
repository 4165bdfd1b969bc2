import EdgeTypes

/// The next daily bill of an account that the nodes have to reconcile.
public struct BillCursor: TradeRecord {
    public static let kinds = [Trade.Kind.bill]
    public var stored: Trade
    public var dayStartMs: UnixMs = 0
    /// True if it books one day for an operator, and then ends. An account's own never ends.
    public var isOnce = false
    /// The account's names in the settings, for `reconcile`.
    public var names: [String] = []

    public init(stored: Trade) { self.stored = stored }

    public var day: BillDay { BillDay(atMs: dayStartMs) }

    public mutating func finish(_ day: BillDay) {
        guard isOpen, dayStartMs == day.startMs else { return }
        waiting = nil
        if isOnce { state = .closed } else { dayStartMs = day.adding(1).startMs }
    }
}

/// Money that a provider has not passed on: a day's fees, or a merchant's own unfunded coupon.
public struct Deduction: TradeRecord {
    public static let kinds = [Trade.Kind.fee]
    public var stored: Trade
    /// The `ProviderFact.id`.
    public var label = ""
    public var timeMs: UnixMs = 0
    var payer = ""
    var isCoupon = false

    public init(stored: Trade) { self.stored = stored }

    public init(id: String, provider: String, for fact: ProviderFact) {
        precondition(fact.kind == .fee || fact.kind == .coupon)
        self.init(id: id, provider: provider, fen: fact.fen, state: .succeeded)
        (label, timeMs, isCoupon) = (fact.id, fact.timeMs, fact.kind == .coupon)
        payer = fact.line == .returned ? "external:" + provider : expenses
    }

    private var expenses: String { isCoupon ? Trade.couponsWallet : Trade.feesWallet }
    /// True if the provider gives the money back, as it does with a refund.
    public var isReturned: Bool { payer != expenses }
    var payee: String { isReturned ? expenses : "external:" + provider }
}

/// Reserves a name: a payment's id for the first `provider` to use it with an order, or a shop's
/// reference for its `order`.
public struct NameClaim: TradeRecord {
    public static let kinds = [Trade.Kind.claim]
    public var stored: Trade
    public var order = ""

    public init(stored: Trade) { self.stored = stored }
}
