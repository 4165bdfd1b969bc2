import EdgeLedger
import EdgeMachine
import EdgeTypes

/// An index by user of a table whose key is `entry_id`. It is written later than that table.
///
/// A shard's highest `entry_id` in it is how far it reaches; a row with the key 0 marks that place.
package struct UserIndex: Sendable {
    package typealias Row = (entry: Int64, key: Int64)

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

    package func add(_ new: [Row], _ engine: any SQLEngine) throws {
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
        let rest = try LedgerReader(engine: engine).watermarks().shards.map { shard in
            let all = EntryID.all(of: shard)
            return try end(in: all, engine)..<all.upperBound
        }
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

    /// The first entry of a shard that is not indexed.
    package func end(in all: ClosedRange<Int64>, _ engine: any SQLEngine) throws -> Int64 {
        let last = try engine.integers(
            "SELECT entry_id FROM \(table.name)\(engine.byKey) WHERE entry_id >= ? AND entry_id <= ? "
                + "ORDER BY entry_id DESC LIMIT 1",
            [.integer(all.lowerBound), .integer(all.upperBound)])
        return last.first.map { $0 + 1 } ?? all.lowerBound
    }
}
