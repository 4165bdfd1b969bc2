/// The purchase of one listing's units. Amounts are in fen, and are for the whole quantity.
struct Order: Encodable, Sendable {
    /// A state that ends in "ing" records a decision whose steps on the edge are not finished.
    enum State: String, Encodable, CaseIterable, SQLValueConvertible {
        case reserving, reserved, paying, paid, completing, completed, cancelling, cancelled
        case expired
        /// The edge has lost the order or forgotten its deposit's fate, and an operator must decide.
        case unconfirmed
    }

    let id: Int64
    let listing: Int64
    let title: String
    let buyer: Int64
    let seller: Int64
    let quantity: Int64
    let price: Int64
    let discount: Int64
    let deposit: Int64
    /// What the buyer pays at the handover, outside the market.
    let balance: Int64
    let state: State
    let createdAt: Int64
    /// The end of the time to pay, until the deposit is paid.
    let expiresAt: Int64?
    let shipment: Shipment?

    /// Starts the order's request ids. It is random, so a user cannot use them on the edge first.
    let nonce: String
    /// Empty while the order is `reserving`.
    let edgeOrder: String
    /// The deposit's hold, once it is known to exist.
    let hold: String?
    /// True once a payment was attempted, so that a hold may exist although `hold` is nil.
    let mayHaveHold: Bool
    /// The hold with which the platform pays the discount to the seller.
    let discountHold: String?
    /// In basis points of the deposit. A capture can be repeated only with the same fee.
    let commission: Int64
    let changedMs: Int64

    private enum CodingKeys: CodingKey {
        case id, listing, title, buyer, seller, quantity, price, discount, deposit, balance, state
        case createdAt, expiresAt, shipment
    }

    init(_ row: Row) {
        id = row.integer("id")
        listing = row.integer("listing_id")
        title = row.text("title")
        buyer = row.integer("buyer_id")
        seller = row.integer("seller_id")
        quantity = row.integer("quantity")
        price = row.integer("price")
        discount = row.integer("discount")
        deposit = row.integer("deposit")
        balance = price - discount - deposit
        state = State(rawValue: row.text("state")) ?? .unconfirmed
        createdAt = row.integer("created_ms")
        shipment = Shipment(row)
        expiresAt = shipment == nil ? row.optionalInteger("expires_ms") : nil
        nonce = row.text("nonce")
        edgeOrder = row.text("edge_order")
        hold = row.optionalText("hold_id")
        mayHaveHold = row.flag("may_have_hold")
        discountHold = row.optionalText("discount_hold_id")
        commission = row.integer("commission")
        changedMs = row.integer("changed_ms")
    }

    /// The id of one of this order's requests to the edge. Every copy computes the same.
    func request(_ purpose: String) -> String { "\(nonce):\(purpose)" }

    /// A query that a condition completes.
    static let select: SQL = """
        SELECT * FROM market_orders LEFT JOIN market_shipments ON order_id = id WHERE
        """

    static func all(where condition: SQL, in db: any Connection) throws -> [Order] {
        try db.rows("\(select) \(condition)").map(Order.init)
    }

    static func find(_ id: Int64, locking: Bool = false, in db: any Connection) throws -> Order {
        if locking {
            _ = try db.rows("SELECT id FROM market_orders WHERE id = \(id) \(db.forUpdate)")
        }
        guard let order = try all(where: "id = \(id) AND state <> 'reserving'", in: db).first
        else { throw Problem.notFound("order \(id)") }
        return order
    }

    /// Changes the state, and returns false if another transaction has changed it first.
    @discardableResult
    func move(to next: State, nowMs: Int64, in db: any Connection) throws -> Bool {
        try db.execute(
            """
            UPDATE market_orders SET state = \(next), changed_ms = \(nowMs)
            WHERE id = \(id) AND state = \(state)
            """) == 1
    }
}
