/// The platform's share of what buyers pay in the shop.
///
/// It applies to the shipping fee too. An order keeps the rate of its checkout.
struct Commission: Sendable, SQLValueConvertible {
    static let range: ClosedRange<Int64> = 0...10_000

    let basisPoints: Int64

    init(basisPoints: Int64) {
        precondition(Self.range.contains(basisPoints))
        self.basisPoints = basisPoints
    }

    /// From an order's row.
    init(_ row: Row) { self.init(basisPoints: row.integer("commission")) }

    var sqlValue: SQLValue { .integer(basisPoints) }

    /// The option `FEE` of the edge's commands.
    var edgeFee: (wallet: String, basisPoints: Int) {
        (Deposits.commissionWallet, Int(basisPoints))
    }

    /// Rounds down, as the edge does.
    func fee(of fen: Int64) -> Int64 { fen * basisPoints / Self.range.upperBound }

    func sellerShare(of fen: Int64) -> Int64 { fen - fee(of: fen) }
}
