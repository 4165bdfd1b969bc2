import DownpourClient
import Hummingbird

/// Turns a cart into orders: all of its items are reserved on the edge, or none.
///
/// The checkout and its orders are written first. Any copy can then make the reservations, whose
/// request ids are fixed, and the first to record an outcome decides it.
struct Checkouts: Sendable {
    private enum State: String, SQLValueConvertible { case pending, done, failed }

    /// A line of the cart as the buyer saw it.
    private struct Line: Hashable {
        let listing: Int64
        let version: Int64
        let quantity: Int64
    }

    private static let perMinute = 60
    /// A checkout that an outage has delayed for this long is undone.
    private static let patienceMs: Int64 = 600_000
    /// How long an Idempotency-Key is remembered.
    private static let memoryMs = 30 * MarketClock.dayMs

    let platform: Platform
    let rules: OrderRules

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/checkouts", checkOut)
        registry.onJob("checkout") { try await finish(Int64($0) ?? 0) }
        registry.loop("forgetting old checkouts", every: .seconds(600)) {
            let cutoffMs = platform.clock.nowMs - Self.memoryMs
            try await platform.database.write {
                try $0.execute(
                    "DELETE FROM market_checkouts WHERE created_ms < \(cutoffMs) AND state <> 'pending'"
                )
            }
            return false
        }
    }

    /// Brings each of the buyer's checkouts that are under way to its outcome.
    func finishAll(of buyer: Int64) async throws {
        let pending = try await platform.database.readLatest {
            try $0.rows(
                "SELECT id FROM market_checkouts WHERE buyer_id = \(buyer) AND state = 'pending'")
        }
        for row in pending { try await finish(row.integer("id")) }
    }

    private func checkOut(_ call: Call) async throws -> Response {
        let buyer = try await call.verifiedUser().id
        let key = Crypto.digest(try call.header("Idempotency-Key").text(1...255))
        let body = call.hasBody ? try await call.body("coupon", "total", "items") : nil
        let seen = try body?["items"].optional?.list(1...Int(Cart.maxItems)).map { field in
            let line = try field.object(["listing", "version", "quantity"])
            return try Line(
                listing: line["listing"].id(), version: line["version"].id(),
                quantity: line["quantity"].id())
        }
        let coupon = try body?["coupon"].optional?.id()
        let total = try body?["total"].optional?.id()
        try await call.limit("checkout", by: String(buyer), to: Self.perMinute, per: .seconds(60))
        let id = try await platform.database.write {
            try open(buyer, key: key, coupon: coupon, total: total, seen: seen, in: $0)
        }
        try await finish(id)
        let orders = try await platform.database.readLatest { db in
            let row = try db.row("SELECT * FROM market_checkouts WHERE id = \(id)")
            if let row, let code = row.optionalText("problem") {
                throw Problem.conflict(code, row.text("detail"))
            }
            return try Order.all(where: "checkout_id = \(id) ORDER BY id", in: db)
        }
        return try .json(["orders": orders], status: .created)
    }

    /// Writes the checkout and its orders, or finds the checkout that has this key.
    ///
    /// - Parameter total: the sum of the prices that the buyer saw, if they sent it.
    private func open(
        _ buyer: Int64, key: String, coupon: Int64?, total: Int64?, seen: [Line]?,
        in db: any Connection
    ) throws -> Int64 {
        try Account.lock(buyer, in: db)
        if let known = try db.row(
            "SELECT * FROM market_checkouts WHERE buyer_id = \(buyer) AND key_digest = \(key)")
        {
            guard known.optionalInteger("coupon_id") == coupon else {
                let detail = "Idempotency-Key was used with another coupon; send a new key"
                throw Problem(.unprocessableContent, "mismatch", detail, field: "Idempotency-Key")
            }
            return known.integer("id")
        }
        let items = try Cart.items(of: buyer, in: db)
        guard !items.isEmpty else { throw Problem.conflict("empty", "the cart is empty") }
        let lines = items.map {
            Line(listing: $0.listing.id, version: $0.listing.version, quantity: $0.quantity)
        }
        if let seen, Set(seen) != Set(lines) {
            let detail = "items have changed; load the cart again to see them"
            throw Problem.conflict("changed", detail, field: "items")
        }
        let nowMs = platform.clock.nowMs
        try rules.check(rules.unpaid(of: [buyer], nowMs: nowMs, in: db)[buyer], adding: items.count)
        // A sale must not take the units meanwhile. The order of the locks avoids deadlocks.
        let ids = lines.map(\.listing)
        _ = try db.rows(
            "SELECT id FROM market_listings WHERE id IN (\(list: ids)) ORDER BY id \(db.forUpdate)")
        let id = try db.insert(
            """
            INSERT INTO market_checkouts (buyer_id, key_digest, coupon_id, state, created_ms)
            VALUES (\(buyer), \(key), \(coupon), \(State.pending), \(nowMs))
            """)
        let orders = try items.map { try addOrder(for: $0, buyer: buyer, checkout: id, in: db) }
        if let total, total != orders.reduce(0, { $0 + $1.price }) {
            let detail = "total has changed; load the cart again to see its items and prices"
            throw Problem.conflict("changed", detail, field: "total")
        }
        if let coupon, let largest = orders.max(by: { $0.balance < $1.balance }) {
            let amount = try Coupons.claim(coupon, of: buyer, for: largest.id, nowMs: nowMs, in: db)
            guard largest.balance > 0 else {
                let detail = "coupon cannot be used, because the deposit is the whole price"
                throw Problem.conflict("coupon", detail, field: "coupon")
            }
            let commission = (largest.price - largest.balance) * rules.commission / 10_000
            let discount = min(amount, largest.balance, rules.capsCoupons ? commission : amount)
            try db.execute(
                "UPDATE market_orders SET discount = \(discount) WHERE id = \(largest.id)"
            )
        }
        try Jobs.add("checkout", key: String(id), dueMs: nowMs + platform.leaseMs, in: db)
        return id
    }

    private func addOrder(
        for item: Cart.Item, buyer: Int64, checkout: Int64, in db: any Connection
    ) throws -> (id: Int64, price: Int64, balance: Int64) {
        let listing = item.listing
        let car = try Item.find(.listing(listing.id), in: db)
        guard car.isPublished, car.version == listing.version else {
            throw Problem.conflict(
                "not-on-sale", "listing \(listing.id) is not on sale; remove it from the cart")
        }
        // The edge decides among buyers, but one that was restored from a backup may have lost a sale.
        let taken = try db.integer(
            """
            SELECT SUM(quantity) FROM market_orders WHERE listing_id = \(listing.id)
              AND state IN ('paid', 'completing', 'completed', 'unconfirmed')
            """)
        guard taken + item.quantity <= listing.units else { throw Self.soldOut(listing.id) }
        // The listing's own SKU does not know of the units that sales have taken.
        if try car.unitsInSales(in: db) > 0, try car.freeUnits(in: db) < item.quantity {
            throw Self.soldOut(listing.id)
        }
        let nowMs = platform.clock.nowMs
        let price = try Cart.price(of: listing, nowMs: nowMs, in: db)
        let id = try car.addOrder(
            buyer: buyer, quantity: item.quantity, unitPrice: price, commission: rules.commission,
            checkout: checkout, nowMs: nowMs, in: db)
        try Cart.setAside(listing.id, of: buyer, for: id, in: db)
        return (id, price * item.quantity, max(price - listing.deposit, 0) * item.quantity)
    }

    private func finish(_ id: Int64) async throws {
        let (orders, listings) = try await platform.database.readLatest { db in
            let orders = try Order.all(
                where: "checkout_id = \(id) AND state = 'reserving' ORDER BY listing_id", in: db)
            // Listings are never deleted.
            return (
                orders, try orders.compactMap(\.listing).compactMap { try Listing.find($0, in: db) }
            )
        }
        guard let first = orders.first else { return }
        var reservations: [Reservation] = []
        var problem: Problem?
        if platform.clock.nowMs - first.createdAt > Self.patienceMs {
            problem = .conflict(
                "interrupted", "the checkout was interrupted; check out again with a new key")
        }
        // All checkouts reserve in the order of the listings' ids, so two cannot defeat each other.
        for (order, listing) in zip(orders, listings) where problem == nil {
            try await Stock.prepare(listing, holdSeconds: rules.holdSeconds, platform)
            let reservation = try await platform.edge.call(
                .stockReserve(
                    Stock.sku(listing), user: String(order.buyer),
                    quantity: Int(order.quantity),
                    request: order.request("reserve")))
            if reservation.outcome == .reserved || reservation.outcome == .repeated {
                reservations.append(reservation)
            } else {
                problem = Self.soldOut(listing.id)
            }
        }
        let outcome = try await platform.database.write { [reservations, problem] db in
            try record(id, orders, reservations, problem, in: db)
        }
        guard outcome == .failed else { return }
        // If this fails, their `order.reserved` events cancel them, because no row names them.
        _ = await platform.edge.batch(reservations.compactMap(\.order).map { .orderCancel($0) })
    }

    private static func soldOut(_ listing: Int64) -> Problem {
        .conflict(
            "sold-out", "listing \(listing) has too few units available; nothing was reserved")
    }

    /// - Returns: the checkout's outcome, which another copy may have recorded first.
    private func record(
        _ id: Int64, _ orders: [Order], _ reservations: [Reservation], _ problem: Problem?,
        in db: any Connection
    ) throws -> State? {
        let outcome: State = problem == nil ? .done : .failed
        let changed = try db.execute(
            """
            UPDATE market_checkouts
            SET state = \(outcome), problem = \(problem?.code), detail = \(problem?.detail)
            WHERE id = \(id) AND state = 'pending'
            """)
        guard changed == 1 else {
            return try db.row("SELECT state FROM market_checkouts WHERE id = \(id)")
                .flatMap { State(rawValue: $0.text("state")) }
        }
        if outcome == .failed {
            for order in orders {
                try Coupons.release(from: order.id, in: db)
                try Cart.putBack(order, in: db)
                try db.execute("DELETE FROM market_order_details WHERE detail_order = \(order.id)")
            }
            try db.execute("DELETE FROM market_orders WHERE checkout_id = \(id)")
            return outcome
        }
        for (order, reservation) in zip(orders, reservations) {
            try Order.recordReservation(
                order.id, edgeOrder: reservation.order, expiresMs: reservation.expiresMs, in: db)
        }
        return outcome
    }
}
