import EdgeTypes

/// One of the cashier's things, such as a payment or a case. It is stored as a `Trade`, and only
/// `TradeCodec.swift` knows which column has which of its fields.
public protocol TradeRecord: Sendable {
    static var kinds: [Trade.Kind] { get }

    /// The fields that all records have, and the other columns as they were read.
    var stored: Trade { get set }

    /// A record whose own fields have their defaults. To decode a trade, use `init?(_:)`.
    init(stored: Trade)

    /// Names the column of each field, for both reading and writing.
    mutating func map(_ codec: inout TradeCodec)
}

extension TradeRecord {
    /// A new record, of the kind that its id has.
    public init(
        id: String, provider: String = Trade.ownProvider, fen: Fen = 0,
        state: Trade.State = .pending
    ) {
        let kind = Self.kinds.first { id.hasPrefix($0.letter) }
        guard let kind else { preconditionFailure("the id is of another kind") }
        self.init(stored: Trade(id: id, kind: kind, provider: provider, fen: fen))
        stored.state = state
    }

    /// Nil for a trade of another kind, or a malformed one.
    public init?(_ trade: Trade) {
        guard Self.kinds.contains(trade.kind) else { return nil }
        self.init(stored: trade)
        var codec = TradeCodec(trade, isReading: true)
        map(&codec)
        guard codec.isIntact else { return nil }
    }

    /// The stored form. That of an unchanged record is exactly the trade that was read.
    public var trade: Trade {
        var (record, codec) = (self, TradeCodec(stored, isReading: false))
        record.map(&codec)
        return codec.trade
    }

    public var id: String { stored.id }
    public var kind: Trade.Kind { stored.kind }
    public var isOpen: Bool { stored.isOpen }
    public var createdMs: UnixMs { stored.createdMs }

    public var provider: String {
        get { stored.provider }
        set { stored.provider = newValue }
    }

    public var fen: Fen {
        get { stored.fen }
        set { stored.fen = newValue }
    }

    public var state: Trade.State {
        get { stored.state }
        set { stored.state = newValue }
    }

    public var reason: String {
        get { stored.reason }
        set { stored.reason = newValue }
    }

    public var actor: String {
        get { stored.actor }
        set { stored.actor = newValue }
    }

    public var waiting: TradeWait? {
        get { stored.waiting }
        set { stored.waiting = newValue }
    }

    /// Ends the record, unless it has ended.
    public mutating func end(as outcome: Trade.State, reason: String = "") {
        if isOpen { (stored.state, stored.reason) = (outcome, reason) }
        precondition(!isOpen, "the outcome is not an end")
    }
}
