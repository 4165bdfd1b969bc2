import Coordinator
import EdgeMachine
import StoreQueries

/// The titles of the rains that this event loop's rooms announce. Only the store has titles, and an
/// announcement never waits for the store, so they are read in the background, one query at a time.
final class AnnouncedTitles {
    private struct Entry {
        var title: String?
        var dueMs: Int64 = 0
        var usedMs: Int64 = 0
    }

    /// Twice as many as the rooms of one event loop can have attached.
    private static let mostRains = 8_192
    private static let rainsPerQuery = 200
    private static let queryPauseMs: Int64 = 500
    private static let failurePauseMs: Int64 = 10_000
    /// The second read comes soon, because a new rain gets its title just after its room.
    private static let secondReadMs: Int64 = 1_000
    private static let laterReadMs: Int64 = 5_000
    /// Rooms ask every two seconds at least, so an entry this old is of a rain that has left them.
    private static let keptMs: Int64 = 10_000

    private unowned let loop: ServerLoop
    private var entries: [String: Entry] = [:]
    /// Nil while a query is under way.
    private var nextQueryMs: Int64? = 0

    init(_ loop: ServerLoop) { self.loop = loop }

    /// Empty if the rain has no title, and nil until the store has replied.
    func title(ofRain id: String) -> String? {
        guard let archive = loop.shared.settings.archive else { return nil }
        let nowMs = loop.shared.nowMs
        if entries[id] != nil || entries.count < Self.mostRains {
            entries[id, default: Entry()].usedMs = nowMs
        }
        if let nextQueryMs, nextQueryMs <= nowMs { readDueTitles(from: archive, nowMs: nowMs) }
        return entries[id]?.title
    }

    private func readDueTitles(from archive: ArchiveReader, nowMs: Int64) {
        entries = entries.filter { nowMs - $0.value.usedMs < Self.keptMs }
        let due = entries.filter { $0.value.dueMs <= nowMs }
        let ids = due.sorted { $0.value.dueMs < $1.value.dueMs }.prefix(Self.rainsPerQuery)
            .map(\.key)
        nextQueryMs = ids.isEmpty ? nowMs + Self.queryPauseMs : nil
        guard !ids.isEmpty else { return }
        archive.read(ReadTerms(importance: .low), for: loop) {
            try $0.titles(of: ids, .rains)
        } then: { [self] in
            take(try? $0.get(), of: ids)
        }
    }

    private func take(_ titles: [String: String]?, of ids: [String]) {
        let nowMs = loop.shared.nowMs
        guard let titles else {
            return nextQueryMs = nowMs + Self.failurePauseMs
        }
        nextQueryMs = nowMs + Self.queryPauseMs
        for id in ids {
            let pauseMs = entries[id]?.title == nil ? Self.secondReadMs : Self.laterReadMs
            entries[id]?.dueMs = nowMs + pauseMs
            entries[id]?.title = titles[id] ?? ""
        }
    }
}
