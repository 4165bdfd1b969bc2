import Hummingbird
import Logging

/// Counts views, and recommends listings by the tags that a user has viewed.
struct Recommendations: Sendable {
    private struct Reply: Encodable {
        let source: String
        let items: [Listing]
        var scores: [String: Int]?
    }

    /// The job that scores the users after the account in its key.
    private static let nextBatch = "recommendations-batch"

    private let platform: Platform
    private let search: Search
    private let viewsPerHour: Int

    init(_ platform: Platform, search: Search) throws {
        self.platform = platform
        self.search = search
        viewsPerHour = Int(
            try platform.settings.integer("VIEW_RATE", default: 10, in: 1...1_000_000))
    }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/listings/{id}/views", countView)
        registry.routes.get("/v1/recommendations", recommend)
        registry.onTimer("recommendations", cron: "*/30 * * * *") { _ in try await score(after: 0) }
        registry.onJob(Self.nextBatch) { try await score(after: Int64($0) ?? 0) }
    }

    private func score(after account: Int64) async throws {
        try await platform.database.write { db in
            guard let last = try Interests.scoreBatch(after: account, in: db) else { return }
            try Jobs.add(Self.nextBatch, key: String(last), in: db)
        }
    }

    /// A view over the limit is not counted. That is no error, since the visitor did nothing wrong.
    private func countView(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        let user = try await call.optionalUser()
        let listing = try await platform.database.readLatest { try Listing.findPublic(id, in: $0) }
        let viewer = user.map { "user \($0.id)" } ?? call.clientAddress
        do {
            try await call.limit(
                "view", by: "\(id) \(viewer)", to: viewsPerHour, per: .seconds(3_600))
        } catch let problem as Problem where problem.status == .tooManyRequests {
            return .noContent
        }
        try await platform.database.write { db in
            // Without `Listing.changed`: the index has no views, and a cached page may show an old count.
            try db.execute("UPDATE market_listings SET views = views + 1 WHERE id = \(id)")
            guard let user else { return }
            try Interests.record(
                listing.tags, viewedBy: user.id, nowMs: platform.clock.nowMs, in: db)
        }
        return .noContent
    }

    private func recommend(_ call: Call) async throws -> Response {
        let limit = Int(try call.query("limit").optional?.integer(1...100) ?? 20)
        if let user = try await call.optionalUser() {
            let scores = try await platform.database.read {
                try Interests.scores(of: user.id, in: $0)
            }
            do {
                let items = try await search.listings(scoring: scores, limit: limit)
                if !items.isEmpty {
                    return try .json(Reply(source: "tags", items: items, scores: scores))
                }
            } catch let error as Unavailable {
                platform.log.debug("recommending popular listings", metadata: ["error": "\(error)"])
            }
        }
        let items = try await platform.database.readLatest {
            try Self.popular(limit: limit, in: $0)
        }
        return try .json(Reply(source: "popular", items: items))
    }

    /// The most viewed, the best rated and the newest listings, in turns.
    private static func popular(limit: Int, in db: any Connection) throws -> [Listing] {
        let orders: [SQL] = [
            "AND views > 0 ORDER BY views DESC",
            "AND rating > 0 ORDER BY rating DESC, ratings DESC",
            "ORDER BY published_ms DESC",
        ]
        let lists = try orders.map { order in
            try db.rows(
                "SELECT id FROM market_listings WHERE state = 'published' \(order), id DESC LIMIT \(limit)"
            )
            .map { $0.integer("id") }
        }
        var seen: Set<Int64> = []
        let ids = (0..<limit).flatMap { rank in lists.compactMap { $0.dropFirst(rank).first } }
            .filter { seen.insert($0).inserted }
        return try Listing.published(Array(ids.prefix(limit)), in: db)
    }
}
