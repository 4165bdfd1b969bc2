import Foundation

/// What keeps a node's rows from the store until an operator acts: `storeBlocked` of its status.
struct StoreBlockage: Sendable {
    private let error: String?
    private let shards: [Int]
    private let removedNodes: [String]

    /// Nil if nothing does, or if the node's release does not report it.
    init?(_ value: Any?) {
        guard let fields = value as? [String: Any] else { return nil }
        error = fields["error"] as? String
        shards = (fields["shards"] as? [Any] ?? []).compactMap { ($0 as? NSNumber)?.intValue }
        removedNodes = fields["removedNodes"] as? [String] ?? []
    }

    var object: [String: Any] {
        [
            "error": error ?? NSNull(), "shards": shards.map { NSNumber(value: $0) },
            "removedNodes": removedNodes,
        ]
    }

    /// - Parameter members: nodes with their `name` and `storeBlocked`.
    static func lines(_ members: [[String: Any]]) -> [String] {
        var (lines, shards, removed) = ([String](), Set<Int>(), Set<String>())
        for member in members {
            guard let found = StoreBlockage(member["storeBlocked"]) else { continue }
            if let error = found.error {
                lines.append("\(member["name"] as? String ?? "") writes no rows: \(error)")
            }
            shards.formUnion(found.shards)
            removed.formUnion(found.removedNodes)
        }
        guard !shards.isEmpty else { return lines }
        lines.append(
            "\(shards.count) shards write no rows, because the store lacks entries that their "
                + "nodes do not have: run `downpour store feed`")
        if !removed.isEmpty {
            lines.append(
                "  the disks of the removed nodes \(removed.sorted().joined(separator: ", ")) may "
                    + "have them: add --data with each data directory")
        }
        return lines
    }
}
