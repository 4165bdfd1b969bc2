import Arbiters
import EdgeStores

/// Loads the rows that `StoreDump` wrote into a new store. All calls block, and throw `StoreError`.
public enum StoreRestore {
    /// A row of the table `export_files`.
    public struct ExportFile: Sendable {
        public let name: String
        public let bytes: UInt64
        /// Empty while the file grows.
        public let sha256: String
    }

    /// Reads a file of rows to its end, and writes nothing.
    ///
    /// - Returns: the ledger's export files that it lists.
    public static func check(file: String) throws -> [ExportFile] {
        let exports = ExportList()
        try RowsReader.read(file, into: exports)
        return exports.files
    }

    private final class ExportList: RowsSink {
        private(set) var files: [ExportFile] = []
        /// Nil in any other table.
        private var names: [String]?

        func begin(_ part: StorePart, version: Int) {}
        func begin(table: String, _ columns: [RowsFile.Column]) {
            names = table == "export_files" ? columns.map(\.name) : nil
        }
        func add(_ values: [UnsafeRawBufferPointer?]) {
            guard let names else { return }
            func text(_ column: String) -> String {
                names.firstIndex(of: column).flatMap { values[$0] }
                    .map { String(decoding: $0, as: UTF8.self) } ?? ""
            }
            files.append(
                ExportFile(
                    name: text("name"), bytes: UInt64(text("bytes")) ?? 0, sha256: text("sha256")))
        }
        func finish() {}
    }

    /// Rejects a store that has any of Downpour's tables or files.
    public static func requireEmpty(_ store: StoreURL) throws {
        switch store {
        case .sqlite(let path): try SQLiteLoader.requireEmpty(path)
        case .mysql(let address): try MySQLLoader(address).requireEmpty()
        }
    }

    /// Creates the store with the schema version that the rows have; the first node upgrades it.
    /// After an error, whatever was created is removed again.
    ///
    /// - Parameters:
    ///   - backup: the backup's id, for `RestoreMarks`.
    ///   - nodes: the names of the nodes that use the store.
    public static func load(
        file: String, into store: StoreURL, backup: Int64, nodes: [String]
    ) throws {
        switch store {
        case .sqlite(let path):
            try SQLiteLoader(path, withArbiter: true).load(file, backup: backup, nodes: nodes)
        case .mysql(let address): try MySQLLoader(address).load(file, backup: backup, nodes: nodes)
        }
    }

    /// Removes what a killed load has left in a database, so that the load can be repeated. The
    /// caller must have found this very database empty before that load.
    ///
    /// - Parameter isSeparate: true for a `SeparateStore`, of which only the arbiter was loaded.
    /// - Returns: true, with nothing removed, if the load was complete.
    public static func resume(_ store: StoreURL, backup: Int64, node: String, isSeparate: Bool)
        throws -> Bool
    {
        guard case .mysql(let address) = store else { return false }
        return try MySQLLoader(address, keepsStore: isSeparate).resume(backup: backup, node: node)
    }

    /// Loads the rows of either engine into a new SQLite file that the audit can read.
    public static func loadForAudit(file: String, path: String) throws {
        try SQLiteLoader(path, withArbiter: false).load(file, backup: 0, nodes: [])
        try SQLStore(path: path).close()
    }
}
