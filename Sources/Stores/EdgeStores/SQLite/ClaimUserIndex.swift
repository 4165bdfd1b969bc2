import EdgeLedger
import EdgeTypes

/// Finds a user's claims in SQLite, where an ordinary index would cost five times the claim itself.
///
/// Claims are indexed later, in sorted batches, and into generations of about a million. A batch
/// therefore writes to a small part of the file, however long the history is. A lookup makes one
/// search in each generation, and reads the few claims that are not indexed yet.
public struct ClaimUserIndex {
    static let tables = [
        StoreTable(
            "claim_users", schema: 15, keyColumns: 3, in: .sqlite,
            [
                .init("generation", .integer), .init("user", .userNumber),
                .init("grant_id", .integer),
            ]
        ),
        // A shard's claims up to `last_id`, after those of its previous row, are in `generation`.
        StoreTable(
            "claim_user_ranges", schema: 15, in: .sqlite,
            [.init("last_id", .integer), .init("generation", .integer), .init("claims", .integer)]),
    ]

    /// The claims `c` that are not indexed yet, for a FROM clause.
    private static let tail = """
        watermarks w CROSS JOIN claims c ON c.grant_id < ((w.shard + 1) << 48) AND c.grant_id > (
            SELECT coalesce(max(last_id), w.shard << 48) FROM claim_user_ranges
            WHERE last_id > (w.shard << 48) AND last_id < ((w.shard + 1) << 48))
        """

    private let engine: any SQLEngine

    package init(_ engine: any SQLEngine) { self.engine = engine }

    /// A condition on `claims` that selects a user's rows through an index, in any engine.
    package func condition(user: UserID) -> (sql: String, values: [SQLValue]) {
        if engine.indexesUsers { return ("user = ?", [.user(user)]) }
        // Without the plus, SQLite builds a temporary index of all claims for each lookup.
        let sql = """
            grant_id IN (
                SELECT grant_id FROM claim_users
                WHERE generation IN (SELECT generation FROM claim_user_ranges) AND user = ?
                UNION ALL SELECT c.grant_id FROM \(Self.tail) WHERE +c.user = ?)
            """
        return (sql, [.user(user), .user(user)])
    }

    /// Indexes claims until less than a batch is left. Blocks. Several nodes may run it at once.
    ///
    /// - Parameter mayContinue: asked before each batch.
    public static func extend(
        _ store: StoreURL, batch: Int = 16_384, generation: Int = 1 << 20,
        while mayContinue: () -> Bool
    ) throws {
        guard case .sqlite = store else { return }
        let reader = try store.openForReading()
        defer { reader.close() }
        var writer: (any SQLEngine)?
        defer { writer?.close() }
        while mayContinue(),
            try !reader.integers("SELECT 1 FROM \(tail) LIMIT 1 OFFSET \(batch - 1)", []).isEmpty
        {
            let engine = try writer ?? store.openForWriting()
            writer = engine
            try engine.yieldingTransaction {
                try ClaimUserIndex(engine).add(batch, generationSize: generation)
            }
        }
    }

    private func add(_ count: Int, generationSize: Int) throws {
        var number: Int64 = 0
        try engine.read(
            "SELECT generation, sum(claims) FROM claim_user_ranges GROUP BY 1 ORDER BY 1 DESC LIMIT 1",
            []
        ) { number = $0.integer(0) + ($0.integer(1) >= generationSize ? 1 : 0) }
        let generation = SQLValue.integer(number)
        let batch = """
            (SELECT c.user, c.grant_id FROM \(Self.tail) ORDER BY w.shard, c.grant_id LIMIT \(count))
            """
        try engine.run(
            "INSERT OR IGNORE INTO claim_users SELECT ?, user, grant_id FROM \(batch) ORDER BY 2, 3",
            [generation])
        var ranges: [(last: Int64, claims: Int64)] = []
        try engine.read("SELECT max(grant_id), count(*) FROM \(batch) GROUP BY grant_id >> 48", [])
        {
            ranges.append(($0.integer(0), $0.integer(1)))
        }
        for (last, claims) in ranges {
            let first = EntryID.all(of: EntryID.shard(of: last)).lowerBound
            let values: [SQLValue] = [.integer(last), generation, .integer(claims)]
            let extended = try engine.run(
                """
                UPDATE claim_user_ranges SET last_id = ?1, claims = claims + ?3
                WHERE generation = ?2 AND last_id > ?4 AND last_id < ?1
                """, values + [.integer(first)])
            if extended > 0 { continue }
            try engine.run("INSERT INTO claim_user_ranges VALUES (?, ?, ?)", values)
        }
    }

    // MARK: Changes of claims, inside their transaction

    /// The range of the claim `?1`, if that is indexed.
    private static let range = "FROM claim_user_ranges WHERE last_id >= ?1 ORDER BY last_id LIMIT 1"
    private static let entry =
        "generation = (SELECT generation \(range)) AND user = ?2 AND grant_id = ?1"

    /// Gives a claim to another user.
    package func move(_ grantID: Int64, from user: UserID, to other: UserID) throws {
        if engine.indexesUsers { return }
        try engine.run(
            "UPDATE claim_users SET user = ?3 WHERE \(Self.entry)",
            [.integer(grantID), .user(user), .user(other)])
    }

    /// Forgets claims that were deleted.
    package func remove(_ claims: TableRows) throws {
        if engine.indexesUsers { return }
        for row in claims.rows {
            let id = SQLValue.integer(row.integer("grant_id"))
            guard let user = UserID(row.text("user")),
                try engine.run("DELETE FROM claim_users WHERE \(Self.entry)", [id, .user(user)]) > 0
            else { continue }
            try engine.run(
                "UPDATE claim_user_ranges SET claims = claims - 1 "
                    + "WHERE last_id = (SELECT last_id \(Self.range))", [id])
        }
        try engine.run("DELETE FROM claim_user_ranges WHERE claims = 0", [])
    }
}
