import EdgeJournal
import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeStores
public import EdgeTypes

/// A shard's snapshot in the store: a row of `checkpoints`, and its compressed pieces.
///
/// The pieces are written first, under a new attempt number. The row is replaced only after they have
/// been read back, so an interrupted attempt leaves the previous checkpoint in force.
public struct StoredCheckpoint: Sendable {
    /// The number under which the `TransitSummary` is kept in the same tables. No shard has it.
    package static let transit = ShardID(Limits.shards)
    static let pieceBytes = 256 << 10

    /// The last entry that it covers.
    public let header: EntryHeader
    package let attempt: UInt32
    /// Before compression.
    public let bytes: Int
    let checksum: UInt32
    /// The node's time when it was written.
    public let madeMs: UnixMs

    package var mark: Watermark {
        Watermark(epoch: header.epoch, sequence: header.sequence, timeMs: header.timeMs)
    }

    var pieceIDs: Range<Int64> {
        let first = Self.firstPiece(header.shard, attempt: attempt)
        return first..<first + Int64((bytes + Self.pieceBytes - 1) / Self.pieceBytes)
    }

    /// A piece's id has 16 bits of shard, 32 of attempt and 16 of position.
    static func firstPiece(_ shard: ShardID, attempt: UInt32) -> Int64 {
        (Int64(shard) << 48) | (Int64(attempt) << 16)
    }

    /// The checkpoints of all shards.
    package static func all(_ engine: any SQLEngine) throws -> [ShardID: StoredCheckpoint] {
        var found: [ShardID: StoredCheckpoint] = [:]
        try engine.read(
            LogTables.checkpoints.select + " WHERE shard < ?", [.integer(Int64(transit))]
        ) { row in
            let checkpoint = try parse(row)
            found[checkpoint.header.shard] = checkpoint
        }
        return found
    }

    package static func of(_ shard: ShardID, _ engine: any SQLEngine) throws -> StoredCheckpoint? {
        var found: StoredCheckpoint?
        try engine.read(LogTables.checkpoints.select + " WHERE shard = ?", [.integer(Int64(shard))])
        { found = try parse($0) }
        return found
    }

    private static func parse(_ row: any SQLRow) throws -> StoredCheckpoint {
        guard let shard = ShardID(exactly: row.integer(0)),
            let epoch = UInt32(exactly: row.integer(1)), (0..<(1 << 48)).contains(row.integer(2)),
            let attempt = UInt32(exactly: row.integer(4)),
            (1...SnapshotStore.contentLimit).contains(Int(row.integer(5))),
            let checksum = UInt32(exactly: row.integer(6))
        else { throw StoreError.badRow("checkpoints, shard \(row.integer(0))") }
        let header = EntryHeader(
            shard: shard, epoch: epoch, sequence: UInt64(row.integer(2)), timeMs: row.integer(3))
        return StoredCheckpoint(
            header: header, attempt: attempt, bytes: Int(row.integer(5)), checksum: checksum,
            madeMs: row.integer(7))
    }

    func put(into sink: any SQLSink) {
        sink.put(Int64(header.shard))
        sink.put(Int64(header.epoch))
        sink.put(Int64(header.sequence))
        sink.put(header.timeMs)
        sink.put(Int64(attempt))
        sink.put(Int64(bytes))
        sink.put(Int64(checksum))
        sink.put(madeMs)
    }

    /// Nil if a piece is missing or damaged.
    package func content(_ engine: any SQLEngine) throws -> [UInt8]? {
        var content: [UInt8] = []
        return try isIntact(engine) { content += $0 } ? content : nil
    }

    /// Reads the pieces one at a time, and compares their checksum.
    package func isIntact(_ engine: any SQLEngine, _ take: ([UInt8]) -> Void = { _ in }) throws
        -> Bool
    {
        var (count, sum) = (0, UInt32(0))
        for id in pieceIDs {
            var piece: [UInt8]?
            try engine.read("SELECT content FROM checkpoint_pieces WHERE id = ?", [.integer(id)]) {
                piece = BlockCompressor.decompress($0.bytes(0), limit: Self.pieceBytes)
            }
            guard let piece else { return false }
            count += piece.count
            sum = piece.withUnsafeBytes { Checksum.crc32c($0, continuing: sum) }
            take(piece)
        }
        return count == bytes && sum == checksum
    }
}
