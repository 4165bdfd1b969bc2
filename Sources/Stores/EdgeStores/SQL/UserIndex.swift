import EdgeLedger
import EdgeMachine
import EdgeTypes

/// An index by user of a table whose key is `entry_id`. It is written later than that table.
///
/// A shard's highest `entry_id` in it is how far it reaches; a row with the key 0 marks that place.
package struct UserIndex: Sendable {
    /// A row of the indexed table, with the ids of the users whom it names.
    package typealias Entry = (id: Int64, users: [[UInt8]])

    package let table: StoreTable
    private let rows: SQLTable

    package init(table name: String) {
        table = StoreTable(
            name, schema: 17, keyColumns: 2,
            [.init("entry_id", .integer), .init("user_key", .integer)],
            indexes: [.init("\(name)_by_user", ["user_key"])])
        rows = SQLTable(table, .refuse)
    }

    /// A 64-bit FNV-1a hash, which is never 0. It is stored, so it must not change.
    package static func key(_ id: [UInt8]) -> Int64 {
        let hash = id.reduce(UInt64(0xcbf2_9ce4_8422_2325)) { ($0 ^ UInt64($1)) &* 0x100_0000_01b3 }
        return Int64(bitPattern: hash | 1)
    }

    /// Adds the next entries of some shards, each page in order.
    package func add(_ pages: [[Entry]], _ engine: any SQLEngine) throws {
        var new: [(entry: Int64, key: Int64)] = []
        for page in pages {
            for entry in page { new += Set(entry.users.map(Self.key)).map { (entry.id, $0) } }
            if let last = page.last { new.append((last.id, 0)) }
        }
        try engine.write(rows, rows: new.count) { index, sink in
            sink.put(new[index].entry)
            sink.put(new[index].key)
        }
    }

    /// A user's entries, as far as the index reaches, and the entries that it does not reach.
    /// O(shards + the user's entries).
    package func find(_ user: UserName, _ engine: any SQLEngine) throws -> (
        entries: [Int64], rest: [Range<Int64>]
    ) {
        // The ends are read first, so that rows that are added meanwhile leave no gap.
        let rest = try unindexed(engine)
        let entries = try engine.integers(
            "SELECT entry_id FROM \(table.name) WHERE user_key = ?",
            [.integer(Self.key(user.idBytes))])
        return (entries, rest)
    }

    /// Call it once the user's rows have the pseudonym.
    package func forget(_ user: UserName, _ engine: any SQLEngine) throws {
        try engine.run(
            "DELETE FROM \(table.name) WHERE user_key = ?", [.integer(Self.key(user.idBytes))])
    }

    /// The entries of each shard that the index does not reach.
    package func unindexed(_ engine: any SQLEngine) throws -> [Range<Int64>] {
        let shards = try LedgerReader(engine: engine).watermarks().shards.map {
            Range(EntryID.all(of: $0))
        }
        let lasts = try engine.read(
            "SELECT entry_id FROM \(table.name)\(engine.byKey) WHERE entry_id >= ? AND entry_id < ? "
                + "ORDER BY entry_id DESC LIMIT 1", each: shards.map(\.bounds)
        ) { $0.integer(0) }
        return zip(shards, lasts).map { all, last in
            last.first.map { ($0 + 1)..<all.upperBound } ?? all
        }
    }
}
