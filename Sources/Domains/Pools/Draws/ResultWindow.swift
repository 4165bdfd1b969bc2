import EdgeTypes

/// When a draw's entrants ask for their results: between one and two spreads after the draw.
///
/// The spread grows with the entries of a slice. Early entrants get a short one and later ones a
/// longer one, so the rate stays even although the size of the crowd is not known in advance.
enum ResultWindow {
    /// The most queries that a slice should get.
    private static let queriesPerMs = 10
    /// A client's own jitter covers a shorter spread.
    private static let spreadsMs: ClosedRange<Int64> = 100...30_000

    /// - Parameters:
    ///   - nextRoundMs: the length of the next round, which a loser's query must still enter.
    ///   - holdMs: a winner's time to pay, of which three quarters must be left.
    static func spreadMs(entrants: Int, nextRoundMs: Int64?, holdMs: Int64?) -> Int64 {
        let mostMs = min(spreadsMs.upperBound, min((nextRoundMs ?? .max) / 4, (holdMs ?? .max) / 8))
        let spreadMs = min(Int64(entrants / queriesPerMs), mostMs)
        return spreadsMs.contains(spreadMs) ? spreadMs : 0
    }
}

extension Reply {
    /// Of `entered`: the client asks for the result once to twice this long after the draw.
    ///
    /// It travels in `packet`, where every negative number stands for none.
    public internal(set) var spreadMs: Int64 {
        get { max(0, ~packet) }
        set { packet = ~newValue }
    }
}
