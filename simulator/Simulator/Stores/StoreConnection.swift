import EdgeLedger
import EdgeReconciler
import EdgeTypes

/// One node's connection to a simulated store, which rejects the batches of a fenced data directory.
final class StoreConnection: LedgerStore {
    private unowned let node: SimulatedNode

    init(_ node: SimulatedNode) { self.node = node }

    func watermarks() throws(StoreError) -> WatermarkTable { try node.store.watermarks() }

    func cursor(lane: String) throws(StoreError) -> SourceCursor? {
        try node.store.cursor(lane: lane)
    }

    func apply(
        _ batch: EntryBatch, cursors: [(lane: String, cursor: SourceCursor)]
    ) throws(StoreError) -> StoreChanges {
        if let fence = node.store.fences[node.name], let boot = node.replicas?.firstBoot,
            boot <= fence
        {
            node.world.probe(.writerFenced)
            throw .writerForgotten
        }
        return try node.store.apply(batch, cursors: cursors)
    }

    func close() {}
}
