extension Command<Void> {
    /// `STOCK.CREATE`: creates a SKU. It also succeeds if the same SKU exists, until that has
    /// given anything or is closed.
    ///
    /// - Parameter hold: how long an unpaid order holds its units; 30 minutes by default.
    public static func stockCreate(
        _ sku: String, units: Int, priceFen: Int64? = nil, hold: Duration? = nil,
        options: PoolOptions = PoolOptions()
    ) -> Self {
        let command = Request("STOCK.CREATE", .idempotent).with(sku).option("UNITS", units)
            .option("PRICE", priceFen).option("HOLD", hold?.wholeSeconds).options(options)
            .creationID(options.request)
        return Self(command, changes: [CacheKey(.stock, sku)])
    }

    /// `STOCK.ALTER`: changes at least one value. The price and the hold apply to new orders.
    public static func stockAlter(
        _ sku: String, opensMs: Int64? = nil, closesMs: Int64? = nil, limit: Int? = nil,
        priceFen: Int64? = nil, hold: Duration? = nil, request: String? = nil
    ) -> Self {
        let command = Request("STOCK.ALTER", .idempotent).with(sku).requestID(request)
            .option("OPENS", opensMs).option("CLOSES", closesMs).option("LIMIT", limit)
            .option("PRICE", priceFen).option("HOLD", hold?.wholeSeconds)
        return Self(command, changes: [CacheKey(.stock, sku)])
    }

    /// `STOCK.REFILL`: adds units.
    public static func stockRefill(_ sku: String, units: Int, request: String? = nil) -> Self {
        let command = Request("STOCK.REFILL", .idempotent).with(sku).with(units).requestID(request)
        return Self(command, changes: [CacheKey(.stock, sku)])
    }
}

extension Command<Int> {
    /// `STOCK.WITHDRAW`: takes up to `units` unsold units out, and returns how many it took.
    ///
    /// - Parameter pending: true to take the rest as orders free their units. Each taking is a
    ///   `stock.withdrawn` event.
    public static func stockWithdraw(
        _ sku: String, units: Int, pending: Bool = false, request: String? = nil
    ) -> Self {
        let command = Request("STOCK.WITHDRAW", .idempotent).with(sku).with(units)
            .requestID(request).option("PENDING", pending ? "yes" : nil)
        return Self(command, changes: [CacheKey(.stock, sku)]) { try $0.count() }
    }
}

extension Command<Reservation> {
    /// `STOCK.RESERVE`: reserves all `quantity` units or none, as a new order.
    ///
    /// - Parameters:
    ///   - note: up to 256 bytes for the order's row and its `order.reserved` event.
    ///   - priceFen: the price of a unit that the user has seen. At any other, the outcome is `price`.
    ///   - tags: as for `rainGrab`.
    public static func stockReserve(
        _ sku: String, user: String, quantity: Int = 1, request: String? = nil,
        region: String? = nil, note: String? = nil, priceFen: Int64? = nil, tags: [String]? = nil
    ) -> Self {
        let command = Request("STOCK.RESERVE", .idempotent).with(sku).with(user).with(quantity)
            .requestID(request).option("REGION", region).option("NOTE", note)
            .option("PRICE", priceFen).tags(tags)
        return Self(command) { try Reservation($0) }
    }
}

extension Command<[OrderSummary]> {
    /// `STOCK.ORDERS`: lists a user's orders.
    public static func stockOrders(_ sku: String, user: String, region: String? = nil) -> Self {
        let command = Request("STOCK.ORDERS", .readOnly).with(sku).with(user)
            .option("REGION", region)
        return Self(command) { try $0.array().map(OrderSummary.init) }
    }
}

extension Command<StockInfo> {
    /// `STOCK.INFO`: shows a SKU.
    public static func stockInfo(_ sku: String) -> Self {
        Self(Request("STOCK.INFO", .readOnly).with(sku), cacheKey: CacheKey(.stock, sku)) {
            try StockInfo($0)
        }
    }
}

extension Command<Page<String>> {
    /// `STOCK.LIST`: lists the ids of SKUs.
    public static func stockList(
        state: Pool.State? = nil, cursor: String? = nil, count: Int? = nil
    ) -> Self {
        let command = Request("STOCK.LIST", .readOnly).option("STATE", state?.rawValue)
        return page(command, cursor: cursor, count: count) { try $0.text() }
    }
}

/// The result of a reservation.
public struct Reservation: Hashable, Sendable {
    public typealias Outcome = Word<Reservation>

    public let outcome: Outcome
    /// The order's id. With `limit`, the user's unpaid order if there is one.
    public let order: String?
    /// With `entered`, the time of the draw.
    public let expiresMs: Int64?
    /// With `price`, what a unit costs.
    public let priceFen: Int64?

    init(_ reply: Reply) throws {
        outcome = try reply[0].word()
        order = try reply[1].optional?.text()
        expiresMs = try reply[2].nonzero()
        priceFen = outcome == .price ? try reply[3].integer() : nil
    }
}

extension Word<Reservation> {
    /// The user is banned, or has the wrong tags.
    public static let denied = Self("denied")
    public static let reserved = Self("reserved")
    /// The request reserved earlier, perhaps in an earlier attempt of this call. This is that order.
    public static let repeated = Self("repeat")
    /// The request reserved earlier, and that order is cancelled or expired.
    public static let ended = Self("ended")
    /// The price is not the one that the user has seen.
    public static let price = Self("price")
    public static let soldOut = Self("soldout")
    /// The pool is not open yet.
    public static let early = Self("early")
    public static let paused = Self("paused")
    public static let closed = Self("closed")
    /// The user has reached the limit.
    public static let limit = Self("limit")
    /// A crash has quarantined the slice that serves this user.
    public static let lost = Self("lost")
}

/// One of a user's orders.
public struct OrderSummary: Hashable, Sendable {
    public let order: String
    public let state: OrderInfo.State
    public let quantity: Int
    public let expiresMs: Int64?

    init(_ reply: Reply) throws {
        order = try reply[0].text()
        state = try reply[1].word()
        quantity = try reply[2].count()
        expiresMs = try reply[3].nonzero()
    }
}

/// A SKU's definition and totals.
public struct StockInfo: Hashable, Sendable {
    public let id: String
    public let state: Pool.State
    /// Includes refills.
    public let units: Int
    public let available: Int
    /// Units that unpaid orders hold.
    public let pending: Int
    public let sold: Int
    /// Units that withdrawals have left pending.
    public let withdrawing: Int
    public let priceFen: Int64
    public let holdSeconds: Int
    public let limit: Int
    public let opensMs: Int64?
    public let closesMs: Int64?
    public let createdMs: Int64
    public let returned: Int
    public let quarantined: Int
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        id = try reply["id"].text()
        state = try reply["state"].word()
        units = try reply["units"].count()
        available = try reply["available"].count()
        pending = try reply["pending"].count()
        sold = try reply["sold"].count()
        withdrawing = try reply["withdrawing"].optional?.count() ?? 0
        priceFen = try reply["price"].integer()
        holdSeconds = try reply["hold"].count()
        limit = try reply["limit"].count()
        opensMs = try reply["opens"].nonzero()
        closesMs = try reply["closes"].nonzero()
        createdMs = try reply["created"].integer()
        returned = try reply["returned"].count()
        quarantined = try reply["quarantined"].count()
        self.reply = reply
    }
}
