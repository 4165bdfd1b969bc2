import EdgeTypes

/// Tells the wins that may be among their rain's largest from those that cannot be.
///
/// Of n wins it admits about 100 · (1 + ln(n / 100)). Forgetting a rain only admits more.
public struct LargestWins: Sendable {
    private static let mostRains = 256

    /// The largest first.
    private var amounts: [PoolKey: [(fen: Fen, id: UInt64)]] = [:]

    public init() {}

    /// - Parameter id: tells wins of one amount apart. A winner can repeat a win, which counts once.
    public mutating func admit(_ fen: Fen, id: UInt64, of rain: PoolKey) -> Bool {
        if let known = amounts[rain] {
            let isTooSmall =
                known.count == WinnerCommand.topLimit && fen <= known[known.count - 1].fen
            if isTooSmall || known.contains(where: { $0 == (fen, id) }) { return false }
        }
        var known = amounts.removeValue(forKey: rain) ?? []
        if amounts.count >= Self.mostRains { amounts.removeAll() }
        if known.count == WinnerCommand.topLimit { known.removeLast() }
        known.insert((fen, id), at: known.firstIndex { $0.fen < fen } ?? known.count)
        amounts[rain] = known
        return true
    }
}
