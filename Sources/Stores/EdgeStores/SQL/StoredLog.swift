public import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
public import EdgeTypes
import EdgeWire
import Foundation

/// The store as a copy of the shards' logs, from which a node that lost its disk is rebuilt.
///
/// A claim is its row in `claims`. Every other entry is kept in `log_entries`, in the journal's own
/// encoding: a row holds consecutive such entries of one shard, as Base64, under the id of the last.
/// Releases before schema 9 did not write that table, so a log may have holes.
///
/// Used from one thread at a time.
public final class StoredLog {
    static let table = SQLTable(.logEntries, .replace)
    /// A row is ended once it holds this many bytes.
    private static let rowBytes = 16 << 10

    private let engine: any SQLEngine
    /// The last entry of each shard when the log was opened.
    public let ends: WatermarkTable

    public convenience init(_ store: StoreURL) throws {
        try self.init(owning: store.openForReading())
    }

    /// The log closes the connection when it is released.
    init(owning engine: any SQLEngine) throws {
        self.engine = engine
        ends = try LedgerReader(engine: engine).watermarks()
    }

    deinit { engine.close() }

    /// Writes a batch's entries other than claims, inside the batch's transaction.
    static func write(_ batch: EntryBatch, to engine: any SQLEngine) throws {
        guard !batch.others.isEmpty else { return }
        let ids = batch.others.map {
            EntryID.of(shard: $0.header.shard, sequence: $0.header.sequence)
        }
        let order = ids.indices.sorted { ids[$0] < ids[$1] }
        var rows: [(id: Int64, text: String)] = []
        var sink = ByteSink(capacity: rowBytes)
        for (place, index) in order.enumerated() {
            let header = batch.others[index].header
            JournalCodec.encode(
                Projection.abridged(batch.others[index].entry), header: header, into: &sink)
            let continues =
                place + 1 < order.count && EntryID.shard(of: ids[order[place + 1]]) == header.shard
            if continues, sink.count < rowBytes { continue }
            rows.append((ids[index], Data(sink.bytes).base64EncodedString()))
            sink.removeAll()
        }
        try engine.write(table, rows: rows.count) { index, sink in
            sink.put(rows[index].id)
            sink.put(rows[index].text)
        }
    }

    /// Whether the store can give back all its entries after `sequence`. At most 64 reads are made;
    /// holes are left by earlier releases, so they come early.
    public func canRestore(_ shard: ShardID, after sequence: UInt64) throws -> Bool {
        var last = sequence
        for _ in 0..<64 where last < ends[shard].sequence {
            guard let next = try read(shard, after: last).last else { return false }
            last = next.header.sequence
        }
        return true
    }

    /// By shard: the names of up to `limit` open rains and SKUs that have a slice there.
    public func poolNames(on shards: [ShardID], limit: Int) throws -> [ShardID: [String]] {
        var names = Dictionary(shards.map { ($0, [String]()) }) { first, _ in first }
        try engine.read(
            "SELECT s.shard, p.name FROM pools p JOIN slices s ON s.pool_key = p.`key` "
                + "WHERE p.closed = 0 OR p.family = 'stock'", []
        ) { row in
            guard let shard = ShardID(exactly: row.integer(0)), names[shard]?.count ?? limit < limit
            else { return }
            names[shard]?.append(row.text(1))
        }
        return names
    }

    /// The entries that follow `sequence` without a hole, about `limit` of them. Empty at the end of
    /// the log, and at a hole.
    ///
    /// A claim's row has no epoch. It gets that of the next entry that has one, which is never lower.
    public func read(
        _ shard: ShardID, after sequence: UInt64, limit: Int = 4_096
    ) throws -> [StoredEntry] {
        let end = ends[shard]
        var entries: [StoredEntry] = []
        var last = sequence
        let others = try Self.others(shard, after: sequence, upTo: end.sequence, in: engine)
        for other in others {
            if other.header.sequence > last + 1 {
                let claims = try claims(
                    shard, after: last, upTo: other.header.sequence - 1, epoch: other.header.epoch,
                    limit: limit)
                entries += claims
                last += UInt64(claims.count)
                if claims.count == limit { return entries }
            }
            guard other.header.follows(last, with: other.entry) else { return entries }
            entries.append(other)
            last = other.header.sequence
            if entries.count >= limit { return entries }
        }
        guard others.isEmpty else { return entries }
        return try claims(shard, after: last, upTo: end.sequence, epoch: end.epoch, limit: limit)
    }

    /// The next entries that are not claims: those of up to 16 rows.
    static func others(
        _ shard: ShardID, after sequence: UInt64, upTo end: UInt64, in engine: any SQLEngine
    ) throws -> [StoredEntry] {
        var entries: [StoredEntry] = []
        try engine.read(
            "SELECT last_id, entries FROM log_entries WHERE last_id > ? AND last_id <= ? "
                + "ORDER BY last_id LIMIT 16",
            [Self.id(shard, sequence), Self.id(shard, end)]
        ) { row in
            let damaged = StoreError.badRow("log_entries, last_id \(row.integer(0))")
            guard let data = Data(base64Encoded: Data(row.bytes(1))) else { throw damaged }
            try data.withUnsafeBytes { (bytes: UnsafeRawBufferPointer) in
                var offset = 0
                while offset < bytes.count {
                    guard let frame = try? JournalFrame.parse(bytes, at: offset),
                        frame.shard == shard, let entry = try? frame.entry()
                    else { throw damaged }
                    if frame.sequence > sequence {
                        entries.append(StoredEntry(frame.header, entry))
                    }
                    offset += frame.length
                }
            }
        }
        return entries
    }

    /// The claims that follow `sequence` without a hole.
    private func claims(
        _ shard: ShardID, after sequence: UInt64, upTo end: UInt64, epoch: UInt32, limit: Int
    ) throws -> [StoredEntry] {
        var entries: [StoredEntry] = []
        try engine.read(
            "SELECT \(StoredClaim.columns) FROM claims WHERE grant_id > ? AND grant_id <= ? "
                + "ORDER BY grant_id LIMIT ?",
            [Self.id(shard, sequence), Self.id(shard, end), .integer(Int64(limit))]
        ) { columns in
            let row = StoredClaim(columns)
            let next = sequence + UInt64(entries.count) + 1
            guard EntryID.sequence(of: row.id) == next, let user = row.user else { return }
            let claim = Claim(
                pool: row.pool, slice: 0, user: user, packet: row.packet, amountFen: row.amountFen,
                requestHash: row.requestHash ?? 0, userText: row.userText.flatMap { UserText($0) })
            let header = EntryHeader(shard: shard, epoch: epoch, sequence: next, timeMs: row.timeMs)
            entries.append(StoredEntry(header, .claim(claim)))
        }
        return entries
    }

    private static func id(_ shard: ShardID, _ sequence: UInt64) -> SQLValue {
        .integer(EntryID.of(shard: shard, sequence: sequence))
    }
}
