/// One step of an order's life, as a back end, a provider, staff or the clock takes it.
enum OrderMove: Hashable {
    struct Refund: Hashable {
        var id: String
        /// Nil for all that is left.
        var fen: Int64?
        var restock: Int64 = 0
        /// True if the provider rejects the first attempt.
        var isRejected = false
    }

    enum Decision: CaseIterable { case retry, toWallet, byHand, dismiss }

    case price(hasReference: Bool)
    case payOutside
    case payFromWallet(hasFee: Bool)
    case charge(String)
    case payCart
    /// `PAYMENT.CREATE` with this request id, for the priced total or for the listed one.
    case open(String, isPriced: Bool)
    /// The buyer has paid that payment, and the provider says so.
    case callback(String)
    /// A signed callback that names the cart, with its total or with a fen more.
    case reportCart(isExact: Bool)
    case cancel, cancelCart, extend, extendCart, expire
    /// `CART.RESERVE … REPLACES`, and `REFUND.CREATE` of all that is left of the cart.
    case replaceCart, refundCart
    case complete
    case details
    /// `REFUND.CREATE`.
    case refund(Refund)
    /// `ORDER.REFUND`.
    case record(Refund)
    /// `PAYMENT.REFUND` of the payment "a".
    case refundReceipt(Int64)
    /// Staff have refunded this much of the payment "a" in the provider's console.
    case providerRefund(Int64)
    /// Decides the case of the refund that the provider has rejected first.
    case decide(Decision)

    /// True for a provider's word, which no race excuses from being booked.
    var isFact: Bool {
        switch self {
        case .callback, .reportCart, .providerRefund, .expire: true
        default: false
        }
    }
}

/// The order that the model and the product both start with.
enum OrderTerms {
    static let units: Int64 = 2
    static let listedFen: Int64 = 1_000
    static let shippingFen: Int64 = 150
    static let discountFen: Int64 = 50
    static let pricedFen = listedFen + shippingFen - discountFen
    /// What a cart's first line costs, and what is due for its second if it has `DUE`.
    static let firstLineFen: Int64 = 500
    static let dueFen: Int64 = 940
    /// It divides none of the amounts, so every fee is rounded.
    static let feePoints: Int64 = 737
    static let buyersFen: Int64 = 5_000
}

/// What can be seen of an order once its steps have settled.
struct OrderOutcome: Equatable, CustomStringConvertible {
    enum Wallet: CaseIterable {
        case buyer, seller, fees, escrow, provider, suspense, writeOffs, byHand
    }

    /// Balances by their `Wallet`, and the numbers of `ORDER.DETAILS` by their keys. No zeros.
    var numbers: [String: Int64] = [:]
    var state = ""
    /// Each event's type and amount, sorted.
    var events: [String] = []

    var description: String {
        "\(state) " + numbers.sorted(by: <).map { "\($0)=\($1)" }.joined(separator: " ")
            + " \(events)"
    }
}
