import Hummingbird

/// Users report products to the operators. A report is deleted when an operator has decided on it.
///
/// Sellers never see reports.
struct Reports: Sendable {
    enum Kind: String, CaseIterable, SQLValueConvertible {
        case counterfeit, prohibited, misleading, offensive, other
    }

    private struct Report: Encodable, Sendable {
        let reporter: Int64
        let kind: String
        let text: String
        let at: Int64
    }

    private struct Reported: Encodable, Sendable {
        let product: Product
        let reports: [Report]
    }

    /// A decision tells each reporter in one transaction.
    private static let maxPerProduct: Int64 = 100
    private static let maxPerReporter: Int64 = 20

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/products/{id}/reports", add)
        registry.routes.delete("/v1/products/{id}/reports", dismiss)
        registry.routes.get("/v1/reported-products", list)
        registry.onAccount(.deleted) { id, db in
            try db.execute("DELETE FROM market_reports WHERE reporter_id = \(id)")
        }
    }

    /// Tells the reporters of a locked product what was decided.
    static func close(of product: Product, upheld: Bool, in db: any Connection) throws {
        let notice = Notice(
            upheld ? "report.upheld" : "report.dismissed",
            zh: "感谢你的举报。「\(product.title)」" + (upheld ? "已被下架。" : "经核查暂未发现违规。"),
            en: "Thank you for reporting \(product.title). "
                + (upheld ? "It has been taken off sale." : "We found that it breaks no rule."),
            ids: ["product": product.id])
        for row in try db.rows("SELECT * FROM market_reports WHERE product_id = \(product.id)") {
            try notice.send(to: row.integer("reporter_id"), key: row.text("id"), in: db)
        }
        try db.execute("DELETE FROM market_reports WHERE product_id = \(product.id)")
    }

    /// A user's second report of a product replaces the first.
    private func add(_ call: Call) async throws -> Response {
        let reporter = try await call.verifiedUser().id
        let id = try call.path("id").id()
        let body = try await call.body("kind", "text")
        let kind = try body["kind"].choice(Kind.self)
        let text = try body["text"].optional?.text(0...500, multiline: true) ?? ""
        try await call.limit("report", by: String(reporter), to: 20, per: .seconds(3_600))
        try await platform.database.write { db in
            try Account.lock(reporter, in: db)
            guard let product = try Product.find(id, locking: true, in: db),
                product.state == .published
            else { throw Problem.notFound("product \(id)") }
            guard product.seller != reporter else {
                throw Problem.forbidden("you cannot report your own product")
            }
            try db.execute(
                "DELETE FROM market_reports WHERE product_id = \(id) AND reporter_id = \(reporter)")
            let count: SQL = "SELECT COUNT(*) FROM market_reports WHERE"
            guard try db.integer("\(count) product_id = \(id)") < Self.maxPerProduct else {
                throw Problem.conflict(
                    "reported",
                    "many users have reported product \(id), and operators will check it")
            }
            guard try db.integer("\(count) reporter_id = \(reporter)") < Self.maxPerReporter else {
                throw Problem.conflict(
                    "limit", "\(Self.maxPerReporter) of your reports are waiting for an operator")
            }
            try db.execute(
                """
                INSERT INTO market_reports (product_id, reporter_id, kind, body, created_ms)
                VALUES (\(id), \(reporter), \(kind), \(text), \(platform.clock.nowMs))
                """)
        }
        return .noContent
    }

    private func dismiss(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let id = try call.path("id").id()
        try await platform.database.write { db in
            guard let product = try Product.find(id, locking: true, in: db) else {
                throw Problem.notFound("product \(id)")
            }
            if platform.reviewsGoods {
                try Reviews.checkIndependent(user, of: product.seller, "product \(id)")
            }
            // The reports stay when a seller withdraws the product, so that operators still see them.
            try Self.close(of: product, upheld: product.state != .published, in: db)
        }
        return .noContent
    }

    private func list(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let paging = try Paging(call)
        let page = try await platform.database.readLatest { db in
            let rows = try db.rows(
                """
                SELECT * FROM market_products
                WHERE id IN (SELECT product_id FROM market_reports) AND \(paging.oldestFirst)
                """)
            return try paging.page(of: rows) { row in
                let reports = try db.rows(
                    "SELECT * FROM market_reports WHERE product_id = \(row.integer("id")) ORDER BY id"
                )
                return Reported(
                    product: Product(row),
                    reports: reports.map {
                        Report(
                            reporter: $0.integer("reporter_id"), kind: $0.text("kind"),
                            text: $0.text("body"), at: $0.integer("created_ms"))
                    })
            }
        }
        return try .json(page)
    }
}
