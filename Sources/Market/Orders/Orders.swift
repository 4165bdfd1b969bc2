import DownpourClient
import Hummingbird

/// The routes of orders. `OrderStep` says who may take a step, and `OrderFlow` carries it out.
struct Orders: Sendable {
    static let migration = Migration(
        10,
        [
            .table(
                "market_checkouts",
                """
                id ID, buyer_id BIGINT NOT NULL, key_digest CHAR(64) NOT NULL, coupon_id BIGINT,
                state VARCHAR(16) NOT NULL, problem VARCHAR(32), detail TEXT, created_ms BIGINT NOT NULL
                """),
            .index(
                "market_checkouts_key", on: "market_checkouts", "buyer_id, key_digest", unique: true
            ),
            .index("market_checkouts_created", on: "market_checkouts", "created_ms"),
            .table(
                "market_orders",
                """
                id ID, checkout_id BIGINT NOT NULL, buyer_id BIGINT NOT NULL, seller_id BIGINT NOT NULL,
                listing_id BIGINT NOT NULL, title VARCHAR(120) NOT NULL, quantity BIGINT NOT NULL,
                price BIGINT NOT NULL, discount BIGINT NOT NULL DEFAULT 0, deposit BIGINT NOT NULL,
                commission BIGINT NOT NULL, state VARCHAR(16) NOT NULL, nonce VARCHAR(32) NOT NULL,
                edge_order VARCHAR(32) UNIQUE, expires_ms BIGINT, may_have_hold INT NOT NULL DEFAULT 0,
                hold_id VARCHAR(64), discount_hold_id VARCHAR(64), created_ms BIGINT NOT NULL,
                changed_ms BIGINT NOT NULL
                """),
            .index("market_orders_checkout", on: "market_orders", "checkout_id"),
            .index("market_orders_buyer", on: "market_orders", "buyer_id, id"),
            .index("market_orders_seller", on: "market_orders", "seller_id, id"),
            .index("market_orders_listing", on: "market_orders", "listing_id"),
            .index("market_orders_state", on: "market_orders", "state, id"),
            .table(
                "market_shipments",
                """
                order_id BIGINT PRIMARY KEY, shipment_state VARCHAR(16) NOT NULL,
                shipment_ms BIGINT NOT NULL
                """),
        ])

    typealias Decision = @Sendable (Order, Account, any Connection) throws -> Void
    /// A decision that returns the order as it has left it, or nil to have that read.
    typealias Change = @Sendable (Order, Account, any Connection) throws -> Order?
    /// An order, and a user who may see it.
    typealias Seen = (order: Order, user: Account)
    typealias RepeatTest = @Sendable (Order, any Connection) throws -> Bool

    let platform: Platform
    private var flow: OrderFlow { OrderFlow(platform: platform) }

    func register(in registry: inout Registry) throws {
        let rules = try OrderRules(platform)
        if rules.unpaidPerDay == 0 {
            platform.log.warning(
                "\(Settings.prefix)UNPAID_PER_DAY is off, so an account can block stock without paying"
            )
        }
        registry.onAccount(.deleted) { try Self.erase(account: $0, in: $1) }
        let admissions = Admissions(platform: platform, rules: rules)
        Reservations(admissions).register(in: &registry)
        Disputes(platform: platform).register(in: &registry)
        Returns(platform: platform).register(in: &registry)
        Refunds(platform: platform).register(in: &registry)
        SellerRefunds(platform: platform).register(in: &registry)
        Shipping(platform: platform).register(in: &registry)
        try OrderExport(platform).register(in: &registry)
        TrackingImport(platform: platform).register(in: &registry)
        OrderQueue.register(in: &registry)
        Tally(platform: platform).register(in: &registry)
        RefundTally(platform: platform).register(in: &registry)
        let checkouts = Checkouts(platform: platform, rules: rules)
        checkouts.register(in: &registry)
        flow.register(in: &registry)
        StoredOrders(platform: platform, checkouts: checkouts).register(in: &registry)
        OrderMoney(platform: platform).register(in: &registry)
        OrderEvents(platform: platform, checkouts: checkouts, admissions: admissions).register(
            in: &registry)
        registry.routes.get("/v1/order-terms") { _ in try .json(platform.periods) }
        registry.routes.get("/v1/orders", list)
        registry.routes.get("/v1/orders/{id}", show)
        registry.routes.post("/v1/orders/{id}/payment", pay)
        registry.routes.post("/v1/orders/{id}/completion", complete)
        registry.routes.post("/v1/orders/{id}/cancellation", cancel)
        registry.routes.get("/v1/me/wallet", wallet)
    }

    private func list(_ call: Call) async throws -> Response {
        let list = try await OrderList(call)
        return try .json(await platform.database.readLatest { try list.page(in: $0) })
    }

    private func show(_ call: Call) async throws -> Response {
        try .json(await visibleOrder(call).order)
    }

    private func pay(_ call: Call) async throws -> Response {
        let (seen, body) = try await visibleOrder(call) { try await call.body("address") }
        let address = seen.order.product == nil ? nil : try body.get()["address"].id()
        let isRepeat: RepeatTest = { order, _ in order.state != .reserved }
        let order = try await change(.pay, call, of: seen, unless: isRepeat) { order, user, db in
            try CheckoutPayments.checkTogether(order, paying: [], in: db)
            try admitPayment(of: order, by: user, address: address, fromWallet: true, in: db)
            // It lacks the address, which is read again with the payment's outcome.
            return order.moved(to: .paying, nowMs: flow.nowMs)
        }
        guard order.state != .reserved else {
            let detail =
                "your wallet has less than the deposit of \(order.deposit) fen; top it up and pay again"
            throw Problem(
                .init(code: 402, reasonPhrase: "Payment Required"), "insufficient", detail)
        }
        return try reply(order, expecting: [.paid, .completed], "paid")
    }

    /// Checks that a reserved order may be paid, and lets the market accept its payment from then on.
    ///
    /// - Parameter fromWallet: also records the decision to charge the buyer's wallet.
    func admitPayment(
        of order: Order, by user: Account, address: Int64?, fromWallet: Bool, in db: any Connection
    ) throws {
        try user.expectActive()
        try OrderActor(user, of: order).admit(.pay, of: order)
        let item = try Item.find(order.itemID, in: db)
        guard item.isPublished else { throw item.notOnSale }
        if let address { try Addresses.copy(address, to: order, in: db) }
        let mark: SQL = "may_be_paid = 1"
        if fromWallet { return try flow.begin(.paying, order, setting: [mark], in: db) }
        if !order.mayBePaid { try order.set(mark, in: db) }
    }

    private func complete(_ call: Call) async throws -> Response {
        let isRepeat: RepeatTest = { order, _ in [.completing, .completed].contains(order.state) }
        let order = try await change(.complete, call, unless: isRepeat) { order, user, db in
            try platform.operatorLimits.admit(.completion, of: order, by: user, in: db)
            if order.state == .paid {
                try flow.begin(.completing, order, in: db)
                return order.moved(to: .completing, nowMs: flow.nowMs)
            }
            try flow.recordCompleted(order, in: db)
            try OrderMoney.follow(order.id, in: db)
            return nil
        }
        return try reply(order, expecting: [.completed], "completed")
    }

    private func cancel(_ call: Call) async throws -> Response {
        let isRepeat: RepeatTest = { order, _ in
            [.cancelling, .cancelled, .expired].contains(order.state)
        }
        let order = try await take(.cancel, call, unless: isRepeat) { order, user, db in
            if user.id != order.buyer || !OrderCondition.sellerCannotShip.holds(for: order) {
                try platform.operatorLimits.admit(.cancellation, of: order, by: user, in: db)
            }
            if user.id != order.buyer { try order.set("is_excused = 1", in: db) }
            try flow.beginCancelling(order, in: db)
        }
        return try reply(order, expecting: [.cancelled, .expired], "cancelled")
    }

    private func wallet(_ call: Call) async throws -> Response {
        let user = try await call.userEvenIfBanned()
        let own = try await platform.edge.call(.walletInfo(user.wallet))
        let earned = try await platform.edge.call(.walletInfo(Deposits.wallet(ofSeller: user.id)))
        let inEscrow = try await platform.database.readLatest {
            try $0.integer(
                """
                SELECT SUM(deposit - refunded_fen - refunding_fen)
                FROM market_orders \($0.using("market_orders_bought"))
                WHERE buyer_id = \(user.id) AND state = 'paid' AND paid_by = \(Escrow.wallet)
                """)
        }
        return try .json([
            "balance": own.balanceFen, "held": own.heldFen + inEscrow,
            "earnings": earned.balanceFen,
        ])
    }

    /// Reads a body first, since the order could change while a slow client sends that.
    func visibleOrder(_ call: Call, after read: () async throws -> Field) async throws -> (
        seen: Seen, body: Result<Field, any Error>
    ) {
        let body: Result<Field, any Error>
        do { body = .success(try await read()) } catch { body = .failure(error) }
        return (try await visibleOrder(call), body)
    }

    func visibleOrder(_ call: Call) async throws -> Seen {
        let claims = try call.claims()
        let id = try call.path("id").id()
        let (orders, accounts) = try await platform.database.readLatest {
            try Order.all([id], accounts: [claims.account], in: $0)
        }
        let user = try claims.owner(accounts[claims.account])
        guard let order = orders.first,
            user.id == order.buyer || user.id == order.seller || user.isOperator
        else {
            throw Problem.notFound("order \(id)")
        }
        return (order, user)
    }

    /// Takes a step of the locked order if the table allows it, and returns the order once the step
    /// is carried out.
    ///
    /// - Parameters:
    ///   - known: the call's `visibleOrder`, if the caller has just read it.
    ///   - isRepeat: true if the step was taken already, so that a retry succeeds.
    func take(
        _ step: OrderStep, _ call: Call, of known: Seen? = nil,
        unless isRepeat: @escaping RepeatTest = { _, _ in false },
        _ decision: @escaping Decision
    ) async throws -> Order {
        try await change(step, call, of: known, unless: isRepeat) { order, user, db in
            try decision(order, user, db)
            return nil
        }
    }

    /// Like `take`, for the steps of every order, which save a read.
    func change(
        _ step: OrderStep, _ call: Call, of known: Seen? = nil,
        unless isRepeat: @escaping RepeatTest, _ decision: @escaping Change
    ) async throws -> Order {
        let (seen, user) = if let known { known } else { try await visibleOrder(call) }
        let revision = try call.query("revision").optional?.text(1...64)
        let actor = OrderActor(user, of: seen, revision: revision)
        try actor.rows(of: step)
        // This finishes an earlier step, and notices an expiry, a refund or a case on the edge whose
        // event is still to come.
        try await flow.advance(seen)
        let decided = try await platform.database.write { db in
            let order = try flow.clocks.lock(seen.id, in: db)
            var changed: Order?
            if try !isRepeat(order, db) {
                try actor.admit(step, of: order)
                changed = try decision(order, user, db)
            }
            let latest = try changed ?? Order.find(order.id, in: db)
            return order.shipment == nil ? latest : try flow.clocks.update(latest, in: db)
        }
        return try await flow.advance(decided)
    }

    private func reply(_ order: Order, expecting states: [Order.State], _ verb: String) throws
        -> Response
    {
        guard states.contains(order.state) else { throw Self.conflict(order, verb) }
        return try .json(order)
    }

    static func conflict(_ order: Order, _ verb: String) -> Problem {
        .conflict("state", "order \(order.id) is \(order.state), and cannot be \(verb)")
    }
}
