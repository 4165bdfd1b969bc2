/// A line stays with its sale, whose price never changes. Once that has ended, the line says what
/// has become of the goods, and the buyer decides whether to take them on the new terms.
extension GoodsCart {
    enum Change: String, Encodable, Sendable { case withdrawn, repriced }

    /// The terms on which another sale offers a line's goods.
    struct Successor: Encodable, Sendable {
        let sale: Int64
        let price: Int64
        let limit: Int64
        let available: Int64
        let shipping: Int64
        let freeShippingFrom: Int64?
    }

    /// Each costs a call to the edge.
    private static let maxCandidates = 4

    /// - Parameter offered: the rows of sales that the cart shows already. The successor's is added.
    func explainEnd(of sale: Sale, in line: inout Line, offered: inout Set<Int64>) async throws {
        precondition(sale.state == .ended)
        let nowMs = platform.clock.nowMs
        let (item, candidates) = try await platform.database.readLatest { db in
            try (
                Item.find(sale.item, variant: sale.variant, in: db),
                Self.openSales(like: sale, nowMs: nowMs, in: db)
            )
        }
        guard item.isPublished, item.variant?.id == sale.variant else {
            line.change = .withdrawn
            return
        }
        if item.price != sale.listPrice { line.change = .repriced }
        guard !candidates.contains(where: { offered.contains($0.id) }) else { return }
        for next in candidates {
            let available = try await Stock.available(in: next, platform)
            guard available > 0 else { continue }
            offered.insert(next.id)
            line.successor = Successor(
                sale: next.lead, price: next.price, limit: next.limit, available: available,
                shipping: next.shipping, freeShippingFrom: next.freeShippingFrom)
            return
        }
    }

    /// The rows that sell the same product and variant to carts now, the cheapest first.
    private static func openSales(like sale: Sale, nowMs: Int64, in db: any Connection) throws
        -> [Sale]
    {
        try db.rows(
            """
            SELECT * FROM market_sales \(db.using("market_sales_open"))
            WHERE seller_id = \(sale.seller) AND state = 'started' AND product_id = \(sale.product)
              AND COALESCE(variant_id, 0) = \(sale.variant ?? 0) AND draw_seconds IS NULL
              AND opens_ms <= \(nowMs)
            ORDER BY price, id LIMIT \(Int64(maxCandidates))
            """
        ).map(Sale.init)
    }
}
