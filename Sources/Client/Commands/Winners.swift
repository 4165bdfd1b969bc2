extension Command<[RainWinner]> {
    /// `RAIN.TOP`: lists a rain's largest wins; 10 by default, and 100 at most.
    public static func rainTop(_ id: String, count: Int? = nil) -> Self {
        Self(Request("RAIN.TOP", .readOnly).with(id).option("COUNT", count)) {
            try $0.array().map(RainWinner.init)
        }
    }
}

/// Fixed prizes of one amount, which are part of a rain's total and count.
public struct RainTier: Hashable, Sendable {
    public var count: Int
    public var fen: Int64
    /// The name of a prize that is not money, such as a coupon. `fen` may then be 0.
    public var prize: String?

    public init(count: Int, fen: Int64) {
        self.count = count
        self.fen = fen
    }

    public init(count: Int, fen: Int64 = 0, prize: String) {
        self.init(count: count, fen: fen)
        self.prize = prize
    }
}

/// One of a rain's largest wins.
public struct RainWinner: Hashable, Sendable {
    public let user: String
    public let fen: Int64
    public let packet: Int
    public let timeMs: Int64
    /// The `info` of the winner's token as JSON; nil if it had none, or a back end grabbed.
    public let info: String?
    /// The name of a prize that is not only money.
    public let prize: String?

    init(_ reply: Reply) throws {
        user = try reply["user"].text()
        fen = try reply["amount"].integer()
        packet = try reply["packet"].count()
        timeMs = try reply["at"].integer()
        info = try reply["info"].optional?.text()
        prize = try reply["prize"].optional?.text()
    }
}
