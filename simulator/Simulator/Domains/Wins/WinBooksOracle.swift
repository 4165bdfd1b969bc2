import EdgeMemory
import EdgeReconciler
import EdgeTypes
import JSON
import Pools

/// A team that keeps its own books can rebuild its wins from events alone, each under one key.
///
/// A consumer credits each `rain.claimed` once, by its `grantKey`. At the end:
///
/// - every rain that has closed has one `rain.settled`, after its `rain.closed`;
/// - the credits of that rain are the packets and fen that it names, and the rest is returned or
///   quarantined;
/// - a `rain.prize` has the key of its claim;
/// - each win that a user of `WinBooksWorkload` was told is credited.
///
/// A loss of acknowledged entries excuses all of this, and a quarantine the last two.
final class WinBooksOracle: Oracle {
    let name = WinBooksWorkload.name

    private struct Win: Equatable {
        let rain: String
        let user: String
        let fen: Fen
    }

    private struct Totals {
        let id: Int64
        /// Granted, returned and quarantined.
        let packets: [Int64]
        let fen: [Fen]
    }

    private struct Books {
        var credits = SortedTable<String, Win>()
        var prizes = SortedTable<String, Win>()
        var closings = SortedTable<String, Int64>()
        var totals: [String: [Totals]] = [:]

        mutating func take(_ event: EventRow, _ data: JSONSlice) {
            func text(_ key: StaticString) -> String {
                String(decoding: data[key]?.text?.bytes ?? [], as: UTF8.self)
            }
            func number(_ key: StaticString) -> Int64 { Int64(data[key]?.unsigned ?? 0) }
            let win = Win(rain: text("rain"), user: text("user"), fen: number("fen"))
            switch event.type {
            case "rain.claimed": credits[text("grantKey")] = win
            case "rain.prize": prizes[text("grantKey")] = win
            case "rain.closed": closings[win.rain] = event.id
            case "rain.settled":
                totals[win.rain, default: []].append(
                    Totals(
                        id: event.id,
                        packets: [number("granted"), number("returned"), number("quarantined")],
                        fen: [
                            number("grantedFen"), number("returnedFen"), number("quarantinedFen"),
                        ]))
            default: break
            }
        }
    }

    private var toldWins: [Win] = []
    private var events = SortedTable<Int64, EventRow>()
    private var withRequestID: Set<PoolKey> = []

    func told(_ user: String, won fen: Fen, in rain: String) {
        toldWins.append(Win(rain: rain, user: user, fen: fen))
    }

    /// True if the id of the rain's creation is committed.
    func hasRequestID(_ rain: String) -> Bool { withRequestID.contains(key(rain)) }

    private func key(_ rain: String) -> PoolKey { .of(.rain, Text64(rain)) }

    func committed(_ world: World, _ node: Int, _ entry: Entry) {
        guard world.scenario.has(.winBooks), case .record(let record) = entry,
            case .created(let pool, _)? = PoolRecord(record)
        else { return }
        withRequestID.insert(pool)
    }

    func stored(_ world: World, _ store: StoreModel, _ changes: StoreChanges) {
        guard world.scenario.has(.winBooks) else { return }
        for event in changes.events where event.type.hasPrefix("rain.") { events[event.id] = event }
    }

    func ended(_ world: World) {
        guard world.scenario.has(.winBooks) else { return }
        let history = world.histories[0]
        guard world.lost.lastNs == nil, world.nodes[0].redis != nil, !history.isGone,
            !history.isShippingStopped
        else { return }
        var books = Books()
        for event in events.elements.map(\.value) {
            Array(event.data.utf8).withUnsafeBytes { bytes in
                guard let data = JSONSlice(validating: bytes, maximumDepth: 16, strings: .unicode)
                else { return world.fail(name, "event \(event.name) is not JSON") }
                books.take(event, data)
            }
        }
        for closing in books.closings.elements {
            checkTotals(of: closing.key, closedBy: closing.value, books, world)
        }
        for prize in books.prizes.elements
        where books.credits[prize.key] != prize.value
            && !history.wasQuarantined(key(prize.value.rain))
        {
            world.fail(name, "no claim has the key \(prize.key) of the prize \(prize.value)")
        }
        let credited = books.credits.elements.map(\.value)
        for win in toldWins where !credited.contains(win) && !history.wasQuarantined(key(win.rain))
        {
            world.fail(name, "\(win) was told, and no event has it")
        }
    }

    private func checkTotals(
        of rain: String, closedBy closing: Int64, _ books: Books, _ world: World
    ) {
        let all = books.totals[rain] ?? []
        guard all.count == 1, let totals = all.first, totals.id > closing,
            let definition = world.histories[0].live.definitions[key(rain)]
        else { return world.fail(name, "\(rain) has closed, and its totals are \(all)") }
        let wins = books.credits.elements.map(\.value).filter { $0.rain == rain }
        let fen = wins.reduce(0) { $0 + $1.fen }
        guard totals.packets[0] == Int64(wins.count), totals.fen[0] == fen,
            totals.packets.reduce(0, +) == definition.units,
            totals.fen.reduce(0, +) == definition.amountFen,
            totals.packets[2] == 0 || world.histories[0].wasQuarantined(key(rain))
        else {
            return world.fail(name, "\(rain) has \(wins.count) wins of \(fen) fen, but \(totals)")
        }
    }
}
