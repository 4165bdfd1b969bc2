import EdgeStores

/// A transaction on the arbiter's tables that goes to the server in one packet, with its commit.
///
/// The server locks the row of `arbiter_state`, tests the conditions, and keeps the result in a variable
/// of the session. Every statement depends on that variable. A false condition is not an error, because
/// after an error the lock would be held until the client's `ROLLBACK` arrives.
struct MySQLArbiterWrite {
    /// A condition was false, and nothing was written. The caller reads again.
    struct Conflict: Error {}

    /// SQL for the revision of the rows that are written. It is null if a condition is false.
    static let revision = "@downpour_revision"
    /// SQL that is true if all conditions are.
    private static let isAllowed = "\(revision) IS NOT NULL"
    /// The most rows of one statement.
    static let statementRows = 128

    /// The state that the write was computed from.
    let state: ArbiterState
    private let raisesRevision: Bool
    private var conditions: [SQLCondition]
    private var statements: [SQLCondition] = []

    /// Begins a write that requires the same server and acceptance as in `state`, and no rollback.
    ///
    /// - Parameter raisesRevision: false if readers do not find the change by its revision.
    init(after state: ArbiterState, raisesRevision: Bool = true) {
        self.state = state
        self.raisesRevision = raisesRevision
        conditions = state.sameServer
        require(
            "identity = ? AND accepted = ? AND coalesce(pin, '') = ?",
            [.text(state.identity), .text(state.accepted), .text(state.pinText)])
        require(
            "generation = ? AND revision >= ?",
            [.integer(state.generation), .integer(state.revision)])
        if raisesRevision { change("UPDATE arbiter_state SET revision = \(Self.revision)") }
    }

    /// Adds a condition, which may name the columns of `arbiter_state`.
    mutating func require(_ sql: String, _ values: [SQLValue] = []) {
        conditions.append((sql, values))
    }

    /// Adds an `UPDATE` or a `DELETE`.
    mutating func change(_ sql: String, where rows: String = "TRUE", _ values: [SQLValue] = []) {
        statements.append(("\(sql) WHERE \(rows) AND \(Self.isAllowed)", values))
    }

    /// Adds one row, given in the order of the table's columns.
    mutating func insert(into table: String, _ row: [SQLValue]) {
        let select = "SELECT \(Self.marks(row.count)) FROM DUAL WHERE \(Self.isAllowed)"
        statements.append(("INSERT INTO \(table) \(select)", row))
    }

    /// Adds rows that get this write's revision.
    ///
    /// - Parameter columns: the key first, and without `revision`.
    /// - Parameter replaces: false if a row that exists keeps its values.
    mutating func put(
        into table: String, _ columns: [String], _ rows: [[SQLValue]], replaces: Bool = true
    ) {
        precondition(raisesRevision)
        precondition(rows.allSatisfy { $0.count == columns.count })
        let all = columns + ["revision"]
        let updates = (replaces ? all[1...] : all[..<1]).map { "\($0) = VALUES(\($0))" }
        let first = columns.indices.map { "? AS c\($0)" }.joined(separator: ",")
        let further = " UNION ALL SELECT " + Self.marks(columns.count)
        for start in stride(from: 0, to: rows.count, by: Self.statementRows) {
            let some = rows[start...].prefix(Self.statementRows)
            let sql = """
                INSERT INTO \(table) (\(all.joined(separator: ","))) SELECT r.*, \(Self.revision)
                FROM (SELECT \(first)\(String(repeating: further, count: some.count - 1))) r
                WHERE \(Self.isAllowed) ON DUPLICATE KEY UPDATE \(updates.joined(separator: ","))
                """
            statements.append((sql, Array(some.joined())))
        }
    }

    static func marks(_ count: Int) -> String {
        Array(repeating: "?", count: count).joined(separator: ",")
    }

    /// Runs the transaction in one round trip.
    ///
    /// - Parameter reads: queues queries, which see the tables as this write leaves them.
    /// - Returns: the arbiter's revision.
    /// - Throws: `Conflict`, also if the connection that read the state has been replaced.
    @discardableResult
    func send(on engine: MySQLEngine, reads: () throws -> Void = {}) throws -> Int64 {
        var revision: Int64?
        let test = """
            SET \(Self.revision) = (SELECT revision + \(raisesRevision ? 1 : 0) FROM arbiter_state
            WHERE id = 1 AND \(conditions.map(\.0).joined(separator: " AND ")))
            """
        let wasSent = try engine.transactionAtOnce(on: state.connection) {
            // A statement of its own, so that the conditions see all that was committed before.
            try engine.queueRead("SELECT id FROM arbiter_state WHERE id = 1 FOR UPDATE", []) { _ in
            }
            try engine.queue(test, conditions.flatMap(\.1))
            for (sql, values) in statements { try engine.queue(sql, values) }
            try engine.queueRead("SELECT \(Self.revision)", []) {
                if !$0.isNull(0) { revision = $0.integer(0) }
            }
            try reads()
        }
        guard wasSent, let revision else { throw Conflict() }
        return revision
    }
}
