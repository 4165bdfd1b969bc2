/// Gives a pool's units away by lot, in rounds of equal length from its opening.
public struct Draw: Hashable, Sendable {
    /// The length of each round, in whole seconds.
    public var round: Duration
    public var rounds: Int

    public init(round: Duration, rounds: Int = 1) {
        self.round = round
        self.rounds = rounds
    }
}

extension Word<Grab> {
    /// The user takes part in a draw. Repeat the grab with the same request id after `timeMs`.
    public static let entered = Self("entered")
}

extension Word<Reservation> {
    /// The user takes part in a draw. Repeat the request with the same id after `expiresMs`.
    public static let entered = Self("entered")
}

extension RainInfo {
    /// The time of the next draw; nil without a draw, and after the last one.
    public var drawsAtMs: Int64? { try? reply["draws_at"].optional?.integer() }
}

extension StockInfo {
    /// The time of the next draw; nil without a draw, and after the last one.
    public var drawsAtMs: Int64? { try? reply["draws_at"].optional?.integer() }
}

/// An entry that was among the best of its round when it came.
public struct DrawEntry: Hashable, Sendable {
    public typealias Outcome = Word<DrawEntry>

    public let user: String
    /// Counts from 1.
    public let round: Int
    public let slice: Int
    public let outcome: Outcome

    init(_ reply: Reply) throws {
        user = try reply["user"].text()
        round = try reply["round"].count()
        slice = try reply["slice"].count()
        outcome = try reply["outcome"].word()
    }
}

extension Word<DrawEntry> {
    /// The entry waits for its draw, or has lost.
    public static let entered = Self("entered")
    public static let won = Self("won")
    /// It was drawn, but a limit or a ban stood in the way.
    public static let passed = Self("passed")
}

extension Command<Page<DrawEntry>> {
    /// `RAIN.ENTRIES` or `STOCK.ENTRIES`: lists the entries that a draw has kept.
    public static func drawEntries(_ pool: Pool, cursor: String? = nil, count: Int? = nil) -> Self {
        let command = Request("\(pool.family).ENTRIES", .readOnly).with(pool.id)
        return page(command, cursor: cursor, count: count) { try DrawEntry($0) }
    }
}

/// What one user may have of all pools of a group. Nil is no limit.
public struct GroupLimits: Hashable, Sendable {
    /// Packets and units.
    public var wins: Int?
    /// A user who has won this much gets no more packets.
    public var fen: Int64?
    /// A user with so many cancelled or expired orders cannot reserve.
    public var unpaid: Int?
    /// The time zone, such as `Asia/Shanghai`, at whose midnight the counts begin again.
    public var dailyInZone: String?

    public init(wins: Int? = nil, fen: Int64? = nil, unpaid: Int? = nil, dailyInZone: String? = nil)
    {
        self.wins = wins
        self.fen = fen
        self.unpaid = unpaid
        self.dailyInZone = dailyInZone
    }
}

/// A group's limits, and the slices of its pools.
public struct GroupInfo: Hashable, Sendable {
    public let name: String
    public let limits: GroupLimits
    public let slices: Int
    /// As `a=60,b=40`; nil if the group tells no regions apart.
    public let regions: String?
    /// The name of its layout; nil if it has none.
    public let layout: String?

    init(_ reply: Reply) throws {
        name = try reply["name"].text()
        limits = GroupLimits(
            wins: try reply["wins"].optional?.count(), fen: try reply["fen"].optional?.integer(),
            unpaid: try reply["unpaid"].optional?.count(),
            dailyInZone: try reply["zone"].optional?.text())
        slices = try reply["slices"].count()
        regions = try reply["regions"].optional?.text()
        layout = try reply["layout"].optional?.text()
    }
}

extension Command<GroupInfo?> {
    /// `GROUP.INFO`: shows a group; nil if there is none.
    public static func groupInfo(_ name: String) -> Self {
        Self(Request("GROUP.INFO", .readOnly).with(name)) { try $0.optional.map(GroupInfo.init) }
    }
}

extension Command<Void> {
    /// `GROUP.SET`: creates a group, or replaces its limits. Its slices and regions cannot change.
    ///
    /// - Parameter layout: true gives a new group the cluster's layout. It excludes `slices`.
    public static func groupSet(
        _ name: String, _ limits: GroupLimits, slices: Int? = nil, regions: [String: Int]? = nil,
        layout: Bool = false
    ) -> Self {
        let shares = regions?.map { "\($0)=\($1)" }.sorted().joined(separator: ",")
        return Self(
            Request("GROUP.SET", .idempotent).with(name).option("WINS", limits.wins)
                .option("FEN", limits.fen).option("UNPAID", limits.unpaid)
                .option("PER", limits.dailyInZone == nil ? nil : "day")
                .option("ZONE", limits.dailyInZone).option("SLICES", slices)
                .option("REGIONS", shares).option("LAYOUT", layout ? "current" : nil))
    }

    /// `GROUP.DROP`: removes a group. It fails while one of the group's pools is open.
    public static func groupDrop(_ name: String) -> Self {
        Self(Request("GROUP.DROP", .idempotent).with(name))
    }

    /// `USER.BAN`, which can also cancel the user's unpaid orders.
    public static func userBan(_ user: String, for duration: Duration? = nil, releasingOrders: Bool)
        -> Self
    {
        Self(
            Request("USER.BAN", .idempotent).with(user).option("SECONDS", duration?.wholeSeconds)
                .option("RELEASE", releasingOrders ? "yes" : nil))
    }
}
