import DownpourClient

/// Goods on their way back to the seller.
struct Returns: Sendable {
    private static let job = "order-returned"
    /// How many of the buyer's latest orders a return's number is compared with.
    private static let comparedOrders = 200

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.onJob(Self.job) { key in
            let numbers = key.split(separator: " ").compactMap { Int64($0) }
            try await freeLimit(of: numbers[0], units: Int(numbers[1]))
        }
    }

    /// Throws if the number is known as that of another parcel. Its carrier would show it as
    /// delivered, and the seller's silence would grant the refund.
    static func expectNew(_ tracking: String, for order: Order, in db: any Connection) throws {
        let number = TrackingNumber.canonical(tracking)
        var known = [order.shipment?.tracking]
        for other in try Order.all(
            where: "buyer_id = \(order.buyer) ORDER BY id DESC LIMIT \(comparedOrders)", in: db)
        {
            known.append(other.shipment?.tracking)
            // One parcel may bring several orders back to their seller.
            if other.seller != order.seller || other.dispute?.state == .refunded {
                known.append(other.dispute?.returnTracking)
            }
        }
        let isOthers = try Shipping.isShared(number, order, in: db)
        guard isOthers || known.contains(where: { $0.map(TrackingNumber.canonical) == number })
        else { return }
        throw Problem.invalid(
            "tracking",
            "belongs to another parcel; enter the return's own number, or ask an operator")
    }

    /// Call it in the transaction that records that a dispute's refund has reached the buyer.
    static func refunded(_ order: Order, in db: any Connection) throws {
        guard order.isInEscrow, let dispute = order.dispute, dispute.returnTracking != nil else {
            return
        }
        // A request names an amount, and not the units that go back.
        let unitFen = max((order.price - order.shipping) / order.quantity, 1)
        let units = min(max((dispute.refund ?? order.deposit) / unitFen, 1), order.quantity)
        try Jobs.add(job, key: "\(order.id) \(units)", in: db)
    }

    /// Lets the buyer buy again in the sale, for example another size.
    ///
    /// Only a restock frees the edge's limit. The seller decides whether returned goods can be sold
    /// again, so as many units are withdrawn: before the restock, as far as the sale has any left.
    private func freeLimit(of id: Int64, units: Int) async throws {
        let (order, sale) = try await platform.database.readLatest { db in
            let order = try Order.find(id, in: db)
            return (order, try order.saleRow.map { try Sale.find($0, in: db) })
        }
        guard let sale, sale.state != .ended else { return }
        let edge = platform.edge
        do {
            let taken = try await edge.call(
                .stockWithdraw(sale.sku, units: units, request: order.request("before")))
            try await edge.call(
                .refundCreate(
                    order.edgeOrder, fen: 0, restock: units, request: order.request("returned")))
            guard taken < units else { return }
            try await edge.call(
                .stockWithdraw(sale.sku, units: units - taken, request: order.request("after")))
        } catch {
            // An earlier return of this order, or staff, have restocked it.
            guard error.code == .mismatch || error.code == .badArgument else { throw error }
        }
    }
}
