/// The value of the setting `strict`. Each level has the rules of those before it.
public enum StrictLevel: String, CaseIterable, Comparable, Codable, Sendable {
    case off = "false"
    /// The rules of release 0.3.
    case first = "true"
    case second = "0.4"
    case third = "0.5"
    case fourth = "0.7"
    case fifth = "0.8"

    public static let newest = fifth

    /// The values, for an error message.
    public static let choices =
        "true or false, or the level "
        + allCases.filter { $0 > .first }.map(\.rawValue).joined(separator: " or ")

    /// Also takes the other spellings of true and false.
    public init?(_ text: String) {
        switch text.lowercased() {
        case "0", "no", "off": self = .off
        case "1", "yes", "on": self = .first
        // Release 0.6 added no rules.
        case "0.6": self = .third
        case let other: self.init(rawValue: other)
        }
    }

    public static func < (left: Self, right: Self) -> Bool {
        allCases.prefix { $0 != right }.contains(left)
    }
}
