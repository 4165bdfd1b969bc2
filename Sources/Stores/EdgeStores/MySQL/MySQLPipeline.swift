/// Statements that go to the server in one packet, and so in one round trip.
///
/// The server runs them in order and stops at the first error. A `COMMIT` at the end therefore takes
/// effect only if every statement before it has succeeded.
package final class MySQLPipeline {
    enum Step {
        case statement
        /// Takes the query's rows.
        case query((any SQLRow) throws -> Void)
        case insert(table: String)
        /// The commit of a transaction that writes.
        case commit
    }

    private let text = MySQLText()
    private var ranges: [Range<Int>] = []
    private(set) var steps: [Step] = []
    /// How many statements the server has accepted. After an error, the index of the one that failed.
    var accepted = 0

    var bytes: UnsafeRawBufferPointer { text.bytes }
    var hasQuery: Bool { steps.contains { if case .query = $0 { true } else { false } } }
    var commits: Bool { if case .commit? = steps.last { true } else { false } }

    /// After an error: the table whose rows the server has rejected.
    var failedTable: String? {
        guard accepted < steps.count, case .insert(let table) = steps[accepted] else { return nil }
        return table
    }

    func statement(_ index: Int) -> UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: text.bytes[ranges[index]])
    }

    /// - Parameter sql: exactly one statement.
    func add(_ sql: UnsafeRawBufferPointer, _ step: Step) {
        precondition(!commits, "a commit is the last statement")
        if !steps.isEmpty { text.add(byte: UInt8(ascii: ";")) }
        ranges.append(text.count..<(text.count + sql.count))
        text.add(sql)
        steps.append(step)
    }

    func add(_ sql: String, _ step: Step = .statement) {
        var sql = sql
        sql.withUTF8 { add(UnsafeRawBufferPointer($0), step) }
    }

    func query(_ sql: String, _ row: @escaping (any SQLRow) throws -> Void) {
        add(sql, .query(row))
    }

    func clear() {
        text.clear()
        ranges.removeAll(keepingCapacity: true)
        steps.removeAll(keepingCapacity: true)
        accepted = 0
    }
}
