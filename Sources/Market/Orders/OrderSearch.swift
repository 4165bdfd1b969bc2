import Foundation

/// What a seller or an operator looks for among orders: a text, a day, or both.
///
/// The text is an order's number, a buyer's id or whole name, a recipient's whole name or phone, the
/// number of a parcel or a return, or a part of a product's or a car's title. Operators can also give
/// the phone with which a buyer signs in.
struct OrderSearch: Sendable {
    /// The orders that one request reads from a range. The next request goes on from there.
    static let maxRows = 1_000
    /// The accounts, products or cars that are looked up one by one. A text that fits more is
    /// compared with each order, newest first.
    static let maxCandidates = 20
    /// The day on which clocks are set back.
    private static let longestDayMs = 25 * MarketClock.hourMs

    private let text: String?
    private let day: Range<Int64>?

    /// Nil if the call has no search.
    init?(_ call: Call) throws {
        let typed = try call.query("q").optional?.text(1...120)
        text = typed?.trimmingCharacters(in: .whitespaces)
        let (since, until) = (call.query("since"), call.query("until"))
        if since.optional != nil || until.optional != nil {
            let sinceMs = try since.id()
            day = try sinceMs..<until.integer(sinceMs + 1...sinceMs + Self.longestDayMs)
        } else {
            day = nil
        }
        guard text != nil || day != nil else { return nil }
    }

    /// The ids that the day's orders lie between. Ids follow the time only roughly.
    func ids(below end: Int64, in db: any Connection) throws -> Range<Int64> {
        guard day != nil else { return 0..<end }
        let row = try db.row(
            """
            SELECT MIN(o.id) AS lowest, MAX(o.id) AS highest
            FROM \(OrderSource.orders("created", filter, db).rows)
            """)
        guard let lowest = row?.optionalInteger("lowest"), let highest = row?.integer("highest")
        else { return 0..<0 }
        return (lowest..<highest + 1).clamped(to: 0..<end)
    }

    var filter: SQL {
        day.map { "o.created_ms >= \($0.lowerBound) AND o.created_ms < \($0.upperBound)" }
            ?? "1 = 1"
    }

    /// The ranges that have the text's orders. They have those of other sellers too.
    ///
    /// - Parameters:
    ///   - seller: nil for an operator.
    ///   - list: the ranges of the list without a search.
    func sources(for seller: Int64?, list: [OrderSource], in db: any Connection) throws
        -> [OrderSource]
    {
        guard let text else { return list }
        var sources = Self.numbered(text, isStaff: seller == nil, db)
        sources.append(.details("name", "recipient_name = \(try Recipient.key(ofName: text))", db))
        var common: [SQL] = []
        func add(_ candidates: SQL, otherwise condition: SQL, _ source: (Int64) -> OrderSource)
            throws
        {
            let ids = try db.rows("SELECT id FROM \(candidates) LIMIT \(Self.maxCandidates + 1)")
            guard ids.count <= Self.maxCandidates else { return common.append(condition) }
            sources += ids.map { source($0.integer("id")) }
        }
        try add(
            "market_accounts \(db.using("market_accounts_name")) WHERE name = \(text)",
            otherwise: "(SELECT name FROM market_accounts a WHERE a.id = o.buyer_id) = \(text)"
        ) { .orders("buyer", "o.buyer_id = \($0)", db) }
        if !Self.isNumber(text) {
            let own: SQL = seller.map { "seller_id = \($0)" } ?? "1 = 1"
            func has(_ title: SQL) -> SQL { "INSTR(LOWER(\(title)), LOWER(\(text))) > 0" }
            try add("market_products WHERE \(own) AND \(has("title"))", otherwise: has("o.title")) {
                .details("product", "product_id = \($0)", db)
            }
            try add("market_listings WHERE \(own) AND \(has("title"))", otherwise: has("o.title")) {
                .orders("listing", "o.listing_id = \($0)", db)
            }
        }
        guard !common.isEmpty else { return sources }
        let condition: SQL = "(\(SQL.joined(common, by: " OR ")))"
        return sources + list.map { OrderSource(key: $0.key, rows: $0.rows, condition: condition) }
    }

    /// A number is not compared with titles. Hundreds of cars have 2021 in theirs, and their orders
    /// would bury order 2021.
    private static func isNumber(_ text: String) -> Bool {
        Int64(text.asTypedCode) != nil || !Recipient.keys(ofPhone: text).isEmpty
            || TrackingNumber.isPlausible(text)
    }

    /// The ranges for the kinds of number that the text may be.
    private static func numbered(_ text: String, isStaff: Bool, _ db: any Connection)
        -> [OrderSource]
    {
        var sources: [OrderSource] = []
        let code = TrackingNumber.canonical(text)
        if let id = Int64(text.asTypedCode) {
            sources.append(OrderSource(rows: "market_orders o WHERE o.id = \(id)"))
            sources.append(.orders("buyer", "o.buyer_id = \(id)", db))
        }
        for phone in Recipient.keys(ofPhone: text) {
            sources.append(.details("phone", "recipient_phone = \(phone)", db))
        }
        // Sellers never see the phone of an account, so they must not be able to try one.
        if isStaff, let phone = try? Field(name: "q", value: .text(text)).phone() {
            let account: SQL = "SELECT id FROM market_accounts WHERE login_phone = \(phone)"
            sources.append(.orders("buyer", "o.buyer_id = (\(account))", db))
        }
        // A parcel's number is stored as it was typed.
        for number in Set([text, code, code.lowercased()]) {
            sources.append(.details("tracking", "tracking = \(number)", db))
            sources.append(.disputes("return", "return_tracking = \(number)", db))
        }
        return sources
    }
}
