import Foundation

/// Shards whose copies are all on nodes that are down. They can neither serve nor move.
struct StrandedShards {
    let count: Int
    let nodes: [String]

    /// Nil if there are none.
    ///
    /// - Parameter cluster: the reply to `GET /v1/cluster`.
    init?(_ cluster: AdminClient.Answer) {
        let field = cluster["stranded"] as? [String: Any] ?? [:]
        count = (field["shards"] as? NSNumber)?.intValue ?? 0
        nodes = field["nodes"] as? [String] ?? []
        if count == 0 { return nil }
    }

    var advice: String {
        "\(count) shards wait, because all their copies are on nodes that are down: start them, or "
            + "if their disks are gone for good, run: downpour node forget "
            + nodes.joined(separator: " ")
    }
}
