import Foundation
import GRDB

/// A SQLite file in WAL mode. Copies of the market on one machine can share it.
final class SQLiteDatabase: Database {
    let dialect = Dialect.sqlite
    private let pool: DatabasePool

    init(path: String) throws {
        var configuration = Configuration()
        configuration.maximumReaderCount = 8
        do {
            pool = try .shared(at: path, configuration)
            // Rows record what was done with money on the edge, so they must survive a power loss.
            try pool.writeWithoutTransaction { try $0.execute(sql: "PRAGMA synchronous = FULL") }
        } catch let error as DatabaseError {
            throw Unavailable("the database", "\(path): \(error.message ?? "cannot be opened")")
        }
    }

    func read<Value: Sendable>(
        _ body: @escaping @Sendable (any Connection) throws -> Value
    ) async throws -> Value {
        try await readLatest(body)
    }

    func readLatest<Value: Sendable>(
        _ body: @escaping @Sendable (any Connection) throws -> Value
    ) async throws -> Value {
        do { return try await pool.read { try body(Session(db: $0)) } } catch {
            throw Self.translated(error)
        }
    }

    func write<Value: Sendable>(
        _ body: @escaping @Sendable (any Connection) throws -> Value
    ) async throws -> Value {
        do { return try await pool.write { try body(Session(db: $0)) } } catch {
            throw Self.translated(error)
        }
    }

    private static func translated(_ error: any Error) -> any Error {
        guard let error = error as? DatabaseError else { return error }
        let message = error.message ?? "error \(error.resultCode.rawValue)"
        switch error {
        case DatabaseError.SQLITE_CONSTRAINT_UNIQUE, DatabaseError.SQLITE_CONSTRAINT_PRIMARYKEY:
            return DuplicateKey()
        case DatabaseError.SQLITE_BUSY, DatabaseError.SQLITE_FULL, DatabaseError.SQLITE_IOERR:
            return Unavailable("the database", message)
        default:
            return SQLError(code: Int(error.resultCode.rawValue), description: message)
        }
    }

    private struct Session: Connection {
        let dialect = Dialect.sqlite
        let db: GRDB.Database

        var lastInsertedID: Int64 { db.lastInsertedRowID }

        func rows(_ sql: SQL) throws -> [Row] {
            let statement = try db.statement(sql)
            let columns = Dictionary(zip(statement.columnNames, 0...)) { first, _ in first }
            let cursor = try GRDB.Row.fetchCursor(statement)
            var rows: [Row] = []
            while let row = try cursor.next() {
                rows.append(Row(columns: columns, values: row.databaseValues.map(Self.value)))
            }
            return rows
        }

        func execute(_ sql: SQL) throws -> Int {
            do { try db.statement(sql).execute() } catch { throw translated(error) }
            return db.changesCount
        }

        private static func value(_ value: DatabaseValue) -> SQLValue {
            switch value.storage {
            case .null: .null
            case .int64(let number): .integer(number)
            case .double(let number): .text(String(number))
            case .string(let text): .text(text)
            case .blob(let bytes): .text(String(decoding: bytes, as: UTF8.self))
            }
        }
    }
}
