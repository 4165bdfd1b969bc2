import EdgeTypes
import EdgeWire

/// A file of a data directory, as far as it belongs to a backup.
public struct BackupPart: Sendable {
    /// Relative to the data directory.
    public let path: String
    /// Where the copy of a segment that is still being written ends; nil for a complete file.
    public let endOffset: UInt64?

    /// Zeros that follow `endOffset` in the copy. They stand for the segment's reserved space:
    /// without it, recovery reports the file as cut off.
    public static let reserveBytes = UInt64(SealRecord.bytes(ranges: Limits.shards))
}

/// What a backup needs to know of a data directory. The caller keeps segments and snapshots from
/// being compressed or removed.
extension JournalDirectory {
    /// The snapshots that are complete at this moment.
    public func snapshotParts() throws(JournalError) -> [BackupPart] {
        try folder.folder("snapshots").list().filter { $0.hasSuffix(".snap.zst") }
            .map { BackupPart(path: "snapshots/" + $0, endOffset: nil) }
    }

    /// The segments that hold the journal as it was when the running lanes were at `positions`.
    ///
    /// - Parameter positions: by running lane; each must be durable already.
    /// - Complexity: reads about one segment of each running lane.
    public func segmentParts(
        upTo positions: [JournalLane: UInt64]
    ) throws(JournalError) -> [BackupPart] {
        var parts: [BackupPart] = []
        for (lane, names) in try SegmentCatalog(journal).lanes {
            var end: JournalCursor?
            if let position = positions[lane] { end = try cursor(at: position, in: names) }
            for name in names where name.index <= (end?.index ?? .max) {
                if let end, name.index == end.index {
                    parts.append(
                        BackupPart(path: "journal/" + name.fileName, endOffset: end.offset))
                } else {
                    let file = journal.exists(name.fileName) ? name.fileName : name.compressedName
                    parts.append(BackupPart(path: "journal/" + file, endOffset: nil))
                }
            }
        }
        return parts
    }

    private func cursor(
        at position: UInt64, in names: [SegmentName]
    ) throws(JournalError) -> JournalCursor {
        var start = names[0]
        for name in names {
            start = name
            guard let seal = try SealIndex.read(name, in: journal), seal.endPosition < position
            else { break }
        }
        var lane = reader(from: .start(of: start))
        _ = try lane.read(upTo: position) { _ throws(JournalError) in }
        guard lane.cursor.position == position else {
            let reason = JournalDamage.Reason.contradiction("no entry ends at position \(position)")
            throw .damaged(JournalDamage(journal.path(of: start.fileName), 0, reason))
        }
        return lane.cursor
    }

    /// Reads every entry and each shard's newest good snapshot, and checks their checksums.
    ///
    /// Errors: `damaged`, `foreign`, `unsupportedFormat`.
    public func checkReadable() throws(JournalError) {
        for (_, names) in try SegmentCatalog(journal).lanes {
            var lane = reader(from: .start(of: names[0]))
            _ = try lane.read(upTo: nil) { _ throws(JournalError) in }
        }
        for shard in try snapshots.shards() { _ = try snapshots.load(shard) }
    }
}
