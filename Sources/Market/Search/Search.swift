import Foundation
import Hummingbird

/// Finds published listings. The engine gives their ids, and the database their current state.
struct Search: Sendable {
    private let platform: Platform
    private let indexer: Indexer
    private let shop: ShopSearch
    private let lists: Lists

    /// OpenSearch need not be running yet.
    init(_ platform: Platform, lists: Lists) async throws {
        self.lists = lists
        self.platform = platform
        indexer = Indexer(
            platform, corpus: CarCorpus(), engine: try Self.engine(platform.settings, suffix: ""))
        shop = ShopSearch(platform, engine: try Self.engine(platform.settings, suffix: "-shop"))
    }

    /// Returns once both indexes have all that the database has.
    static func fillIndexes(_ platform: Platform) async throws {
        let search = try await Search(platform, lists: Lists(platform))
        for indexer in [search.indexer, search.shop.indexer] {
            while try await !indexer.status().current { _ = try await indexer.step() }
        }
    }

    func register(in registry: inout Registry) {
        shop.register(in: &registry)
        registry.routes.get("/v1/search", search)
        registry.routes.get("/v1/search/index") { call in
            _ = try await call.user(.operator)
            let both = try await [indexer.status(), shop.indexer.status()]
            return try .json(
                Indexer.Status(
                    engine: indexer.engine.name, rebuilding: both.contains(where: \.rebuilding),
                    current: both.allSatisfy(\.current)))
        }
        registry.routes.post("/v1/search/index/rebuild") { call in
            _ = try await call.user(.operator)
            try await platform.database.write { try SearchOutbox.requestRebuilds(in: $0) }
            return Response(status: .accepted)
        }
        registry.loop("updating the search index", every: .milliseconds(200)) {
            try await indexer.step()
        }
    }

    /// Other listings: those of the same series first, then of the same brand, then by shared tags.
    func similar(to listing: Listing, limit: Int) async throws -> [Listing] {
        var weights = [
            Terms.facet(.series, listing.brand, listing.series): 4,
            Terms.facet(.brand, listing.brand): 4,
        ]
        for tag in listing.tags { weights[Terms.facet(.tag, tag)] = 1 }
        return Array(
            try await best(weights, limit: limit + 1).filter { $0.id != listing.id }.prefix(limit))
    }

    /// The listings with the greatest sum of the scores of their tags.
    ///
    /// - Parameter scores: at most six tags.
    func listings(scoring scores: [String: Int], limit: Int) async throws -> [Listing] {
        let weights = Dictionary(
            scores.map { (Terms.facet(.tag, $0.key), $0.value) }, uniquingKeysWith: +)
        return try await best(weights, limit: limit)
    }

    private func best(_ weights: [String: Int], limit: Int) async throws -> [Listing] {
        weights.isEmpty ? [] : try await published(indexer.engine.best(weights, limit: limit))
    }

    private func search(_ call: Call) async throws -> Response {
        let hits = try await indexer.find(SearchQuery(call, lists.lexicon))
        return try .json(SearchResults(await published(hits.ids), of: hits))
    }

    /// Reads from the primary, because a replica could still show a withdrawn listing.
    private func published(_ ids: [Int64]) async throws -> [Listing] {
        ids.isEmpty
            ? [] : try await platform.database.readLatest { try Listing.published(ids, in: $0) }
    }

    /// - Parameter suffix: is appended to the name of the file or the alias.
    private static func engine(_ settings: Settings, suffix: String) throws -> any SearchEngine {
        guard let url = try settings.serverURL("SEARCH_URL") else {
            return try SQLiteSearch(path: defaultPath(settings) + suffix)
        }
        if url.hasPrefix("http://") || url.hasPrefix("https://") {
            return try OpenSearch(
                url, suffix: suffix, indexSettings: settings.text("SEARCH_INDEX_SETTINGS"))
        }
        guard url.hasPrefix("sqlite:"), url != "sqlite:" else {
            throw SettingError("SEARCH_URL", "must be sqlite:PATH or http(s)://host:port/index")
        }
        let path = String(url.dropFirst("sqlite:".count)) + suffix
        try FileChecks.requireWritable(path, setting: "SEARCH_URL")
        return try SQLiteSearch(path: path)
    }

    /// A file beside a SQLite database, or else in a private folder of the temporary directory.
    private static func defaultPath(_ settings: Settings) throws -> String {
        let database = try settings.text("DATABASE_URL") ?? ""
        if database.hasPrefix("sqlite:") { return database.dropFirst("sqlite:".count) + "-search" }
        let folder = FileManager.default.temporaryDirectory.path + "/downpour-market-\(geteuid())"
        mkdir(folder, 0o700)
        var status = stat()
        guard lstat(folder, &status) == 0, status.st_uid == geteuid(),
            status.st_mode & 0o170077 == S_IFDIR
        else {
            throw SettingError(
                "SEARCH_URL",
                "is needed, because \(folder) cannot be used as a private folder; set it to sqlite:PATH"
            )
        }
        var address = URLComponents(string: database)
        address?.password = nil
        return "\(folder)/search-\(Crypto.digest(address?.string ?? "").prefix(16)).sqlite"
    }
}
