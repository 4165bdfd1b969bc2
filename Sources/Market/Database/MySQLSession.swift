import Foundation
import MySQLClient

/// One blocking connection to MySQL, MariaDB, OceanBase or TiDB.
// SAFETY: a session is used by the one thread that took it from its pool.
final class MySQLSession: Connection, @unchecked Sendable {
    /// Where to connect, from `mysql://user:password@host:port/database?tls=…&ca=…`.
    struct Address: Sendable {
        enum Security: String {
            case off, required, verify
            case verifyAuthority = "verify-ca"
        }

        let host: String
        let port: Int
        let user: String
        let password: String
        let database: String
        let security: Security
        let authorityFile: String?
        /// The longest wait for a statement's reply.
        var replySeconds = 30
    }

    /// The server rolled this transaction back, to end a deadlock or because of a conflict.
    struct Deadlock: Error {}

    /// Makes the server end the transaction of a copy that has gone silent, and free its locks.
    /// Only MariaDB runs the comment. MySQL has no limit for transactions alone, so it also ends
    /// idle connections, which the pool replaces.
    private static let idleLimit: SQL = """
        SET SESSION wait_timeout = 60 /*M! , wait_timeout = DEFAULT, idle_transaction_timeout = 20 */
        """

    let dialect = Dialect.mysql
    /// True once the connection must not be used again.
    private(set) var isLost = false
    private(set) var flavor: MySQLFlavor?
    /// The server's name for itself.
    private(set) var server = ""
    let openedAt = ContinuousClock.now
    private(set) var lastInsertedID: Int64 = 0
    private let handle: MySQLHandle
    private static let lockWaitSeconds = 10

    init(_ address: Address) throws {
        var target = MySQLHandle.Target()
        target.host = address.host
        target.port = address.port
        target.user = address.user
        target.password = address.password
        target.database = address.database
        target.connectSeconds = 3
        target.replySeconds = address.replySeconds
        target.usesTLS = address.security != .off
        target.ignoresHostName = address.security == .verifyAuthority
        target.verifiesServer = address.security == .verify || target.ignoresHostName
        target.authorityFile = address.authorityFile
        do throws(MySQLError) { handle = try MySQLHandle(target) } catch {
            let remedy = error.failure == .tlsFailed ? ". " + MySQLFailure.tlsRemedy : ""
            throw Unavailable("the database", error.message + remedy)
        }
        guard !target.usesTLS || handle.isEncrypted else {
            throw lost("\(address.host) offers no TLS; enable it there, or add tls=off to the URL")
        }
        try execute("SET NAMES utf8mb4 COLLATE utf8mb4_bin")
        try execute(
            "SET sql_mode = 'STRICT_ALL_TABLES', innodb_lock_wait_timeout = \(Self.lockWaitSeconds)"
        )
        try execute("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED")
        try execute("SET sql_safe_updates = 0")
        try execute(Self.idleLimit)
        let facts = try row(
            "SELECT @@version AS version, concat_ws(' ', @@hostname, @@port, @@server_id) AS server"
        )
        server = facts?.text("server") ?? ""
        let found = MySQLFlavor(version: facts?.text("version") ?? "")
        flavor = found
        for sql in found.sessionStatements(lockWaitSeconds: Self.lockWaitSeconds) {
            try execute("\(raw: sql)")
        }
    }

    @discardableResult
    func execute(_ sql: SQL) throws -> Int {
        try send(sql)
        let count = handle.changes()
        lastInsertedID = handle.lastInsertedID
        return count
    }

    func rows(_ sql: SQL) throws -> [Row] {
        try send(sql)
        var rows: [Row] = []
        let isComplete = handle.readRows { cells in
            let columns =
                rows.first?.columns
                ?? Dictionary(zip(cells.columnNames, 0...)) { first, _ in first }
            let values = (0..<cells.count).map { index -> SQLValue in
                cells[index].map { .text(String(decoding: $0, as: UTF8.self)) } ?? .null
            }
            rows.append(Row(columns: columns, values: values))
        }
        guard isComplete else { throw failure() }
        return rows
    }

    private func send(_ sql: SQL) throws {
        var text = sql.texts[0]
        for (value, following) in zip(sql.values, sql.texts.dropFirst()) {
            text += literal(value) + following
        }
        guard handle.send(text) else { throw failure() }
    }

    private func literal(_ value: SQLValue) -> String {
        switch value {
        case .null: "NULL"
        case .integer(let number): String(number)
        case .text(let text): handle.quoted(text)
        }
    }

    private func failure() -> any Error {
        let error = handle.lastError
        let (code, message) = (Int(error.code), error.message)
        if MySQLFailure.clientCodes.contains(code) { return lost(message) }
        switch error.failure {
        case .duplicateKey: return DuplicateKey()
        case .deadlock, .conflict: return Deadlock()
        case .lockWaitTimeout, .tableFull, .diskFull, .unavailable, .interrupted:
            return Unavailable("the database", message)
        // A primary that became read-only is left, so that the next connection finds its successor.
        case .closedByServer, .preventedByOption, .readOnly, .cannotLock, .aborted, .unknownCommand:
            return lost(message)
        default: return SQLError(code: code, description: message)
        }
    }

    private func lost(_ reason: String) -> Unavailable {
        isLost = true
        return Unavailable("the database", reason)
    }
}

extension MySQLSession.Address {
    /// - Parameter setting: the name of the setting, for errors.
    init(_ text: String, setting: String) throws(SettingError) {
        guard let url = URLComponents(string: text), url.scheme == "mysql", let name = url.host,
            !name.isEmpty, let user = url.user, url.path.count > 1,
            (1...65_535).contains(url.port ?? 3_306)
        else {
            throw SettingError(setting, "must be like mysql://user:password@host:3306/database")
        }
        let options = Dictionary((url.queryItems ?? []).map { ($0.name, $0.value ?? "") }) { $1 }
        if let unknown = options.keys.first(where: { $0 != "tls" && $0 != "ca" }) {
            throw SettingError(setting, "has the option \(unknown); only tls and ca are known")
        }
        let isLoopback = ["localhost", "127.0.0.1", "[::1]", "::1"].contains(name)
        let usual = isLoopback && options["ca"] == nil ? "off" : "verify"
        guard let security = Security(rawValue: options["tls"] ?? usual)
        else { throw SettingError(setting, "must have tls=off, required, verify-ca or verify") }
        if security == .verifyAuthority, options["ca", default: ""].isEmpty {
            throw SettingError(setting, "has tls=verify-ca, which needs ca=FILE")
        }
        if security != .off, let file = options["ca"], !file.isEmpty {
            try FileChecks.requireReadable(file, setting: setting)
        }
        self.init(
            host: name.trimmingCharacters(in: ["[", "]"]), port: url.port ?? 3_306, user: user,
            password: url.password ?? "", database: String(url.path.dropFirst()),
            security: security, authorityFile: options["ca"])
    }
}
