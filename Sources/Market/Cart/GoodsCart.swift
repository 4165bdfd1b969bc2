import DownpourClient

/// The goods in a cart: units of a sale, or of one of its variants. The cart reserves nothing.
struct GoodsCart: Sendable {
    struct Line: Encodable, Sendable {
        let sale: Int64
        let variant: Int64?
        let variantName: String?
        let product: Int64?
        let seller: Int64
        let title: String
        let photo: String?
        /// Of one unit.
        let price: Int64
        let quantity: Int64
        let limit: Int64
        /// The units that no buyer has; 0 once the sale has ended.
        let available: Int64
        let state: Sale.State
        let opensAt: Int64?
        let shipping: Int64
        let freeShippingFrom: Int64?
        /// Set if the sale has ended, and its product has changed since.
        var change: Change?
        /// Set if the sale has ended, and another sells the same goods now.
        var successor: Successor?

        init(_ sale: Sale, quantity: Int64, available: Int64) {
            (self.sale, variant, variantName) = (sale.lead, sale.variant, sale.variantName)
            (product, seller, title, photo) = (sale.product, sale.seller, sale.title, sale.photo)
            (price, limit, state, opensAt) = (sale.price, sale.limit, sale.state, sale.opensAt)
            (shipping, freeShippingFrom) = (sale.shipping, sale.freeShippingFrom)
            (self.quantity, self.available) = (quantity, available)
        }
    }

    let platform: Platform

    /// The row of the sale that has this variant, if a cart can have it.
    static func row(ofSale id: Int64, variant: Int64?, in db: any Connection) throws -> Sale {
        let rows = try Sale.rows(of: id, in: db)
        guard let row = rows.first(where: { $0.variant == variant }) else {
            throw Problem.invalid(
                "variant",
                rows[0].variant == nil
                    ? "must be left out, because sale \(id) has no variants"
                    : "must be the id of one of the variants of sale \(id)")
        }
        guard row.product != nil, row.draw == nil else {
            throw Problem.conflict(
                "not-for-cart", "sale \(id) is a draw or sells a car; reserve it on the edge")
        }
        return row
    }

    /// The oldest first.
    func lines(of buyer: Int64) async throws -> [Line] {
        let rows = try await platform.database.readLatest {
            try $0.rows(
                """
                SELECT * FROM market_cart_goods JOIN market_sales ON id = sale_id
                WHERE buyer_id = \(buyer) ORDER BY added_ms, id
                """)
        }
        // No sale is offered twice in one cart.
        var offered = Set(rows.map { $0.integer("id") })
        var lines: [Line] = []
        for row in rows {
            let sale = Sale(row)
            var line = Line(
                sale, quantity: row.integer("quantity"),
                available: try await Stock.available(in: sale, platform))
            if sale.state == .ended {
                try await explainEnd(of: sale, in: &line, offered: &offered)
            }
            lines.append(line)
        }
        return lines
    }

    func put(_ call: Call, of buyer: Int64) async throws {
        let id = try call.path("id").id()
        let body = try await call.body("variant", "quantity")
        let variant = try body["variant"].optional?.id()
        let quantity = try body["quantity"].integer(1...Sale.maxPerBuyer)
        let sale = try await platform.database.readLatest {
            try Self.row(ofSale: id, variant: variant, in: $0)
        }
        guard sale.seller != buyer else {
            throw Problem.forbidden("you cannot buy in your own sale")
        }
        guard sale.state != .ended else { throw sale.hasEnded }
        let available = try await Stock.available(in: sale, platform)
        guard quantity <= available else {
            let detail = "quantity is \(quantity), but \(sale.name) has \(available) available"
            throw Problem.conflict("sold-out", detail, field: "quantity")
        }
        try await platform.database.write { db in
            try Account.lock(buyer, in: db)
            try checkRoom(for: quantity, of: sale, buyer: buyer, in: db)
            let line: SQL = "buyer_id = \(buyer) AND sale_id = \(sale.id)"
            guard
                try db.execute("UPDATE market_cart_goods SET quantity = \(quantity) WHERE \(line)")
                    == 0
            else { return }
            try db.execute(
                """
                INSERT INTO market_cart_goods (buyer_id, sale_id, quantity, added_ms)
                VALUES (\(buyer), \(sale.id), \(quantity), \(platform.clock.nowMs))
                """)
        }
    }

    private func checkRoom(for quantity: Int64, of sale: Sale, buyer: Int64, in db: any Connection)
        throws
    {
        let others = try db.rows(
            """
            SELECT quantity, COALESCE(lead_id, id) AS sale FROM market_cart_goods
            JOIN market_sales ON id = sale_id WHERE buyer_id = \(buyer) AND sale_id <> \(sale.id)
            """)
        guard others.count < Cart.maxItems else {
            throw Problem.conflict("limit", "the cart has \(others.count) goods; remove one first")
        }
        let ofSale = others.filter { $0.integer("sale") == sale.lead }
        guard ofSale.reduce(quantity, { $0 + $1.integer("quantity") }) <= sale.limit else {
            throw sale.overLimit
        }
    }

    func remove(_ call: Call, of buyer: Int64) async throws {
        let id = try call.path("id").id()
        let variant = try call.query("variant").optional?.id()
        try await platform.database.write { db in
            let rows = try Sale.all(where: "id = \(id) OR lead_id = \(id)", in: db)
            let chosen = rows.filter { variant == nil || $0.variant == variant }
            try Self.remove(chosen.map(\.id), of: buyer, in: db)
        }
    }

    static func remove(_ rows: [Int64], of buyer: Int64, in db: any Connection) throws {
        try db.execute(
            "DELETE FROM market_cart_goods WHERE buyer_id = \(buyer) AND sale_id IN (\(list: rows))"
        )
    }
}
