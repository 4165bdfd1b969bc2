import Foundation

/// Checks the name that a new account shows to other users.
///
/// A name with a banned word is always rejected, even if other texts are only masked.
struct AccountNames: Sendable {
    /// Parts of names that would pass for the shop itself, without spaces and in lower case.
    private static let reserved = [
        "ordernotice", "systemnotice", "customerservice", "订单通知", "系统通知", "系统消息", "官方客服", "平台客服",
    ]

    private let words: BannedWords

    init(_ platform: Platform) throws {
        words = try BannedWords(platform.settings)
    }

    func read(_ field: Field) throws -> String {
        let name = try field.text(1...60)
        let letters = name.precomposedStringWithCompatibilityMapping.lowercased().unicodeScalars
            .filter(\.properties.isAlphabetic)
        if words.masking(name) != name
            || Self.reserved.contains(where: { String(letters).contains($0) })
        {
            throw Problem.conflict(
                "name-not-allowed", "name has a banned or reserved word", field: field.name)
        }
        return name
    }
}
