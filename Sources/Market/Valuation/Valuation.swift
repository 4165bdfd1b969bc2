/// What a used car is worth. Amounts are in fen, and each is rounded down once.
struct Valuation: Encodable, Sendable {
    struct Deductions: Encodable, Sendable {
        let condition: Int64
        let mileage: Int64
        let age: Int64
    }

    private static let percentByGrade: [Int64] = [0, 5, 15, 30]
    private static let fifteenthsByBand: [Int64] = [5, 4, 3, 2, 1]
    private static let bandKm: Int64 = 60_000
    private static let lifeMonths: Int64 = 180

    let newPrice: Int64
    let deductions: Deductions
    let floor: Int64
    let price: Int64

    /// - Parameters:
    ///   - newPrice: at most `Field.maxID`, so that three deductions fit into 64 bits.
    ///   - inspection: grades from 0 to 3.
    ///   - retention: the floor's share of the new price, in basis points.
    init(newPrice: Int64, km: Int64, months: Int64, inspection: [Int64], retention: Int64) {
        func share(_ numerator: Int64, of denominator: Int64) -> Int64 {
            Int64(Int128(newPrice) * Int128(numerator) / Int128(denominator))
        }
        var weightedKm: Int64 = 0
        for (band, fifteenths) in Self.fifteenthsByBand.enumerated() {
            weightedKm += fifteenths * min(max(km - Int64(band) * Self.bandKm, 0), Self.bandKm)
        }
        self.newPrice = newPrice
        deductions = Deductions(
            condition: share(Self.percentByGrade[Int(inspection.max() ?? 0)], of: 100),
            mileage: share(weightedKm, of: 15 * Self.bandKm),
            age: share(min(months, Self.lifeMonths), of: Self.lifeMonths))
        floor = share(retention, of: 10_000)
        price = max(floor, newPrice - deductions.condition - deductions.mileage - deductions.age)
    }
}
