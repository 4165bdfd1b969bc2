import EdgeTypes

/// What a shard knows of the reversal of one leg.
public struct ReversalReport: Sendable {
    public var shard: ShardID
    public var sequence: UInt64
    /// A store that has this entry has all reversals that the shard has done and forgotten.
    public var forgottenAt: UInt64
    /// Nil unless the shard has reversed the leg, and remembers that.
    public var debtFen: Fen?
    /// The key of that reversal's request, and its amount. Each is 0 if the shard does not know it.
    public var requestKey: UInt64
    public var reversedFen: Fen

    var value: Value {
        .array([
            .integer(Int64(shard)), .integer(Int64(sequence)), .integer(Int64(forgottenAt)),
            debtFen.map(Value.integer) ?? .null, .integer(Int64(bitPattern: requestKey)),
            .integer(reversedFen),
        ])
    }
}

extension ReversalReport {
    public init?(_ value: Value) {
        guard case .array(let items) = value, items.count >= 6, case .integer(let shard) = items[0],
            case .integer(let sequence) = items[1], case .integer(let forgottenAt) = items[2],
            case .integer(let key) = items[4], case .integer(let reversedFen) = items[5]
        else { return nil }
        self.init(
            shard: ShardID(clamping: shard), sequence: UInt64(clamping: sequence),
            forgottenAt: UInt64(clamping: forgottenAt), requestKey: UInt64(bitPattern: key),
            reversedFen: reversedFen)
        if case .integer(let fen) = items[3] { debtFen = fen }
    }
}
