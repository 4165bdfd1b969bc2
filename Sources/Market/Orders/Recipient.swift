import Foundation

/// The parts of an order's address that go on a parcel's label.
struct Recipient: Decodable, Equatable, Sendable {
    let name: String
    let phone: String
    let region: String
    let street: String

    var place: String { "\(region) \(street)" }

    /// Nil for a car, and after the buyer's account was deleted.
    init?(_ order: Order) {
        guard let text = order.address?.text,
            let stored = try? JSONDecoder().decode(Self.self, from: Data(text.utf8))
        else { return nil }
        self = stored
    }

    /// A name as the column `recipient_name` has it.
    static func key(ofName name: String) throws -> String {
        String(try StoredJSON.text(of: name).unicodeScalars.dropFirst().prefix { $0 != "\"" })
    }

    /// What the column `recipient_phone` may have for a typed number, with or without China's
    /// country code. Empty for a text that is no phone number.
    static func keys(ofPhone text: String) -> [String] {
        let digits = text.asTypedCode.filter { !"+-()".contains($0) }
        guard digits.count >= 7, digits.allSatisfy({ $0.isASCII && $0.isNumber }) else { return [] }
        let prefixes = ["", "86", "0086"]
        let mobile = String(digits.suffix(11))
        guard digits.count >= 11, prefixes.contains(String(digits.dropLast(11))) else {
            return [digits]
        }
        return prefixes.map { $0 + mobile }
    }
}
