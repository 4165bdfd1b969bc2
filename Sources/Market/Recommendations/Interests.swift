import Foundation

/// The tags that each user has viewed, and the scores that are computed from them.
enum Interests {
    static let migration = Migration(
        6,
        [
            .table(
                "market_viewed_tags",
                """
                account_id BIGINT NOT NULL, tag VARCHAR(20) NOT NULL, views BIGINT NOT NULL,
                viewed_ms BIGINT NOT NULL, PRIMARY KEY (account_id, tag)
                """),
            .table(
                "market_interests",
                "account_id BIGINT PRIMARY KEY, is_stale INT NOT NULL, scores TEXT"),
            .index("market_interests_stale", on: "market_interests", "is_stale, account_id"),
        ])

    static let maxTagsPerUser = 100
    static let batch = 200

    /// Counts one view of each tag. Over the limit, the least viewed of the other tags are forgotten.
    static func record(
        _ tags: [String], viewedBy account: Int64, nowMs: Int64, in db: any Connection
    ) throws {
        try Account.lock(account, in: db)
        if try db.execute("UPDATE market_interests SET is_stale = 1 WHERE account_id = \(account)")
            == 0
        {
            try db.execute("INSERT INTO market_interests VALUES (\(account), 1, NULL)")
        }
        let own: SQL = "account_id = \(account)"
        // The copies' clocks differ, and a later view must have a later time.
        let viewedMs = max(
            nowMs, try db.integer("SELECT MAX(viewed_ms) FROM market_viewed_tags WHERE \(own)") + 1)
        for tag in tags {
            let known = try db.execute(
                "UPDATE market_viewed_tags SET views = views + 1, viewed_ms = \(viewedMs) WHERE \(own) AND tag = \(tag)"
            )
            if known == 0 {
                try db.execute(
                    "INSERT INTO market_viewed_tags VALUES (\(account), \(tag), 1, \(viewedMs))")
            }
        }
        let surplus = try db.rows(
            """
            SELECT tag FROM market_viewed_tags WHERE \(own)
            ORDER BY viewed_ms = \(viewedMs) DESC, views DESC, viewed_ms DESC, tag
            LIMIT \(maxTagsPerUser) OFFSET \(maxTagsPerUser)
            """)
        for row in surplus {
            try db.execute(
                "DELETE FROM market_viewed_tags WHERE \(own) AND tag = \(row.text("tag"))")
        }
    }

    /// Computes the scores of some users who have viewed a listing since their last scores.
    ///
    /// - Returns: the last account of the batch, if there may be more.
    static func scoreBatch(after last: Int64, in db: any Connection) throws -> Int64? {
        let accounts = try db.rows(
            """
            SELECT account_id FROM market_interests WHERE is_stale = 1 AND account_id > \(last)
            ORDER BY account_id LIMIT \(batch)
            """
        ).map { $0.integer("account_id") }
        for account in accounts {
            // This locks the row first, so that a concurrent view is either read or marks it again.
            try db.execute("UPDATE market_interests SET is_stale = 0 WHERE account_id = \(account)")
            let json = String(
                decoding: try JSONEncoder().encode(computeScores(of: account, in: db)),
                as: UTF8.self)
            try db.execute(
                "UPDATE market_interests SET scores = \(json) WHERE account_id = \(account)")
        }
        return accounts.count == batch ? accounts.last : nil
    }

    /// The scores of the last computation, by tag. A new user has none.
    static func scores(of account: Int64, in db: any Connection) throws -> [String: Int] {
        let row = try db.row("SELECT scores FROM market_interests WHERE account_id = \(account)")
        guard let json = row?.optionalText("scores") else { return [:] }
        return try JSONDecoder().decode([String: Int].self, from: Data(json.utf8))
    }

    /// The three most viewed tags score 3, 2 and 1, and the three most recent add 3 each.
    private static func computeScores(of account: Int64, in db: any Connection) throws -> [String:
        Int]
    {
        func firstThree(by order: SQL) throws -> [String] {
            try db.rows(
                "SELECT tag FROM market_viewed_tags WHERE account_id = \(account) ORDER BY \(order), tag LIMIT 3"
            )
            .map { $0.text("tag") }
        }
        let mostViewed = zip(try firstThree(by: "views DESC, viewed_ms DESC"), [3, 2, 1])
        let mostRecent = try firstThree(by: "viewed_ms DESC").map { ($0, 3) }
        return Dictionary(Array(mostViewed) + mostRecent, uniquingKeysWith: +)
    }
}
