import EdgeReconciler
import Foundation
import Synchronization

@testable import Arbiters
@testable import EdgeStores

/// A real mariadbd on a free loopback port and a socket, with a directory of its own. It ends with
/// the tests' process, however that ends: a shell holds it, and lets go when its pipe closes.
///
/// `DOWNPOUR_TEST_MYSQLD` names another program to start instead: that of Oracle's MySQL.
/// Under `Tests/oceanbase`, the shared server is OceanBase's kernel, and tests must run one at a time.
final class MariaServer: @unchecked Sendable {
    // SAFETY: `state` is behind a lock, the rest never changes.
    let port: UInt16
    let directory: String
    private struct State {
        var holder: Process
        var pipe: Pipe
        var pid: pid_t
    }
    private let state: Mutex<State?> = Mutex(nil)
    private let count = Mutex(0)

    struct Problem: Error, CustomStringConvertible { let description: String }

    /// One for all suites: no test stops it.
    static let shared = Result {
        try oceanBasePort.map { try MariaServer(oceanBaseAt: $0) } ?? MariaServer()
    }

    private static let oceanBasePort = ProcessInfo.processInfo
        .environment["DOWNPOUR_TEST_OCEANBASE"].flatMap { UInt16($0) }
    static var sharesOceanBase: Bool { oceanBasePort != nil }
    private var isOceanBase: Bool { port == Self.oceanBasePort }

    var socket: String { directory + "/sock" }
    var authorityFile: String { directory + "/tls/ca.pem" }
    static let user = "down'pour"
    static let password = "p@ss:w/ö%r?d#'\\"

    private let options: [String]

    /// - Parameters:
    ///   - data: a data directory to begin with a copy of; nil: an empty one.
    ///   - options: beside the usual ones, which they override.
    init(copyOf data: String? = nil, options: [String] = []) throws {
        self.options = options
        let parent = access("/dev/shm", W_OK) == 0 ? "/dev/shm" : "/var/tmp"
        directory = parent + "/downpour-maria-" + UUID().uuidString.prefix(8)
        port = try Self.freePort()
        try FileManager.default.createDirectory(
            atPath: directory, withIntermediateDirectories: true)
        let template = try data ?? Self.template.get()
        try Self.run("/bin/cp", ["-a", template, directory + "/data"])
        // MySQL's name of this server.
        try? FileManager.default.removeItem(atPath: directory + "/data/auto.cnf")
        try makeCertificates()
        try start()
    }

    private init(oceanBaseAt port: UInt16) throws {
        (self.port, directory, options) = (port, "", [])
        try waitUntilUp()
    }

    deinit { try? stop(removing: true) }

    private static let templatePath =
        NSTemporaryDirectory() + "downpour-maria-template-\(getpid())"

    private static let oracle = ProcessInfo.processInfo.environment["DOWNPOUR_TEST_MYSQLD"]
    private static let program = oracle ?? "/usr/sbin/mariadbd"
    /// Whether the servers are MariaDB's, which know more than MySQL's.
    static let isMariaDB = oracle == nil

    private static let template = Result {
        guard FileManager.default.isExecutableFile(atPath: program) else {
            throw Problem(
                description: "these tests need \(program): apt-get install mariadb-server "
                    + "(./Tests/run does)")
        }
        let path = templatePath
        atexit { try? FileManager.default.removeItem(atPath: MariaServer.templatePath) }
        if isMariaDB {
            try run(
                "/usr/bin/mariadb-install-db",
                [
                    "--no-defaults", "--datadir=\(path)", "--skip-test-db",
                    "--auth-root-authentication-method=normal",
                ] + asRoot)
        } else {
            try run(
                program,
                ["--no-defaults", "--initialize-insecure", "--datadir=\(path)"] + asRoot)
        }
        return path
    }

    private static var asRoot: [String] { getuid() == 0 ? ["--user=root"] : [] }

    // MARK: Life

    func start() throws {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: "/bin/bash")
        // A line: ends the server; the pipe's end: removes everything too. Not sh: dash waits for a
        // signal that this process has blocked.
        let script = """
            dir=$1; shift
            "$@" >/dev/null 2>&1 &
            pid=$!; echo $pid
            if read _; then kill -9 $pid; wait; else kill -9 $pid; wait; rm -rf "$dir"; fi
            """
        process.arguments =
            [
                "-c", script, "bash", directory, Self.program, "--no-defaults",
                "--datadir=\(directory)/data", "--tmpdir=\(directory)", "--socket=\(socket)",
                "--port=\(port)",
                "--bind-address=127.0.0.1", "--pid-file=\(directory)/pid",
                "--log-error=\(directory)/log", "--innodb-flush-log-at-trx-commit=1",
                "--innodb-buffer-pool-size=64M",
                Self.isMariaDB ? "--innodb-log-file-size=48M" : "--mysqlx=OFF",
                "--skip-log-bin", "--max-allowed-packet=4M", "--max-connections=200",
                "--ssl-ca=\(authorityFile)", "--ssl-cert=\(directory)/tls/server.pem",
                "--ssl-key=\(directory)/tls/server.key",
            ] + Self.asRoot + options
        let input = Pipe()
        let output = Pipe()
        process.standardInput = input
        process.standardOutput = output
        process.standardError = FileHandle.nullDevice
        try process.run()
        let line = String(decoding: output.fileHandleForReading.availableData, as: UTF8.self)
        guard let pid = pid_t(line.trimmingCharacters(in: .newlines)) else {
            throw Problem(description: "mariadbd did not start")
        }
        state.withLock { $0 = State(holder: process, pipe: input, pid: pid) }
        try waitUntilUp()
    }

    private func waitUntilUp() throws {
        let deadline = Date(timeIntervalSinceNow: 60)
        while true {
            do {
                let root = try MySQLConnection.open(root())
                try root.run(
                    """
                    CREATE USER IF NOT EXISTS 'down\\'pour'@'%'
                        IDENTIFIED BY '\(Self.password.replacing("\\", with: "\\\\")
                            .replacing("'", with: "\\'"))'
                    """)
                try root.run("GRANT ALL ON *.* TO 'down\\'pour'@'%'")
                return
            } catch {
                guard Date() < deadline else {
                    let log = (try? String(contentsOfFile: directory + "/log", encoding: .utf8))
                    throw Problem(description: "mariadbd: \(error)\n\(log ?? "")")
                }
                usleep(20_000)
            }
        }
    }

    /// As a machine without power would.
    func kill() {
        state.withLock { held in
            guard let now = held else { return }
            Foundation.kill(now.pid, SIGKILL)
            now.pipe.fileHandleForWriting.write(Data("stop\n".utf8))
            now.holder.waitUntilExit()
            held = nil
        }
    }

    /// Leaves a directory that another server can be a copy of.
    func stopInGoodOrder() throws {
        try MySQLConnection.open(root()).run("SHUTDOWN")
        state.withLock { held in
            guard let now = held else { return }
            // The shell's child: it is gone once the shell has reaped it.
            while Foundation.kill(now.pid, 0) == 0, !Self.isZombie(now.pid) { usleep(5_000) }
            now.pipe.fileHandleForWriting.write(Data("stop\n".utf8))
            now.holder.waitUntilExit()
            held = nil
        }
    }

    private static func isZombie(_ pid: pid_t) -> Bool {
        let text = (try? String(contentsOfFile: "/proc/\(pid)/stat", encoding: .utf8)) ?? ""
        return text.contains(") Z ") || text.isEmpty
    }

    private func stop(removing: Bool) throws {
        kill()
        if removing { try FileManager.default.removeItem(atPath: directory) }
    }

    // MARK: Addresses

    func root(_ database: String = "mysql") throws -> MySQLAddress {
        try MySQLAddress(
            isOceanBase
                ? "mysql://root@127.0.0.1:\(port)/\(database)"
                : "mysql://root@/\(database)?socket=\(socket)")
    }

    func url(
        _ database: String, user: String = MariaServer.user,
        password: String = MariaServer.password, _ parameters: String = "", port: UInt16? = nil
    ) -> String {
        "mysql://\(Self.encode(user)):\(Self.encode(password))@127.0.0.1:\(port ?? self.port)/"
            + database + (parameters.isEmpty ? "" : "?" + parameters)
    }

    func address(_ database: String, _ parameters: String = "") throws -> MySQLAddress {
        try MySQLAddress(url(database, parameters))
    }

    /// The same database on this server, or on another one.
    func address(_ database: String, or other: MariaServer) throws -> MySQLAddress {
        var both = try address(database)
        both.endpoints += try other.address(database).endpoints
        return both
    }

    /// A database of its own for a test.
    ///
    /// - Parameter isBlank: false if it may have the store's tables, without rows. OceanBase needs
    ///   most of a minute to create them, so there two such databases take turns.
    func newDatabase(isBlank: Bool = false) throws -> String {
        let number = count.withLock { number in
            number += 1
            return number
        }
        let connection = try MySQLConnection.open(root())
        guard isOceanBase else {
            try connection.run("CREATE DATABASE t\(number)")
            return "t\(number)"
        }
        let name = isBlank ? "blank" : "t\(number % 2)"
        if isBlank { try connection.run("DROP DATABASE IF EXISTS blank") }
        try connection.run("CREATE DATABASE IF NOT EXISTS \(name)")
        let tables = try connection.texts(
            "SELECT table_name FROM information_schema.tables "
                + "WHERE table_schema = '\(name)' AND table_type = 'BASE TABLE'")
        let kept = StorePart.store.tables(.mysql)
        for table in tables where table != "schema_migrations" {
            let verb = kept.contains(table) ? "DELETE FROM" : "DROP TABLE"
            try connection.run("\(verb) \(name).`\(table)`")
        }
        return name
    }

    private static func encode(_ text: String) -> String {
        text.utf8.map { byte in
            let isPlain = byte < 0x80 && Character(UnicodeScalar(byte)).isLetter
            return isPlain
                ? String(UnicodeScalar(byte)) : "%" + String(Int(byte) + 0x100, radix: 16).suffix(2)
        }.joined()
    }

    // MARK: Helpers

    private func makeCertificates() throws {
        let folder = directory + "/tls"
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        for name in ["ca", "other"] {
            try Self.run(
                "/usr/bin/openssl",
                [
                    "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256",
                    "-nodes", "-days", "2", "-subj", "/CN=\(name)",
                    "-keyout", "\(folder)/\(name).key", "-out", "\(folder)/\(name).pem",
                ])
        }
        try "subjectAltName=DNS:localhost,IP:127.0.0.1\n".write(
            toFile: folder + "/names", atomically: true, encoding: .utf8)
        try Self.run(
            "/usr/bin/openssl",
            [
                "req", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                "-subj", "/CN=localhost", "-keyout", "\(folder)/server.key",
                "-out", "\(folder)/server.csr",
            ])
        try Self.run(
            "/usr/bin/openssl",
            [
                "x509", "-req", "-in", "\(folder)/server.csr", "-CA", "\(folder)/ca.pem",
                "-CAkey", "\(folder)/ca.key", "-CAcreateserial", "-days", "2",
                "-extfile", "\(folder)/names", "-out", "\(folder)/server.pem",
            ])
    }

    private static func run(_ path: String, _ arguments: [String]) throws {
        let process = Process()
        process.executableURL = URL(fileURLWithPath: path)
        process.arguments = arguments
        let output = Pipe()
        process.standardOutput = output
        process.standardError = output
        process.standardInput = FileHandle.nullDevice
        try process.run()
        let text = output.fileHandleForReading.readDataToEndOfFile()
        process.waitUntilExit()
        guard process.terminationStatus == 0 else {
            throw Problem(description: "\(path): \(String(decoding: text, as: UTF8.self))")
        }
    }

    static func freePort() throws -> UInt16 {
        let descriptor = Foundation.socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
        defer { close(descriptor) }
        return try listen(descriptor)
    }

    /// Has a socket listen on a free loopback port.
    static func listen(_ descriptor: Int32) throws -> UInt16 {
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_addr.s_addr = UInt32(INADDR_LOOPBACK).bigEndian
        var length = socklen_t(MemoryLayout<sockaddr_in>.size)
        let isBound = withUnsafeMutablePointer(to: &address) { pointer in
            pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                bind(descriptor, $0, length) == 0 && getsockname(descriptor, $0, &length) == 0
                    && Foundation.listen(descriptor, 128) == 0
            }
        }
        guard isBound else { throw Problem(description: "no free port") }
        return UInt16(bigEndian: address.sin_port)
    }
}

/// Runs SQL as root and gives the first column of the first row.
@discardableResult
func maria(_ server: MariaServer, _ database: String, _ sql: String) throws -> String? {
    var options = MySQLOptions()
    options.needsWriting = false
    let connection = try MySQLConnection.open(server.root(database), options)
    var found: String?
    try connection.query(sql) { row in
        if found == nil, !row.isNull(0) { found = row.text(0) }
    }
    return found
}
