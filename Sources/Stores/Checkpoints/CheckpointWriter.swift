import EdgeJournal
import EdgeMemory
import EdgeReconciler
import EdgeStores
public import EdgeTypes

/// Writes checkpoints in short transactions. Several nodes may do so at once, even for one shard.
///
/// All calls block.
public final class CheckpointWriter {
    private static let checkpoints = SQLTable(LogTables.checkpoints, .replace)
    private static let pieces = SQLTable(LogTables.pieces, .refuse)
    private static let piecesAtOnce = 8

    package let engine: any SQLEngine
    private let compressor = BlockCompressor()

    public init(_ store: StoreURL) throws { engine = try store.openForWriting() }

    deinit { engine.close() }

    /// Writes a snapshot's pieces, and reads them back. They count only after `publish`.
    ///
    /// - Throws: `StoreError`; also if another node has begun the same attempt.
    public func draft(
        _ content: UnsafeRawBufferPointer, at header: EntryHeader, nowMs: UnixMs
    ) throws -> StoredCheckpoint {
        precondition((1...SnapshotStore.contentLimit).contains(content.count))
        let draft = StoredCheckpoint(
            header: header, attempt: try nextAttempt(header.shard), bytes: content.count,
            checksum: Checksum.crc32c(content), madeMs: nowMs)
        let (ids, size) = (draft.pieceIDs, StoredCheckpoint.pieceBytes)
        for first in stride(from: 0, to: ids.count, by: Self.piecesAtOnce) {
            let frames = (first..<min(ids.count, first + Self.piecesAtOnce)).map {
                compressor.compress(.init(rebasing: content[($0 * size)...].prefix(size)))
            }
            try engine.transaction(.write) {
                try engine.write(Self.pieces, rows: frames.count) { index, sink in
                    sink.put(ids.lowerBound + Int64(first + index))
                    frames[index].withUnsafeBytes { sink.put(blob: $0) }
                }
            }
            // The first piece has reserved the number, so abandoned attempts can go.
            if first == 0 { try deletePieces(before: draft) }
        }
        guard try draft.isIntact(engine) else {
            throw StoreError.badRow("checkpoint_pieces of shard \(header.shard) did not read back")
        }
        return draft
    }

    private func nextAttempt(_ shard: ShardID) throws -> UInt32 {
        let last = try engine.integers(
            "SELECT id FROM checkpoint_pieces WHERE id >= ? AND id < ? ORDER BY id DESC LIMIT 1",
            [0, .max].map { .integer(StoredCheckpoint.firstPiece(shard, attempt: $0)) })
        let begun = UInt32(truncatingIfNeeded: (last.first ?? 0) >> 16)
        return max(begun, try StoredCheckpoint.of(shard, engine)?.attempt ?? 0) &+ 1
    }

    /// Makes a draft its shard's checkpoint, and deletes the previous one.
    ///
    /// - Returns: false if another checkpoint has overtaken it, or the store lacks its last entry.
    public func publish(_ draft: StoredCheckpoint) throws -> Bool {
        try publish(draft) { current in
            let stored = try engine.integers(
                "SELECT sequence FROM watermarks WHERE shard = ?",
                [.integer(Int64(draft.header.shard))])
            return current?.header.sequence ?? 0 <= draft.header.sequence
                && draft.header.sequence <= stored.first ?? 0
        }
    }

    package func publish(
        _ draft: StoredCheckpoint, mayReplace: (StoredCheckpoint?) throws -> Bool
    ) throws -> Bool {
        let isPublished = try locked { try replace(by: draft, if: mayReplace) }
        if isPublished { try deletePieces(before: draft) }
        return isPublished
    }

    /// Deletes the earlier attempts of many shards. One round trip finds the few that have some.
    package func deletePieces(beforeEach checkpoints: [StoredCheckpoint]) throws {
        let earlier = checkpoints.map {
            StoredCheckpoint.firstPiece($0.header.shard, attempt: 0)..<$0.pieceIDs.lowerBound
        }
        let found = try engine.read(
            "SELECT id FROM checkpoint_pieces WHERE id >= ? AND id < ? LIMIT 1",
            each: earlier.map(\.bounds)
        ) { $0.integer(0) }
        for (checkpoint, ids) in zip(checkpoints, found) where !ids.isEmpty {
            try deletePieces(before: checkpoint)
        }
    }

    /// Publishes a draft together with another change, or does neither. The change comes first, so
    /// that it takes its locks before InnoDB fixes the transaction's snapshot.
    package func commit(_ draft: StoredCheckpoint, with change: () throws -> Void) throws {
        try locked {
            try change()
            guard try replace(by: draft, if: { _ in true }) else {
                throw StoreError.locked("a node is writing the same checkpoint; try again")
            }
        }
        try deletePieces(before: draft)
    }

    private func replace(
        by draft: StoredCheckpoint, if mayReplace: (StoredCheckpoint?) throws -> Bool
    ) throws -> Bool {
        let current = try StoredCheckpoint.of(draft.header.shard, engine)
        let count = try engine.integers(
            "SELECT count(*) FROM checkpoint_pieces WHERE id >= ? AND id < ?",
            [.integer(draft.pieceIDs.lowerBound), .integer(draft.pieceIDs.upperBound)])
        guard current?.attempt ?? 0 < draft.attempt, count == [Int64(draft.pieceIDs.count)],
            try mayReplace(current)
        else { return false }
        try engine.write(Self.checkpoints, rows: 1) { draft.put(into: $1) }
        return true
    }

    /// Deletes the shard's earlier attempts, except for the checkpoint that is in force.
    package func deletePieces(before later: StoredCheckpoint) throws {
        func unused() throws -> [Int64] {
            let shard = later.header.shard
            let kept = try StoredCheckpoint.of(shard, engine)?.pieceIDs ?? 0..<0
            let bounds = [
                StoredCheckpoint.firstPiece(shard, attempt: 0), later.pieceIDs.lowerBound,
                kept.lowerBound, kept.upperBound,
            ]
            return try engine.integers(
                "SELECT id FROM checkpoint_pieces WHERE id >= ? AND id < ? AND (id < ? OR id >= ?) "
                    + "ORDER BY id LIMIT \(Self.piecesAtOnce)", bounds.map(SQLValue.integer))
        }
        while try !unused().isEmpty {
            try locked {
                for id in try unused() {
                    try engine.run("DELETE FROM checkpoint_pieces WHERE id = ?", [.integer(id)])
                }
            }
        }
    }

    /// A transaction that excludes other writers of checkpoints. It locks the row of the store's
    /// identity, which always exists and which no reconciler writes.
    package func locked<Result>(_ body: () throws -> Result) throws -> Result {
        try engine.transaction(.write) {
            try engine.read(
                "SELECT segment FROM cursors" + engine.byKey + " WHERE lane = ?" + engine.forUpdate,
                [.text(StoreIdentity.lane)]
            ) { _ in }
            return try body()
        }
    }
}
