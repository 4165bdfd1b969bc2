import Arbiters
import EdgeReconciler
import EdgeStores

/// Loads a store into an empty MariaDB or MySQL database.
///
/// Tables cannot be created in a transaction. Until the load is complete, each list of migrations has
/// a row with a number that no release knows, so nodes reject the database.
final class MySQLLoader: RowsSink {
    private let address: MySQLAddress
    private let connection: MySQLConnection
    /// True for a `SeparateStore`, which exists and is only marked.
    private let keepsStore: Bool
    private var isSkipping = false
    private var parts: [StorePart] = []
    private let statement = MySQLText()
    private var columns: [RowsFile.Column] = []
    /// The length of `statement` without rows.
    private var headBytes = 0

    private static let unfinished = 1_000_000

    init(_ address: MySQLAddress, keepsStore: Bool = false) throws {
        var options = MySQLOptions()
        options.allowsBulk = false
        options.timeoutSeconds = max(address.timeoutSeconds, 120)
        self.address = address
        self.keepsStore = keepsStore
        connection = try MySQLConnection.open(address, options)
    }

    private static func tables(_ part: StorePart) -> [String] {
        part.tables(.mysql) + [part.mysqlSchema.ledger]
    }

    private func presentTables() throws -> [String] {
        try connection.texts(
            "SELECT table_name FROM information_schema.tables WHERE table_schema = database()")
    }

    func requireEmpty() throws {
        let present = try presentTables()
        let loaded = keepsStore ? [.arbiter] : StorePart.allCases
        let own = loaded.flatMap { Self.tables($0) + $0.views(.mysql) }
        guard let taken = own.first(where: { present.contains($0) }) else { return }
        throw StoreError.notForThis(
            "\(address) has a table \(taken), and a restore overwrites nothing; "
                + (keepsStore
                    ? "drop the tables arbiter_* from the restored copy" : "name an empty database")
        )
    }

    /// Held until the connection closes. A second restore must not remove this one's tables, nor
    /// wait for hours if this one's machine is gone.
    private func lock(waitSeconds: Int) throws {
        try connection.run("SET SESSION wait_timeout = 120")
        let name = "concat('downpour.', left(database(), 36), '.restore')"
        guard try connection.texts("SELECT get_lock(\(name), \(waitSeconds))") == ["1"] else {
            throw StoreError.locked("another restore into \(address) is running")
        }
    }

    /// See `StoreRestore.resume`.
    func resume(backup: Int64, node: String) throws -> Bool {
        // The server may still work on the last statement of the load that was killed.
        try lock(waitSeconds: 60)
        let present = try presentTables()
        func hasRows(_ table: String, where condition: String = "TRUE") throws -> Bool {
            try present.contains(table)
                && !connection.texts("SELECT 1 FROM `\(table)` WHERE \(condition) LIMIT 1").isEmpty
        }
        let ledger = StorePart.store.mysqlSchema.ledger
        if try present.contains("cursors") && !hasRows(ledger, where: "number = \(Self.unfinished)")
        {
            let mark = try RestoreMarks(connection: connection).mark(of: node)
            if mark?.backup == backup, mark?.hasStarted == false { return true }
            // Nodes have used it, so it is not the load's.
            if try !keepsStore && hasRows("watermarks") { return false }
        }
        parts = keepsStore ? [.arbiter] : StorePart.allCases
        removeTables()
        return false
    }

    func load(_ file: String, backup: Int64, nodes: [String]) throws {
        try lock(waitSeconds: 0)
        try requireEmpty()
        do {
            try RowsReader.read(file, into: self)
            if parts.contains(.arbiter) { try acceptArbiter() }
            try connection.run("START TRANSACTION")
            if keepsStore { try RestoreMarks(connection: connection).forgetJournalPositions() }
            try RestoreMarks(connection: connection).write(backup: backup, nodes: nodes)
            try release(.store)
            try connection.commit()
        } catch {
            removeTables()
            throw error
        }
    }

    /// The arbiter and the data directories are from the same moment, so no node has anything to
    /// report to it.
    private func acceptArbiter() throws {
        try release(.arbiter)
        let arbiter = try MySQLArbiter(address, mustBeAccepted: false)
        defer { arbiter.close() }
        _ = try arbiter.accept(without: try connection.texts("SELECT name FROM arbiter_nodes"))
    }

    private func release(_ part: StorePart) throws {
        try connection.run(
            "DELETE FROM `\(part.mysqlSchema.ledger)` WHERE number = \(Self.unfinished)")
    }

    /// If the server cannot be reached, the tables stay, and nodes reject them.
    private func removeTables() {
        _ = try? connection.run("ROLLBACK")
        guard let other = try? MySQLConnection.open(address) else { return }
        for part in parts {
            for view in part.views(.mysql) { _ = try? other.run("DROP VIEW IF EXISTS `\(view)`") }
            for table in Self.tables(part) { _ = try? other.run("DROP TABLE IF EXISTS `\(table)`") }
        }
    }

    func begin(_ part: StorePart, version: Int) throws {
        try finish()
        isSkipping = keepsStore && part == .store
        if isSkipping { return }
        parts.append(part)
        var schema = part.mysqlSchema
        schema.migrations = Array(schema.migrations.prefix(version))
        try schema.prepare(address)
        try connection.run(
            "INSERT INTO `\(schema.ledger)` VALUES (\(Self.unfinished), 'unfinished restore', 0)")
    }

    func begin(table: String, _ columns: [RowsFile.Column]) throws {
        try finish()
        statement.clear()
        statement.add(RowsFile.insertHead(table, columns))
        headBytes = statement.count
        self.columns = columns
    }

    func add(_ values: [UnsafeRawBufferPointer?]) throws {
        if isSkipping { return }
        let limit = min(MySQLEngine.statementBytes, connection.server.maxPacketBytes / 2)
        let rowBytes = values.reduce(0) { $0 + ($1?.count ?? 0) }
        if statement.count + rowBytes >= limit { try finish() }
        if statement.count > headBytes { statement.add(byte: UInt8(ascii: ",")) }
        statement.beginRow()
        for (value, column) in zip(values, columns) {
            guard let value else {
                statement.putNull()
                continue
            }
            if column.kind == .blob {
                statement.put(blob: value)
                continue
            }
            let text = String(decoding: value, as: UTF8.self)
            if !column.isInteger {
                statement.put(text)
            } else if let number = Int64(text) {
                statement.put(number)
            } else if let user = UInt64(text) {
                statement.put(user: user)
            } else {
                throw StoreError.badRow("column \(column.name) has a value that is no integer")
            }
        }
        statement.endRow()
    }

    /// Sends the rows that `statement` holds.
    func finish() throws {
        guard statement.count > headBytes else { return }
        try connection.run(statement.bytes)
        statement.cut(to: headBytes)
    }
}
