import EdgeTypes

/// So many units of one slice: a line of a cart, or the part of it that the slice must provide.
struct CartUnits: Equatable {
    let slot: Int
    let pool: PoolKey
    let productID: UInt64
    var units: Int64
}

extension [CartUnits] {
    func units(where isCounted: (CartUnits) -> Bool) -> Int64 {
        reduce(0) { isCounted($1) ? $0 + $1.units : $0 }
    }
}

/// The cart that `REPLACES` names.
enum ReplacedCart: Equatable {
    /// Its units and its expiry go to the new cart.
    case reserved(Cart)
    /// It is withdrawn, so that a late payment cannot buy it beside the new cart.
    case expired(Cart)
    /// None is named, or nothing can buy it any more.
    case nothing

    var holding: Cart? { if case .reserved(let cart) = self { cart } else { nil } }
}

/// The decision on a cart's reservation. A line is a place in the cart's items.
enum CartDecision: Equatable {
    /// Every slice has the units. The entries lack their orders' numbers.
    case reserve([OrderReserved], replacing: ReplacedCart)
    /// The request made this cart before. Its lines may have come in another order then.
    case `repeat`(Cart, lines: [OrderID])
    /// `early` carries the opening time.
    case reject(Outcome, line: Int?, timeMs: UnixMs = 0)
    /// - Parameter obstacle: an order of the user that counts against the limit.
    case limit(UserLimit, line: Int?, obstacle: OrderID?)
    /// The cart has this total, and its user has seen another.
    case price(Fen)
    /// Only these units are missing, or may not be granted yet.
    case wait([CartUnits])
    /// The line's slice is archived, so only the store knows whether the request is a retry.
    case archived(line: Int)
    /// - Parameter text: nil for the code's usual one.
    case error(ErrorCode, text: String? = nil)
}

/// The decision on a cart's payment.
enum CartPayDecision: Equatable {
    case pay([OrderPaid])
    /// The whole amount is due as a refund of the first order.
    case refuse(PaymentRefused)
    case answer(Outcome)
    /// The cart has expired and may be bought, but the slices of these orders lack units.
    case short([OrderID])
    /// The payment is new, and not the sum of the cart's `DUE`.
    case otherSum(dueFen: Fen)
    case error(ErrorCode)
}
