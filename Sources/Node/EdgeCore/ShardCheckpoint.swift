import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools
import Wallets

/// What a store needs of a shard's snapshot to go on from it after a gap.
public struct ShardCheckpoint: Sendable {
    public let header: EntryHeader
    public let pools: PoolCheckpoint
    public private(set) var wallets = WalletCheckpoint()

    /// Reads a snapshot. Complexity: O(bytes).
    public init(of shard: ShardID, shards: Int, _ bytes: UnsafeRawBufferPointer) throws {
        var reader = SnapshotReader(bytes)
        let (version, header) = try ShardImage.readHead(shard, shards: shards, &reader)
        let sections = version >= SnapshotVersion.domains ? try reader.integer(UInt8.self) : 0
        for _ in 0..<sections {
            let domain = DomainID(rawValue: try reader.integer())
            let length = Int(clamping: try reader.integer(UInt64.self))
            let section = try reader.slice(length)
            guard domain == Projection.wallets.domain else { continue }
            guard let found = WalletCheckpoint(Array(section), at: header) else {
                throw SnapshotError(shard: shard, reason: "its wallets are malformed")
            }
            wallets = found
        }
        let image = try PoolImage(
            reading: &reader, version: version, header, touchedOrders: Limits.touchedOrders)
        self.header = header
        pools = image.checkpoint(at: header.sequence)
    }
}
