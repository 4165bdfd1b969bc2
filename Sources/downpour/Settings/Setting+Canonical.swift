import EdgeTypes
import Foundation
import Quantities

extension Setting {
    /// The value in one spelling, so that `60s` equals `1m`, and a default equals its own value.
    ///
    /// - Parameter given: a text that the node has accepted, or nil if the setting is absent.
    func canonical(_ given: String?) -> String {
        guard case .value(let placeholder, let standard) = kind else {
            return "\(given.flatMap { try? Parse.flag($0) } ?? isOnByDefault)"
        }
        // Some defaults are described in words.
        guard given != nil || !standard.contains(" ") else { return "the default" }
        let text = given ?? standard.replacingOccurrences(of: "`", with: "")
        return (try? Self.spelling(of: text, placeholder)) ?? text
    }

    /// - Throws: for a word such as `off` in place of a quantity.
    private static func spelling(of text: String, _ placeholder: String) throws -> String {
        switch placeholder {
        case "n": return try Parse.integer(text, 0...Int.max).description
        case "bytes": return try Parse.bytes(text, 0...Int.max).description
        case "fen": return try Parse.fen(text).description
        case "mode": return try Parse.flag(text) ? "on" : "off"
        case "duration", "first:longest":
            return try text.split(separator: ":")
                .map { Durations.text(ms: try Durations.milliseconds($0)) }.joined(separator: ":")
        case "rate":
            let rate = try Parse.rate(text)
            return rate.perSecond == 0 ? "off" : "\(rate.perSecond):\(rate.burst)"
        default:
            let items = text.split(separator: ",").map { $0.trimmingCharacters(in: .whitespaces) }
            return items.isEmpty ? "none" : Set(items).sorted().joined(separator: ",")
        }
    }
}
