/// Keeps a listing's `rating` and `ratings`. Of each user, the newest rating that still exists counts.
///
/// The table has a row for each comment with a rating, wherever the comment is stored. A deleted
/// comment keeps its row, with 0 stars, so that its changes may be recorded in any order, and twice.
enum Ratings {
    /// A comment that was added or deleted.
    struct Change: Sendable {
        let comment: Int64
        let listing: Int64
        let author: Int64
        let rating: Int64?
    }

    /// Updates the listing, and makes its cached page stale.
    static func record(_ change: Change, deleted: Bool, in db: any Connection) throws {
        guard let rating = change.rating else {
            return try DetailInvalidations.add(change.listing, in: db)
        }
        _ = try Listing.find(change.listing, locking: true, in: db)
        try db.insertIfNew(
            """
            INSERT INTO market_ratings
            VALUES (\(change.comment), \(change.listing), \(change.author), \(rating))
            """)
        if deleted {
            try db.execute(
                "UPDATE market_ratings SET stars = 0 WHERE comment_id = \(change.comment)")
        }
        let totals = try db.row(
            """
            SELECT COUNT(*) AS users, SUM(stars) AS total FROM market_ratings JOIN (
              SELECT MAX(comment_id) AS id FROM market_ratings
              WHERE listing_id = \(change.listing) AND stars > 0 GROUP BY author_id
            ) newest ON comment_id = newest.id
            """)
        let users = totals?.integer("users") ?? 0
        let hundredths = (100 * (totals?.integer("total") ?? 0) + users / 2) / max(users, 1)
        try db.execute(
            """
            UPDATE market_listings SET rating = \(hundredths), ratings = \(users)
            WHERE id = \(change.listing)
            """)
        try Listing.changed(change.listing, in: db)
    }
}

extension Ratings.Change {
    init(_ comment: Comment, id: Int64) {
        self.init(
            comment: id, listing: comment.listing, author: comment.author, rating: comment.rating)
    }
}
