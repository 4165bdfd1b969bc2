import Arbiters
import EdgeReconciler
import EdgeStores
import Foundation
import GRDB

/// Builds a SQLite store under a temporary name, and gives it its name once it is complete.
final class SQLiteLoader: RowsSink {
    private let path: String
    private let withArbiter: Bool
    /// True for a `SeparateStore`, which exists and is only marked.
    private let keepsStore: Bool
    private var parts: [StorePart] = []
    /// Nil while a part is skipped.
    private var connection: SQLiteDumpConnection?
    private var insert: EdgeStores.SQLiteStatement?
    private var columns: [RowsFile.Column] = []

    private static let companions = ["", "-wal", "-shm", "-journal"]
    private static let unfinished = ".restoring"

    init(_ path: String, withArbiter: Bool, keepsStore: Bool = false) {
        self.path = path
        self.withArbiter = withArbiter
        self.keepsStore = keepsStore
    }

    static func requireEmpty(_ path: String, of parts: [StorePart] = StorePart.allCases) throws {
        for part in parts {
            for suffix in companions + [unfinished] {
                let file = part.sqlitePath(ofStore: path) + suffix
                guard FileManager.default.fileExists(atPath: file) else { continue }
                throw StoreError.notForThis(
                    "\(file) exists, and a restore overwrites nothing; move it away first")
            }
        }
    }

    func load(_ file: String, backup: Int64, nodes: [String]) throws {
        try Self.requireEmpty(path, of: keepsStore ? [.arbiter] : StorePart.allCases)
        var named: [String] = []
        do {
            try RowsReader.read(file, into: self)
            if !keepsStore { try mark(temporary(.store), backup: backup, nodes: nodes) }
            // The store comes last: restored nodes do not start without its marks.
            for part in parts.reversed() {
                let target = part.sqlitePath(ofStore: path)
                try FileManager.default.moveItem(atPath: temporary(part), toPath: target)
                named.append(target)
            }
            try syncFolder()
            if keepsStore { try mark(path, backup: backup, nodes: nodes) }
        } catch {
            (insert, connection) = (nil, nil)
            for name in parts.map(temporary) + named {
                for suffix in Self.companions { unlink(name + suffix) }
            }
            throw StoreError.of(error)
        }
    }

    private func mark(_ file: String, backup: Int64, nodes: [String]) throws {
        let connection = try SQLiteDumpConnection(file)
        try connection.execute("BEGIN IMMEDIATE")
        if keepsStore { try RestoreMarks(connection: connection).forgetJournalPositions() }
        try RestoreMarks(connection: connection).write(backup: backup, nodes: nodes)
        try connection.execute("COMMIT")
    }

    private func temporary(_ part: StorePart) -> String {
        part.sqlitePath(ofStore: path) + Self.unfinished
    }

    private func syncFolder() throws {
        let folder = URL(fileURLWithPath: path).deletingLastPathComponent().path
        let descriptor = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        defer { if descriptor >= 0 { close(descriptor) } }
        guard descriptor >= 0, fsync(descriptor) == 0 else {
            throw StoreError.io("\(folder): \(String(cString: strerror(errno)))")
        }
    }

    func begin(_ part: StorePart, version: Int) throws {
        try finish()
        guard part == .store ? !keepsStore : withArbiter else { return }
        parts.append(part)
        try SQLiteFile.openForWriting(
            path: temporary(part), options: SQLiteOptions(),
            migrations: Array(part.sqliteMigrations.prefix(version)),
            applicationID: part.sqliteApplicationID
        ).close()
        let opened = try SQLiteDumpConnection(temporary(part))
        connection = opened
        // A write-ahead log would hold every row a second time. Nodes switch it on again.
        for sql in ["PRAGMA journal_mode = DELETE", "PRAGMA cache_size = -32768", "BEGIN"] {
            try opened.execute(sql)
        }
    }

    func begin(table: String, _ columns: [RowsFile.Column]) throws {
        guard let connection else { return }
        // A migration may have inserted a row.
        try connection.execute("DELETE FROM `\(table)`")
        let values = Array(repeating: "?", count: columns.count).joined(separator: ", ")
        insert = try EdgeStores.SQLiteStatement(
            connection.handle, RowsFile.insertHead(table, columns) + "(\(values))")
        self.columns = columns
    }

    func add(_ values: [UnsafeRawBufferPointer?]) throws {
        guard let insert else { return }
        for (value, column) in zip(values, columns) {
            guard let value else {
                insert.putNull()
                continue
            }
            if column.kind == .blob {
                insert.put(blob: value)
                continue
            }
            let text = String(decoding: value, as: UTF8.self)
            // User ids above `Int64.max` stay text, as the store has them.
            if column.isInteger, let number = Int64(text) {
                insert.put(number)
            } else {
                insert.put(text)
            }
        }
        try insert.run()
    }

    func finish() throws {
        insert = nil
        try connection?.execute("COMMIT")
        connection = nil
    }
}
