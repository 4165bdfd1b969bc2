import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes
import Foundation

/// The export files that one node writes for one period.
///
/// A file ends in `.part` while it grows. The transaction that deletes rows also stores the file's
/// length with them in it, and the file is cut to that length before it gets its final name. So
/// whenever a node is killed, each row ends up either in the store or in exactly one file.
public final class LedgerExports {
    struct File {
        /// The final path below the directory.
        let name: String
        let table: String
        let id: String
        var bytes: Int64 = 0
        var rows = 0
    }

    /// The files that have not got their final name.
    static let table = Projection.Table(
        "ledger_exports", schema: 15,
        [("id", .id), ("node", .id), ("name", .text), ("bytes", .integer)])
    /// A sheet of Excel or LibreOffice has 1,048,576 rows.
    private static let rowsPerFile = 1_000_000

    private let engine: any SQLEngine
    private let directory: String
    private let node: String
    private var growing: [String: File] = [:]

    init(_ engine: any SQLEngine, directory: String, node: String) {
        self.engine = engine
        self.directory = directory
        self.node = node
    }

    /// Writes rows to disk. They count only after `store` and `advance`.
    func write(_ rows: TableRows, folder: String) throws -> File {
        let fitting = growing[rows.table.name].flatMap {
            $0.rows + rows.rows.count <= Self.rowsPerFile ? $0 : nil
        }
        var file = try fitting ?? begin(rows.table.name, folder: folder)
        let header = file.bytes == 0 ? ExportCSV.header(rows.table) : []
        file.bytes = try part(file.name).write(header + ExportCSV.lines(rows), at: file.bytes)
        file.rows += rows.rows.count
        return file
    }

    /// Call it in the transaction that deletes the rows.
    func store(_ file: File) throws {
        let changed = try engine.run(
            "UPDATE ledger_exports SET bytes = ? WHERE id = ? AND bytes = ?",
            [.integer(file.bytes), .text(file.id), .integer(growing[file.table]?.bytes ?? 0)])
        guard changed == 1 else {
            throw StoreError.behind("the store has lost the length of the export \(file.name)")
        }
    }

    /// Call it once that transaction has committed.
    func advance(to file: File) { growing[file.table] = file }

    /// Gives this node's files their final names, including those that an earlier process has left.
    ///
    /// - Returns: the paths of files that held rows and are gone.
    func finish() throws -> [String] {
        growing = [:]
        let query = "SELECT id, name, bytes FROM ledger_exports WHERE node = ?"
        if try engine.integers("SELECT 1 FROM ledger_exports LIMIT 1", []).isEmpty { return [] }
        var files: [(id: String, name: String, bytes: Int64)] = []
        // The lock waits for a commit whose connection was lost.
        try engine.transaction(.write) {
            try engine.read(query + engine.forUpdate, [.text(node)]) {
                files.append(($0.text(0), $0.text(1), $0.integer(2)))
            }
        }
        var missing: [String] = []
        for (id, name, bytes) in files {
            guard !name.split(separator: "/").contains("..") else {
                throw StoreError.badRow("ledger_exports, id \(id)")
            }
            let final = "\(directory)/\(name)"
            if FileManager.default.fileExists(atPath: part(name).path) {
                try part(name).finish(length: bytes, as: final)
            } else if bytes > 0, !FileManager.default.fileExists(atPath: final) {
                // The row stays, because the file may be on a volume that is not mounted now.
                missing.append(part(name).path)
                continue
            }
            try engine.run("DELETE FROM ledger_exports WHERE id = ?", [.text(id)])
        }
        return missing
    }

    private func begin(_ table: String, folder: String) throws -> File {
        // A random id keeps a store that was restored from overwriting an earlier file.
        let id = String(UInt64.random(in: (1 << 60)...UInt64.max), radix: 16)
        let file = File(name: "\(folder)/\(table).\(id).csv.gz", table: table, id: id)
        try engine.run(
            "INSERT INTO ledger_exports (id, node, name, bytes) VALUES (?, ?, ?, 0)",
            [.text(id), .text(node), .text(file.name)])
        try part(file.name).create()
        growing[table] = file
        return file
    }

    private func part(_ name: String) -> GzipFile { GzipFile(path: "\(directory)/\(name).part") }
}
