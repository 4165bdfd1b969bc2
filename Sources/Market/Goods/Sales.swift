import DownpourClient
import Foundation
import Hummingbird
import NIOCore

/// Sellers put items up, warm, start and end their sales; buyers list them.
struct Sales: Sendable {
    private enum Kind: String, CaseIterable { case goods, offers }

    /// How long a copy reuses a public list, so that a crowd does not reach the database.
    private static let listLifetime = Duration.milliseconds(500)

    private let platform: Platform
    private let lists = MemoryCache(maxBytes: 8 << 20)
    private let fetches = SharedFetches<String, ByteBuffer>("the list of sales")
    private var flow: SaleFlow { SaleFlow(platform: platform) }

    init(_ platform: Platform) { self.platform = platform }

    func register(in registry: inout Registry) {
        flow.register(in: &registry)
        registry.routes.get("/v1/sales", list)
        registry.routes.post("/v1/sales") { try await create($0, seller: $0.user(.seller).id) }
        registry.routes.post("/v1/sales/{id}/warming", warm)
        registry.routes.post("/v1/sales/{id}/start", start)
        registry.routes.delete("/v1/sales/{id}", end)
        registry.routes.get("/v1/me/sales", listOwn)
    }

    /// - Parameter room: where the sale is announced. The caller checks that the seller hosts it.
    func create(_ call: Call, seller: Int64, room: String? = nil) async throws -> Response {
        let body = try await call.body(
            "product", "listing", "units", "price", "variants", "limit", "draw")
        guard (body["product"].optional == nil) != (body["listing"].optional == nil) else {
            throw Problem.invalid("product", "or listing is required, and not both")
        }
        let item: Item.ID =
            try body["product"].optional.map { .product(try $0.id()) }
            ?? .listing(body["listing"].id())
        let lots = try Self.lots(in: body)
        let limit = try body["limit"].optional?.integer(1...Sale.maxPerBuyer) ?? 1
        let drawSeconds = try body["draw"].optional?.integer(5...3_600)
        guard drawSeconds == nil || room != nil else {
            throw Problem.invalid("draw", "is only for the sales of a show")
        }
        try await call.limit("sale", by: String(seller), to: 60, per: .seconds(60))
        let sale = try await platform.database.write { db in
            guard try Item.find(item, in: db).seller == seller else {
                throw Problem.forbidden("\(item.name) belongs to another seller")
            }
            return try Sale.add(
                item, lots: lots, limit: limit, room: room,
                drawSeconds: drawSeconds, platform, in: db)
        }
        return try .json(sale, status: .created)
    }

    private static func lots(in body: Field) throws -> [Sale.Lot] {
        func lot(_ field: Field, variant: Int64?) throws -> Sale.Lot {
            try Sale.Lot(
                variant: variant, units: field["units"].integer(1...Sale.maxUnits),
                price: field["price"].optional?.integer(1...Submission.maxPrice))
        }
        guard let variants = body["variants"].optional else { return [try lot(body, variant: nil)] }
        for name in ["units", "price"] where body[name].optional != nil {
            throw Problem.invalid(name, "must be left out, because each variant has its own")
        }
        var lots: [Sale.Lot] = []
        for item in try variants.list(1...Variant.maxPerProduct) {
            let id = try item.object(["id", "units", "price"])["id"].id()
            guard !lots.contains(where: { $0.variant == id }) else {
                throw Problem.invalid(item["id"].name, "must differ from the other ids")
            }
            lots.append(try lot(item, variant: id))
        }
        return lots
    }

    private func warm(_ call: Call) async throws -> Response {
        let sale = try await flow.advance(ownSale(call))
        try Self.checkNotEnded(sale)
        for sku in sale.variants?.map(\.sku) ?? [sale.sku] {
            try await platform.edge.call(.warm(.stock(sku)))
        }
        return try .json(sale)
    }

    /// A second start changes nothing.
    private func start(_ call: Call) async throws -> Response {
        let id = try await ownSale(call)
        let seconds = try await call.body("countdown")["countdown"].optional?.integer(0...2_592_000)
        let nowMs = platform.clock.nowMs
        let opensMs = nowMs + (seconds ?? 0) * 1_000
        try await platform.database.write { db in
            let rows = try Sale.rows(of: id, in: db)
            let started = try db.execute(
                """
                UPDATE market_sales SET state = 'started', opens_ms = \(opensMs)
                WHERE id IN (\(list: rows.map(\.id))) AND state = 'ready'
                """)
            guard started > 0 else { return }
            try Jobs.add(rows[0].job, key: String(id), dueMs: nowMs + platform.leaseMs, in: db)
        }
        let sale = try await flow.advance(id)
        try Self.checkNotEnded(sale)
        return try .json(sale)
    }

    private func end(_ call: Call) async throws -> Response {
        let id = try await ownSale(call)
        try await platform.database.write { try Sale.endAll(where: "id = \(id)", in: $0) }
        return try .json(await flow.advance(id))
    }

    private func list(_ call: Call) async throws -> Response {
        let paging = try Paging(call)
        var conditions: [SQL] = ["state IN ('ready', 'started') AND lead_id IS NULL"]
        if let room = try call.query("room").optional?.text(1...64) {
            conditions.append("room = \(room)")
        }
        for name in ["product", "listing"] {
            guard let id = try call.query(name).optional?.id() else { continue }
            conditions.append("\(raw: name)_id = \(id)")
        }
        switch try call.query("kind").optional?.choice(Kind.self) {
        case .goods: conditions.append("product_id IS NOT NULL AND state = 'started'")
        case .offers: conditions.append("offer_id IS NOT NULL")
        case nil: break
        }
        let condition = SQL.joined(conditions + [paging.newestFirst], by: " AND ")
        let key = call.request.uri.query ?? ""
        if let known = lists.value(for: key) { return .bytes(known) }
        let list = try await fetches.value(for: key) {
            let page = try await platform.database.readLatest {
                try Self.page(paging, where: condition, in: $0)
            }
            let list = ByteBuffer(bytes: try JSONEncoder().encode(page))
            lists.set(list, for: key, lifetime: Self.listLifetime)
            return list
        }
        return .bytes(list)
    }

    private func listOwn(_ call: Call) async throws -> Response {
        let seller = try await call.user().id
        let paging = try Paging(call)
        let room: SQL =
            try call.query("room").optional.map { "room = \(try $0.text(1...64))" } ?? "1 = 1"
        let page = try await platform.database.readLatest { db in
            let own: SQL = "seller_id = \(seller) AND lead_id IS NULL AND \(room)"
            let page = try Self.page(paging, where: "\(own) AND \(paging.newestFirst)", in: db)
            return Paging.Page(
                items: try page.items.map { try $0.withTotals(in: db) }, next: page.next)
        }
        return try .json(page)
    }

    private static func page(_ paging: Paging, where condition: SQL, in db: any Connection) throws
        -> Paging.Page<Sale>
    {
        let rows = try db.rows("SELECT * FROM market_sales WHERE \(condition)")
        let page = paging.page(of: rows, Sale.init)
        return Paging.Page(items: try Sale.withVariants(page.items, in: db), next: page.next)
    }

    /// The id in the path, if the caller is that sale's seller or an operator.
    private func ownSale(_ call: Call) async throws -> Int64 {
        let user = try await call.user()
        let id = try call.path("id").id()
        let sale = try await platform.database.readLatest { try Sale.find(id, in: $0) }
        guard sale.seller == user.id || user.isOperator else {
            throw Problem.forbidden("sale \(id) belongs to another seller")
        }
        return id
    }

    private static func checkNotEnded(_ sale: Sale) throws {
        guard sale.state != .ended else {
            throw Problem.conflict("state", "sale \(sale.id) has ended")
        }
    }
}
