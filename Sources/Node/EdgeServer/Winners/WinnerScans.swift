import EdgeMachine
import EdgeMemory
import EdgeTypes
import NIOCore
import Procedures
import Rooms
import StoreQueries

/// Reads the largest wins of the rains whose home is on this event loop.
///
/// All queries for one rain share a round, which reads the rain's totals and then the claims that are
/// new in the store. So the cluster reads each claim once.
final class WinnerScans {
    private struct Round {
        let rain: Text64
        let count: Int
        let beganMs: Int64
        let totals: RainTotals
    }

    /// Beyond this, the scan that has gone unused for longest is forgotten.
    private static let mostScans = 1_024
    private static let pause = TimeAmount.milliseconds(100)
    /// How long a round waits for the store.
    private static let patienceMs: Int64 = 2_000

    private unowned let loop: ServerLoop
    private var scans: [Text64: (scan: WinnerScan, createdMs: UnixMs, usedMs: Int64)] = [:]
    /// The longest list that the callers of each rain's next round want.
    private var wanted: [Text64: Int] = [:]
    /// It is not swept, since a second round beside a slow one would read the same claims.
    private(set) lazy var reads = LoopReads<Text64>(loop, burst: 1) { [unowned self] in
        beginRound($0, then: $1)
    }

    init(_ loop: ServerLoop) { self.loop = loop }

    func serve(_ query: WinnersQuery) {
        let count = min(max(1, query.count), WinnerCommand.topLimit)
        read(query.rain, count: count) { [loop] answer in
            guard var list = WinnerList(answer) else {
                return loop.deliver(answer, to: query.ticket)
            }
            list.wins = Array(list.wins.prefix(count))
            loop.deliver(list.answer, to: query.ticket)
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
        let beganMs = loop.shared.nowMs
        let request = Request(ticket: .unassigned, operation: .poolInfo, pool: .of(.rain, rain))
        loop.ask(request, payload: nil) { [self] answer in
            guard case .body(let info) = answer else { return then(answer) }
            let round = Round(rain: rain, count: count, beganMs: beganMs, totals: RainTotals(info))
            advance(round, then: then)
        }
    }

    private func advance(_ round: Round, then: @escaping (CoreAnswer) -> Void) {
        guard let archive = loop.shared.settings.archive else {
            return then(
                .error(.badArgument, "winners are read from the store, and this node has none"))
        }
        let totals = round.totals
        guard totals.granted > 0 else { return then(WinnerList([], isCurrent: true).answer) }
        let found = loop.eventLoop.makePromise(of: ArchiveReader.Found.self)
        found.futureResult.assumeIsolated().whenSuccess { [self] in
            guard case .winners(let scan) = $0 else {
                return then(.error(.tryAgain, "the store does not reply"))
            }
            keep(scan, of: round)
            if let result = result(of: round, scan) { return then(result) }
            loop.after(Self.pause) { [self] in advance(round, then: then) }
        }
        let kept = scans[round.rain].flatMap { $0.createdMs == totals.createdMs ? $0.scan : nil }
        let query: ArchiveReader.Query = {
            var scan = kept ?? WinnerScan(rain: round.rain, limit: WinnerCommand.topLimit)
            scan.hasNamedPrizes = totals.tiers?.contains("=") ?? false
            scan.listed = round.count
            try scan.advance(createdMs: totals.createdMs, granted: totals.granted, in: $0)
            return .winners(scan)
        }
        archive.read(seen: [], importance: .normal, query) { found.succeed($0) }
    }

    private func keep(_ scan: WinnerScan, of round: Round) {
        scans[round.rain] = nil
        if scans.count >= Self.mostScans,
            let oldest = scans.min(by: { $0.value.usedMs < $1.value.usedMs })
        {
            scans[oldest.key] = nil
        }
        scans[round.rain] = (scan, round.totals.createdMs, loop.nowMs)
    }

    /// Nil if the round should wait for the store.
    private func result(of round: Round, _ scan: WinnerScan) -> CoreAnswer? {
        guard !scan.isExported else {
            return .error(
                .badArgument,
                "the claims of rain '\(round.rain)' have left the store; "
                    + "they are in the ledger's export files")
        }
        let isCurrent = scan.wins != nil && scan.stored.claims >= round.totals.granted
        guard isCurrent || loop.shared.nowMs - round.beganMs >= Self.patienceMs else { return nil }
        guard let wins = scan.wins else {
            return .error(.tryAgain, "the claims of rain '\(round.rain)' are still being read")
        }
        guard isCurrent || scan.stored.slices >= round.totals.slices else {
            return .error(
                .tryAgain,
                "this node's store lacks rain '\(round.rain)': it lags, is not shared by "
                    + "all nodes, or has deleted the rain's claims")
        }
        return WinnerList(wins, isCurrent: isCurrent).answer
    }
}

/// The parts of `RAIN.INFO` that concern winners.
struct RainTotals {
    private(set) var granted: Int64 = 0
    private(set) var slices: Int64 = 0
    private(set) var createdMs: UnixMs = 0
    private(set) var tiers: String?

    init(_ info: Value) {
        guard case .map(let fields) = info else { return }
        for field in fields {
            switch (field.key, field.value) {
            case ("granted", .integer(let number)): granted = number
            case ("slices", .integer(let number)): slices = number
            case ("created", .integer(let number)): createdMs = number
            case ("tiers", .text(let text)): tiers = text
            default: break
            }
        }
    }
}
