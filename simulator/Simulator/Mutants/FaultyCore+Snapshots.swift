import EdgeCluster
import EdgeCore
import EdgeMemory
import EdgeTypes
import Pools

/// Bugs that alter a snapshot on its way to the disk.
extension FaultyCore {
    static let snapshotMutants: [Mutant] = [
        .snapshotCopiesLater, .snapshotOrdersLater, .archivedMarkForgotten,
        .archivedOrdersForgotten,
    ]

    // Parts of a snapshot's format: see `ShardSnapshot`, `RainSlice.writeHead` and `StockSnapshot`.
    private static let headerBytes = 28
    private static let rainFlagsOffset = 8
    private static let rainArchivedFlag: UInt8 = 4
    private static let stockArchivedFlag: UInt8 = 8
    private static let archivedTotalsBytes = 32

    func noteSnapshotBarriers(_ entries: [(header: EntryHeader, entry: Entry)]) {
        for (header, entry) in entries {
            switch (mutant, entry) {
            case (.snapshotCopiesLater, .claim), (.snapshotOrdersLater, .orderPaid),
                (.snapshotOrdersLater, .orderCancelled), (.snapshotOrdersLater, .orderExpired):
                break
            default: snapshotBarriers[header.shard] = header.sequence
            }
        }
    }

    /// The bytes to save in place of a complete copy's.
    func content(of copy: ShardCopy, _ shell: SimulatedCore) -> [UInt8] {
        var bytes = Array(copy.snapshot.content.bytes)
        switch mutant {
        case .snapshotCopiesLater, .snapshotOrdersLater:
            guard snapshotBarriers[copy.shard] ?? 0 <= copy.snapshot.header.sequence else { break }
            var later = ByteSink()
            shell.node.writeSnapshot(copy.shard, into: &later)
            bytes.replaceSubrange(Self.headerBytes..., with: later.bytes[Self.headerBytes...])
        case .archivedMarkForgotten: unmarkRains(of: shell.node.pools, in: &bytes)
        case .archivedOrdersForgotten:
            guard let local = shell.node.shardIDs.firstIndex(of: copy.shard) else { break }
            unmarkStock(of: shell.node.pools.books[local], in: &bytes)
        default: break
        }
        return bytes
    }

    private func unmarkRains(of pools: borrowing PoolMachine, in bytes: inout [UInt8]) {
        for slot in pools.rainSlots where pools.slices[slot].isArchived {
            var head = ByteSink()
            pools.slices[slot].writeHead(into: &head)
            guard let found = bytes.firstRange(of: Array(head.bytes)) else { continue }
            bytes[found.lowerBound + Self.rainFlagsOffset] &= ~Self.rainArchivedFlag
        }
    }

    private func unmarkStock(of book: borrowing StockBook, in bytes: inout [UInt8]) {
        for slot in 0..<book.sliceCount where book.isArchived(slot: slot) {
            // These two fields follow the flags, and precede the totals of an archived slice.
            var touch = ByteSink()
            touch.append(integer: book.touchedAt(slot: slot))
            touch.append(integer: book.touchedMs(slot: slot))
            guard let found = bytes[Self.headerBytes...].firstRange(of: Array(touch.bytes)),
                bytes[found.lowerBound - 1] & Self.stockArchivedFlag != 0
            else { continue }
            bytes[found.lowerBound - 1] &= ~Self.stockArchivedFlag
            bytes.removeSubrange(found.upperBound..<found.upperBound + Self.archivedTotalsBytes)
        }
    }
}
