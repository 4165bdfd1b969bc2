import EdgeTypes

/// A sample of a rain's amounts, counted in bins of equal width.
struct AmountHistogram: ReplyRecord {
    private static let binLimit: Fen = 40

    private var sampled = 0
    private var minFen: Fen?
    private var medianFen: Fen?
    private var maxFen: Fen?
    private var fromFen: Fen?
    private var widthFen: Fen?
    /// Bin `i` counts the amounts from `fromFen + i * widthFen` up to the start of the next bin.
    private var counts: [Int] = []

    init() {}

    init(_ amounts: [Fen]) {
        let sorted = amounts.sorted()
        guard let low = sorted.first, let high = sorted.last else { return }
        let width = Self.width(from: low, to: high)
        let firstBin = low / width
        (sampled, minFen, medianFen, maxFen) = (sorted.count, low, sorted[sorted.count / 2], high)
        (fromFen, widthFen) = (firstBin * width, width)
        counts = Array(repeating: 0, count: Int(high / width - firstBin) + 1)
        for amount in sorted { counts[Int(amount / width - firstBin)] += 1 }
    }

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
}
