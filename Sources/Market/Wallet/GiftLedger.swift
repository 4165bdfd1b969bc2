import DownpourClient
import Foundation

/// Adds up hosts' shares of gifts by day, from the edge's books.
///
/// The shares arrive in the wallet that also gets top-ups, refunds and red packets. Only the books
/// tell them apart, and those are exported after a while, so the sums are kept here.
struct GiftLedger: Sendable {
    private struct Day: Sendable {
        var givenFen: Int64 = 0
        var reversedFen: Int64 = 0

        mutating func add(_ posting: Posting, _ wallet: String) {
            // A gift to oneself would turn a top-up into earnings.
            guard posting.peer != wallet, posting.peer.hasPrefix("user") else { return }
            if posting.kind == "gift", posting.fen > 0 {
                givenFen += posting.fen
            } else if posting.kind == "reversal", posting.fen < 0 {
                reversedFen -= posting.fen
            }
        }
    }

    private static let job = "gift-count"
    /// The store has caught up by then, and the shortest retention of its books is 30 days.
    private static let recountMs = 7 * MarketClock.dayMs

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.onJob(Self.job) { key in
            let found = try await platform.database.readLatest { db in
                try Show.find(Int64(key) ?? 0, in: db).map {
                    ($0, try Account.find($0.host, in: db))
                }
            }
            guard let (show, host) = found, let host, host.state != .deleted else { return }
            try await count(for: host, sinceMs: show.startsAt)
        }
        registry.onAccount(.deleted) { id, db in
            try db.execute("DELETE FROM market_gift_days WHERE host_id = \(id)")
        }
    }

    /// Makes sure that a show's gifts are counted, even if its host never looks at them.
    static func countLater(show: Int64, nowMs: Int64, in db: any Connection) throws {
        try Jobs.add(job, key: String(show), dueMs: nowMs + recountMs, in: db)
    }

    /// The shares of the days that had ended by this time, less all that was ever reversed.
    static func total(of host: Int64, untilMs: Int64 = .max, in db: any Connection) throws -> Int64
    {
        try db.integer(
            """
            SELECT SUM(CASE WHEN day_number < \(untilMs / MarketClock.dayMs) THEN given_fen ELSE 0 END)
              - SUM(reversed_fen)
            FROM market_gift_days WHERE host_id = \(host)
            """)
    }

    /// Counts the days since the last count again, and the day before, whose postings may be late.
    ///
    /// It reads the oldest first and saves each page, so a count that is interrupted goes on later.
    func count(for host: Account, sinceMs: Int64 = .max) async throws {
        let today = MarketClock.systemMs / MarketClock.dayMs
        let (isHost, lastDay) = try await platform.database.readLatest { db in
            try (
                db.row("SELECT id FROM market_hosts WHERE id = \(host.id)") != nil,
                db.integer(
                    "SELECT MAX(day_number) FROM market_gift_days WHERE host_id = \(host.id)")
            )
        }
        guard isHost else { return }
        let firstDay = max(min(lastDay, today, sinceMs / MarketClock.dayMs) - 1, 0)
        let first = Date(timeIntervalSince1970: Double(firstDay * 86_400)).ISO8601Format()
        var days: [Int64: Day] = [:]
        var cursor: String?
        repeat {
            let page = try await platform.edge.call(
                .walletStatement(
                    host.wallet, from: String(first.prefix(10)), zone: "UTC", cursor: cursor,
                    count: 1_000))
            for posting in page.items where !["opening", "gap"].contains(posting.kind) {
                days[posting.timeMs / MarketClock.dayMs, default: Day()].add(posting, host.wallet)
            }
            cursor = page.next
            // Today's row is written even if it is empty, so that the next count starts there.
            if cursor == nil { days[today] = days[today] ?? Day() }
            try await save(days, of: host)
            let last = days.keys.max()
            days = days.filter { $0.key == last }
        } while cursor != nil
    }

    private func save(_ days: [Int64: Day], of host: Account) async throws {
        try await platform.database.write { db in
            try Account.lock(host.id, in: db)
            for (number, day) in days {
                try db.insertIfNew(
                    "INSERT INTO market_gift_days VALUES (\(host.id), \(number), 0, 0)")
                // A sum only grows. A smaller one is from an earlier read, or lacks exported postings.
                let larger: SQL = db.dialect == .mysql ? "GREATEST" : "MAX"
                try db.execute(
                    """
                    UPDATE market_gift_days SET given_fen = \(larger)(given_fen, \(day.givenFen)),
                      reversed_fen = \(larger)(reversed_fen, \(day.reversedFen))
                    WHERE host_id = \(host.id) AND day_number = \(number)
                    """)
            }
        }
    }
}
