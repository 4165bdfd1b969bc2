/// The three names by which a car's new price is looked up.
struct CarModel: Sendable, CustomStringConvertible {
    static let fields = [
        (name: "brand", length: 1...40), (name: "series", length: 1...40),
        (name: "model", length: 1...60),
    ]

    let brand: String
    let series: String
    let model: String

    var description: String { "\(brand) \(series) \(model)" }
}

extension CarModel {
    /// - Parameter field: returns what the client sent under a name.
    init(_ field: (String) -> Field) throws {
        let names = try Self.fields.map { try field($0.name).text($0.length) }
        self.init(brand: names[0], series: names[1], model: names[2])
    }
}
