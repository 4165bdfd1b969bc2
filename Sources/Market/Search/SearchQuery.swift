/// The parameters of a search, in the form that the engines take.
struct SearchQuery: Sendable {
    enum Sort: String, CaseIterable {
        case relevance, newest, price
        case priceDescending = "-price"
        case km, months
    }

    /// The raw values are the names of the engines' columns.
    enum Number: String { case price, km, months, published }

    struct Bounds: Sendable {
        let number: Number
        let min: Int64
        let max: Int64
    }

    /// The most matches that are counted, and that paging reaches.
    static let maxTotal = 10_000
    static let maxLimit = 100

    /// The clauses of the text; see `Terms.clauses`.
    let words: [[String]]
    /// The words, and one clause for each filter that is a term.
    let clauses: [[String]]
    let bounds: [Bounds]
    /// True if the text has no letter or digit, or a minimum exceeds its maximum.
    let matchesNothing: Bool
    /// True to order by the number of words in the headline first.
    let isByRelevance: Bool
    /// Ties are ordered by id, in the same direction.
    let order: (number: Number, isDescending: Bool)
    let offset: Int
    let limit: Int

    init(_ call: Call) throws {
        func text(_ name: String, _ length: Int) throws -> String? {
            let text = try call.query(name).optional?.text(0...length)
            return text?.allSatisfy(\.isWhitespace) == false ? text : nil
        }
        func between(_ number: Number, _ name: String, _ most: Int64) throws -> Bounds? {
            let min = try call.query("min\(name)").optional?.integer(0...most)
            let max = try call.query("max\(name)").optional?.integer(0...most)
            return min == nil && max == nil
                ? nil : Bounds(number: number, min: min ?? 0, max: max ?? most)
        }
        let typed = try text("q", 100)
        let tags = try call.query("tags").optional?.tags(0...3) ?? []
        let brands = [try text("brand", 40)].compactMap { $0 }
        var facets = brands.map { Terms.facet(.brand, $0) } + tags.map { Terms.facet(.tag, $0) }
        if let city = try text("city", 40) {
            facets =
                brands.map { Terms.facet(.cityAndBrand, city, $0) }
                + tags.map { Terms.facet(.cityAndTag, city, $0) }
            if facets.isEmpty { facets = [Terms.facet(.city, city)] }
        }
        words = typed.map(Terms.clauses) ?? []
        clauses = words + facets.map { [$0] }
        bounds = try [
            between(.price, "Price", Submission.maxPrice), between(.km, "Km", Submission.maxKm),
            between(.months, "Months", Submission.maxMonths),
        ].compactMap { $0 }
        matchesNothing = (typed != nil && words.isEmpty) || bounds.contains { $0.min > $0.max }

        let sort = try call.query("sort").optional?.choice(Sort.self) ?? .relevance
        isByRelevance = sort == .relevance && !words.isEmpty
        switch sort {
        case .relevance, .newest: order = (.published, true)
        case .price: order = (.price, false)
        case .priceDescending: order = (.price, true)
        case .km: order = (.km, false)
        case .months: order = (.months, false)
        }
        offset = Int(
            try call.query("offset").optional?.integer(0...Int64(Self.maxTotal - Self.maxLimit))
                ?? 0)
        limit = Int(try call.query("limit").optional?.integer(1...Int64(Self.maxLimit)) ?? 20)
    }
}
