import Hummingbird

/// The new prices that operators maintain.
struct PriceList: Sendable {
    static let migration = Migration(
        8,
        [
            .table(
                "market_prices",
                """
                id ID, brand VARCHAR(40) NOT NULL, series VARCHAR(40) NOT NULL,
                model VARCHAR(60) NOT NULL, new_price BIGINT NOT NULL
                """),
            .index(
                "market_prices_model", on: "market_prices", "brand, series, model", unique: true),
        ])

    private struct Entry: Encodable {
        let id: Int64
        let brand: String
        let series: String
        let model: String
        let newPrice: Int64

        init(_ row: Row) {
            id = row.integer("id")
            brand = row.text("brand")
            series = row.text("series")
            model = row.text("model")
            newPrice = row.integer("new_price")
        }
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/prices", list)
        registry.routes.put("/v1/prices", put)
        registry.routes.delete("/v1/prices/{id}", remove)
    }

    func price(of car: CarModel) async throws -> Int64? {
        try await platform.database.read {
            try $0.row("SELECT new_price FROM market_prices WHERE \(Self.matches(car))")?
                .integer("new_price")
        }
    }

    /// Adds a model, or changes its price.
    static func set(_ car: CarModel, newPrice: Int64, in db: any Connection) throws {
        let isNew = try db.insertIfNew(
            """
            INSERT INTO market_prices (brand, series, model, new_price)
            VALUES (\(car.brand), \(car.series), \(car.model), \(newPrice))
            """)
        if !isNew {
            try db.execute("UPDATE market_prices SET new_price = \(newPrice) WHERE \(matches(car))")
        }
    }

    private static func matches(_ car: CarModel) -> SQL {
        "brand = \(car.brand) AND series = \(car.series) AND model = \(car.model)"
    }

    private func list(_ call: Call) async throws -> Response {
        let paging = try Paging(call)
        let brand = try call.query("brand").optional?.text(1...40)
        let filter: SQL = brand == nil ? "" : "brand = \(brand) AND"
        let rows = try await platform.database.read {
            try $0.rows("SELECT * FROM market_prices WHERE \(filter) \(paging.oldestFirst)")
        }
        return try .json(paging.page(of: rows, Entry.init))
    }

    private func put(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let body = try await call.body("brand", "series", "model", "newPrice")
        let car = try CarModel { body[$0] }
        let newPrice = try body["newPrice"].integer(1...Field.maxID)
        let row = try await platform.database.write { db in
            try Self.set(car, newPrice: newPrice, in: db)
            return try db.row("SELECT * FROM market_prices WHERE \(Self.matches(car))")
        }
        return try .json(row.map(Entry.init))
    }

    private func remove(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let id = try call.path("id").id()
        let deleted = try await platform.database.write {
            try $0.execute("DELETE FROM market_prices WHERE id = \(id)")
        }
        guard deleted == 1 else { throw Problem.notFound("price \(id)") }
        return .noContent
    }
}
