import Hummingbird

/// Finds products, hosts and shows. The engine gives their ids, and the database their current state.
///
/// A search by price takes a product's cheapest variant, and not the price of a sale.
struct ShopSearch: Sendable {
    let indexer: Indexer
    private let platform: Platform

    init(_ platform: Platform, engine: any SearchEngine) {
        self.platform = platform
        indexer = Indexer(platform, corpus: ShopCorpus(), engine: engine)
    }

    func register(in registry: inout Registry) {
        registry.routes.get("/v1/search/products") { call in
            try await search(.product, call) { ids, db in
                try db.rows(
                    "SELECT * FROM market_products WHERE id IN (\(list: ids)) AND state = 'published'"
                ).map { ($0.integer("id"), ProductCard($0)) }
            }
        }
        registry.routes.get("/v1/search/hosts") { call in
            try await search(.host, call) { ids, db in
                try Seller.all(ids, in: db).filter(\.isHost).map { ($0.id, $0) }
            }
        }
        registry.routes.get("/v1/search/shows") { call in
            try await search(.show, call) { ids, db in
                try db.rows("\(Show.select) WHERE id IN (\(list: ids)) AND state <> 'ended'")
                    .map { ($0.integer("id"), Show($0).forViewers) }
            }
        }
        registry.loop("updating the shop's search index", every: .milliseconds(500)) {
            try await indexer.step()
        }
    }

    /// - Parameter read: gets those of the ids that may be shown, from the primary database.
    private func search<Item: Encodable & Sendable>(
        _ kind: Findable, _ call: Call,
        read: @escaping @Sendable ([Int64], any Connection) throws -> [(Int64, Item)]
    ) async throws -> Response {
        let hits = try await indexer.find(SearchQuery(call, for: kind))
        let ids = hits.ids.map(Findable.id)
        let found = ids.isEmpty ? [] : try await platform.database.readLatest { try read(ids, $0) }
        let byID = Dictionary(uniqueKeysWithValues: found)
        return try .json(SearchResults(ids.compactMap { byID[$0] }, of: hits))
    }
}
