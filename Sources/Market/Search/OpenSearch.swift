import DownpourClient
import Foundation

/// An index in OpenSearch or Elasticsearch, which all copies share.
///
/// The URL names an alias. Writes require it, so a deleted index is never created again without its
/// mappings. A removed listing keeps an empty document, whose version rejects a late, older write.
/// The JSON is written as text: it has only numbers and `Terms`, which need no escaping.
///
/// Elasticsearch should work from version 7.10 on, but is not tested.
struct OpenSearch: SearchEngine {
    private static let part = "the search engine"
    /// Changes with the mappings or with `Terms`, and is the end of the index's name.
    private static let format = 1

    let name = "opensearch"
    /// The URL of the alias. It may have a password.
    private let url: String
    private let alias: String
    private let indexSettings: String
    private let searches = Curl(OpenSearch.part, connections: 16)
    private let updates = Curl(OpenSearch.part, connections: 2)

    /// - Parameter suffix: is appended to the alias that the URL names.
    init(_ text: String, suffix: String, indexSettings: String?) throws(SettingError) {
        self.indexSettings = try Self.indexSettings(indexSettings ?? "{}")
        let base = text.hasSuffix("/") ? String(text.dropLast()) : text
        guard let parts = URLComponents(string: base), parts.host?.isEmpty == false,
            (1...65_535).contains(parts.port ?? 80), parts.query == nil, parts.fragment == nil,
            let alias = parts.percentEncodedPath.split(
                separator: "/", omittingEmptySubsequences: false
            ).last,
            alias.wholeMatch(of: /[a-z0-9][a-z0-9_.\-]{0,199}/) != nil
        else {
            throw SettingError(
                "SEARCH_URL",
                "must be like https://host:9200/listings, with the index's name in lower case")
        }
        url = base + suffix
        self.alias = String(alias) + suffix
    }

    func search(_ query: SearchQuery) async throws -> SearchHits {
        var filters = query.clauses.map { Self.filter($0, in: "terms") }
        filters += query.bounds.map {
            #"{"range":{"\#($0.number.rawValue)":{"gte":\#($0.min),"lte":\#($0.max)}}}"#
        }
        if filters.isEmpty { filters = [Self.isListing] }
        let scores =
            query.isByRelevance ? query.words.map { Self.score(1, for: $0, in: "headline") } : []
        let direction = query.order.isDescending ? "desc" : "asc"
        let sort = [query.order.number.rawValue, "id"].map { #"{"\#($0)":"\#(direction)"}"# }
        return try await find(
            """
            "query":{"bool":{"filter":\(Self.list(filters)),"should":\(Self.list(scores))}},
            "sort":\(Self.list(query.isByRelevance ? [#""_score""#] + sort : sort)),
            "from":\(query.offset),"size":\(query.limit),"track_total_hits":\(SearchQuery.maxTotal)
            """, through: searches)
    }

    func best(_ weights: [String: Int], limit: Int) async throws -> [Int64] {
        let scores = weights.map { Self.score($0.value, for: .term($0.key), in: "terms") }
        return try await find(
            """
            "query":{"bool":{"should":\(Self.list(scores))}},
            "sort":["_score",{"id":"desc"}],"size":\(limit),"track_total_hits":false
            """, through: searches
        ).ids
    }

    func entries(before version: Int64, limit: Int) async throws -> [Int64] {
        try Self.check(
            await updates.http("POST", "\(url)/_refresh", body: Data(), timeoutMs: 30_000))
        return try await find(
            """
            "query":{"bool":{"filter":[\(Self.isListing),{"range":{"version":{"lt":\(version)}}}]}},
            "sort":[{"id":"asc"}],"size":\(limit),"track_total_hits":false
            """, through: updates
        ).ids
    }

    func checkpoint() async throws -> Checkpoint? {
        struct Document: Decodable {
            enum CodingKeys: String, CodingKey {
                case progress = "_source"
                case number = "_seq_no"
                case term = "_primary_term"
            }
            let progress: IndexProgress
            let number: Int64
            let term: Int64
        }
        let reply = try await updates.http("GET", "\(url)/_doc/progress")
        if reply.status == 404 {
            if try Self.decode(JSON.self, reply)["found"] == nil { try await createIndex() }
            return nil
        }
        let document = try Self.decode(Document.self, Self.check(reply))
        return Checkpoint(
            progress: document.progress,
            revision: "if_seq_no=\(document.number)&if_primary_term=\(document.term)")
    }

    func store(_ batch: IndexBatch, after previous: Checkpoint?) async throws -> Bool {
        var lines = ""
        func add(_ id: Int64, _ document: String) {
            lines +=
                #"{"index":{"_id":"\#(id)","version":\#(batch.version),"version_type":"external"}}"#
            lines += "\n\(document)\n"
        }
        for id in batch.removed { add(id, "{}") }
        for item in batch.published {
            let entry = item.indexEntry
            add(
                item.indexKey,
                """
                {"id":\(item.indexKey),"version":\(batch.version),"price":\(entry.price),"km":\(entry.km),\
                "months":\(entry.months),"published":\(entry.published),\
                "headline":"\(entry.headline)","terms":"\(entry.terms)"}
                """)
        }
        if !lines.isEmpty { try await bulk(lines) }
        let reply = try await updates.http(
            "PUT",
            "\(url)/_doc/progress?require_alias=true&\(previous?.revision ?? "op_type=create")",
            body: JSONEncoder().encode(batch.progress))
        if reply.status == 409 { return false }
        try Self.check(reply)
        return true
    }

    private func bulk(_ lines: String) async throws {
        let reply = try await updates.http(
            "POST", "\(url)/_bulk?require_alias=true&filter_path=errors,items.*.error",
            body: Data(lines.utf8), type: "application/x-ndjson", timeoutMs: 30_000)
        let result = try Self.decode([String: JSON].self, Self.check(reply))
        guard case .array(let items) = result["items"] else { return }
        // A conflict means that the index already has a later state of the listing.
        for error in items.compactMap({ $0["index"]?["error"] })
        where error["type"]?.text != "version_conflict_engine_exception" {
            throw Unavailable(
                Self.part, "it rejected an entry: \(error["reason"]?.text?.prefix(300) ?? "")")
        }
    }

    private func createIndex() async throws {
        let text = #"{"type":"text","analyzer":"whitespace","index_options":"docs","norms":false}"#
        let numbers = ["id", "version", "price", "km", "months", "published"].map {
            #""\#($0)":{"type":"long"}"#
        }
        let definition = """
            {"aliases":{"\(alias)":{}},"settings":\(indexSettings),
            "mappings":{"dynamic":false,
            "properties":{"terms":\(text),"headline":\(text),\(numbers.joined(separator: ","))}}}
            """
        let reply = try await updates.http(
            "PUT", "\(url)-v\(Self.format)", body: Data(definition.utf8), timeoutMs: 30_000)
        if try Self.decode(JSON.self, reply)["error"]?["type"]?.text
            != "resource_already_exists_exception"
        {
            try Self.check(reply)
        }
    }

    /// - Parameter fields: of the request. The last key of its `sort` must be the id.
    private func find(_ fields: String, through curl: Curl) async throws -> SearchHits {
        struct Reply: Decodable {
            struct Total: Decodable {
                let value: Int
                let relation: String
            }
            struct Hit: Decodable { let sort: [JSON] }
            struct Hits: Decodable {
                let total: Total?
                let hits: [Hit]?
            }
            let took: Int
            let hits: Hits?
        }
        let reply = try await curl.http(
            "POST",
            "\(url)/_search?allow_partial_search_results=false&filter_path=took,hits.total,hits.hits.sort",
            body: Data(#"{"stored_fields":"_none_",\#(fields)}"#.utf8), timeoutMs: 3_000)
        let hits = try Self.decode(Reply.self, Self.check(reply)).hits
        return SearchHits(
            ids: hits?.hits?.compactMap { $0.sort.last?.integer } ?? [],
            total: hits?.total?.value ?? 0, isExact: hits?.total?.relation == "eq")
    }

    private static let isListing = #"{"exists":{"field":"id"}}"#

    private static func list(_ items: [String]) -> String { "[\(items.joined(separator: ","))]" }

    private static func filter(_ match: Match, in field: String) -> String {
        switch match {
        case .term(let term): #"{"term":{"\#(field)":"\#(term)"}}"#
        case .prefix(let start): #"{"prefix":{"\#(field)":"\#(start)"}}"#
        case .all(let parts): #"{"bool":{"filter":\#(list(parts.map { filter($0, in: field) }))}}"#
        case .any(let parts): #"{"bool":{"should":\#(list(parts.map { filter($0, in: field) }))}}"#
        }
    }

    private static func score(_ weight: Int, for match: Match, in field: String) -> String {
        #"{"constant_score":{"filter":\#(filter(match, in: field)),"boost":\#(weight)}}"#
    }

    /// The operator's settings, with the defaults that they do not replace.
    private static func indexSettings(_ text: String) throws(SettingError) -> String {
        let wrong = SettingError(
            "SEARCH_INDEX_SETTINGS", #"must be a JSON object like {"number_of_replicas":2}"#)
        guard
            var settings = try? JSONSerialization.jsonObject(with: Data(text.utf8))
                as? [String: Any]
        else { throw wrong }
        // A name may have the prefix "index.", or be inside an object "index".
        if !text.contains("refresh_interval\"") { settings["refresh_interval"] = "500ms" }
        if !text.contains("_replicas\"") { settings["auto_expand_replicas"] = "0-1" }
        guard let json = try? JSONSerialization.data(withJSONObject: settings) else { throw wrong }
        return String(decoding: json, as: UTF8.self)
    }

    @discardableResult
    private static func check(_ reply: Curl.Reply) throws -> Curl.Reply {
        guard (200..<300).contains(reply.status) else { throw failure(reply) }
        return reply
    }

    private static func decode<Value: Decodable>(_ type: Value.Type, _ reply: Curl.Reply) throws
        -> Value
    {
        do { return try JSONDecoder().decode(type, from: reply.body) } catch {
            throw failure(reply)
        }
    }

    private static func failure(_ reply: Curl.Reply) -> Unavailable {
        Unavailable(
            part,
            "status \(reply.status): \(String(decoding: reply.body.prefix(300), as: UTF8.self))")
    }
}
