extension Command<Page<PaymentCase>> {
    /// `PAYMENT.CASES`: lists the money that cannot be booked or does not move, from the store.
    public static func paymentCases(cursor: String? = nil, count: Int? = nil) -> Self {
        page(Request("PAYMENT.CASES", .readOnly), cursor: cursor, count: count) {
            try PaymentCase($0)
        }
    }
}

extension Command<PaymentCase> {
    /// `PAYMENT.DECIDE … retry`: sends the refund of a `rejected` case to its provider again.
    public static func paymentDecide(retrying id: String, reason: String) -> Self {
        let command = Request("PAYMENT.DECIDE", .idempotent).with(id).with("retry").with(reason)
        return Self(command, changes: [CacheKey(all: .wallet), CacheKey(all: .order)]) {
            try PaymentCase($0)
        }
    }

    /// `PAYMENT.DECIDE`: books or dismisses a case. Its `action` says which options it takes.
    ///
    /// - Parameters:
    ///   - wallet: the wallet that made a payout, or the buyer's, which gets a rejected refund.
    ///   - orders: those that a provider's refund was for. Without an amount, one takes what fits.
    ///   - payer: the wallet that bears the part of that refund which no order does.
    ///   - transaction: your own record of a rejected refund that you have paid by hand.
    public static func paymentDecide(
        _ id: String, book: Bool, reason: String, wallet: String? = nil,
        orders: [(order: String, fen: Int64?)] = [], from payer: String? = nil,
        transaction: String? = nil
    ) -> Self {
        let parts = orders.map { order, fen in fen.map { "\(order):\($0)" } ?? order }
        let command = Request("PAYMENT.DECIDE", .idempotent).with(id)
            .with(book ? "book" : "dismiss").with(reason).option("WALLET", wallet)
            .option("ORDERS", parts.isEmpty ? nil : parts.joined(separator: ","))
            .option("FROM", payer).option("TRANSACTION", transaction)
        return Self(command, changes: [CacheKey(all: .wallet), CacheKey(all: .order)]) {
            try PaymentCase($0)
        }
    }
}

extension Command<Booking> {
    /// `PAYMENT.BOOK`: books one line of a provider's bill, once.
    ///
    /// - Parameters:
    ///   - number: the provider's id of a payment, or the merchant's of a refund or payout.
    ///   - payment: the provider's id of a refund's payment.
    ///   - day: the bill's day, such as `2026-12-31`.
    public static func paymentBook(
        provider: String, _ kind: Booking.Kind, number: String, fen: Int64, payment: String? = nil,
        day: String? = nil, line: Booking.Line? = nil
    ) -> Self {
        let command = Request("PAYMENT.BOOK", .idempotent).with(provider).with(kind.rawValue)
            .with(number).with(fen).option("PAYMENT", payment).option("DAY", day)
            .option("LINE", line?.rawValue)
        return Self(command, changes: [CacheKey(all: .wallet), CacheKey(all: .order)]) {
            Booking(outcome: try $0["outcome"].word(), id: try $0["id"].optional?.text())
        }
    }
}

/// Money that cannot be booked, or a trade that does not move.
public struct PaymentCase: Hashable, Sendable {
    public let id: String
    /// `open`, `closed` or `dismissed`.
    public let state: String
    /// Its kind, such as `unassigned` or `rejected`.
    public let problem: String?
    /// The orders that it holds while it is open.
    public let orders: [String]
    public let reason: String?
    /// What an operator can do; nil once the case has ended.
    public let action: String?
    public let fen: Int64
    public let ageSeconds: Int64
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        id = try reply["id"].text()
        state = try reply["state"].text()
        problem = try reply["problem"].optional?.text()
        orders = try reply["orders"].optional?.text().split(separator: ",").map(String.init) ?? []
        reason = try reply["reason"].optional?.text()
        action = try reply["action"].optional?.text()
        fen = try reply["fen"].integer()
        ageSeconds = try reply["age"].integer()
        self.reply = reply
    }
}

/// What became of a line of a bill.
public struct Booking: Hashable, Sendable {
    public enum Kind: String, Sendable { case payment, refund, payout, fee, coupon }

    /// Whether the bill lists the money, says that it has come back, lacks it, or has it twice.
    public enum Line: String, Sendable { case listed, returned, missing, repeated }

    public let outcome: Word<Booking>
    /// The id of the trade or the case.
    public let id: String?
}

extension Word<Booking> {
    public static let booked = Self("booked")
    /// It was in the books already.
    public static let repeated = Self("repeat")
    /// It needs an operator's decision.
    public static let `case` = Self("case")
    public static let dismissed = Self("dismissed")
}
