/// Why a value was rejected: the value, the likely cause, and how to write it.
///
/// The caller puts the name of the argument, key or flag in front.
public struct QuantityError: Error, Hashable, Sendable, CustomStringConvertible {
    public let description: String

    /// - Parameter problem: continues a sentence whose subject is the value.
    public init(_ text: some StringProtocol, _ problem: String) {
        description = "\(Self.quoted(text)) \(problem)"
    }

    /// For a value that is out of range.
    public init(_ text: some StringProtocol, mustBe range: String) {
        description = "must be \(range), not \(Self.quoted(text))"
    }

    /// A user's text for a message: in quotes, at most 48 characters, without control characters.
    public static func quoted(_ text: some StringProtocol) -> String {
        var shown = "'"
        for (index, scalar) in text.unicodeScalars.enumerated() {
            guard index < 48 else { return shown + "…'" }
            shown.unicodeScalars.append(
                scalar.properties.generalCategory == .control ? "?" : scalar)
        }
        return shown + "'"
    }
}
