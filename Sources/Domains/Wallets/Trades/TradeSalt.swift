import EdgeTypes

/// What an installation adds to a request id to make a trade's id, so that another installation with
/// the same merchant account gets another one. It is journaled once, and never leaves memory.
public struct TradeSalt: TradeRecord {
    public static let kinds = [Trade.Kind.claim]
    public static let id = Trade.id(.claim, hash: String(repeating: "0", count: 27), shard: 0)
    private static let surveyHash = String(repeating: "f", count: 27)

    public var stored: Trade
    /// Empty in an installation that had its trades before protocol 26.
    public var text = ""

    public init(stored: Trade) { self.stored = stored }

    /// An id that no trade has. Reading it asks whether a shard has worked with a provider.
    public static func surveyID(of shard: ShardID) -> String {
        Trade.id(.claim, hash: surveyHash, shard: shard)
    }

    static func isSurvey(_ id: Text64) -> Bool {
        id.bytes.dropFirst().starts(with: surveyHash.utf8)
    }
}
