import DownpourClient

/// A checkout of goods makes one order for each line, and charges one shipping fee for each seller.
///
/// A show's goods can be checked out from outside its room, unless the buyer is banned there or the
/// sale draws its buyers.
extension Checkouts {
    struct GoodsLine: Sendable {
        let sale: Int64
        let variant: Int64?
        let quantity: Int64

        static func list(_ list: Field) throws -> [GoodsLine] {
            var lines: [GoodsLine] = []
            for item in try list.list(1...Int(Cart.maxItems)) {
                let field = try item.object(["sale", "variant", "quantity"])
                let line = try GoodsLine(
                    sale: field["sale"].id(), variant: field["variant"].optional?.id(),
                    quantity: field["quantity"].integer(1...Sale.maxPerBuyer))
                guard !lines.contains(where: { ($0.sale, $0.variant) == (line.sale, line.variant) })
                else { throw Problem.invalid(item.name, "must differ from the other lines") }
                lines.append(line)
            }
            return lines
        }
    }

    /// The edge trusts the market's reservations, so it does not apply a room's bans to them.
    func checkRoomBans(of buyer: Int64, _ lines: [GoodsLine]) async throws {
        let sales = try await platform.database.readLatest {
            try Sale.all(where: "id IN (\(list: lines.map(\.sale))) AND state <> 'ended'", in: $0)
        }
        for room in Set(sales.compactMap(\.room)) {
            var cursor: String?
            repeat {
                let page = try await platform.edge.call(
                    .roomBans(room, cursor: cursor, count: 1_000))
                guard !page.items.contains(where: { $0.user == String(buyer) }) else {
                    throw Problem.forbidden("you are banned in \(room), and cannot buy its goods")
                }
                cursor = page.next
            } while cursor != nil
        }
    }

    /// Names an unpaid order that counts towards the buyer's limit, if there is one.
    func overLimit(of buyer: Int64, in sale: Sale) async throws -> Problem {
        let unpaid = try await platform.database.readLatest {
            try Order.all(where: "buyer_id = \(buyer) AND state = 'reserved'", in: $0)
        }
        let problem = sale.overLimit
        guard let order = unpaid.first(where: { $0.sale == sale.lead }) else { return problem }
        return .conflict(
            problem.code, "\(problem.detail); pay or cancel your unpaid order \(order.id)")
    }

    /// Adds the orders in the state `reserving`, and returns the sum of their prices.
    func addOrders(
        for lines: [GoodsLine], buyer: Account, checkout: Int64, in db: any Connection
    ) throws -> Int64 {
        let nowMs = platform.clock.nowMs
        let unpaid = try rules.unpaid(of: [buyer.id], nowMs: nowMs, in: db)[buyer.id]
        try rules.check(unpaid, adding: lines.count, purchases: 1)
        let chosen = try lines.map {
            (try GoodsCart.row(ofSale: $0.sale, variant: $0.variant, in: db), $0.quantity)
        }
        let quantities = Dictionary(chosen.map { ($0.id, $1) }, uniquingKeysWith: +)
        // The lock makes a sale's end wait, so that it counts these orders' units as taken.
        let sales = try Sale.all(
            where: "id IN (\(list: quantities.keys)) ORDER BY id \(db.forShare)", in: db)
        let fees = Self.fees(for: sales, quantities)
        var total: Int64 = 0
        for sale in sales {
            let (quantity, fee) = (quantities[sale.id] ?? 0, fees[sale.id] ?? (0, false))
            try sale.checkBuyer(buyer, platform)
            guard sale.state != .ended else { throw sale.hasEnded }
            let item = try Item.find(sale.item, variant: sale.variant, in: db)
            guard item.isPublished else { throw item.notOnSale }
            try item.addOrder(
                buyer: buyer.id, quantity: quantity, unitPrice: sale.price, shipping: fee.fen,
                payTogether: fee.isShared, commission: rules.commission, checkout: checkout,
                sale: sale.id, nowMs: nowMs, in: db)
            total += sale.price * quantity + fee.fen
        }
        return total
    }

    /// Each row's fee, and whether its seller's orders would cost more one by one.
    private static func fees(for sales: [Sale], _ quantities: [Int64: Int64])
        -> [Int64: (fen: Int64, isShared: Bool)]
    {
        var fees: [Int64: (fen: Int64, isShared: Bool)] = [:]
        for parcel in Dictionary(grouping: sales, by: \.seller).values {
            let lines = parcel.map {
                (terms: $0.shippingTerms, goodsFen: $0.price * (quantities[$0.id] ?? 0))
            }
            let charged = ShippingTerms.fees(ofParcel: lines)
            let isShared = charged != lines.map { $0.terms.fee(forGoods: $0.goodsFen) }
            for (sale, fen) in zip(parcel, charged) { fees[sale.id] = (fen, isShared) }
        }
        return fees
    }

    /// Finds the reservations of a sale's row that checkouts have made, and that must therefore not
    /// become orders by their events.
    ///
    /// - Returns: the buyers whose checkout is under way, and the edge's ids of the reservations
    ///   that failed checkouts have left.
    static func reservations(in sale: Int64, of buyers: [Int64], in db: any Connection) throws
        -> (underWay: Set<Int64>, dropped: Set<String>)
    {
        let rows = try db.rows(
            """
            SELECT c.buyer_id AS buyer, dropped FROM market_checkouts c
            LEFT JOIN market_orders o ON o.checkout_id = c.id
            LEFT JOIN market_order_details d ON d.detail_order = o.id
            WHERE c.buyer_id IN (\(list: buyers))
              AND (dropped IS NOT NULL OR (c.state = \(State.pendingGoods) AND d.sale_id = \(sale)))
            """)
        return (
            Set(rows.filter { $0.optionalText("dropped") == nil }.map { $0.integer("buyer") }),
            Set(rows.flatMap { $0.text("dropped").split(separator: " ").map(String.init) })
        )
    }
}
