import EdgeMemory
import EdgeReconciler
import EdgeTypes
import Glibc
import MySQLClient

/// How a connection is used.
package struct MySQLOptions: Sendable {
    /// Longest wait for the next bytes, seconds; nil: as the address says.
    package var timeoutSeconds: Int?
    /// Longest wait for another session's rows or tables, seconds.
    package var lockWaitSeconds = 5
    /// Longest pause within a transaction, seconds: whoever is gone without a word, by a power loss
    /// or a cut, keeps its locks for so long.
    package var idleSeconds = 10
    /// Servers that only read are passed over. false: they do where there is no other.
    package var needsWriting = true
    /// false: rows go as text, as to a server without bulk statements.
    package var allowsBulk = true
    /// The longest wait for a new connection, unless the timeout is shorter.
    var connectSeconds = 10
    /// False if the connection must not change which of several hosts the process uses.
    package var choosesHost = true
    /// False if `StoreLinks` must leave the connection alone.
    package var followsAddress = true

    package init() {}

    /// The server must give up a lock before the client gives up the server. MySQL does not notice
    /// that a waiting session's client has gone, so such sessions would pile up.
    fileprivate mutating func limitLockWait(_ address: MySQLAddress) {
        let replySeconds = timeoutSeconds ?? address.timeoutSeconds
        lockWaitSeconds = max(1, min(lockWaitSeconds, replySeconds - 2))
    }
}

/// One connection to one server. It blocks, belongs to one thread at a time, and once lost stays
/// lost: whoever owns it makes another one, and knows what was under way.
package final class MySQLConnection {
    /// The server as it says of itself.
    package struct Server: Sendable {
        var version = ""
        var host = ""
        var port = ""
        /// A hash of its host, its port and its `server_id`.
        var key: UInt64 = 0
        package var maxPacketBytes = 1 << 20
        package var flavor = MySQLFlavor.mysql
        /// Marked by an administrator as not to be written, or a replica.
        package var isReadOnly = false
    }

    private let handle: MySQLHandle
    package private(set) var server = Server()
    private(set) var isLost = false {
        didSet { if isLost { link = nil } }
    }
    private(set) var link: StoreLinks.Link?
    /// Statements that have failed.
    private(set) var failures = 0
    /// `host:port` or the socket, for errors.
    let place: String
    private let needsWriting: Bool
    /// False: the statements of a pipeline are sent one by one.
    private var pipelines: Bool
    /// nil: a socket.
    let endpoint: MySQLAddress.Endpoint?
    /// Where the server takes rows in bulk.
    private(set) var bulk: MySQLBulk?
    /// False if `rowSkippingSetting` would have found nothing when it connected.
    private var maySkipRows = false

    /// Connects to the address's server; `MySQLHosts` chooses among several.
    ///
    /// - Throws: for a writer also if the server's replication skips rows or is behind. That is checked
    ///   after the choice, or this process would write to another host than those still connected.
    package static func open(
        _ address: MySQLAddress, _ options: MySQLOptions = MySQLOptions()
    ) throws(StoreError) -> MySQLConnection {
        let made = try choose(address, options)
        guard options.needsWriting else { return made }
        try made.requireIdleAppliers(of: address.database)
        if made.maySkipRows, let setting = try made.rowSkippingSetting() {
            throw .readOnly(
                "\(made.place): the server has \(setting), so its replication can apply half of a "
                    + "batch and make the books wrong; writes wait until you remove that setting")
        }
        if options.choosesHost { MySQLHosts.countMove(on: made, address) }
        return made
    }

    private static func choose(
        _ address: MySQLAddress, _ options: MySQLOptions
    ) throws(StoreError) -> MySQLConnection {
        guard address.endpoints.count > 1 else {
            return try signIn(address, address.endpoints.first, options)
        }
        return try MySQLHosts.open(address, options) { endpoint, options throws(StoreError) in
            try signIn(address, endpoint, options)
        }
    }

    static func signIn(
        _ address: MySQLAddress, _ endpoint: MySQLAddress.Endpoint?, _ options: MySQLOptions
    ) throws(StoreError) -> MySQLConnection {
        func isDenial(_ error: StoreError) -> Bool {
            if case .denied = error { true } else { false }
        }
        return try ServerAccounts.connect(
            to: .mysql(endpoint), as: address.account, isDenial: isDenial
        ) { account throws(StoreError) in
            var address = address
            address.account = account
            return try MySQLConnection(address, endpoint, options)
        }
    }

    private init(
        _ address: MySQLAddress, _ endpoint: MySQLAddress.Endpoint?, _ options: MySQLOptions
    ) throws(StoreError) {
        place = address.socket ?? endpoint?.description ?? ""
        self.endpoint = endpoint
        needsWriting = options.needsWriting
        pipelines = address.pipelines
        var options = options
        options.limitLockWait(address)
        handle = try Self.connect(address, endpoint, options, place: place)
        do throws(StoreError) { try prepare(options) } catch {
            // A proxy without multi-statements makes the first packet a syntax error.
            guard case .engine = error, pipelines, !isLost else { throw error }
            pipelines = false
            try prepare(options)
        }
    }

    /// See `MySQLHandle.certificateEndSeconds`.
    var certificateEndSeconds: Int64? { handle.certificateEndSeconds }

    /// The prepared statements are closed before their connection.
    deinit { bulk = nil }

    private static func connect(
        _ address: MySQLAddress, _ endpoint: MySQLAddress.Endpoint?, _ options: MySQLOptions,
        place: String
    ) throws(StoreError) -> MySQLHandle {
        var target = MySQLHandle.Target()
        target.host = endpoint?.host
        target.port = Int(endpoint?.port ?? 0)
        target.socket = address.socket
        target.user = address.user
        target.password = address.password.text
        target.database = address.database
        target.replySeconds = options.timeoutSeconds ?? address.timeoutSeconds
        target.connectSeconds = min(target.replySeconds, options.connectSeconds)
        target.allowsPipelines = address.pipelines
        target.usesTLS = address.security != .off
        if target.usesTLS {
            target.verifiesServer = address.security.verifies
            target.ignoresHostName = address.security == .verifyAuthority
            target.authorityFile = try readable(address.authorityFile, "ca")
            target.certificateFile = try readable(address.certificateFile, "cert")
            target.keyFile = try readable(address.keyFile, "key")
        }
        let handle: MySQLHandle
        do throws(MySQLError) { handle = try MySQLHandle(target) } catch {
            throw error.failure == .tlsFailed
                ? StoreError.mysqlHandshake(error.message, at: place)
                : StoreError.mysql(error.code, error.message, at: place)
        }
        guard !target.usesTLS || handle.isEncrypted else {
            throw .untrusted(
                "\(place): the server offers no TLS; enable it there, or add tls=off to the URL")
        }
        return handle
    }

    private static func readable(_ file: String?, _ name: String) throws(StoreError) -> String? {
        guard let file, access(file, R_OK) != 0 else { return file }
        throw .cannotOpen("\(name)=\(file) cannot be read: \(String(cString: strerror(errno)))")
    }

    /// The session is the same whatever the server's defaults are.
    private func prepare(_ options: MySQLOptions) throws(StoreError) {
        let setup = MySQLPipeline()
        setup.add("SET NAMES utf8mb4")
        // `||` joins texts, as in SQLite. On InnoDB, writers lock the rows that they read and the gaps
        // where they found none, which READ COMMITTED would leave open.
        setup.add(
            """
            SET SESSION sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,\
            ERROR_FOR_DIVISION_BY_ZERO,PIPES_AS_CONCAT',
                time_zone = '+00:00', autocommit = 1, sql_safe_updates = 0,
                net_write_timeout = \(options.needsWriting ? 6 * options.idleSeconds : 600),
                innodb_lock_wait_timeout = \(options.lockWaitSeconds),
                lock_wait_timeout = \(options.lockWaitSeconds)
            """)
        setup.add("SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        if options.needsWriting {
            // Only MariaDB runs the comment. MySQL has no timeout for transactions, so idle connections
            // end there, and are made anew.
            setup.add(
                "SET SESSION wait_timeout = \(6 * options.idleSeconds) /*M! , wait_timeout = DEFAULT, "
                    + "idle_transaction_timeout = \(options.idleSeconds) */")
        }
        var found = Server()
        var logsStatements = false
        setup.query(
            "SELECT @@version, @@hostname, @@port, @@max_allowed_packet, "
                + "@@log_bin /*M! AND @@binlog_format = 'STATEMENT' */, @@server_id"
        ) { row in
            found.version = row.text(0)
            found.flavor = MySQLFlavor(version: found.version)
            found.host = row.text(1)
            found.port = row.text(2)
            found.maxPacketBytes = Int(row.integer(3))
            logsStatements = row.integer(4) != 0
            found.key = Array("\(found.host) \(found.port) \(row.text(5))".utf8).withUnsafeBytes {
                Hash64.bytes($0)
            }
        }
        let names = Self.readOnlyVariables + Self.skippingVariables + ["innodb_snapshot_isolation"]
        let values = try globals(names, after: setup)
        maySkipRows = Self.rowSkippingSetting(among: values) != nil
        let on = values.filter { Self.isReadOnly($0.value) }.map { $0.name }
        let readOnly = on.filter(Self.readOnlyVariables.contains)
        found.isReadOnly = !readOnly.isEmpty
        server = found
        if options.needsWriting, let variable = readOnly.first {
            throw .readOnly("\(place): the server is read-only (\(variable) is on)")
        }
        let own = MySQLPipeline()
        for sql in found.flavor.sessionStatements(lockWaitSeconds: options.lockWaitSeconds) {
            own.add(sql)
        }
        do { try run(own) } catch { throw StoreError.of(error) }
        // On by default since MariaDB 11.6. It fails a locking read of a row that another node has just
        // changed, where writers here want the latest row.
        if on.contains("innodb_snapshot_isolation") {
            try run("SET SESSION innodb_snapshot_isolation = OFF")
        }
        // A binary log of statements cannot represent a bulk of rows.
        if options.needsWriting, options.allowsBulk, found.flavor == .mariaDB, !logsStatements {
            bulk = MySQLBulk(handle.pointer)
        }
    }

    func join(_ links: StoreLinks) { link = links.add(socket: handle.socket, server: server.key) }

    // MARK: Statements

    /// Runs a statement without rows.
    ///
    /// - Returns: how many rows it changed, or found where it left them as they were.
    @discardableResult
    package func run(_ sql: String) throws(StoreError) -> Int {
        guard handle.send(sql) else { throw failure() }
        return handle.changes()
    }

    @discardableResult
    package func run(_ sql: UnsafeRawBufferPointer) throws(StoreError) -> Int {
        try check(bytes: sql.count)
        guard handle.send(sql) else { throw failure() }
        return handle.changes()
    }

    /// Writes the rows that `bulk` holds.
    func writeBulk(into table: SQLTable) throws(StoreError) {
        guard let bulk else { return }
        // Also where nothing is sent, none of them may be left for the next table.
        defer { bulk.clear() }
        try check(bytes: bulk.bytes)
        do {
            try bulk.write(into: table)
        } catch {
            // The transaction is over; the next one writes text.
            if error.wantsText { self.bulk = nil }
            throw failure(error.code, error.message)
        }
    }

    /// Ends the transaction for good; see `StoreError.mysqlCommit`.
    package func commit() throws(StoreError) {
        let pipeline = MySQLPipeline()
        pipeline.add("COMMIT", .commit)
        do { try run(pipeline) } catch { throw StoreError.of(error) }
    }

    /// Runs all statements in one round trip, up to the first that fails.
    ///
    /// - Throws: `StoreError.unknownOutcome` if their commit may have taken effect; any other error of the
    ///   server; or what a query's closure throws.
    func run(_ pipeline: MySQLPipeline) throws {
        try check(bytes: pipeline.bytes.count)
        for (index, step) in pipeline.steps.enumerated() {
            guard advance(pipeline, to: index) else {
                let error = handle.lastError
                let isLast = index == pipeline.steps.count - 1
                guard pipeline.commits, isLast || error.failure.endsConnection else {
                    throw failure()
                }
                throw noted(
                    StoreError.mysqlCommit(error.code, error.message, at: place), error.code)
            }
            pipeline.accepted = index + 1
            guard case .query(let row) = step else {
                _ = handle.changes()
                continue
            }
            let failuresBefore = failures
            do { try stream(row) } catch {
                // Only an error of the server stops the statements that follow.
                let hasStopped = failures > failuresBefore && !isLost
                skipResults()
                if pipeline.commits, !hasStopped { throw StoreError.unknownOutcome("\(error)") }
                throw error
            }
        }
    }

    /// Runs queries in a transaction of their own, since a proxy may send others to a replica that
    /// lags. The connection must not be in a transaction.
    func readPrimary(_ queries: MySQLPipeline) throws {
        let enclosed = MySQLPipeline()
        enclosed.add("START TRANSACTION")
        for (index, step) in queries.steps.enumerated() {
            enclosed.add(queries.statement(index), step)
        }
        enclosed.add("ROLLBACK")
        defer { queries.accepted = max(0, enclosed.accepted - 1) }
        do { try run(enclosed) } catch {
            if !isLost, (try? run("ROLLBACK")) == nil { isLost = true }
            throw error
        }
    }

    package func readPrimary(_ sql: String, _ row: (any SQLRow) throws -> Void) throws {
        var sql = sql
        try sql.withUTF8 { try readPrimary(UnsafeRawBufferPointer($0), row) }
    }

    func readPrimary(_ sql: UnsafeRawBufferPointer, _ row: (any SQLRow) throws -> Void) throws {
        try withoutActuallyEscaping(row) { row in
            let query = MySQLPipeline()
            query.add(sql, .query(row))
            try readPrimary(query)
        }
    }

    private func advance(_ pipeline: MySQLPipeline, to index: Int) -> Bool {
        guard pipelines else { return handle.send(pipeline.statement(index)) }
        return index == 0 ? handle.send(pipeline.bytes) : handle.nextResult()
    }

    /// The connection takes no statement while results are unread.
    private func skipResults() {
        while !isLost, handle.hasMoreResults {
            guard handle.nextResult() else { return isLost = true }
            _ = handle.changes()
        }
    }

    package func query(_ sql: String, _ row: (any SQLRow) throws -> Void) throws {
        guard handle.send(sql) else { throw failure() }
        try stream(row)
    }

    func query(_ sql: UnsafeRawBufferPointer, _ row: (any SQLRow) throws -> Void) throws {
        try check(bytes: sql.count)
        guard handle.send(sql) else { throw failure() }
        try stream(row)
    }

    /// Whether the server still answers.
    func ping() -> Bool {
        guard !isLost, handle.ping() else {
            isLost = true
            return false
        }
        return true
    }

    /// Whether the server answers, and is not read-only by now.
    func canBeWritten() -> Bool {
        (try? enabled(Self.readOnlyVariables))?.isEmpty ?? false
    }

    /// Each of these makes a server a reader. Aurora's readers set only `innodb_read_only`.
    private static let readOnlyVariables = [
        "read_only", "innodb_read_only", "tx_read_only", "transaction_read_only",
    ]

    /// Those of these global variables that the server has and that are not off.
    private func enabled(_ names: [String]) throws(StoreError) -> [String] {
        try globals(names).filter { Self.isReadOnly($0.value) }.map { $0.name }
    }

    /// The values of those global variables that the server has.
    func globals(_ names: [String], after pipeline: MySQLPipeline = MySQLPipeline())
        throws(StoreError) -> [(name: String, value: String)]
    {
        let list = names.map { "'\($0)'" }.joined(separator: ", ")
        var found: [(name: String, value: String)] = []
        pipeline.query("SHOW GLOBAL VARIABLES WHERE variable_name IN (\(list))") { row in
            found.append((row.text(0), row.text(1)))
        }
        do { try run(pipeline) } catch { throw StoreError.of(error) }
        return found
    }

    /// A number, or since MariaDB 12 a word: there are several ways to be read-only.
    static func isReadOnly(_ value: String) -> Bool { !["0", "OFF"].contains(value) }

    /// The server's number of this connection.
    var number: UInt { handle.number }

    /// The server would cut the connection.
    private func check(bytes: Int) throws(StoreError) {
        guard bytes < server.maxPacketBytes - 16 else {
            failures += 1
            throw .engine(
                code: MySQLFailure.packetTooLargeCode,
                "\(place): a statement of \(bytes) bytes exceeds max_allowed_packet "
                    + "(\(server.maxPacketBytes)); raise it on the server")
        }
    }

    private func stream(_ body: (any SQLRow) throws -> Void) throws {
        let row = MySQLRow()
        let isComplete = try handle.readRows { cells in
            row.cells = cells
            try body(row)
        }
        guard isComplete else { throw failure() }
    }

    private func failure() -> StoreError {
        let error = handle.lastError
        return failure(error.code, error.message)
    }

    private func failure(_ code: UInt32, _ message: String) -> StoreError {
        failures += 1
        return noted(StoreError.mysql(code, message, at: place), code)
    }

    private func noted(_ error: StoreError, _ code: UInt32) -> StoreError {
        if MySQLFailure(code: code).endsConnection { isLost = true }
        // The server was demoted: the next connection looks for the new primary.
        if needsWriting, case .readOnly = error { isLost = true }
        return error
    }
}

/// A row as the server has sent it: texts.
final class MySQLRow: SQLRow {
    fileprivate var cells: MySQLHandle.Cells?

    var columnNames: [String] { cells?.columnNames ?? [] }

    /// Of a number with decimals, what stands before the point.
    func integer(_ column: Int) -> Int64 {
        var digits = bytes(column)[...]
        let isNegative = digits.first == UInt8(ascii: "-")
        if isNegative { digits = digits.dropFirst() }
        var value: UInt64 = 0
        for byte in digits {
            guard (0x30...0x39).contains(byte) else { break }
            let (tens, isOver) = value.multipliedReportingOverflow(by: 10)
            let (next, isPast) = tens.addingReportingOverflow(UInt64(byte - 0x30))
            guard !isOver, !isPast else { return isNegative ? .min : .max }
            value = next
        }
        if isNegative {
            return value > Int64.min.magnitude ? .min : Int64(truncatingIfNeeded: 0 &- value)
        }
        return Int64(clamping: value)
    }

    func isNull(_ column: Int) -> Bool { cells?[column] == nil }

    func bytes(_ column: Int) -> UnsafeRawBufferPointer {
        cells?[column] ?? UnsafeRawBufferPointer(start: nil, count: 0)
    }

    func user(_ column: Int) -> UserID? { UserID(String(decoding: bytes(column), as: UTF8.self)) }
}
