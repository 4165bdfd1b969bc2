import EdgeMemory
import EdgeTypes
import JSON
import NIOCore
import Procedures
import Rooms
import StoreQueries

/// One event loop's queries for rains' largest wins.
///
/// All who ask for one rain share a round, which reads the rain's totals and then the store. So a
/// crowd of viewers costs the store no more than a few.
final class WinnerLists {
    enum Result {
        /// Not current if the store still lacks some wins that were granted before the query.
        case wins([WinnerScan.Win], isCurrent: Bool)
        case failed(CoreAnswer)
    }

    private final class List {
        let rain: Text64
        var scan: WinnerScan
        /// Those who wait for the next round.
        var waiting: [(Result) -> Void] = []
        var isBusy = false
        var beganMs: Int64 = 0

        init(_ rain: Text64) {
            self.rain = rain
            scan = WinnerScan(rain: rain, limit: WinnerCommand.topLimit)
        }
    }

    private static let mostLists = 1_024
    private static let mostWaiting = 65_536
    private static let pause = TimeAmount.milliseconds(100)
    /// How long a round waits for the store.
    private static let patienceMs: Int64 = 2_000

    private unowned let loop: ServerLoop
    private var lists: [Text64: List] = [:]
    private var waitingCount = 0

    init(_ loop: ServerLoop) { self.loop = loop }

    /// `RAIN.TOP`.
    func top(of rain: Text64, count: UInt64, then: @escaping (CoreAnswer) -> Void) {
        read(rain) { result in
            switch result {
            case .wins(let wins, _): then(.body(.array(wins.prefix(Int(count)).map(Self.value))))
            case .failed(let error): then(error)
            }
        }
    }

    func read(_ rain: Text64, then: @escaping (Result) -> Void) {
        if lists[rain] == nil, lists.count >= Self.mostLists,
            let oldest = lists.values.filter({ !$0.isBusy }).min(by: { $0.beganMs < $1.beganMs })
        {
            lists[oldest.rain] = nil
        }
        guard waitingCount < Self.mostWaiting, lists[rain] != nil || lists.count < Self.mostLists
        else {
            return then(.failed(.error(.tryAgain, "too many queries for winners are waiting")))
        }
        let list = lists[rain] ?? List(rain)
        lists[rain] = list
        list.waiting.append(then)
        waitingCount += 1
        if !list.isBusy { beginRound(list) }
    }

    private func beginRound(_ list: List) {
        let served = exchange(&list.waiting, with: [])
        (list.isBusy, list.beganMs) = (!served.isEmpty, loop.shared.nowMs)
        guard list.isBusy else { return }
        func finish(_ result: Result) {
            waitingCount -= served.count
            for reply in served { reply(result) }
            loop.after(Self.pause) { [self] in beginRound(list) }
        }
        let request = Request(
            ticket: .unassigned, operation: .poolInfo, pool: .of(.rain, list.rain))
        loop.ask(request, payload: nil) { [self] answer in
            guard case .body(let info) = answer else { return finish(.failed(answer.ofRead)) }
            advance(list, RainTotals(info), then: finish)
        }
    }

    private func advance(_ list: List, _ totals: RainTotals, then: @escaping (Result) -> Void) {
        guard let archive = loop.shared.settings.archive else {
            return then(
                .failed(
                    .error(.badArgument, "winners are read from the store, and this node has none"))
            )
        }
        guard totals.granted > 0 else { return then(.wins([], isCurrent: true)) }
        func fail(_ text: String) { then(.failed(.error(.tryAgain, text))) }
        let found = loop.eventLoop.makePromise(of: ArchiveReader.Found.self)
        found.futureResult.assumeIsolated().whenSuccess { [self] in
            guard case .winners(let scan) = $0 else { return fail("the store does not reply") }
            list.scan = scan
            guard !scan.isExported else {
                let text =
                    "the claims of rain '\(list.rain)' have left the store; "
                    + "they are in the ledger's export files"
                return then(.failed(.error(.badArgument, text)))
            }
            let isCurrent = scan.wins != nil && scan.stored.claims >= totals.granted
            guard isCurrent || loop.shared.nowMs - list.beganMs >= Self.patienceMs else {
                return loop.after(Self.pause) { [self] in advance(list, totals, then: then) }
            }
            guard let wins = scan.wins else {
                return fail("the claims of rain '\(list.rain)' are still being read")
            }
            guard isCurrent || scan.stored.slices >= totals.slices else {
                return fail(
                    "this node's store lacks rain '\(list.rain)': it lags, is not shared by "
                        + "all nodes, or has deleted the rain's claims")
            }
            then(.wins(wins, isCurrent: isCurrent))
        }
        let query: ArchiveReader.Query = { [scan = list.scan] in
            var scan = scan
            scan.hasNamedPrizes = totals.tiers?.contains("=") ?? false
            try scan.advance(createdMs: totals.createdMs, in: $0)
            return .winners(scan)
        }
        archive.read(seen: [], query) { found.succeed($0) }
    }

    private static func value(of win: WinnerScan.Win) -> Value {
        let fields: [Value.Field] = [
            .init("user", .text(win.user)), .init("amount", .integer(win.fen)),
            .init("packet", .integer(win.packet)),
            .init("at", .integer(win.timeMs)), .init("info", win.info.map(Value.text) ?? .null),
        ]
        return .map(fields + (win.prize.map { [.init("prize", .text($0))] } ?? []))
    }

    /// Writes the result of a viewer's `rain.top`, in which `info` is JSON and not a string.
    static func writeForViewer(_ wins: [Value], to sink: inout ByteSink) {
        sink.append("{\"top\":[")
        for case (let index, .map(let fields)) in wins.enumerated() {
            sink.append(index == 0 ? "{" : ",{")
            JSONWriter.append(fields: fields.filter { $0.key != "info" }, to: &sink)
            sink.append(",\"info\":")
            if case .text(let json)? = fields.first(where: { $0.key == "info" })?.value {
                sink.append(text: json)
            } else {
                sink.append("null")
            }
            sink.append("}")
        }
        sink.append("]}")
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
