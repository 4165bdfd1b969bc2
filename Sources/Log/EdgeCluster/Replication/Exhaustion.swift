import EdgeTypes

/// Decides when a full node stops being a backup, because it has no room even for that.
///
/// It then sends no heartbeats to fit nodes, which drop it as if it had died. It stays with other full
/// nodes: they add little, and could not do better without it.
public struct Exhaustion: Sendable {
    public private(set) var isExhausted = false
    /// It lasts as long as the node is sidelined. Dropped copies free memory, and would otherwise
    /// come back at once.
    private var hasExceededMemory = false

    public init() {}

    /// O(shards) while memory is exceeded.
    public mutating func update(journal: Bool, memory: Bool, _ agent: ReplicaAgent) {
        hasExceededMemory = (hasExceededMemory || memory) && agent.links.lacksRoom
        isExhausted = journal || (hasExceededMemory && !agent.hasShardsToTransfer)
    }

    public func withholdsHeartbeats(from node: Int, _ verdict: LinkVerdict) -> Bool {
        isExhausted && !verdict.sidelined.contains(node)
    }
}

extension ReplicaAgent {
    /// True if a shard that is led here has a fit backup, or none yet. Both need heartbeats.
    fileprivate var hasShardsToTransfer: Bool {
        rows.contains { row in
            guard let row, row.primary == me else { return false }
            return row.members.count == 1 || row.members.contains { !isSidelined($0.node) }
        }
    }
}
