import Hummingbird

/// Values cars, for visitors and for the detail page.
struct Valuations: Sendable {
    private typealias Figures = (newPrice: Int64, retention: Int64)

    private let prices: PriceList
    private let service: PriceService?
    /// For a model whose retention rate is not in the price list.
    private let defaultRetention: Int64

    init(_ platform: Platform, lists: Lists, cache: any Cache) throws {
        let settings = platform.settings
        prices = PriceList(platform: platform, lists: lists)
        service = try settings.serverURL("PRICE_URL").map { try PriceService($0, cache: cache) }
        defaultRetention = try settings.integer("DEFAULT_RETENTION", default: 1_500, in: 0...10_000)
    }

    func register(in registry: inout Registry) {
        registry.routes.post("/v1/valuations", estimate)
        prices.register(in: &registry)
    }

    /// Nil if the car's new price is not known. The figures that its seller claims do not count.
    func valuation(of listing: Listing) async throws -> Valuation? {
        let car = CarModel(brand: listing.brand, series: listing.series, model: listing.model)
        return try await figures(of: car).map {
            Valuation(
                newPrice: $0.newPrice, km: listing.km, months: listing.months,
                inspection: listing.inspection, retention: $0.retention)
        }
    }

    /// Only the caller sees the result, so the caller may calculate with figures of their own.
    private func estimate(_ call: Call) async throws -> Response {
        let body = try await call.body(
            "newPrice", "brand", "series", "model", "km", "months", "inspection", "retention")
        let km = try body["km"].integer(0...Field.maxID)
        let months = try body["months"].integer(0...Field.maxID)
        let inspection = try body["inspection"].optional.map(Submission.grades) ?? []
        let figures = try await figures(in: body)
        return try .json(
            Valuation(
                newPrice: figures.newPrice, km: km, months: months, inspection: inspection,
                retention: figures.retention))
    }

    private func figures(in body: Field) async throws -> Figures {
        // A name that is given is checked even if the price makes it unnecessary.
        let names = try CarModel.fields.compactMap { try body[$0.name].optional?.text($0.length) }
        if let given = body["newPrice"].optional {
            return try (given.integer(1...Field.maxID), body["retention"].integer(0...10_000))
        }
        let retention = try body["retention"].optional?.integer(0...10_000)
        guard !names.isEmpty else {
            throw Problem.invalid(
                "newPrice", "is required, unless brand, series and model are given")
        }
        let car = try CarModel { body[$0] }
        guard let known = try await figures(of: car) else {
            let detail = "model \(car) has no known price; send newPrice"
            throw Problem(.unprocessableContent, "unknown-model", detail, field: "model")
        }
        return (known.newPrice, retention ?? known.retention)
    }

    private func figures(of car: CarModel) async throws -> Figures? {
        if let entry = try await prices.entry(for: car) {
            return (entry.newPrice, entry.retention ?? defaultRetention)
        }
        return try await service?.price(of: car).map { ($0, defaultRetention) }
    }
}
