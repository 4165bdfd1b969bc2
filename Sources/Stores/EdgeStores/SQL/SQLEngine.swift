import EdgeLedger
import EdgeMachine
import EdgeReconciler
import EdgeTypes

/// A connection to a database that speaks SQL: all that writing batches, audits and questions need
/// of one. SQLite and MySQL differ below this line, and nowhere above it. Names that are words of
/// the language stand in backticks, which both take.
///
/// Used from one thread at a time.
package protocol SQLEngine: AnyObject {
    /// Runs a query whose parameters are `?`, in order, and calls `row` with each of its rows.
    ///
    /// - Parameter row: must not use the engine: rows may be on their way still.
    /// - Throws: `StoreError`, and what `row` throws.
    func read(_ sql: String, _ values: [SQLValue], _ row: (any SQLRow) throws -> Void) throws

    /// Writes rows, many a statement. O(rows).
    ///
    /// - Parameters:
    ///   - table: where to, and what a row that is there already means.
    ///   - rows: how many.
    ///   - put: puts the columns of one row, in the table's order.
    /// - Throws: `StoreError`, and what `put` throws.
    func write(
        _ table: SQLTable, rows: Int, _ put: (_ row: Int, _ sink: any SQLSink) throws -> Void
    ) throws

    /// Runs a statement without rows.
    ///
    /// - Returns: how many rows it changed.
    @discardableResult
    func run(_ sql: String, _ values: [SQLValue]) throws(StoreError) -> Int

    /// As `run`, but within a transaction the engine may hold the statement back, to send it with the
    /// next ones or with the commit. Its error is thrown then. Statements always run in order.
    func queue(_ sql: String, _ values: [SQLValue]) throws

    /// As `read`, but the rows may arrive as late as the next `flush`, `read`, `run` or commit.
    func queueRead(
        _ sql: String, _ values: [SQLValue], _ row: @escaping (any SQLRow) throws -> Void) throws

    /// Sends the queued statements in one round trip, and waits for their results.
    func flush() throws

    /// Runs `body` in one transaction: all that it has written is there once this returns, durably,
    /// or none of it where it throws. Where the connection breaks while it commits, nobody knows:
    /// `StoreError.unknownOutcome`.
    ///
    /// - Parameter kind: what it reads and locks.
    func transaction<T>(_ kind: SQLTransaction, _ body: () throws -> T) throws -> T

    /// Ends a query of a writing transaction whose rows are to be written: nobody else changes them
    /// until it ends. All transactions lock in the same order: tables as they are written, rows by
    /// key.
    var forUpdate: String { get }

    /// Follows the table's name in such a query: the rows are found by their primary key. A server
    /// that reads the whole table, as it does where that seems cheap, locks all of it.
    var byKey: String { get }

    /// Whether claims are found by their user at once. Where not, those of a slice are indexed when
    /// they leave the nodes' memory (`archived_claims`).
    var indexesUsers: Bool { get }

    /// Gives the connection back. Idempotent.
    func close()
}

package enum SQLTransaction {
    /// Other writers of the same rows wait until it ends.
    case write
    /// All that is read is as of one moment; nobody waits.
    case snapshot
}

/// A table as batches write it: made once, so that engines know it again.
package final class SQLTable: Sendable {
    package enum Conflict {
        /// A row of that key is an error.
        case refuse
        /// The row takes the place of the one that is there.
        case replace
        /// Its values, which are integers, are added to those of the row that is there.
        case add
    }

    package let name: String
    /// The first `keyColumns` of them are the primary key.
    let columns: [String]
    let keyColumns: Int
    let conflict: Conflict
    /// On MySQL, a row that exists is locked and keeps its values.
    let keepsValues: Bool
    /// The columns that are written in a row that exists.
    let changing: [String]

    package init(
        _ name: String, key: [String], _ others: [String], _ conflict: Conflict,
        keepsValues: Bool = false, changing: [String]? = nil
    ) {
        precondition(changing?.allSatisfy { others.contains($0) } != false)
        self.keepsValues = keepsValues
        self.changing = changing ?? others
        self.name = name
        columns = key + others
        keyColumns = key.count
        self.conflict = conflict
    }

    /// Writes the stored columns of a declared table, in their order.
    ///
    /// - Parameter omitted: columns that keep their values, or their defaults in a new row.
    package convenience init(
        _ table: StoreTable, _ conflict: Conflict, omitting omitted: [String] = [],
        keepsValues: Bool = false, changing: [String]? = nil
    ) {
        let others = table.storedColumns.dropFirst(table.keyColumns)
        precondition(omitted.allSatisfy { others.contains($0) })
        self.init(
            table.name, key: table.key, others.filter { !omitted.contains($0) }, conflict,
            keepsValues: keepsValues, changing: changing)
    }
}

/// A parameter.
package enum SQLValue: Hashable {
    case null
    case integer(Int64)
    case text(String)
    case user(UserID)
}

/// The columns of a row that is written, one after the other.
package protocol SQLSink: AnyObject {
    func put(_ value: Int64)
    func put(user: UserID)
    func put(_ text: Text64)
    /// Bytes that stay where they are until the rows are written.
    func put(stable text: UnsafeBufferPointer<CChar>)
    func put(_ text: String)
    /// The bytes are copied.
    func put(blob: UnsafeRawBufferPointer)
    func putNull()
    /// Several columns in one call. `bytes` has their texts, and stays until the rows are written.
    func put(_ cells: UnsafeBufferPointer<FlatRows.Cell>, in bytes: UnsafeRawBufferPointer)
}

extension SQLSink {
    package func put(_ cells: UnsafeBufferPointer<FlatRows.Cell>, in bytes: UnsafeRawBufferPointer)
    {
        for cell in cells {
            switch cell {
            case .null: putNull()
            case .integer(let value): put(value)
            case .text(let start, let count):
                let text = UnsafeRawBufferPointer(rebasing: bytes[Int(start)..<Int(start + count)])
                put(stable: text.assumingMemoryBound(to: CChar.self))
            }
        }
    }

    package func put(orNull value: Int64) { value == 0 ? putNull() : put(value) }
    package func put(orNull text: Text64) { text.isEmpty ? putNull() : put(text) }
    package func put(orNull text: String?) { if let text { put(text) } else { putNull() } }
}

/// The row that a query is at, its columns counted from 0.
package protocol SQLRow: AnyObject {
    /// 0 for null.
    func integer(_ column: Int) -> Int64
    func isNull(_ column: Int) -> Bool
    /// The bytes of a text or a blob, valid until the next row; empty for null.
    func bytes(_ column: Int) -> UnsafeRawBufferPointer
    /// - Returns: nil where the value is no user.
    func user(_ column: Int) -> UserID?
}

extension SQLRow {
    package func text(_ column: Int) -> String { String(decoding: bytes(column), as: UTF8.self) }
    /// - Returns: empty for null; nil where the text has more than 64 bytes.
    package func text64(_ column: Int) -> Text64? { Text64(bytes(column)) }
    package func integerOrNil(_ column: Int) -> Int64? { isNull(column) ? nil : integer(column) }
    package func textOrNil(_ column: Int) -> String? { isNull(column) ? nil : text(column) }
}

extension SQLEngine {
    package var dialect: Dialects { self is MySQLEngine ? .mysql : .sqlite }
}
