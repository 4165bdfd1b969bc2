import Hummingbird

/// Photos that the parties and operators add to an order, and that only they can see.
///
/// Each is stored as an ordinary photo whose random id never leaves the market.
///
/// A photo outlasts `lifetimeMs` while the order has an open dispute.
struct Evidence: Sendable {
    private struct Item: Encodable, Sendable {
        let id: Int64
        let owner: Int64
        let createdAt: Int64

        init(_ row: Row) {
            (id, owner) = (row.integer("id"), row.integer("owner_id"))
            createdAt = row.integer("created_ms")
        }
    }

    private static let maxPerAccount: Int64 = 12
    private static let lifetimeMs = 180 * MarketClock.dayMs
    private static let expiry = "evidence-expiry"

    let platform: Platform
    let photos: Photos
    private var orders: Orders { Orders(platform: platform) }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/orders/{id}/evidence", add)
        registry.routes.get("/v1/orders/{id}/evidence", list)
        registry.routes.get("/v1/orders/{id}/evidence/{photo}", show)
        registry.routes.delete("/v1/orders/{id}/evidence/{photo}", delete)
        registry.onJob(Self.expiry) { try await expire(Int64($0) ?? 0) }
        registry.onAccount(.deleted) { try Self.remove(where: "owner_id = \($0)", in: $1) }
    }

    private func add(_ call: Call) async throws -> Response {
        let (seen, user) = try await orders.visibleOrder(call)
        try await platform.database.readLatest { try Self.checkRoom(for: user.id, seen, in: $0) }
        let photo = try await photos.add(from: call, owner: user.id)
        let nowMs = platform.clock.nowMs
        let item = try await platform.database.write { db in
            try Self.checkRoom(for: user.id, Order.find(seen.id, locking: true, in: db), in: db)
            try Photos.keep([photo], of: user.id, in: db)
            let id = try db.insert(
                """
                INSERT INTO market_evidence (order_id, owner_id, photo, created_ms)
                VALUES (\(seen.id), \(user.id), \(photo), \(nowMs))
                """)
            try Jobs.add(Self.expiry, key: String(id), dueMs: nowMs + Self.lifetimeMs, in: db)
            return try db.row("SELECT * FROM market_evidence WHERE id = \(id)").map(Item.init)
        }
        return try .json(item, status: .created)
    }

    private static func checkRoom(for owner: Int64, _ order: Order, in db: any Connection) throws {
        guard order.state == .paid || order.state == .completed else {
            throw Orders.conflict(order, "given photos")
        }
        let count = try db.integer(
            "SELECT COUNT(*) FROM market_evidence WHERE order_id = \(order.id) AND owner_id = \(owner)"
        )
        guard count < maxPerAccount else {
            throw Problem.conflict("limit", "you can add \(maxPerAccount) photos to an order")
        }
    }

    private func list(_ call: Call) async throws -> Response {
        let order = try await orders.visibleOrder(call).order.id
        let rows = try await platform.database.readLatest {
            try $0.rows("SELECT * FROM market_evidence WHERE order_id = \(order) ORDER BY id")
        }
        return try .json(["items": rows.map(Item.init)])
    }

    private func find(_ call: Call) async throws -> Row {
        let order = try await orders.visibleOrder(call).order.id
        let id = try call.path("photo").id()
        let row = try await platform.database.readLatest {
            try $0.row("SELECT * FROM market_evidence WHERE id = \(id) AND order_id = \(order)")
        }
        guard let row else { throw Problem.notFound("photo \(id)") }
        return row
    }

    private func show(_ call: Call) async throws -> Response {
        let row = try await find(call)
        let size = try call.query("size").optional?.choice(Photos.Size.self) ?? .large
        guard let image = try await photos.image(row.text("photo"), size) else {
            throw Problem.notFound("photo \(row.integer("id"))")
        }
        return image
    }

    /// A party cannot take back what the other has seen.
    private func delete(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let order = try await orders.visibleOrder(call).order
        guard user.id != order.buyer, user.id != order.seller else {
            throw Problem.forbidden("another operator must delete photos of your own order")
        }
        let id = try await find(call).integer("id")
        try await platform.database.write { try Self.remove(where: "id = \(id)", in: $0) }
        return .noContent
    }

    private func expire(_ id: Int64) async throws {
        let laterMs = platform.clock.nowMs + Disputes.windowDays * MarketClock.dayMs
        try await platform.database.write { db in
            guard let row = try db.row("SELECT order_id FROM market_evidence WHERE id = \(id)")
            else { return }
            guard try !Order.find(row.integer("order_id"), in: db).isDisputed else {
                return try Jobs.add(Self.expiry, key: String(id), dueMs: laterMs, in: db)
            }
            try Self.remove(where: "id = \(id)", in: db)
        }
    }

    private static func remove(where condition: SQL, in db: any Connection) throws {
        for row in try db.rows("SELECT photo FROM market_evidence WHERE \(condition)") {
            try Photos.discard(row.text("photo"), in: db)
        }
        try db.execute("DELETE FROM market_evidence WHERE \(condition)")
    }
}
