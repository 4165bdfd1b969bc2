import Hummingbird

/// Where a buyer has goods sent. An order keeps a copy of the address that it was paid with.
struct Addresses: Sendable {
    private static let maxPerAccount: Int64 = 20

    private struct Address: Encodable, Sendable {
        let id: Int64
        let name: String
        let phone: String
        /// Province, city and district.
        let region: String
        let street: String

        init(_ row: Row) {
            id = row.integer("id")
            name = row.text("name")
            phone = row.text("phone")
            region = row.text("region")
            street = row.text("street")
        }
    }

    let platform: Platform

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/me/addresses", list)
        registry.routes.post("/v1/me/addresses", add)
        registry.routes.delete("/v1/me/addresses/{id}", remove)
    }

    static func copy(_ id: Int64, to order: Order, in db: any Connection) throws {
        guard
            let row = try db.row(
                "SELECT * FROM market_addresses WHERE id = \(id) AND account_id = \(order.buyer)")
        else { throw Problem.invalid("address", "must be the id of one of your addresses") }
        try order.setDetails("address = \(try StoredJSON.text(of: Address(row)))", in: db)
    }

    private func list(_ call: Call) async throws -> Response {
        let account = try await call.user().id
        let rows = try await platform.database.readLatest {
            try $0.rows(
                "SELECT * FROM market_addresses WHERE account_id = \(account) ORDER BY id DESC")
        }
        return try .json(["items": rows.map(Address.init)])
    }

    private func add(_ call: Call) async throws -> Response {
        let account = try await call.user().id
        let body = try await call.body("name", "phone", "region", "street")
        let name = try body["name"].text(1...40)
        let phone = try body["phone"].text(7...24).withoutInvisibleMarks
        guard phone.allSatisfy("0123456789+-() ".contains), phone.count(where: \.isNumber) >= 7
        else {
            throw Problem.invalid("phone", "must be a telephone number, such as 13800000000")
        }
        let region = try body["region"].text(1...80)
        let street = try body["street"].text(1...200)
        let address = try await platform.database.write { db in
            try Account.lock(account, in: db)
            let count = try db.integer(
                "SELECT COUNT(*) FROM market_addresses WHERE account_id = \(account)")
            guard count < Self.maxPerAccount else {
                throw Problem.conflict("limit", "you have \(count) addresses; delete one first")
            }
            let id = try db.insert(
                """
                INSERT INTO market_addresses (account_id, name, phone, region, street)
                VALUES (\(account), \(name), \(phone), \(region), \(street))
                """)
            return try db.row("SELECT * FROM market_addresses WHERE id = \(id)").map(Address.init)
        }
        return try .json(address, status: .created)
    }

    private func remove(_ call: Call) async throws -> Response {
        let account = try await call.user().id
        let id = try call.path("id").id()
        try await platform.database.write {
            try $0.execute(
                "DELETE FROM market_addresses WHERE id = \(id) AND account_id = \(account)")
        }
        return .noContent
    }
}
