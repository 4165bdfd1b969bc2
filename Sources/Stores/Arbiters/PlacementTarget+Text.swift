import EdgeTypes

/// A target as arbiters store it.
extension PlacementTarget {
    /// `retired` as arbiters store it, followed by a number that no node has if `ignoresFreeze` is
    /// set. Earlier releases read that as a node to do without, so the format needs no new version.
    var storedRetired: [UInt16] {
        get { retired + (ignoresFreeze ? [.max] : []) }
        set { (retired, ignoresFreeze) = (newValue.filter { $0 != .max }, newValue.contains(.max)) }
    }

    /// `0 1;2 0;…`: shards in order.
    static func text(_ members: [[UInt16]]) -> String {
        members.map { text($0) }.joined(separator: ";")
    }

    static func text(_ numbers: [UInt16]) -> String {
        numbers.map { String($0) }.joined(separator: " ")
    }

    /// nil where the text is none.
    static func numbers(_ text: String) -> [UInt16]? {
        let parts = text.split(separator: " ").map { UInt16($0) }
        let known = parts.compactMap(\.self)
        return known.count == parts.count ? known : nil
    }

    /// nil where the text is none. Release 0.9.0 repeats the last node of a shard that has fewer.
    static func members(_ text: String) -> [[UInt16]]? {
        var members: [[UInt16]] = []
        for part in text.split(separator: ";", omittingEmptySubsequences: false) {
            guard let nodes = numbers(String(part)), !nodes.isEmpty else { return nil }
            members.append(nodes.reduce(into: []) { if !$0.contains($1) { $0.append($1) } })
        }
        return members
    }
}
