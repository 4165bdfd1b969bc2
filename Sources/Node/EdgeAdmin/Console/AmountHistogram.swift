import EdgeTypes

/// A sample of a rain's amounts, counted in bins of equal width.
struct AmountHistogram: Sendable {
    private static let binLimit: Fen = 40

    private let sorted: [Fen]

    init(_ amounts: [Fen]) { sorted = amounts.sorted() }

    /// The smallest of 1, 2, 5, 10, 20, … fen that covers the range with at most `binLimit` bins.
    private static func width(from low: Fen, to high: Fen) -> Fen {
        var power: Fen = 1
        while true {
            for width in [power, 2 * power, 5 * power] where high / width - low / width < binLimit {
                return width
            }
            power *= 10
        }
    }

    /// Bin `i` counts the amounts from `from_fen + i * width_fen` up to the start of the next bin.
    var value: Value {
        guard let low = sorted.first, let high = sorted.last else {
            return .map([.init("sampled", .integer(0)), .init("counts", .array([]))])
        }
        let width = Self.width(from: low, to: high)
        let firstBin = low / width
        var counts = [Int64](repeating: 0, count: Int(high / width - firstBin) + 1)
        for amount in sorted { counts[Int(amount / width - firstBin)] += 1 }
        return .map([
            .init("sampled", .integer(Int64(sorted.count))), .init("min_fen", .integer(low)),
            .init("median_fen", .integer(sorted[sorted.count / 2])),
            .init("max_fen", .integer(high)), .init("from_fen", .integer(firstBin * width)),
            .init("width_fen", .integer(width)), .init("counts", .array(counts.map(Value.integer))),
        ])
    }
}
