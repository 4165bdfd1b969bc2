import EdgeTypes

/// What open cases may still take from one wallet. A payout must leave that much in it.
public struct PayoutHolds: TradeRecord {
    public struct Hold: Equatable, Sendable {
        public let caseID: String
        public var fen: Fen
    }

    /// Bounds the row's size. A case that finds no room tries again at its next check.
    public static let limit = 100

    public static let kinds = [Trade.Kind.claim]
    public var stored: Trade
    public internal(set) var holds: [Hold] = []

    public init(stored: Trade) { self.stored = stored }

    /// True if further cases may be missing from `holds`.
    public var isFull: Bool { holds.count >= Self.limit }
    public var heldFen: Fen { holds.reduce(0) { $0 + $1.fen } }

    public mutating func hold(_ fen: Fen, for id: String) {
        precondition(fen > 0)
        if let index = holds.firstIndex(where: { $0.caseID == id }) {
            holds[index].fen = fen
        } else if !isFull {
            holds.append(Hold(caseID: id, fen: fen))
        }
    }

    public mutating func endHolds(for ids: [String]) { holds.removeAll { ids.contains($0.caseID) } }
}
