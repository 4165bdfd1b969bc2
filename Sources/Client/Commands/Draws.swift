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
    /// Nil without a draw, and once the pool is closed.
    public var round: DrawRound? { try? DrawRound(reply) }
}

extension StockInfo {
    /// The time of the next draw; nil without a draw, and after the last one.
    public var drawsAtMs: Int64? { try? reply["draws_at"].optional?.integer() }
    /// Nil without a draw, and once the pool is closed.
    public var round: DrawRound? { try? DrawRound(reply) }
}

/// The current round of a draw.
public struct DrawRound: Hashable, Sendable {
    public typealias State = Word<DrawRound>

    /// Counts from 1.
    public let number: Int
    /// True for the last planned round, and for an extra round.
    public let isLast: Bool
    public let state: State
    public let entrants: Int
    /// Nil while no round takes entries.
    public let drawsAtMs: Int64?

    init(_ info: Reply) throws {
        number = try info["round"].count()
        isLast = try number >= info["rounds"].count()
        state = try info["round_state"].word()
        entrants = try info["entrants"].count()
        drawsAtMs = try info["draws_at"].optional?.integer()
    }
}

extension Word<DrawRound> {
    public static let entering = Self("entering")
    public static let sealed = Self("sealed")
    public static let drawing = Self("drawing")
    public static let drawn = Self("drawn")
}

extension Reservation {
    /// True for a loser of a draw who may still get a unit that comes back.
    public var isOnWaitingList: Bool { outcome.rawValue == "soldout" && expiresMs != nil }
}

extension Command<Void> {
    /// `RAIN.EXTEND` or `STOCK.EXTEND`: moves the end of the open round, and all later rounds.
    ///
    /// - Parameter round: the command fails if another round is open.
    public static func drawExtend(
        _ pool: Pool, by time: Duration, round: Int? = nil, request: String? = nil
    ) -> Self {
        let command = Request("\(pool.family).EXTEND", .idempotent).with(pool.id).requestID(request)
        return Self(
            command.with(time.wholeSeconds).option("ROUND", round), changes: [pool.cacheKey])
    }

    /// `RAIN.DRAW` or `STOCK.DRAW`: ends the open round now.
    ///
    /// - Parameter round: the command fails if another round is open.
    public static func drawNow(_ pool: Pool, round: Int? = nil, request: String? = nil) -> Self {
        let command = Request("\(pool.family).DRAW", .idempotent).with(pool.id).requestID(request)
        return Self(command.option("ROUND", round), changes: [pool.cacheKey])
    }
}

/// One user's entry in one round.
public struct DrawEntry: Hashable, Sendable {
    public typealias Outcome = Word<DrawEntry>

    public let user: String
    /// Counts from 1.
    public let round: Int
    public let slice: Int
    public let outcome: Outcome
    /// In hexadecimal; nil until the round is drawn.
    public let salt: String?

    init(_ reply: Reply) throws {
        user = try reply["user"].text()
        round = try reply["round"].count()
        slice = try reply["slice"].count()
        outcome = try reply["outcome"].word()
        salt = try reply["salt"].optional?.text()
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
    /// `RAIN.ENTRIES` or `STOCK.ENTRIES`: lists a draw's entries.
    public static func drawEntries(_ pool: Pool, cursor: String? = nil, count: Int? = nil) -> Self {
        let command = Request("\(pool.family).ENTRIES", .readOnly).with(pool.id)
        return page(command, cursor: cursor, count: count) { try DrawEntry($0) }
    }
}

/// The units that a lot has given one slice of a draw.
public struct DrawShare: Hashable, Sendable {
    /// Counts from 1.
    public let round: Int
    public let slice: Int
    /// 0 if the region had no eligible entrant left, and went on in order of arrival.
    public let eligible: Int
    public let units: Int
    /// The first slice of the region, and the lot's number there. Nil in draws of release 0.4.0.
    public let part: Int?
    public let lot: Int?
    /// In hexadecimal.
    public let salt: String?

    init(_ reply: Reply) throws {
        round = try reply["round"].count()
        slice = try reply["slice"].count()
        eligible = try reply["eligible"].count()
        units = try reply["units"].count()
        part = try reply["part"].optional?.count()
        lot = try reply["lot"].optional?.count()
        salt = try reply["salt"].optional?.text()
    }
}

extension Command<Page<DrawShare>> {
    /// `RAIN.SHARES` or `STOCK.SHARES`: lists how a draw's units went to its slices.
    public static func drawShares(_ pool: Pool, cursor: String? = nil, count: Int? = nil) -> Self {
        let command = Request("\(pool.family).SHARES", .readOnly).with(pool.id)
        return page(command, cursor: cursor, count: count) { try DrawShare($0) }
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
    /// `GROUP.SET`: creates a group, or changes its limits. Its slices and regions cannot change.
    ///
    /// - Parameter layout: true gives a new group the cluster's layout. It excludes `slices`.
    /// - Parameter hasAllRegions: true for `REGIONS all`, in place of `regions`.
    /// - Parameter off: the limits to remove: `wins`, `fen`, `unpaid` or `per`. A call that lacks a
    ///   limit of the group, and does not name it here, is rejected.
    public static func groupSet(
        _ name: String, _ limits: GroupLimits, slices: Int? = nil, regions: [String: Int]? = nil,
        layout: Bool = false, hasAllRegions: Bool = false, off: [String] = []
    ) -> Self {
        let shares = regions?.map { "\($0)=\($1)" }.sorted().joined(separator: ",")
        var request = Request("GROUP.SET", .idempotent).with(name).option("WINS", limits.wins)
            .option("FEN", limits.fen).option("UNPAID", limits.unpaid)
            .option("PER", limits.dailyInZone == nil ? nil : "day")
            .option("ZONE", limits.dailyInZone).option("SLICES", slices)
            .option("REGIONS", hasAllRegions ? "all" : shares)
            .option("LAYOUT", layout ? "current" : nil)
        for limit in off { request = request.option(limit.uppercased(), "off") }
        return Self(request)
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
