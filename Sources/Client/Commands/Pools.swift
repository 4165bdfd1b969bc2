/// Names a rain or a SKU, for the commands that both have.
public enum Pool: Hashable, Sendable {
    case rain(String)
    case stock(String)

    public typealias State = Word<Pool>

    var family: String { if case .rain = self { "RAIN" } else { "STOCK" } }

    var id: String {
        switch self {
        case .rain(let id), .stock(let id): id
        }
    }

    var cacheKey: CacheKey {
        if case .rain = self { CacheKey(.rain, id) } else { CacheKey(.stock, id) }
    }

    func request(_ verb: String) -> Request { Request("\(family).\(verb)", .idempotent).with(id) }
}

extension Word<Pool> {
    public static let scheduled = Self("scheduled")
    /// A sold-out sale is still open. A sold-out rain closes within a minute.
    public static let open = Self("open")
    public static let paused = Self("paused")
    public static let closing = Self("closing")
    public static let closed = Self("closed")
}

extension RainInfo {
    /// The name of the rain's layout; nil if it has none.
    public var layout: String? { try? reply["layout"].optional?.text() }
}

extension StockInfo {
    /// The name of the SKU's layout; nil if it has none.
    public var layout: String? { try? reply["layout"].optional?.text() }
}

/// What an acknowledgement of a pool's command means.
public enum Durability: String, Sendable { case memory, journal, replicated }

/// What happens to quarantined units.
public enum Resolution: String, Sendable {
    /// They go on sale again.
    case release = "RELEASE"
    /// They go back to the funder.
    case `return` = "RETURN"
}

/// The options that both rains and SKUs are created with. Nil leaves the node's default.
public struct PoolOptions: Sendable {
    /// For whom a back end creates a pool.
    public enum Maker: String, Sendable { case viewer, shop }

    public var opensMs: Int64?
    public var closesMs: Int64?
    /// The most packets or units for one user; 1 by default.
    public var limit: Int?
    public var slices: Int?
    public var durability: Durability?
    /// Each region's share.
    public var regions: [String: Int]?
    /// True for `REGIONS all`, in place of `regions`. Each call for a user must then name a region.
    public var hasAllRegions = false
    /// Users need this among their token's `tags`.
    public var requiredTag: String?
    /// Users need a connection that is subscribed to this room.
    public var room: String?
    /// Users with this among their token's `tags` cannot win.
    public var excludedTag: String?
    /// Nil serves users in order of arrival.
    public var draw: Draw?
    /// The group whose limits the pool shares.
    public var group: String?
    /// Only for a SKU in a group: the SKUs of one product share their `limit`.
    public var product: String?
    /// Nil for a back end's own pool.
    public var maker: Maker?
    /// The creation's request id; a new one by default. Only a creation with the same id succeeds
    /// once the pool has given anything or is closed.
    public var request: String?

    public init(
        opensMs: Int64? = nil, closesMs: Int64? = nil, limit: Int? = nil, slices: Int? = nil,
        durability: Durability? = nil, regions: [String: Int]? = nil, requiredTag: String? = nil,
        room: String? = nil
    ) {
        self.opensMs = opensMs
        self.closesMs = closesMs
        self.limit = limit
        self.slices = slices
        self.durability = durability
        self.regions = regions
        self.requiredTag = requiredTag
        self.room = room
    }
}

extension Request {
    consuming func options(_ options: PoolOptions) -> Request {
        let regions = options.regions?.map { "\($0)=\($1)" }.sorted().joined(separator: ",")
        return option("OPENS", options.opensMs).option("CLOSES", options.closesMs)
            .option("LIMIT", options.limit).option("SLICES", options.slices)
            .option("DURABILITY", options.durability?.rawValue).option(
                "REGIONS", options.hasAllRegions ? "all" : regions
            )
            .option("REQUIRE", options.requiredTag).option("ROOM", options.room)
            .option("EXCLUDE", options.excludedTag).option("GROUP", options.group)
            .option("DRAW", options.draw?.round.wholeSeconds).option("ROUNDS", options.draw?.rounds)
            .option("MAKER", options.maker?.rawValue).option("PRODUCT", options.product)
    }

    consuming func tags(_ tags: [String]?) -> Request {
        option("TAGS", tags.map { $0.isEmpty ? "-" : $0.joined(separator: ",") })
    }
}

extension Command<Void> {
    /// `RAIN.WARM` or `STOCK.WARM`: allocates every slice. The node may take 30 s longer to reply.
    public static func warm(_ pool: Pool) -> Self {
        Self(pool.request("WARM").waiting(.seconds(30)), changes: [pool.cacheKey])
    }

    /// `RAIN.PAUSE` or `STOCK.PAUSE`.
    public static func pause(_ pool: Pool) -> Self {
        Self(pool.request("PAUSE"), changes: [pool.cacheKey])
    }

    /// `RAIN.RESUME` or `STOCK.RESUME`: ends a pause.
    public static func resume(_ pool: Pool) -> Self {
        Self(pool.request("RESUME"), changes: [pool.cacheKey])
    }

    /// `RAIN.CLOSE` or `STOCK.CLOSE`: closes the pool for good.
    public static func close(_ pool: Pool) -> Self {
        Self(pool.request("CLOSE"), changes: [pool.cacheKey])
    }

    /// `RAIN.RESOLVE` or `STOCK.RESOLVE`: releases or returns quarantined units.
    public static func resolve(
        _ pool: Pool, _ resolution: Resolution, request: String? = nil
    ) -> Self {
        Self(
            pool.request("RESOLVE").requestID(request).with(resolution.rawValue),
            changes: [pool.cacheKey])
    }
}
