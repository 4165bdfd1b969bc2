/// Gives all copies of shards together a quarter of an event loop's time, a piece at a time.
///
/// Taking a piece costs a learner about what making it costs here. At full speed pieces queue up in the
/// sockets, megabytes of them, and every entry and reply on that link waits behind them.
package final class CopyPacer {
    let nowNs: () -> UInt64
    private let after: (UInt64, @escaping () -> Void) -> Void
    /// At most one of each copy that is under way.
    private var pieces: [() -> Void] = []
    private var isBusy = false
    /// True once the node stops and its clients have gone, so that it needs no rests.
    package var isHurried = false

    /// Some tenths of a millisecond.
    package static let pieceBytes = 128 << 10
    /// A piece that seems longer than some milliseconds has waited for a processor.
    private static let restsNs: ClosedRange<UInt64> = 1_000_000...20_000_000

    /// - Parameter after: runs an action in a later turn of the loop, after so many nanoseconds.
    package init(
        nowNs: @escaping () -> UInt64, after: @escaping (UInt64, @escaping () -> Void) -> Void
    ) {
        self.nowNs = nowNs
        self.after = after
    }

    /// Has a piece of work done in a later turn of the loop, after those that came before.
    package func submit(_ piece: @escaping () -> Void) {
        pieces.append(piece)
        guard !isBusy else { return }
        isBusy = true
        runNext(afterNs: 0)
    }

    private func runNext(afterNs: UInt64) {
        after(afterNs) { [weak self] in
            guard let self else { return }
            guard !pieces.isEmpty else { return isBusy = false }
            let piece = pieces.removeFirst()
            let startNs = nowNs()
            piece()
            let restNs = max((nowNs() - startNs) * 3, Self.restsNs.lowerBound)
            runNext(afterNs: isHurried ? 0 : min(restNs, Self.restsNs.upperBound))
        }
    }
}
