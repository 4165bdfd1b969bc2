import EdgeTypes

/// The part of an order's money that is its fee. This is the only formula of a fee or its share.
///
/// The fee is rounded on the total that the payee and the fee's wallet have. So every series of
/// releases and refunds that leads to a total leaves the same fee.
public struct FeeRate: Sendable {
    private let numerator: Fen
    private let denominator: Fen
    private let roundsUp: Bool

    /// A rate that was agreed. Its fee is rounded down.
    public init(basisPoints: Int64) {
        (numerator, denominator, roundsUp) = (basisPoints, 10_000, false)
    }

    /// The rate of a fee that has been taken already. What goes back of it is rounded down.
    init(feeFen: Fen, of paidFen: Fen) {
        (numerator, denominator, roundsUp) = (feeFen, paidFen, true)
    }

    public func fee(of totalFen: Fen) -> Fen {
        roundsUp
            ? numerator - (denominator - totalFen).part(numerator, of: denominator)
            : totalFen.part(numerator, of: denominator)
    }

    /// The fee's part of an amount by which the two wallets' total exceeds `restFen`.
    ///
    /// - Parameter keptFen: what the fee's wallet has of that larger total.
    func share(of fen: Fen, above restFen: Fen, keptFen: Fen) -> Fen {
        precondition(restFen >= 0, "more is taken back than was paid")
        precondition(fen >= 0)
        return min(fen, max(0, keptFen - fee(of: restFen)))
    }
}

extension Fen {
    /// The amount times `numerator / denominator`, rounded down; 0 if the denominator is 0.
    public func part(_ numerator: Fen, of denominator: Fen) -> Fen {
        denominator == 0 ? 0 : Fen(clamping: Int128(self) * Int128(numerator) / Int128(denominator))
    }
}
