/// Reads the changes that other copies make into `DetailInvalidations.known`.
actor InvalidationFeed {
    private static let batch = 2_000
    private static let maxGaps = 1_000
    private static let gapLifetime = Duration.seconds(60)

    private let database: any Database
    /// The highest id that was read.
    private var cursor: Int64
    /// Lower ids that were absent, ascending. On MySQL, their transactions may still commit.
    private var gaps: [(id: Int64, expiry: ContinuousClock.Instant)] = []

    /// Reads the changes of the last `period`, since a shared cache may hold older pages than those.
    init(_ database: any Database, period: Duration) async throws {
        self.database = database
        let sinceMs = MarketClock.systemMs - Int64(period / .milliseconds(1))
        cursor = try await database.readLatest {
            try $0.integer("SELECT MAX(id) FROM market_invalidations WHERE at_ms < \(sinceMs)")
        }
        while try await read() {}
    }

    /// Reads some changes, and returns whether there may be more. Calls must not overlap.
    func read() async throws -> Bool {
        let (cursor, absent, now) = (cursor, gaps.map(\.id), ContinuousClock.now)
        let (newest, late, new) = try await database.readLatest { db in
            let newest = try db.integer("SELECT MAX(id) FROM market_invalidations")
            let select: SQL = "SELECT id, listing_id FROM market_invalidations WHERE"
            let late = absent.isEmpty ? [] : try db.rows("\(select) id IN (\(list: absent))")
            let new =
                newest <= cursor
                ? [] : try db.rows("\(select) id > \(cursor) ORDER BY id LIMIT \(Self.batch)")
            return (newest, late, new)
        }
        guard newest >= cursor else {
            // The database was restored, or a replica that was behind took over. Ids will repeat.
            DetailInvalidations.known.lose()
            (self.cursor, gaps) = (newest, [])
            return false
        }
        for row in late + new {
            DetailInvalidations.known.raise(row.integer("listing_id"), to: row.integer("id"))
        }
        let found = Set(late.map { $0.integer("id") })
        gaps.removeAll { found.contains($0.id) || $0.expiry < now }
        for id in new.map({ $0.integer("id") }) {
            let skipped = max(self.cursor + 1, id - Int64(Self.maxGaps))..<id
            gaps += skipped.map { ($0, now + Self.gapLifetime) }
            gaps.removeFirst(max(gaps.count - Self.maxGaps, 0))
            self.cursor = id
        }
        return new.count == Self.batch
    }
}
