/// What a seller says about a car.
struct Submission: Sendable {
    /// ¥100 million, which keeps every product of an amount and a rate within 64 bits.
    static let maxPrice: Int64 = 10_000_000_000
    static let maxKm: Int64 = 10_000_000
    static let maxMonths: Int64 = 1_200

    var title: String
    var description: String
    var brand: String
    var series: String
    var model: String
    var city: String
    var price: Int64
    var newPrice: Int64?
    var km: Int64
    var months: Int64
    var inspection: [Int64]
    var retention: Int64
    var units: Int64?

    /// The columns that a seller sets, with their values.
    ///
    /// - Parameter depositRate: the deposit's share of the price, in basis points.
    func columns(depositRate: Int64) -> [(name: String, value: SQL)] {
        [
            ("title", "\(title)"), ("description", "\(description)"), ("brand", "\(brand)"),
            ("series", "\(series)"), ("model", "\(model)"), ("city", "\(city)"),
            ("price", "\(price)"), ("deposit", "\(max(price * depositRate / 10_000, 1))"),
            ("new_price", "\(newPrice)"), ("km", "\(km)"), ("months", "\(months)"),
            ("inspection", "\(inspection.map { String($0) }.joined(separator: ","))"),
            ("retention", "\(retention)"),
        ]
    }
}

extension Submission {
    init(_ call: Call) async throws {
        let body = try await call.body(
            "title", "description", "brand", "series", "model", "city", "price", "newPrice", "km",
            "months", "inspection", "retention", "units")
        title = try body["title"].text(1...120)
        description = try body["description"].optional?.text(0...4_000, multiline: true) ?? ""
        brand = try body["brand"].text(1...40)
        series = try body["series"].text(1...40)
        model = try body["model"].text(1...60)
        city = try body["city"].text(1...40)
        price = try body["price"].integer(100...Self.maxPrice)
        newPrice = try body["newPrice"].optional?.integer(1...Self.maxPrice)
        km = try body["km"].integer(0...Self.maxKm)
        months = try body["months"].integer(0...Self.maxMonths)
        inspection = try body["inspection"].list(6...6).map { try $0.integer(0...3) }
        retention = try body["retention"].optional?.integer(0...10_000) ?? 0
        units = try body["units"].optional?.integer(1...1_000)
    }
}
