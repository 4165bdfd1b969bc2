import DownpourClient
import Hummingbird

/// The gifts that viewers can send in shows. The catalogue itself is on the edge.
struct Gifts: Sendable {
    private struct Item: Encodable {
        let id: String
        let name: String
        let price: Int64
        let share: Int
    }

    private static let starterJob = "starter-gifts"
    private static let defaultShare = 5_000
    private static let maxNameBytes = 64
    private static let maxPriceFen: Int64 = 100_000_000
    /// The room has a picture and a Chinese name for each of these.
    private static let starters: [(id: String, name: String, fen: Int64)] = [
        ("rose", "Rose", 100), ("tea", "Tea", 600), ("lantern", "Lantern", 1_800),
        ("rocket", "Rocket", 6_600),
    ]

    private let platform: Platform
    private let wantsStarters: Bool

    init(_ platform: Platform) throws {
        self.platform = platform
        wantsStarters = try platform.settings.flag("STARTER_GIFTS", default: true)
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/gifts", list)
        registry.routes.put("/v1/gifts/{id}", set)
        registry.routes.post("/v1/starter-gifts") { call in
            _ = try await call.user(.operator)
            try await addStarters()
            return .noContent
        }
        registry.onJob(Self.starterJob) { _ in
            // Some of the starters may be left from an attempt that failed.
            let known = try await platform.edge.call(.giftList())
            guard known.allSatisfy({ gift in Self.starters.contains { $0.id == gift.id } })
            else { return }
            try await addStarters()
        }
    }

    /// Call this before a show is added. The first one brings the starting set, unless the
    /// operators have made gifts of their own by then.
    func prepareForShow(in db: any Connection) throws {
        guard wantsStarters, try db.row("SELECT id FROM market_shows LIMIT 1") == nil else {
            return
        }
        try Jobs.add(Self.starterJob, key: "", in: db)
    }

    /// Adds the starters that the catalogue lacks, and changes no other gift.
    func addStarters() async throws {
        let known = try await shares()
        let share = known.values.min().map { min($0, Self.defaultShare) }
        for gift in Self.starters where known[gift.id] == nil {
            try await platform.edge.call(
                .giftSet(gift.id, priceFen: gift.fen, name: gift.name, shareBasisPoints: share))
        }
    }

    private func shares() async throws -> [String: Int] {
        try await platform.edge.call(.giftList()).reduce(into: [:]) {
            $0[$1.id] = $1.shareBasisPoints
        }
    }

    /// One operator may keep or lower a gift's share, and give a new gift the catalogue's lowest.
    private func admit(_ item: Item, by user: Account) async throws {
        let known = try await shares()
        guard item.share > known[item.id] ?? known.values.min() ?? Self.defaultShare else { return }
        try await platform.database.write {
            try platform.operatorLimits.admit(share: item.share, by: user, in: $0)
        }
    }

    private func list(_ call: Call) async throws -> Response {
        _ = try await call.user(.operator)
        let items = try await platform.edge.call(.giftList()).map {
            Item(id: $0.id, name: $0.name, price: $0.priceFen, share: $0.shareBasisPoints)
        }
        return try .json(["items": items])
    }

    private func set(_ call: Call) async throws -> Response {
        let user = try await call.user(.operator)
        let id = try call.path("id").text(1...64)
        let body = try await call.body("name", "price", "share")
        let item = Item(
            id: id, name: try body["name"].text(1...Self.maxNameBytes),
            price: try body["price"].integer(1...Self.maxPriceFen),
            share: Int(try body["share"].integer(0...10_000)))
        guard item.name.utf8.count <= Self.maxNameBytes else {
            throw Problem.invalid("name", "must be at most \(Self.maxNameBytes) bytes in UTF-8")
        }
        try await admit(item, by: user)
        do {
            try await platform.edge.call(
                .giftSet(id, priceFen: item.price, name: item.name, shareBasisPoints: item.share))
        } catch {
            if error.code == .full { throw Problem.conflict("limit", error.message) }
            guard error.code == .badArgument || error.code == .syntax else { throw error }
            throw Problem.invalid("id", "is not accepted: \(error.message)")
        }
        platform.log.notice(
            "an operator set a gift",
            metadata: [
                "operator": "\(user.id)", "gift": "\(id)", "price": "\(item.price)",
                "share": "\(item.share)",
            ])
        return try .json(item)
    }
}
