import NIOCore

/// Gives all copies of shards together a quarter of an event loop's time, a piece at a time.
///
/// Taking a piece costs a learner about what making it costs here. At full speed pieces queue up in the
/// sockets, megabytes of them, and every entry and answer on that link waits behind them.
final class CopyPacer {
    private let eventLoop: any EventLoop
    /// At most one of each copy that is under way.
    private var pieces = CircularBuffer<() -> Void>()
    private var isBusy = false
    /// The node stops, and its clients have gone: no more rests.
    var isHurried = false

    /// Some tenths of a millisecond.
    static let pieceBytes = 128 << 10

    init(on eventLoop: any EventLoop) { self.eventLoop = eventLoop }

    /// Has a piece of work done in a later turn of the loop, after those that came before. On the loop.
    func submit(_ piece: @escaping () -> Void) {
        pieces.append(piece)
        guard !isBusy else { return }
        isBusy = true
        runNext(in: .zero)
    }

    private func runNext(in rest: TimeAmount) {
        eventLoop.assumeIsolated().scheduleTask(in: rest) { [weak self] in
            guard let self else { return }
            guard let piece = pieces.popFirst() else { return isBusy = false }
            let start = eventLoop.now
            piece()
            if isHurried { return runNext(in: .zero) }
            // A piece that seems longer than some milliseconds has waited for a processor.
            runNext(in: min(max((eventLoop.now - start) * 3, .milliseconds(1)), .milliseconds(20)))
        }
    }
}
