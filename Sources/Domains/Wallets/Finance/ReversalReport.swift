import EdgeTypes

/// What a shard knows of the reversal of one leg.
public struct ReversalReport: Sendable {
    public var shard: ShardID
    public var sequence: UInt64
    /// A store that has this entry has all reversals that the shard has done and forgotten.
    public var forgottenAt: UInt64
    /// Nil unless the shard has reversed the leg, and remembers that.
    public var debtFen: Fen?

    var value: Value {
        let numbers = [Int64(shard), Int64(sequence), Int64(forgottenAt)]
        return .array(numbers.map(Value.integer) + [debtFen.map(Value.integer) ?? .null])
    }
}

extension ReversalReport {
    public init?(_ value: Value) {
        guard case .array(let items) = value, items.count == 4, case .integer(let shard) = items[0],
            case .integer(let sequence) = items[1], case .integer(let forgottenAt) = items[2]
        else { return nil }
        self.init(
            shard: ShardID(clamping: shard), sequence: UInt64(clamping: sequence),
            forgottenAt: UInt64(clamping: forgottenAt))
        if case .integer(let fen) = items[3] { debtFen = fen }
    }
}
