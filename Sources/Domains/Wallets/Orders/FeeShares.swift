import EdgeTypes

/// What refunds and reversals have taken of the fee of `ORDER.PAY … WALLET … FEE`.
///
/// Each changes this trade before it moves money, so no part of the fee goes back twice. It also puts
/// the refunds in order: the next one waits until the last has ended.
public struct FeeShares: TradeRecord {
    struct Share: Equatable {
        let repayment: String
        let fen: Fen
        var isReturned = false
    }

    /// Bounds the row's size. Beyond it, the oldest shares are kept only as their sum.
    private static let shareLimit = 4 * Trade.refundLimit
    /// Stands for the repayments of that sum.
    private static let earlier = String(repeating: "0", count: 32)

    public static let kinds = [Trade.Kind.claim]
    public var stored: Trade
    var shares: [Share] = []
    /// True once a reversal has begun.
    public internal(set) var isClosed = false
    /// What reversals have set aside. Releases up to 0.9.0 did not record it.
    var reversedFen: Fen = 0

    public init(stored: Trade) { self.stored = stored }

    /// For an order that `hasOwnBooks`, they are on its shard.
    public static func id(of order: OrderID) -> String {
        Trade.Kind.claim.letter + OrderAccount.id(of: order).dropFirst()
    }

    /// What refunds have taken, or are about to take.
    public var takenFen: Fen { shares.filter { !$0.isReturned }.reduce(0) { $0 + $1.fen } }

    public var lastRepayment: String? { shares.last?.repayment }

    /// What the fee's wallet has of a fee, before this repayment takes its share.
    func keptFen(of feeFen: Fen, before repayment: String) -> Fen {
        guard !isClosed || reversedFen > 0 else { return 0 }
        return feeFen - reversedFen - takenFen + (share(of: repayment) ?? 0)
    }

    /// Nil if the repayment has none yet. It never changes once the repayment has its record.
    public func share(of repayment: String) -> Fen? {
        shares.first { $0.repayment == repayment }?.fen
    }

    public mutating func reserve(_ fen: Fen, for repayment: String) {
        precondition(fen >= 0)
        guard share(of: repayment) == nil else { return }
        if shares.count >= Self.shareLimit {
            let sumFen = shares[..<2].filter { !$0.isReturned }.reduce(0) { $0 + $1.fen }
            shares[..<2] = [Share(repayment: Self.earlier, fen: sumFen)]
        }
        shares.append(Share(repayment: repayment, fen: fen))
    }

    /// Replaces the share of a refund that has no record yet.
    mutating func set(_ fen: Fen, for repayment: String) {
        shares.removeAll { $0.repayment == repayment }
        if fen > 0 { reserve(fen, for: repayment) }
    }

    /// A change that only brings them back into their shard's memory.
    public mutating func recall() { stored.endedMs = 0 }

    /// Call it once a failed repayment's share is back in the fee's wallet.
    public mutating func release(_ repayment: String) {
        guard let index = shares.firstIndex(where: { $0.repayment == repayment }) else { return }
        shares[index].isReturned = true
    }

    /// Keeps refunds from taking what reversals return.
    ///
    /// - Parameter totalFen: the sum of the earlier reversals and the next one.
    public mutating func setAside(totalFen: Fen) {
        precondition(totalFen > 0)
        (isClosed, reversedFen) = (true, max(reversedFen, totalFen))
    }
}
