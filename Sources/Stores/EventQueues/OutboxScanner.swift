import EdgeLedger
import EdgeStores
import EdgeTypes

/// Finds the shards that have events behind a reader's positions.
///
/// A shard's entries commit in order, together with its watermark, so a position never passes a row
/// that commits later.
struct OutboxScanner {
    typealias Backlog = (shard: ShardID, position: UInt64, last: UInt64)

    private let engine: any SQLEngine
    /// For each shard, its last event as of a watermark. It saves idle readers a query a shard.
    private var latest: [ShardID: (watermark: UInt64, event: UInt64)] = [:]

    init(_ engine: any SQLEngine) { self.engine = engine }

    /// The positions of the reader `name`, from a table of `name`, `shard` and `sequence`.
    func positions(of name: String, in table: SQLTable) throws -> [ShardID: UInt64] {
        var positions: [ShardID: UInt64] = [:]
        try engine.read("SELECT shard, sequence FROM \(table.name) WHERE name = ?", [.text(name)]) {
            positions[ShardID(clamping: $0.integer(0))] = UInt64(clamping: $0.integer(1))
        }
        return positions
    }

    func move(
        _ name: String, in table: SQLTable, to places: [(shard: ShardID, sequence: UInt64)]
    ) throws {
        if places.isEmpty { return }
        try engine.write(table, rows: places.count) { index, sink in
            sink.put(name)
            sink.put(Int64(places[index].shard))
            sink.put(Int64(places[index].sequence))
        }
    }

    /// In the order of the shards.
    mutating func backlog(behind positions: [ShardID: UInt64]) throws -> [Backlog] {
        let watermarks = try LedgerReader(engine: engine).watermarks()
        var found: [Backlog] = []
        for shard in watermarks.shards.sorted() {
            let watermark = watermarks[shard].sequence
            if latest[shard]?.watermark != watermark {
                latest[shard] = (watermark, try lastEvent(of: shard, upTo: watermark))
            }
            let last = latest[shard]?.event ?? 0
            let position = positions[shard] ?? 0
            if last > position { found.append((shard, position, last)) }
        }
        return found
    }

    /// The sequence of a shard's last event up to an entry and before a time; 0 if there is none.
    func lastEvent(
        of shard: ShardID, upTo sequence: UInt64, beforeMs: UnixMs = .max
    ) throws -> UInt64 {
        // `+ 0` keeps the server from choosing the index on `time`.
        let found = try engine.integers(
            """
            SELECT entry_id FROM outbox WHERE entry_id > ? AND entry_id <= ? AND time + 0 < ?
            ORDER BY entry_id DESC LIMIT 1
            """,
            [
                .integer(EntryID.of(shard: shard, sequence: 0)),
                .integer(EntryID.of(shard: shard, sequence: sequence)), .integer(beforeMs),
            ])
        return found.first.map { EntryID.sequence(of: $0) } ?? 0
    }
}
