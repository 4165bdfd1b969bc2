import EdgeTypes
import EdgeWire

/// The consumer groups that a back end may use: names, or their beginnings followed by `*`.
package struct GroupPatterns: Sendable {
    private let patterns: [Substring]

    /// Nil unless the text is such patterns with `+` between them.
    init?(_ text: Substring) {
        patterns = text.split(separator: "+", omittingEmptySubsequences: false)
        for pattern in patterns {
            let stem = pattern.hasSuffix("*") ? pattern.dropLast() : pattern
            guard let name = Text64(stem.utf8), PoolDraft.isName(name) else { return nil }
        }
    }

    package func matches(_ group: String) -> Bool {
        patterns.contains { $0.hasSuffix("*") ? group.hasPrefix($0.dropLast()) : group == $0 }
    }
}
