import Hummingbird

/// Users comment on listings, and buyers on products. They rate them, and reply to each other.
///
/// Sellers cannot rate their own items.
struct Comments: Sendable {
    static let migration = Migration(
        7,
        [
            .table(
                "market_comments",
                """
                id ID, listing_id BIGINT NOT NULL, author_id BIGINT NOT NULL,
                author_name VARCHAR(255) NOT NULL, body TEXT NOT NULL, rating BIGINT, reply_to BIGINT,
                created_ms BIGINT NOT NULL
                """),
            .index("market_comments_listing", on: "market_comments", "listing_id, reply_to, id"),
            .index("market_comments_thread", on: "market_comments", "reply_to, id"),
            .table(
                "market_ratings",
                """
                comment_id BIGINT PRIMARY KEY, listing_id BIGINT NOT NULL, author_id BIGINT NOT NULL,
                stars BIGINT NOT NULL
                """),
            .index("market_ratings_listing", on: "market_ratings", "listing_id, author_id, stars"),
        ])

    private typealias Subject = Comment.Subject

    private struct Rating: Encodable, Sendable {
        let rating: Int64
        let ratings: Int64
        let mayComment: Bool
    }

    static let maxLength = 1_000

    let store: any CommentStore
    private let platform: Platform
    private let words: BannedWords
    private let perMinute: Int

    init(_ platform: Platform) throws {
        self.platform = platform
        words = try BannedWords(platform.settings)
        for warning in words.warnings { platform.log.warning("banned words: \(warning)") }
        perMinute = Int(
            try platform.settings.integer("COMMENT_RATE", default: 10, in: 1...1_000_000))
        if let url = try platform.settings.text("COMMENTS_URL") {
            store = MongoComments(
                platform: platform, mongo: try Mongo(url, setting: "COMMENTS_URL"))
        } else {
            store = SQLComments(database: platform.database)
        }
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/listings/{id}/comments") { try await list($0, Subject.listing) }
        registry.routes.post("/v1/listings/{id}/comments") { try await post($0, Subject.listing) }
        registry.routes.get("/v1/products/{id}/comments") { try await list($0, Subject.product) }
        registry.routes.post("/v1/products/{id}/comments") { try await post($0, Subject.product) }
        registry.routes.get("/v1/products/{id}/rating", rating)
        registry.routes.get("/v1/comments/{id}/replies", replies)
        registry.routes.delete("/v1/comments/{id}", delete)
        registry.onAccount(.deleted) { try Jobs.add("erase-comments", key: String($0), in: $1) }
        registry.onJob("erase-comments") { author in
            while let comment = try await store.find(by: Int64(author) ?? -1) {
                try await store.delete(comment)
            }
        }
        store.register(in: &registry)
    }

    private func list(_ call: Call, _ kind: (Int64) -> Subject) async throws -> Response {
        let subject = kind(try call.path("id").id())
        let paging = try Paging(call)
        _ = try await seller(ofPublic: subject)
        return try .json(await store.comments(on: subject, paging))
    }

    private func replies(_ call: Call) async throws -> Response {
        let id = try call.path("id").id()
        let paging = try Paging(call)
        _ = try await seller(ofPublic: comment(id).subject)
        return try .json(await store.replies(to: id, paging))
    }

    private func post(_ call: Call, _ kind: (Int64) -> Subject) async throws -> Response {
        let author = try await call.user()
        let subject = kind(try call.path("id").id())
        let body = try await call.body("text", "rating", "replyTo")
        let text = try body["text"].text(1...Self.maxLength, multiline: true)
        let rating = try body["rating"].optional?.integer(1...5)
        let replyTo = try body["replyTo"].optional?.id()
        guard rating == nil || replyTo == nil else {
            throw Problem.invalid("rating", "must be left out of a reply")
        }
        let isSeller = try await seller(ofPublic: subject) == author.id
        if subject.isProduct, !isSeller || replyTo == nil {
            guard try await hasReceived(subject.id, buyer: author.id) else {
                let detail = "only buyers who have received \(subject.name) can comment on it"
                throw Problem(.forbidden, "not-buyer", detail)
            }
        }
        guard rating == nil || !isSeller else {
            let detail = "rating must be left out of a comment on your own listing"
            throw Problem(.forbidden, "forbidden", detail, field: "rating")
        }
        try await call.limit("comment", by: String(author.id), to: perMinute, per: .seconds(60))
        var comment = Comment(
            subject: subject, author: author.id, authorName: words.masking(author.name),
            text: try words.filtering(text, field: "text"), rating: rating,
            replyTo: try await thread(of: replyTo, on: subject), createdAt: platform.clock.nowMs)
        comment.id = try await store.add(comment)
        return try .json(comment, status: .created)
    }

    /// The comment under which a reply is listed. A reply to a reply joins the same thread.
    private func thread(of replyTo: Int64?, on subject: Subject) async throws -> Int64? {
        guard let replyTo else { return nil }
        guard let parent = try await store.find(replyTo), parent.subject == subject else {
            let detail = "replyTo must be a comment on \(subject.name)"
            throw Problem(.notFound, "not-found", detail, field: "replyTo")
        }
        return parent.replyTo ?? parent.id
    }

    private func delete(_ call: Call) async throws -> Response {
        let user = try await call.user()
        let comment = try await comment(call.path("id").id())
        guard comment.author == user.id || user.isOperator else {
            throw Problem.forbidden("comment \(comment.id) belongs to another user")
        }
        try await store.delete(comment)
        return .noContent
    }

    private func comment(_ id: Int64) async throws -> Comment {
        guard let comment = try await store.find(id) else {
            throw Problem.notFound("comment \(id)")
        }
        return comment
    }

    /// A product's rating, and whether the caller may add to it.
    private func rating(_ call: Call) async throws -> Response {
        let user = try await call.optionalUser()
        let id = try call.path("id").id()
        let product = try await platform.database.readLatest { try Self.publicProduct(id, in: $0) }
        var mayComment = false
        if let user { mayComment = try await hasReceived(id, buyer: user.id) }
        return try .json(
            Rating(rating: product.rating, ratings: product.ratings, mayComment: mayComment))
    }

    /// Goods that were refunded after shipping count too, so that a refund cannot silence a buyer.
    private func hasReceived(_ product: Int64, buyer: Int64) async throws -> Bool {
        try await platform.database.readLatest {
            try $0.row(
                """
                SELECT o.id AS id FROM market_orders o \($0.using("market_orders_bought"))
                \($0.thenJoin) market_order_details d ON d.detail_order = o.id
                WHERE o.buyer_id = \(buyer) AND d.product_id = \(product)
                  AND (o.state IN ('completing', 'completed')
                    OR (o.state = 'cancelled' AND d.carrier IS NOT NULL)) LIMIT 1
                """) != nil
        }
    }

    /// - Throws: status 404 unless anyone may see the subject.
    private func seller(ofPublic subject: Subject) async throws -> Int64 {
        try await platform.database.readLatest { db in
            switch subject {
            case .listing(let id): try Listing.findPublic(id, in: db).seller
            case .product(let id): try Self.publicProduct(id, in: db).seller
            }
        }
    }

    private static func publicProduct(_ id: Int64, in db: any Connection) throws -> ProductCard {
        let select: SQL = "SELECT * FROM market_products WHERE id = \(id) AND state = 'published'"
        guard let row = try db.row(select) else { throw Problem.notFound("product \(id)") }
        return ProductCard(row)
    }
}
