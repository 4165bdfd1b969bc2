extension Command<Void> {
    /// `RAIN.CREATE`: creates a rain. It also succeeds if the same rain exists, until that has
    /// given anything or is closed.
    ///
    /// - Parameter wallet: the wallet that pays the amount, if the packets are to be credited.
    public static func rainCreate(
        _ id: String, fen: Int64, count: Int, kind: RainInfo.Kind? = nil, minFen: Int64? = nil,
        maxFen: Int64? = nil, seed: String? = nil, from wallet: String? = nil,
        tiers: [RainTier] = [], options: PoolOptions = PoolOptions()
    ) -> Self {
        let prizes = tiers.map { "\($0.count)x\($0.fen)" + ($0.prize.map { "=" + $0 } ?? "") }
            .joined(separator: ",")
        let command = Request("RAIN.CREATE", .idempotent).with(id).option("AMOUNT", fen)
            .option("COUNT", count).option("KIND", kind?.rawValue).option("MIN", minFen)
            .option("MAX", maxFen).option("SEED", seed).option("FROM", wallet).options(options)
            .option("TIERS", tiers.isEmpty ? nil : prizes).creationID(options.request)
        let payer = wallet.map { [CacheKey(.wallet, $0)] } ?? []
        return Self(command, changes: payer)
    }

    /// `RAIN.ALTER`: changes the times or the limit. Give at least one.
    public static func rainAlter(
        _ id: String, opensMs: Int64? = nil, closesMs: Int64? = nil, limit: Int? = nil,
        request: String? = nil
    ) -> Self {
        let command = Request("RAIN.ALTER", .idempotent).with(id).requestID(request)
            .option("OPENS", opensMs).option("CLOSES", closesMs).option("LIMIT", limit)
        return Self(command, changes: [CacheKey(.rain, id)])
    }
}

extension Command<Grab> {
    /// `RAIN.GRAB`: grabs a packet for a user.
    ///
    /// - Parameter tags: the user's, which may be none. A pool with a required or an excluded tag
    ///   needs them.
    public static func rainGrab(
        _ id: String, user: String, request: String? = nil, region: String? = nil,
        walletRegion: String? = nil, tags: [String]? = nil
    ) -> Self {
        let command = Request("RAIN.GRAB", .idempotent).with(id).with(user).requestID(request)
            .option("REGION", region).option("WALLET_REGION", walletRegion).tags(tags)
        return Self(consume command) { try Grab($0) }
    }
}

extension Command<[Claim]> {
    /// `RAIN.CLAIMS`: lists a user's packets.
    public static func rainClaims(_ id: String, user: String, region: String? = nil) -> Self {
        let command = Request("RAIN.CLAIMS", .readOnly).with(id).with(user).option("REGION", region)
        return Self(command) { try $0.array().map(Claim.init) }
    }
}

extension Command<RainInfo> {
    /// `RAIN.INFO`: shows a rain.
    public static func rainInfo(_ id: String) -> Self {
        Self(Request("RAIN.INFO", .readOnly).with(id), cacheKey: CacheKey(.rain, id)) {
            try RainInfo($0)
        }
    }
}

extension Command<Page<String>> {
    /// `RAIN.LIST`: lists the ids of rains.
    public static func rainList(
        state: Pool.State? = nil, cursor: String? = nil, count: Int? = nil
    ) -> Self {
        let command = Request("RAIN.LIST", .readOnly).option("STATE", state?.rawValue)
        return page(command, cursor: cursor, count: count) { try $0.text() }
    }
}

/// The result of a grab.
public struct Grab: Hashable, Sendable {
    public typealias Outcome = Word<Grab>

    public let outcome: Outcome
    /// 0 unless the user has won.
    public let fen: Int64
    /// Nil unless the user has won, now or earlier.
    public let packet: Int?
    /// When the packet was granted, with `early` when the rain opens, or with `entered` when the
    /// draw is.
    public let timeMs: Int64?
    /// The name of the packet's prize; nil if it holds only money.
    public let prize: String?

    init(_ reply: Reply) throws {
        // The usual reply is read in one step, because each subscript retains the array.
        if case .array(let items) = reply, items.count >= 4, case .text(let word) = items[0],
            case .integer(let amount) = items[1], case .integer(let number) = items[2],
            case .integer(let time) = items[3], time != 0
        {
            (outcome, fen, packet, timeMs) = (Word(word), amount, Int(clamping: number), time)
            prize = items.count > 4 ? try items[4].optional?.text() : nil
            return
        }
        outcome = try reply[0].word()
        fen = try reply[1].integer()
        packet = try reply[2].optional?.count()
        timeMs = try reply[3].nonzero()
        prize = try reply[4].optional?.text()
    }
}

extension Word<Grab> {
    public static let granted = Self("granted")
    /// The user won earlier, perhaps in an earlier attempt of this call. This is that result.
    public static let repeated = Self("repeat")
    public static let soldOut = Self("soldout")
    /// The pool is not open yet.
    public static let early = Self("early")
    public static let paused = Self("paused")
    public static let closed = Self("closed")
    /// The user has reached the limit.
    public static let limit = Self("limit")
    /// A crash has quarantined the slice that serves this user.
    public static let lost = Self("lost")
    /// The user is banned.
    public static let denied = Self("denied")
}

/// A packet that a user has won.
public struct Claim: Hashable, Sendable {
    public let packet: Int
    public let fen: Int64
    public let timeMs: Int64
    /// The name of the packet's prize; nil if it holds only money.
    public let prize: String?

    init(_ reply: Reply) throws {
        prize = try reply[3].optional?.text()
        packet = try reply[0].count()
        fen = try reply[1].integer()
        timeMs = try reply[2].integer()
    }
}

/// A rain's definition and totals.
public struct RainInfo: Hashable, Sendable {
    public typealias Kind = Word<RainInfo>

    public let id: String
    public let kind: Kind
    public let state: Pool.State
    public let fen: Int64
    public let count: Int
    public let granted: Int
    public let grantedFen: Int64
    public let remaining: Int
    public let returnedFen: Int64
    public let limit: Int
    public let opensMs: Int64?
    public let closesMs: Int64?
    public let createdMs: Int64
    public let returned: Int
    public let quarantined: Int
    public let commitment: String
    /// Nil until the rain is closed.
    public let seed: String?
    /// The complete reply, for the fields that have no property.
    public let reply: Reply

    init(_ reply: Reply) throws {
        id = try reply["id"].text()
        kind = try reply["kind"].word()
        state = try reply["state"].word()
        fen = try reply["amount"].integer()
        count = try reply["count"].count()
        granted = try reply["granted"].count()
        grantedFen = try reply["granted_fen"].integer()
        remaining = try reply["remaining"].count()
        returnedFen = try reply["returned_fen"].integer()
        limit = try reply["limit"].count()
        opensMs = try reply["opens"].nonzero()
        closesMs = try reply["closes"].nonzero()
        createdMs = try reply["created"].integer()
        returned = try reply["returned"].count()
        quarantined = try reply["quarantined"].count()
        commitment = try reply["commitment"].text()
        seed = try reply["seed"].optional?.text()
        self.reply = reply
    }
}

extension Word<RainInfo> {
    public static let spread = Self("spread")
    public static let luck = Self("luck")
    public static let equal = Self("equal")
}
