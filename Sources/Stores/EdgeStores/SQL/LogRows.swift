import EdgeJournal
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import EdgeWire
import Foundation

/// The rows that hold entries other than claims.
///
/// A row holds consecutive such entries of one shard in the journal's encoding, under the id of the
/// last. It is compressed in `log_batches`, and Base64 in `log_entries`, which only earlier releases wrote.
/// A shard's rows from the time of an upgrade may alternate between the two.
package enum LogRows {
    package static let tables = [StoreTable.logEntries.name, packed.name]

    private static let packed = SQLTable(LogTables.batches, .replace)
    /// A row is ended once it holds this many bytes before compression.
    private static let rowBytes = 32 << 10
    private static let mostRowBytes = 16 << 20
    private static let rowsAtOnce = 8

    /// Writes a batch's entries, inside the batch's transaction.
    static func write(
        _ batch: EntryBatch, compressor: BlockCompressor, to engine: any SQLEngine
    ) throws {
        let rows = rows(of: batch, compressor)
        try engine.write(packed, rows: rows.count) { index, sink in
            sink.put(rows[index].id)
            rows[index].content.withUnsafeBytes { sink.put(blob: $0) }
        }
        let begun = batch.ranges.filter { $0.from == .origin }
        try LogCuts.move(to: begun.map { ($0.shard, .origin) }, engine)
    }

    /// In the order of their ids. It takes the entries in the batch's order, which is that of their
    /// memory: one shard's entries lie too far apart to be read quickly.
    private static func rows(of batch: EntryBatch, _ compressor: BlockCompressor)
        -> [(id: Int64, content: [UInt8])]
    {
        guard !batch.others.isEmpty, let highest = batch.ranges.map(\.shard).max() else {
            return []
        }
        var frames = [[UInt8]](repeating: [], count: Int(highest) + 1)
        var lastIDs = [Int64](repeating: 0, count: frames.count)
        var rows: [(id: Int64, content: [UInt8])] = []
        var sink = ByteSink()
        for other in batch.others {
            let shard = Int(other.header.shard)
            sink.removeAll()
            append(other.entry, other.header, into: &sink)
            frames[shard].append(contentsOf: sink.bytes)
            lastIDs[shard] = EntryID.of(shard: other.header.shard, sequence: other.header.sequence)
            guard frames[shard].count >= rowBytes else { continue }
            rows.append((lastIDs[shard], frames[shard].withUnsafeBytes(compressor.compress)))
            frames[shard].removeAll(keepingCapacity: true)
        }
        for (id, rest) in zip(lastIDs, frames) where !rest.isEmpty {
            rows.append((id, rest.withUnsafeBytes(compressor.compress)))
        }
        return rows.sorted { $0.id < $1.id }
    }

    private static func append(_ entry: Entry, _ header: EntryHeader, into sink: inout ByteSink) {
        if let abridged = Projection.abridged(entry) {
            JournalCodec.encode(abridged, header: header, into: &sink)
        } else {
            JournalCodec.encode(entry, header: header, into: &sink)
        }
    }

    /// The entries of the next few rows that follow `sequence`.
    ///
    /// - Parameter end: a watermark that the shard has had.
    package static func read(
        _ shard: ShardID, after sequence: UInt64, upTo end: UInt64, in engine: any SQLEngine
    ) throws -> [StoredEntry] {
        let page = Page(shard, after: sequence)
        try page.queueRead(upTo: end, in: engine)
        try engine.flush()
        return try page.entries()
    }

    /// A shard's next few rows. The pages of several shards can be read in one round trip.
    package final class Page {
        package let shard: ShardID
        private let sequence: UInt64
        private var rows: [(id: Int64, table: String, content: [UInt8])] = []

        package init(_ shard: ShardID, after sequence: UInt64) {
            (self.shard, self.sequence) = (shard, sequence)
        }

        package func queueRead(upTo end: UInt64, in engine: any SQLEngine) throws {
            for table in tables where sequence < end {
                try engine.queueRead(
                    "SELECT last_id, entries FROM \(table) WHERE last_id > ? AND last_id <= ? "
                        + "ORDER BY last_id LIMIT \(rowsAtOnce)",
                    [id(shard, sequence), id(shard, end)]
                ) { self.rows.append(($0.integer(0), table, Array($0.bytes(1)))) }
            }
        }

        /// Call it after the engine's `flush`.
        package func entries() throws -> [StoredEntry] {
            var entries: [StoredEntry] = []
            for row in rows.sorted(by: { $0.id < $1.id }).prefix(rowsAtOnce) {
                let last = entries.last?.header.sequence ?? sequence
                let frames =
                    row.table == packed.name
                    ? row.content.withUnsafeBytes {
                        BlockCompressor.decompress($0, limit: mostRowBytes)
                    }
                    : Data(base64Encoded: Data(row.content)).map { [UInt8]($0) }
                let isIntact = frames?.withUnsafeBytes {
                    decode($0, of: shard, after: last, into: &entries)
                }
                guard isIntact == true else {
                    throw StoreError.badRow("\(row.table), last_id \(row.id)")
                }
            }
            return entries
        }
    }

    private static func decode(
        _ frames: UnsafeRawBufferPointer, of shard: ShardID, after sequence: UInt64,
        into entries: inout [StoredEntry]
    ) -> Bool {
        var offset = 0
        while offset < frames.count {
            guard let frame = try? JournalFrame.parse(frames, at: offset), frame.shard == shard,
                let entry = try? frame.entry()
            else { return false }
            if frame.sequence > sequence { entries.append(StoredEntry(frame.header, entry)) }
            offset += frame.length
        }
        return true
    }

    package static func id(_ shard: ShardID, _ sequence: UInt64) -> SQLValue {
        .integer(EntryID.of(shard: shard, sequence: sequence))
    }
}
