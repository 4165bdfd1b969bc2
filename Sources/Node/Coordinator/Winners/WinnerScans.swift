import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Rooms

/// Reads the largest wins of the rains whose home is on this event loop.
///
/// All queries for one rain share a round, which reads the rain's totals and then the claims that are
/// new in the store. So the cluster reads each claim once.
final class WinnerScans {
    private struct Round: Sendable {
        let rain: Text64
        let count: Int
        let beganMs: Int64
        let totals: WinnerTotals
    }

    /// Beyond this, the scan that has gone unused for longest is forgotten.
    private static let mostScans = 1_024
    private static let pauseMs: Int64 = 100
    /// How long a round waits for the store.
    private static let patienceMs: Int64 = 2_000

    private unowned let coordinator: Coordinator
    private var scans: [Text64: (scan: StoredWinners, createdMs: UnixMs, usedMs: Int64)] = [:]
    /// The longest list that the callers of each rain's next round want.
    private var wanted: [Text64: Int] = [:]
    /// It is not swept, since a second round beside a slow one would read the same claims.
    private(set) lazy var reads = LoopReads<Text64>(coordinator, burst: 1) { [unowned self] in
        beginRound($0, then: $1)
    }

    init(_ coordinator: Coordinator) { self.coordinator = coordinator }

    func serve(_ query: WinnersQuery) {
        let count = min(max(1, query.count), WinnerCommand.topLimit)
        read(query.rain, count: count) { [coordinator] answer in
            guard var list = WinnerList(answer) else {
                return coordinator.reply(answer, to: query.ticket)
            }
            list.wins = Array(list.wins.prefix(count))
            coordinator.reply(list.answer, to: query.ticket)
        }
    }

    /// Replies with a `WinnerList` that may be longer than `count`, or with an error.
    func read(_ rain: Text64, count: Int, then: @escaping (CoreAnswer) -> Void) {
        let before = wanted[rain]
        wanted[rain] = max(before ?? 0, count)
        if !reads.ask(rain, isPaced: true, then: then) { wanted[rain] = before }
    }

    private func beginRound(_ rain: Text64, then: @escaping (CoreAnswer) -> Void) {
        guard let count = wanted.removeValue(forKey: rain) else {
            preconditionFailure("a round has no caller")
        }
        let beganMs = coordinator.uptimeMs
        let request = Request(ticket: .unassigned, operation: .poolInfo, pool: .of(.rain, rain))
        coordinator.ask(request) { [self] answer in
            guard case .body(let info) = answer else { return then(answer) }
            let round = Round(
                rain: rain, count: count, beganMs: beganMs, totals: WinnerTotals(info))
            advance(round, then: then)
        }
    }

    private func advance(_ round: Round, then: @escaping (CoreAnswer) -> Void) {
        guard coordinator.settings.hasStore else {
            return then(
                .error(.badArgument, "winners are read from the store, and this node has none"))
        }
        let totals = round.totals
        guard totals.granted > 0 else {
            return then(WinnerList([], isCurrent: true, readers: totals.readers).answer)
        }
        let kept = scans[round.rain].flatMap { $0.createdMs == totals.createdMs ? $0.scan : nil }
        coordinator.host.read(ReadTerms(importance: .normal)) {
            try $0.winners(of: round.rain, totals, count: round.count, after: kept)
        } then: { [self] found in
            guard case .success(let scan) = found, !coordinator.isHalted else {
                return then(.error(.tryAgain, "the store does not reply"))
            }
            keep(scan, of: round)
            if let result = result(of: round, scan) { return then(result) }
            coordinator.wait(ms: Self.pauseMs) { [self] in advance(round, then: then) }
        }
    }

    private func keep(_ scan: StoredWinners, of round: Round) {
        scans[round.rain] = nil
        if scans.count >= Self.mostScans,
            let oldest = scans.min(by: { $0.value.usedMs < $1.value.usedMs })
        {
            scans[oldest.key] = nil
        }
        scans[round.rain] = (scan, round.totals.createdMs, coordinator.uptimeMs)
    }

    /// Nil if the round should wait for the store.
    private func result(of round: Round, _ scan: StoredWinners) -> CoreAnswer? {
        guard !scan.isExported else {
            return .error(
                .badArgument,
                "the claims of rain '\(round.rain)' have left the store; "
                    + "they are in the ledger's export files")
        }
        let isCurrent = scan.wins != nil && scan.claims >= round.totals.granted
        guard isCurrent || coordinator.uptimeMs - round.beganMs >= Self.patienceMs else {
            return nil
        }
        guard let wins = scan.wins else {
            return .error(.tryAgain, "the claims of rain '\(round.rain)' are still being read")
        }
        guard isCurrent || scan.slices >= round.totals.slices else {
            return .error(
                .tryAgain,
                "this node's store lacks rain '\(round.rain)': it lags, is not shared by "
                    + "all nodes, or has deleted the rain's claims")
        }
        return WinnerList(wins, isCurrent: isCurrent, readers: round.totals.readers).answer
    }
}
