/// An index of the published listings. Every method throws `Unavailable` if the engine fails.
protocol SearchEngine: Sendable {
    /// `sqlite` or `opensearch`.
    var name: String { get }

    func search(_ query: SearchQuery) async throws -> SearchHits

    /// The listings with the greatest sum of the weights of their terms, the greater id first in a tie.
    func best(_ weights: [String: Int], limit: Int) async throws -> [Int64]

    /// The index's progress, which is stored in the index. Creates the index if there is none.
    func checkpoint() async throws -> Checkpoint?

    /// Stores a batch and its progress. An entry never replaces one of a later batch.
    ///
    /// - Returns: false if another copy has stored a batch since `previous` was read.
    func store(_ batch: IndexBatch, after previous: Checkpoint?) async throws -> Bool

    /// Some of the listings whose entries are older than a version.
    func entries(before version: Int64, limit: Int) async throws -> [Int64]
}

struct SearchHits: Sendable {
    var ids: [Int64] = []
    /// Counting stops at `SearchQuery.maxTotal`.
    var total = 0
    var isExact = true
}

/// How far an index has followed the database. Positions come from `SearchOutbox.Log`.
struct IndexProgress: Codable, Sendable {
    struct Rebuild: Codable, Sendable {
        /// Entries of an earlier version are left over, once all listings have been read.
        let startedAt: Int64
        /// True if the index lacks listings until the rebuild ends.
        let isFirst: Bool
        /// The id of the last listing that was read; nil after all of them.
        var lastListing: Int64? = 0
    }

    /// The request to rebuild that the index last saw.
    var build: Int64
    var lastChange: Int64
    var rebuild: Rebuild?
}

struct Checkpoint: Sendable {
    let progress: IndexProgress
    /// The engine's token for a conditional write.
    let revision: String
}

/// The state of some listings, as of one position of the log.
struct IndexBatch: Sendable {
    let version: Int64
    let published: [Listing]
    let removed: [Int64]
    let progress: IndexProgress
}

/// A listing's terms, with a space before and after each.
struct IndexEntry {
    /// The terms that count for relevance.
    let headline: String
    let terms: String

    init(_ listing: Listing) {
        let names = [listing.title, listing.brand, listing.series, listing.model]
        let rest = [listing.description, listing.city] + listing.tags
        let facets =
            [
                Terms.facet(.city, listing.city), Terms.facet(.brand, listing.brand),
                Terms.facet(.cityAndBrand, listing.city, listing.brand),
                Terms.facet(.series, listing.brand, listing.series),
            ]
            + listing.tags.flatMap {
                [Terms.facet(.tag, $0), Terms.facet(.cityAndTag, listing.city, $0)]
            }
        headline = " " + Terms.indexed(names.joined(separator: " "))
        terms =
            headline + Terms.indexed(rest.joined(separator: " ")) + facets.joined(separator: " ")
            + " "
    }
}
