extension Command<CartReservation> {
    /// `CART.RESERVE`: reserves all lines or none. Their SKUs must be in one group.
    ///
    /// - Parameters:
    ///   - lines: a retry must have them in the same order.
    ///   - totalFen: the sum that the user has seen. At any other, the outcome is `price`.
    ///   - note: up to 256 bytes for each order's row and its `order.reserved` event.
    ///   - dueFen: what the buyer pays for each line, with its coupon and postage.
    ///   - replacing: the user's unpaid cart, whose units and expiry this one takes over.
    ///   - tags: as for `rainGrab`.
    public static func cartReserve(
        _ lines: [(sku: String, quantity: Int)], user: String, totalFen: Int64? = nil,
        request: String? = nil, region: String? = nil, note: String? = nil,
        dueFen: [Int64]? = nil, replacing cart: String? = nil, tags: [String]? = nil
    ) -> Self {
        let command = Request("CART.RESERVE", .idempotent).with(user).requestID(request)
            .with(lines.map { "\($0.sku)=\($0.quantity)" }.joined(separator: ","))
            .option("TOTAL", totalFen).option("REGION", region).option("NOTE", note)
            .option("DUE", dueFen?.map { String($0) }.joined(separator: ","))
            .option("REPLACES", cart).tags(tags)
        let changes = cart == nil ? [] : [CacheKey(all: .order)]
        return Self(command, changes: changes) { try CartReservation($0) }
    }
}

extension Command<PayOutcome> {
    /// `CART.PAY`: reports a captured payment, which buys all lines or none.
    ///
    /// - Parameter chargedFen: what the buyer really paid you. It must be the sum of the cart's
    ///   `dueFen`; without those, it is divided by the lines' worth.
    public static func cartPay(_ cart: String, payment: String, chargedFen: Int64? = nil) -> Self {
        let command = Request("CART.PAY", .idempotent).with(cart).with(payment)
            .option("CHARGED", chargedFen)
        return Self(command, changes: [CacheKey(all: .order)]) { try $0[0].word() }
    }
}

extension Command<OrderInfo.State> {
    /// `CART.CANCEL`: cancels an unpaid cart, as `orderCancel` does an order.
    public static func cartCancel(_ cart: String, countsAsUnpaid: Bool = true) -> Self {
        let command = Request("CART.CANCEL", .idempotent).with(cart)
            .option("UNPAID", countsAsUnpaid ? nil : "no")
        return Self(command, changes: [CacheKey(all: .order)]) { try $0[0].word() }
    }
}

extension Command<CartInfo> {
    /// `CART.INFO`: shows a cart.
    public static func cartInfo(_ cart: String) -> Self {
        Self(Request("CART.INFO", .readOnly).with(cart)) { try CartInfo($0) }
    }
}

/// The result of a cart's reservation.
public struct CartReservation: Hashable, Sendable {
    public let outcome: Reservation.Outcome
    /// The cart's id, which is that of its first order.
    public let cart: String?
    /// With `early`, the opening time.
    public let expiresMs: Int64?
    /// The cart's total, also with `price`.
    public let fen: Int64
    /// One for each line. With `limit`, the user's order that is in the way, if any.
    public let orders: [String]
    /// The SKU that has prevented the reservation.
    public let sku: String?
    /// With `limit`, which one: a SKU's id for its own `LIMIT`, `PRODUCT name`, `WINS n` or `UNPAID n`.
    public let limit: String?

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        cart = try reply[1].optional?.text()
        expiresMs = try reply[2].nonzero()
        fen = try reply[3].integer()
        orders = try reply[4].array().map { try $0.text() }
        let cause = try reply[5].optional?.text()
        limit = outcome == .limit ? cause : nil
        // No id has a space.
        sku = cause?.utf8.contains(UInt8(ascii: " ")) == true ? nil : cause
    }
}

/// A cart.
public struct CartInfo: Hashable, Sendable {
    public let state: OrderInfo.State
    /// The sum of the orders' quantities times their prices.
    public let fen: Int64
    /// The sum of the cart's `dueFen`, if it has those.
    public let payableFen: Int64?
    public let payment: String?
    public let due: [DuePayment]
    public let orders: [OrderInfo]
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        state = try reply["state"].word()
        fen = try reply["fen"].integer()
        payableFen = try reply["payable"].optional?.integer()
        payment = try reply["payment"].optional?.text()
        due = try reply["due"].array().map(DuePayment.init)
        orders = try reply["orders"].array().map(OrderInfo.init)
        self.reply = reply
    }
}
