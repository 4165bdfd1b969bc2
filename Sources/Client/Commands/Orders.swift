extension Command<PayOutcome> {
    /// `ORDER.PAY`: reports a captured payment, or pays from the buyer's wallet.
    ///
    /// - Parameters:
    ///   - payment: the payment's id, which makes a retry safe.
    ///   - fen: if given, it must be the order's quantity times its price.
    ///   - chargedFen: what the buyer really paid you, with postage and coupons. Refunds follow it.
    ///   - wallet: if given, the buyer's own wallet pays into this one.
    ///   - walletRegion: the region of the buyer's wallet, if it has one.
    ///   - fee: a wallet to which `wallet` passes on a part of the amount, in 10,000ths.
    public static func orderPay(
        _ order: String, payment: String, fen: Int64? = nil, chargedFen: Int64? = nil,
        toWallet wallet: String? = nil,
        walletRegion: String? = nil, fee: (wallet: String, basisPoints: Int)? = nil
    ) -> Self {
        let command = Request("ORDER.PAY", .idempotent).with(order).with(payment).with(fen)
            .option("WALLET", wallet).option("WALLET_REGION", walletRegion)
            .option("FEE", fee?.wallet).with(fee?.basisPoints).option("CHARGED", chargedFen)
        let wallets = wallet == nil ? [] : [CacheKey(all: .wallet)]
        return Self(command, changes: [CacheKey(.order, order)] + wallets) { try $0[0].word() }
    }
}

extension Command<OrderInfo.State> {
    /// `ORDER.CANCEL`: cancels an unpaid order. A paid one stays `paid` or `refunded`.
    public static func orderCancel(_ order: String) -> Self {
        orderCancel(order, countsAsUnpaid: true)
    }

    /// The same. With `countsAsUnpaid: false`, the order does not count towards its group's `UNPAID`.
    public static func orderCancel(_ order: String, countsAsUnpaid: Bool) -> Self {
        let command = Request("ORDER.CANCEL", .idempotent).with(order)
            .option("UNPAID", countsAsUnpaid ? nil : "no")
        return Self(command, changes: [CacheKey(.order, order)]) { try $0[0].word() }
    }
}

extension Command<RefundOutcome> {
    /// `ORDER.REFUND`: records a refund. `refundCreate` also sends the money back.
    ///
    /// - Parameters:
    ///   - restock: the units that go back on sale.
    ///   - payment: a payment that is due for a refund; by default the one that bought the order.
    public static func orderRefund(
        _ order: String, fen: Int64, restock: Int? = nil, payment: String? = nil,
        request: String? = nil
    ) -> Self {
        let command = Request("ORDER.REFUND", .idempotent).with(order).requestID(request)
            .with(fen).option("RESTOCK", restock).option("PAYMENT", payment)
        let changes = [CacheKey(.order, order), CacheKey(all: .wallet)]
        return Self(command, changes: changes) { try $0[0].word() }
    }
}

extension Command<OrderExtension> {
    /// `ORDER.EXTEND`: lengthens an unpaid order's hold.
    public static func orderExtend(
        _ order: String, by duration: Duration, request: String? = nil
    ) -> Self {
        let command = Request("ORDER.EXTEND", .idempotent).with(order).with(duration.wholeSeconds)
            .requestID(request)
        return Self(command, changes: [CacheKey(.order, order)]) { try OrderExtension($0) }
    }
}

extension Command<OrderInfo> {
    /// `ORDER.INFO`: shows an order.
    public static func orderInfo(_ order: String) -> Self {
        Self(Request("ORDER.INFO", .readOnly).with(order), cacheKey: CacheKey(.order, order)) {
            try OrderInfo($0)
        }
    }
}

/// The result of a payment.
public typealias PayOutcome = Word<PayWords>
/// The vocabulary of `PayOutcome`.
public enum PayWords {}

extension Word<PayWords> {
    public static let paid = Self("paid")
    /// This payment was reported earlier, perhaps by an earlier attempt of this call.
    public static let repeated = Self("repeat")
    /// The order had expired, but it got its units again and is paid.
    public static let late = Self("late")
    /// The payment bought nothing, and you must give it back.
    public static let refund = Self("refund")
    /// The payment bought nothing, and you have recorded that all of it is back.
    public static let refunded = Self("refunded")
    /// The buyer's wallet does not cover the order.
    public static let insufficient = Self("insufficient")
    /// The order could not be paid, and the money is back in the buyer's wallet.
    public static let returned = Self("returned")
}

/// The result of a refund.
public typealias RefundOutcome = Word<RefundWords>
/// The vocabulary of `RefundOutcome`.
public enum RefundWords {}

extension Word<RefundWords> {
    public static let refunded = Self("refunded")
    public static let repeated = Self("repeat")
    /// The wallet that was paid does not cover the refund.
    public static let insufficient = Self("insufficient")
}

/// The result of lengthening an order's hold.
public struct OrderExtension: Hashable, Sendable {
    public typealias Outcome = Word<OrderExtension>

    public let outcome: Outcome
    public let expiresMs: Int64?

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        expiresMs = try reply[1].nonzero()
    }
}

extension Word<OrderExtension> {
    public static let extended = Self("extended")
    public static let repeated = Self("repeat")
    public static let paid = Self("paid")
    public static let cancelled = Self("cancelled")
    public static let expired = Self("expired")
    public static let refunded = Self("refunded")
}

/// An order.
public struct OrderInfo: Hashable, Sendable {
    public typealias State = Word<OrderInfo>

    public let order: String
    public let state: State
    public let sku: String
    public let user: String
    public let quantity: Int
    /// The price of one unit.
    public let priceFen: Int64
    public let expiresMs: Int64?
    public let payment: String?
    /// What the buyer paid, if that is not the quantity times the price.
    public let chargedFen: Int64?
    public let refundedFen: Int64
    public let restocked: Int
    public let due: [DuePayment]
    /// Nil unless the order is a line of a cart.
    public let cart: String?
    /// What its cart's `dueFen` has given for it.
    public let payableFen: Int64?
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        order = try reply["order"].text()
        state = try reply["state"].word()
        sku = try reply["sku"].text()
        user = try reply["user"].text()
        quantity = try reply["qty"].count()
        priceFen = try reply["price"].integer()
        expiresMs = try reply["expires"].nonzero()
        payment = try reply["payment"].optional?.text()
        chargedFen = try reply["charged"].optional?.integer()
        refundedFen = try reply["refunded"].integer()
        restocked = try reply["restocked"].count()
        due = try reply["due"].array().map(DuePayment.init)
        cart = try reply["cart"].optional?.text()
        payableFen = try reply["payable"].optional?.integer()
        self.reply = reply
    }
}

extension Word<OrderInfo> {
    public static let reserved = Self("reserved")
    public static let paid = Self("paid")
    public static let cancelled = Self("cancelled")
    public static let expired = Self("expired")
    public static let refunded = Self("refunded")
}

/// A payment that bought nothing and has to be given back.
public struct DuePayment: Hashable, Sendable {
    public let payment: String
    public let fen: Int64

    init(_ reply: Reply) throws {
        payment = try reply["payment"].text()
        fen = try reply["fen"].integer()
    }
}
