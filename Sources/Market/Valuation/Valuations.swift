import Hummingbird

/// Values cars, for visitors and for the detail page.
struct Valuations: Sendable {
    private let prices: PriceList
    private let service: PriceService?

    init(_ platform: Platform, cache: any Cache) throws {
        prices = PriceList(platform: platform)
        service = try platform.settings.text("PRICE_URL").map { try PriceService($0, cache: cache) }
    }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/valuations", estimate)
        prices.register(in: &registry)
    }

    /// Nil if the car's new price is not known.
    func valuation(of listing: Listing) async throws -> Valuation? {
        var price = listing.newPrice
        if price == nil {
            price = try await newPrice(
                of: CarModel(brand: listing.brand, series: listing.series, model: listing.model))
        }
        return price.map {
            Valuation(
                newPrice: $0, km: listing.km, months: listing.months,
                inspection: listing.inspection, retention: listing.retention)
        }
    }

    private func estimate(_ call: Call) async throws -> Response {
        let body = try await call.body(
            "newPrice", "brand", "series", "model", "km", "months", "inspection", "retention")
        let km = try body["km"].integer(0...Field.maxID)
        let months = try body["months"].integer(0...Field.maxID)
        let inspection = try body["inspection"].list(6...6).map { try $0.integer(0...3) }
        let retention = try body["retention"].integer(0...10_000)
        return try .json(
            Valuation(
                newPrice: try await newPrice(in: body), km: km, months: months,
                inspection: inspection, retention: retention))
    }

    private func newPrice(in body: Field) async throws -> Int64 {
        // A name that is given is checked even if the price makes it unnecessary.
        let names = try CarModel.fields.compactMap { try body[$0.name].optional?.text($0.length) }
        if let given = body["newPrice"].optional { return try given.integer(1...Field.maxID) }
        guard !names.isEmpty else {
            throw Problem.invalid(
                "newPrice", "is required, unless brand, series and model are given")
        }
        let car = try CarModel { body[$0] }
        guard let price = try await newPrice(of: car) else {
            let detail = "model \(car) has no known price; send newPrice"
            throw Problem(.unprocessableContent, "unknown-model", detail, field: "model")
        }
        return price
    }

    private func newPrice(of car: CarModel) async throws -> Int64? {
        if let price = try await prices.price(of: car) { return price }
        return try await service?.price(of: car)
    }
}
