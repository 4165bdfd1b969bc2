import Arbiters
import EdgeReconciler
import EdgeStores
import Foundation

/// A store that a backup has left out, and that the database's own tools have restored.
///
/// Such a backup has only the store's identity and watermarks. The copy must not be newer than those:
/// nodes can add missing rows from their journals, but cannot take later ones out.
public struct SeparateStore {
    /// The store's tables that the backup has.
    static let tables = ["cursors", "watermarks"]

    private let file: String
    private let store: StoreURL

    /// Checks, without writing, that the store fits the backup's file of rows and is not in use.
    public init(_ store: StoreURL, file: String) throws {
        (self.store, self.file) = (store, file)
        let backup = Position()
        try RowsReader.read(file, into: backup)
        let connection = try Self.connectAlone(store)
        var identity: [Int64] = []
        try connection.query(
            "SELECT segment, `offset` FROM cursors WHERE lane = '\(StoreIdentity.lane)'"
        ) { identity = [$0.integer(0), $0.integer(1)] }
        guard identity == backup.identity else {
            throw StoreError.notForThis(
                "this is no copy of the backup's store, or a restore has used it already; "
                    + "load the database's own backup again")
        }
        var isNewer = false
        try connection.query("SELECT shard, sequence FROM watermarks") { row in
            if row.integer(1) > backup.sequences[row.integer(0)] ?? 0 { isNewer = true }
        }
        guard !isNewer else {
            throw StoreError.notForThis(
                "the store is newer than the backup; restore the database to an earlier moment")
        }
        switch store {
        case .sqlite(let path): try SQLiteLoader.requireEmpty(path, of: [.arbiter])
        case .mysql(let address): try MySQLLoader(address, keepsStore: true).requireEmpty()
        }
    }

    /// Loads the backup's arbiter beside the store, and marks the store as restored.
    public func adopt(backup: Int64, nodes: [String]) throws {
        switch store {
        case .sqlite(let path):
            try SQLiteLoader(path, withArbiter: true, keepsStore: true).load(
                file, backup: backup, nodes: nodes)
        case .mysql(let address):
            try MySQLLoader(address, keepsStore: true).load(file, backup: backup, nodes: nodes)
        }
    }

    private static func connectAlone(_ store: StoreURL) throws -> any DumpConnection {
        let advice = "the store may be in use; name a restored copy that nothing has open"
        switch store {
        case .sqlite(let path):
            guard !FileManager.default.fileExists(atPath: path + "-wal") else {
                throw StoreError.notForThis("\(path)-wal exists, so \(advice)")
            }
            return try SQLiteDumpConnection(path)
        case .mysql(let address):
            let connection = try MySQLConnection.open(address)
            let others = try connection.texts(
                "SELECT id FROM information_schema.processlist "
                    + "WHERE db = database() AND id <> connection_id()")
            guard others.isEmpty else {
                throw StoreError.notForThis("\(address) has other connections, so \(advice)")
            }
            // Outside a transaction, a proxy may read the position from a replica.
            try connection.run("START TRANSACTION")
            return connection
        }
    }

    /// Reads the identity and the watermarks from a file of rows.
    private final class Position: RowsSink {
        var identity: [Int64]?
        /// By shard.
        var sequences: [Int64: Int64] = [:]
        private var table = ""

        func begin(_ part: StorePart, version: Int) {}
        func begin(table: String, _ columns: [RowsFile.Column]) { self.table = table }
        func finish() {}

        func add(_ values: [UnsafeRawBufferPointer?]) {
            let texts = values.map { $0.map { String(decoding: $0, as: UTF8.self) } ?? "" }
            let numbers = texts.compactMap { Int64($0) }
            if table == "cursors", texts[0] == StoreIdentity.lane { identity = numbers }
            if table == "watermarks", numbers.count > 2 { sequences[numbers[0]] = numbers[2] }
        }
    }
}
