/// Units of a product or of a listing that are set aside as one SKU, at one price.
///
/// Buyers reserve them on the edge, and `Reservations` makes an order for each winner.
///
/// A sale of variants has one row, and so one SKU, for each. Its first row is the *lead*, whose id
/// the API shows. The rows start and end together, and a group on the edge gives them one limit.
struct Sale: Encodable, Sendable {
    enum State: String, Encodable, SQLValueConvertible { case ready, started, ended }

    /// One of a sale's variants, as buyers see it.
    struct Choice: Encodable, Sendable {
        let id: Int64?
        let name: String?
        let sku: String
        let price: Int64
        let listPrice: Int64
        let units: Int64
        /// For the seller: the units that no buyer has.
        var available: Int64?
    }

    static let maxUnits: Int64 = 1_000_000
    static let maxPerBuyer: Int64 = 1_000
    private static let skuPrefix = "market:sale:"

    let id: Int64
    /// Includes the time of creation, as a restored database may use an id again.
    let sku: String
    let seller: Int64
    let product: Int64?
    let listing: Int64?
    let offer: Int64?
    let room: String?
    let title: String
    let photo: String?
    private(set) var price: Int64
    private(set) var listPrice: Int64
    private(set) var deposit: Int64
    private(set) var units: Int64
    /// Filled in by `withVariants`.
    private(set) var variants: [Choice]?
    let shipping: Int64
    let freeShippingFrom: Int64?
    /// The most units for one buyer.
    let limit: Int64
    /// The seconds from the opening to the draw; nil for first come, first served.
    let draw: Int64?
    let state: State
    let opensAt: Int64?
    let closesAt: Int64?
    /// For the seller: the units of unpaid and of paid orders, and those that no buyer has.
    private(set) var reserved: Int64?
    private(set) var paid: Int64?
    private(set) var available: Int64?
    /// For the seller: what buyers have paid less what was refunded, and the latter.
    private(set) var revenue: Int64?
    private(set) var refunded: Int64?

    let lead: Int64
    let variant: Int64?
    let variantName: String?
    let item: Item.ID
    let itemVersion: Int64
    /// True once the edge has the opening time, and the room has the sale.
    let isAnnounced: Bool

    private enum CodingKeys: CodingKey {
        case id, sku, seller, product, listing, offer, room, title, photo, price, listPrice, deposit
        case units, limit, draw, state, opensAt, closesAt, reserved, paid, revenue
        case available, refunded, variants, shipping, freeShippingFrom
    }

    init(_ row: Row) {
        id = row.integer("id")
        sku = "\(Self.skuPrefix)\(id):\(row.integer("created_ms"))"
        seller = row.integer("seller_id")
        item = Item.ID(row)
        product = item.product
        listing = item.listing
        offer = row.optionalInteger("offer_id")
        room = row.optionalText("room")
        title = row.text("title")
        photo = row.optionalText("photo")
        price = row.integer("price")
        listPrice = row.integer("list_price")
        deposit = row.integer("deposit")
        units = row.integer("units")
        limit = row.integer("per_buyer")
        draw = row.optionalInteger("draw_seconds")
        state = State(rawValue: row.text("state")) ?? .ended
        opensAt = row.optionalInteger("opens_ms")
        closesAt = row.optionalInteger("closes_ms")
        itemVersion = row.integer("item_version")
        isAnnounced = row.flag("is_announced")
        lead = row.optionalInteger("lead_id") ?? id
        variant = row.optionalInteger("variant_id")
        variantName = row.optionalText("variant_name")
        let terms = ShippingTerms(row)
        (shipping, freeShippingFrom) = (terms.fee, terms.freeFrom)
    }

    var shippingTerms: ShippingTerms { ShippingTerms(fee: shipping, freeFrom: freeShippingFrom) }

    /// The kind of its jobs. Those of a sale of variants also drop its group at the end.
    var job: String { variant == nil ? "sale" : "variant-sale" }

    var name: String { variant.map { "variant \($0) of sale \(lead)" } ?? "sale \(lead)" }

    var hasEnded: Problem { .conflict("not-on-sale", "sale \(lead) has ended") }

    var overLimit: Problem {
        .conflict("purchase-limit", "sale \(lead) sells at most \(limit) units to one buyer")
    }

    /// Throws unless the account may buy here, be it by a reservation or from the cart.
    func checkBuyer(_ account: Account, _ platform: Platform) throws(Problem) {
        try account.expectVerified(forShow: room != nil, on: platform)
        guard account.id != seller else { throw .forbidden("you cannot buy in your own sale") }
    }

    /// Gives leads the form that the API shows: their variants, the lowest price and all units.
    static func withVariants(_ leads: [Sale], in db: any Connection) throws -> [Sale] {
        let ids = leads.filter { $0.variant != nil }.map(\.id)
        guard !ids.isEmpty else { return leads }
        let others = Dictionary(
            grouping: try all(where: "lead_id IN (\(list: ids)) ORDER BY id", in: db), by: \.lead)
        return leads.map { $0.showing([$0] + others[$0.id, default: []]) }
    }

    /// The API's form of a lead, given all the rows of its sale.
    func showing(_ rows: [Sale]) -> Sale {
        guard variant != nil, let cheapest = rows.min(by: { $0.price < $1.price }) else {
            return self
        }
        var sale = self
        (sale.price, sale.listPrice) = (cheapest.price, cheapest.listPrice)
        (sale.deposit, sale.units) = (cheapest.deposit, rows.reduce(0) { $0 + $1.units })
        sale.variants = rows.map {
            Choice(
                id: $0.variant, name: $0.variantName, sku: $0.sku, price: $0.price,
                listPrice: $0.listPrice, units: $0.units)
        }
        return sale
    }

    /// The API's form for the seller. Call it on a lead that has its variants.
    func withTotals(in db: any Connection) throws -> Sale {
        let others = try db.rows("SELECT id FROM market_sales WHERE lead_id = \(id) ORDER BY id")
        let ids = [id] + others.map { $0.integer("id") }
        let own: SQL = "sale_id IN (\(list: ids))"
        let rows = try db.rows(
            """
            SELECT sale_id, SUM(reserved) AS reserved, SUM(paid) AS paid, SUM(revenue) AS revenue,
              SUM(taken) AS taken
            FROM (
              SELECT sale_id, reserved, paid, revenue, taken FROM market_sale_totals WHERE \(own)
              UNION ALL SELECT sale_id, \(Tally.changes) FROM \(Tally.ordersWithDetails(in: db))
              WHERE \(Tally.isBehind) AND o.seller_id = \(seller) AND \(own)
            ) parts GROUP BY sale_id
            """)
        func sum(_ column: String, of row: Int64? = nil) -> Int64 {
            rows.filter { row == nil || $0.integer("sale_id") == row }
                .reduce(0) { $0 + $1.integer(column) }
        }
        func available(_ units: Int64, of row: Int64? = nil) -> Int64 {
            state == .ended ? 0 : max(0, units - sum("taken", of: row))
        }
        let returned = try RefundTally.sums(of: ids, in: db)
        var sale = self
        (sale.reserved, sale.paid, sale.available) = (
            sum("reserved"), sum("paid"), available(units)
        )
        sale.revenue = max(0, sum("revenue") + returned.correctionFen)
        sale.refunded = returned.refundedFen
        sale.variants = variants.map { choices in
            zip(choices, ids).map { choice, row in
                var counted = choice
                counted.available = available(choice.units, of: row)
                return counted
            }
        }
        return sale
    }

    static func all(where condition: SQL, in db: any Connection) throws -> [Sale] {
        try db.rows("SELECT * FROM market_sales WHERE \(condition)").map(Sale.init)
    }

    static func find(_ id: Int64, in db: any Connection) throws -> Sale {
        guard let sale = try all(where: "id = \(id)", in: db).first else {
            throw Problem.notFound("sale \(id)")
        }
        return sale
    }

    /// All rows of the sale that has this row, the lead first.
    static func rows(of id: Int64, in db: any Connection) throws -> [Sale] {
        let row = try find(id, in: db)
        guard row.variant != nil else { return [row] }
        return try all(where: "id = \(row.lead) OR lead_id = \(row.lead) ORDER BY id", in: db)
    }

    /// Nil if the SKU is not that of one of this market's sales.
    ///
    /// - Parameter sharingLock: makes the sale's end wait, but not its other winners.
    static func find(sku: String, sharingLock: Bool = false, in db: any Connection) throws -> Sale?
    {
        guard sku.hasPrefix(skuPrefix),
            let id = Int64(sku.dropFirst(skuPrefix.count).prefix { $0 != ":" })
        else { return nil }
        let lock: SQL = sharingLock ? db.forShare : ""
        return try all(where: "id = \(id) \(lock)", in: db).first { $0.sku == sku }
    }

    static func endAll(inRoom room: String, in db: any Connection) throws {
        try endAll(where: "room = \(room)", in: db)
    }

    /// Gives the unsold units back to their items. Orders that are open can still be paid.
    static func endAll(where condition: SQL, in db: any Connection) throws {
        let found = try all(where: "state <> 'ended' AND (\(condition))", in: db)
        for sale in Dictionary(grouping: found, by: \.lead).sorted(by: { $0.key < $1.key })
            .compactMap(\.value.first)
        {
            try db.execute(
                """
                UPDATE market_sales SET state = 'ended'
                WHERE id IN (\(list: try rows(of: sale.id, in: db).map(\.id)))
                """)
            try Jobs.add(sale.job, key: String(sale.lead), in: db)
            if let offer = sale.offer {
                try db.execute("DELETE FROM market_offers WHERE id = \(offer)")
            }
            if let listing = sale.listing { try Listing.changed(listing, in: db) }
        }
    }
}
