public import EdgeLedger
public import EdgeTypes

/// How a reconciler tells its node what the store knows about the shards' histories, so that the node
/// can stop serving a shard whose log is short.
public struct StoreWitness {
    /// Is given the store's watermarks whenever they are read, before anything is shipped.
    let inspect: (WatermarkTable) -> Void
    /// Is told of a shard whose journal the store contradicts. Returns true if the shard is fenced
    /// now and was not before.
    let fence: (ShardID) -> Bool

    public init(
        inspect: @escaping (WatermarkTable) -> Void = { _ in },
        fence: @escaping (ShardID) -> Bool = { _ in false }
    ) {
        self.inspect = inspect
        self.fence = fence
    }

    /// The shard of which the error says that the store has entries that the journal lacks.
    static func contradicted(by error: any Error) -> ShardID? {
        switch error {
        case StoreError.refused(.ahead(let shard, _, _)),
            StoreError.refused(.otherHistory(let shard, _, _)),
            SourceError.refused(.otherHistory(let shard, _, _)):
            shard
        default: nil
        }
    }
}
