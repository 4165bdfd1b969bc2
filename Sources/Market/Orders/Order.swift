/// The purchase of units of one listing or product. Amounts are in fen, and are for the whole quantity.
struct Order: Encodable, Sendable {
    /// A state that ends in "ing" records a decision whose steps on the edge are not finished.
    enum State: String, Encodable, CaseIterable, SQLValueConvertible {
        case reserving, reserved, paying, paid, completing, completed, cancelling, cancelled
        case expired
        /// The edge has lost the order or forgotten its deposit's fate, and an operator must decide.
        case unconfirmed
    }

    let id: Int64
    let listing: Int64?
    let product: Int64?
    let sale: Int64?
    /// The name of the product's variant.
    let variant: String?
    /// The listing or the product as it was bought. Orders of earlier releases have none.
    let item: StoredJSON.Column?
    let title: String
    let buyer: Int64
    let seller: Int64
    let quantity: Int64
    /// Includes `shipping`.
    let price: Int64
    let shipping: Int64
    /// The checkout of an order from a cart.
    let checkout: Int64?
    /// True if it shares a shipping fee with others of its checkout, and cannot be paid alone.
    let payTogether: Bool
    let discount: Int64
    /// What is paid through the market: for a product, the whole price.
    let deposit: Int64
    /// What the buyer pays at the handover, outside the market.
    let balance: Int64
    let state: State
    let createdAt: Int64
    /// The end of the time to pay, until the deposit is paid.
    let expiresAt: Int64?
    let shipment: Shipment?
    let address: StoredJSON.Column?
    let dispute: Dispute?
    /// When the order completes without the buyer's confirmation, if it is going to.
    private(set) var completesAt: Int64?
    /// What becomes of the order if no person acts.
    private(set) var deadline: OrderRules.Deadline?
    /// Why a paid order does not complete by itself, and when that last changed.
    let held: OrderRules.Suspension?
    let heldMs: Int64
    /// The end of the time to ship goods.
    let shipByMs: Int64?
    let addressChanges: Int64

    /// `wallet`, or a provider's name. Orders that were paid with a hold have none.
    let paidBy: String?
    /// What has reached the buyer again, and what the edge has set aside for the buyer.
    let refunded: Int64
    let refunding: Int64
    /// The part of `refunding` that is on its way, which the API shows under that name.
    private let refundUnderWay: Int64
    /// What the buyer is owed after the provider has rejected its refund.
    let refundRejected: Int64
    /// A granted refund that neither the seller nor the reserve can pay yet.
    let refundUnfunded: Int64
    /// The part of `shipping` that a cancellation does not refund; see `SharedShipping`.
    let shippingKept: Int64
    /// True while a case of the edge's cashier holds the money of a paid order.
    let hasCase: Bool

    private(set) var status = OrderStatus.processing
    private(set) var steps: [String: [OrderStep]] = [:]
    /// A digest of what a person looks at before a step.
    private(set) var revision = ""
    /// The revision in the seller's first sheet. Empty once an upload was rejected as outdated.
    let exportedRevision: String?

    let itemID: Item.ID
    /// The row of `sale` that has the variant.
    let saleRow: Int64?
    let isSellerBanned: Bool
    /// The region of the buyer's wallet.
    let buyerRegion: String?
    let buyerWallet: String
    /// Starts the order's request ids. It is random, so a user cannot use them on the edge first.
    let nonce: String
    /// Empty while the order is `reserving`.
    let edgeOrder: String
    /// True once the buyer has begun to pay through the market, which checks that they may.
    let mayBePaid: Bool
    /// The deposit's hold, once it is known to exist. Only release 0.2.0 began to pay with one.
    let hold: String?
    /// True once a payment was attempted, so that a hold may exist although `hold` is nil.
    let mayHaveHold: Bool
    /// The hold with which the platform pays the discount to the seller.
    let discountHold: String?
    /// A capture can be repeated only with the same fee.
    let commission: Commission
    let changedMs: Int64
    /// When the next job of its clocks is due.
    let wakeMs: Int64?
    private let row: Row

    private enum CodingKeys: String, CodingKey {
        case id, listing, title, buyer, seller, quantity, price, discount, deposit, balance, state
        case variant, shipping, checkout, payTogether
        case createdAt, expiresAt, shipment, product, sale, item, address, dispute, completesAt
        case deadline, held, addressChanges
        case paidBy, refunded, refundRejected, refundUnfunded, shippingKept, status, steps, revision
        case refundUnderWay = "refunding"
    }

    init(_ row: Row) {
        self.row = row
        id = row.integer("id")
        itemID = Item.ID(row)
        listing = itemID.listing
        product = itemID.product
        saleRow = row.optionalInteger("sale_id")
        sale = row.optionalInteger("sale_lead") ?? saleRow
        variant = row.optionalText("sale_variant")
        (shipping, payTogether) = (row.integer("shipping_fee"), row.flag("pay_together"))
        checkout = row.integer("checkout_id") == 0 ? nil : row.integer("checkout_id")
        item = row.optionalText("item").map(StoredJSON.Column.init)
        address = row.optionalText("address").map(StoredJSON.Column.init)
        dispute = Dispute(row)
        title = row.text("title")
        buyer = row.integer("buyer_id")
        buyerRegion = row.optionalText("buyer_region")
        buyerWallet = Deposits.wallet(ofBuyer: buyer, in: buyerRegion)
        seller = row.integer("seller_id")
        isSellerBanned = row.text("seller_standing") == Account.State.banned.rawValue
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
        paidBy = row.optionalText("paid_by")
        // The edge does not count the refunds of a hold, so the row lacks the latest round's.
        let transferred = paidBy == nil ? dispute?.returnedFen ?? 0 : 0
        refunded = row.integer("refunded_fen") + transferred
        refunding = row.integer("refunding_fen")
        (refundRejected, shippingKept) = (row.integer("rejected_fen"), row.integer("kept_shipping"))
        refundUnfunded = dispute?.unfundedFen ?? 0
        refundUnderWay = max(0, refunding - refundRejected)
        hasCase = (state == .paid || state == .completed) && row.flag("has_case")
        exportedRevision = row.optionalText("exported_revision")
        mayBePaid = row.flag("may_be_paid")
        // Releases up to 0.8.0 wrote a mark into this column of an order in escrow.
        hold = paidBy == nil ? row.optionalText("hold_id") : nil
        mayHaveHold = row.flag("may_have_hold")
        discountHold = row.optionalText("discount_hold_id")
        commission = Commission(row)
        (changedMs, wakeMs) = (row.integer("changed_ms"), row.optionalInteger("wake_ms"))
        held = state == .paid ? OrderRules.Suspension(rawValue: row.text("held_for")) : nil
        heldMs = row.integer("held_ms")
        shipByMs = row.optionalInteger("ship_by_ms")
        addressChanges = row.integer("address_changes")
        deadline = OrderRules.deadline(of: self)
        if deadline?.outcome == .complete { completesAt = deadline?.at }
        status = OrderStatus(self)
        steps = OrderStep.offered(for: self)
        // The letter keeps a spreadsheet from reading it as a number.
        revision = "r" + Crypto.digest(visibleFacts).prefix(15)
    }

    private var visibleFacts: String {
        var facts: [String?] = [
            state.rawValue, shipment?.carrier, shipment?.tracking,
            "\(phase == .toShip) \(addressChanges) \(refundable)",
        ]
        if let dispute, let stage = dispute.waitingFor {
            facts += [
                "\(stage.rawValue) \(dispute.round) \(dispute.amount ?? 0)", dispute.returnAddress,
                dispute.returnTracking,
            ]
        }
        return facts.map { $0 ?? "" }.joined(separator: "\0")
    }

    var phase: OrderStep.Phase? {
        switch state {
        case .reserved: .unpaid
        case .paid: shipment?.state == .preparing ? .toShip : .shipped
        case .completed: .completed
        case .unconfirmed: .unconfirmed
        case .reserving, .paying, .completing, .cancelling, .cancelled, .expired: nil
        }
    }

    /// True if its money has gone into escrow on the edge, and not into a hold.
    var isInEscrow: Bool { paidBy != nil }

    var refundable: Int64 { deposit - refunded - refunding }

    var isDisputed: Bool { dispute?.state == .open }

    var isWaitingForShipment: Bool { phase == .toShip && product != nil }

    func expectRefundable(_ fen: Int64, field: String) throws(Problem) {
        guard fen > refundable else { return }
        throw .invalid(field, "must be at most the \(refundable) fen that are left")
    }

    /// The id of one of this order's requests to the edge. Every copy computes the same.
    func request(_ purpose: String) -> String { "\(nonce):\(purpose)" }

    /// The id of a request for the refund of the dispute's current round.
    func disputeRequest(_ purpose: String) -> String {
        let round = dispute?.round ?? 1
        return request(round == 1 ? purpose : "\(purpose)-\(round)")
    }

    /// A query that a condition completes.
    static let select: SQL = "SELECT \(columns) FROM \(tables) WHERE"

    private static let columns: SQL = """
        *, (SELECT wallet_region FROM market_accounts a WHERE a.id = buyer_id) AS buyer_region,
          (SELECT standing FROM market_accounts a WHERE a.id = seller_id) AS seller_standing,
          (SELECT lead_id FROM market_sales s WHERE s.id = sale_id) AS sale_lead,
          (SELECT variant_name FROM market_sales s WHERE s.id = sale_id) AS sale_variant
        """
    private static let tables: SQL = """
        market_orders LEFT JOIN market_shipments ON order_id = market_orders.id
        LEFT JOIN market_order_details ON detail_order = market_orders.id
        LEFT JOIN market_disputes ON dispute_order = market_orders.id
        """

    static func all(where condition: SQL, in db: any Connection) throws -> [Order] {
        try db.rows("\(select) \(condition)").map(Order.init)
    }

    /// The orders that exist, by their ids on the edge.
    static func all(edgeOrders: [String], in db: any Connection) throws -> [String: Order] {
        let orders = try all(where: "edge_order IN (\(list: edgeOrders))", in: db)
        return Dictionary(uniqueKeysWithValues: orders.map { ($0.edgeOrder, $0) })
    }

    static func find(_ id: Int64, locking: Bool = false, in db: any Connection) throws -> Order {
        var lock = locking ? db.forUpdate : ""
        // A distributed engine may read the joined rows as they were before it waited for the lock.
        if locking, db.flavor?.isDistributed == true {
            _ = try db.rows("SELECT id FROM market_orders WHERE id = \(id) \(lock)")
            lock = ""
        }
        let found = try all(where: "id = \(id) AND state <> 'reserving' \(lock)", in: db)
        guard let order = found.first else { throw Problem.notFound("order \(id)") }
        return order
    }

    /// Reads orders and accounts. For a single order that takes one statement.
    static func all(_ ids: [Int64], accounts: [Int64], in db: any Connection) throws -> (
        orders: [Order], accounts: [Int64: Account]
    ) {
        if ids.count == 1 {
            // Of two columns with one name, a row gives the first, which is the order's.
            let rows = try db.rows(
                """
                SELECT \(columns), u.id AS user_id FROM \(tables)
                LEFT JOIN market_accounts u ON u.id IN (\(list: accounts))
                WHERE market_orders.id = \(ids[0]) AND state <> 'reserving'
                """)
            let users = rows.compactMap { row in
                row.optionalInteger("user_id").map { ($0, Account(row.with(["id": $0]))) }
            }
            if let row = rows.first { return ([Order(row)], Dictionary(users) { $1 }) }
        }
        let own: SQL = "id IN (\(list: ids)) AND state <> 'reserving' ORDER BY id"
        return try (all(where: own, in: db), Account.all(accounts, in: db))
    }

    static func recordReservation(
        _ id: Int64, edgeOrder: String?, expiresMs: Int64?, in db: any Connection
    ) throws {
        try db.execute(
            """
            UPDATE market_orders SET state = 'reserved', edge_order = \(edgeOrder),
              expires_ms = \(expiresMs) WHERE id = \(id)
            """)
    }

    func set(_ change: SQL, in db: any Connection) throws {
        try db.execute("UPDATE market_orders SET \(change) WHERE id = \(id)")
    }

    func setDetails(_ change: SQL, in db: any Connection) throws {
        if item == nil {
            try db.insertIfNew("INSERT INTO market_order_details (detail_order) VALUES (\(id))")
        }
        try db.execute("UPDATE market_order_details SET \(change) WHERE detail_order = \(id)")
    }

    /// The order as `move` has left it, for a caller who had locked it.
    func moved(to next: State, nowMs: Int64) -> Order {
        Order(row.with(["state": next, "changed_ms": nowMs]))
    }

    /// Changes the state, and returns false if another transaction has changed it first.
    @discardableResult
    func move(to next: State, setting others: [SQL] = [], nowMs: Int64, in db: any Connection)
        throws -> Bool
    {
        let changes = SQL.joined(
            ["state = \(next), changed_ms = \(nowMs)", RefundTally.outdated] + others, by: ", ")
        return try db.execute(
            """
            UPDATE market_orders SET \(changes)
            WHERE id = \(id) AND state = \(state)
            """) == 1
    }
}
