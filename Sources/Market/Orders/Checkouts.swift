import DownpourClient
import Hummingbird

/// Turns a cart into orders: all of its items are reserved on the edge, or none.
///
/// The checkout and its orders are written first. Any copy can then make the reservations, whose
/// request ids are fixed, and the first to record an outcome decides it.
struct Checkouts: Sendable {
    private enum State: String, SQLValueConvertible { case pending, done, failed }

    static let maxUnpaidPerBuyer: Int64 = 20
    private static let perMinute = 60
    /// A checkout that an outage has delayed for this long is undone.
    private static let patienceMs: Int64 = 600_000
    /// How long an Idempotency-Key is remembered.
    private static let memoryMs = 30 * MarketClock.dayMs

    private let platform: Platform
    private let holdSeconds: Int64
    private let commission: Int64

    init(_ platform: Platform) throws {
        self.platform = platform
        holdSeconds = try platform.settings.integer(
            "PAY_SECONDS", default: 1_800, in: 1...2_592_000)
        commission = try platform.settings.integer(
            "COMMISSION_RATE", default: 1_000, in: 0...10_000)
    }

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
        let buyer = try await call.user().id
        let key = Crypto.digest(try call.header("Idempotency-Key").text(1...255))
        let headers = call.request.headers
        let hasBody = headers[.transferEncoding] != nil || headers[.contentLength] ?? "0" != "0"
        let body = hasBody ? try await call.body("coupon", "total") : nil
        let coupon = try body?["coupon"].optional?.id()
        let total = try body?["total"].optional?.id()
        try await call.limit("checkout", by: String(buyer), to: Self.perMinute, per: .seconds(60))
        let id = try await platform.database.write {
            try open(buyer, key: key, coupon: coupon, total: total, in: $0)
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
        _ buyer: Int64, key: String, coupon: Int64?, total: Int64?, in db: any Connection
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
        let unpaid = try db.integer(
            """
            SELECT COUNT(*) FROM market_orders
            WHERE buyer_id = \(buyer) AND state IN ('reserving', 'reserved', 'paying')
            """)
        guard unpaid + Int64(items.count) <= Self.maxUnpaidPerBuyer else {
            let detail =
                "you may have \(Self.maxUnpaidPerBuyer) unpaid orders, and have \(unpaid); pay or cancel some"
            throw Problem.conflict("limit", detail)
        }
        let nowMs = platform.clock.nowMs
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
            try db.execute(
                "UPDATE market_orders SET discount = \(min(amount, largest.balance)) WHERE id = \(largest.id)"
            )
        }
        try Jobs.add("checkout", key: String(id), dueMs: nowMs + platform.leaseMs, in: db)
        return id
    }

    private func addOrder(
        for item: Cart.Item, buyer: Int64, checkout: Int64, in db: any Connection
    ) throws -> (id: Int64, price: Int64, balance: Int64) {
        let listing = item.listing
        guard listing.state == .published else {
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
        let nowMs = platform.clock.nowMs
        let price = try Cart.price(of: listing, nowMs: nowMs, in: db) * item.quantity
        let deposit = min(listing.deposit * item.quantity, price)
        let id = try db.insert(
            """
            INSERT INTO market_orders (checkout_id, buyer_id, seller_id, listing_id, title, quantity,
              price, deposit, commission, state, nonce, created_ms, changed_ms)
            VALUES (\(checkout), \(buyer), \(listing.seller), \(listing.id), \(listing.title),
              \(item.quantity), \(price), \(deposit), \(commission), \(Order.State.reserving),
              \(Crypto.base64URL(Crypto.randomBytes(15))), \(nowMs), \(nowMs))
            """)
        try Cart.setAside(listing.id, of: buyer, for: id, in: db)
        return (id, price, price - deposit)
    }

    private func finish(_ id: Int64) async throws {
        let (orders, listings) = try await platform.database.readLatest { db in
            let orders = try Order.all(
                where: "checkout_id = \(id) AND state = 'reserving' ORDER BY listing_id", in: db)
            // Listings are never deleted.
            return (orders, try orders.compactMap { try Listing.find($0.listing, in: db) })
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
            try await Stock.prepare(listing, holdSeconds: holdSeconds, platform)
            let reservation = try await platform.edge.call(
                .stockReserve(
                    Stock.sku(listing), user: String(order.buyer),
                    quantity: Int(order.quantity),
                    request: order.request("reserve")))
            if reservation.outcome == .reserved || reservation.outcome == .repeated {
                reservations.append(reservation)
            } else {
                problem = Self.soldOut(order.listing)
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
            }
            try db.execute("DELETE FROM market_orders WHERE checkout_id = \(id)")
            return outcome
        }
        for (order, reservation) in zip(orders, reservations) {
            try db.execute(
                """
                UPDATE market_orders SET state = 'reserved', edge_order = \(reservation.order),
                  expires_ms = \(reservation.expiresMs) WHERE id = \(order.id)
                """)
        }
        return outcome
    }
}
