import EdgeReconciler
import EdgeTypes
import Foundation
import MySQLClient
import Synchronization
import Testing

@testable import EdgeStores

@Suite("MySQL engine")
struct MySQLEngineTests {
    private static let notes = SQLTable("notes", key: ["id"], ["user", "text", "amount"], .replace)

    private func engine(
        _ parameters: String = "", tables: Bool = true, bulk: Bool = true
    ) throws -> (MySQLEngine, MariaServer, String) {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        var options = MySQLOptions()
        options.allowsBulk = bulk
        let engine = try MySQLEngine(server.address(database, parameters), options)
        if tables {
            try engine.run(
                """
                CREATE TABLE notes (id BIGINT PRIMARY KEY, user BIGINT UNSIGNED,
                    text VARCHAR(200) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin, amount BIGINT)
                """, [])
        }
        return (engine, server, database)
    }

    private func count(_ engine: MySQLEngine, _ rest: String = "") throws -> Int64 {
        var found: Int64 = -1
        try engine.read("SELECT count(*) FROM notes \(rest)", []) { found = $0.integer(0) }
        return found
    }

    private func put(_ engine: MySQLEngine, _ ids: [Int64], amount: Int64 = 1) throws {
        try engine.write(Self.notes, rows: ids.count) { row, sink in
            sink.put(ids[row])
            sink.put(user: 7)
            sink.put("text")
            sink.put(amount)
        }
    }

    private static let hostile: [String] = [
        "", "'", "''", "\\", "\\'", "\"; DROP TABLE notes; --", "a\0b", "\n\r\t\u{1a}", "😀\u{301}é",
        "?", "`?`", "%_%", "\u{200b}", "-- ", "/*", String(repeating: "\\'", count: 100),
        // Either side of the longest length that takes one byte.
        String(repeating: "é", count: 125), String(repeating: "é", count: 125) + "a",
    ]

    @Test("Hostile text comes back as it was, however it is put", arguments: [true, false])
    func hostileText(_ bulk: Bool) throws {
        let (engine, _, _) = try engine(bulk: bulk)
        try engine.transaction(.write) {
            try engine.write(Self.notes, rows: Self.hostile.count) { row, sink in
                sink.put(Int64(row))
                sink.putNull()
                sink.put(Self.hostile[row])
                sink.put(Int64.min + Int64(row))
            }
        }
        for (row, text) in Self.hostile.enumerated() {
            var found: [String] = []
            try engine.read(
                "SELECT text, ?, user, amount FROM notes WHERE text = ? AND id = ? AND '?' <> `text`",
                [.text(text), .text(text), .integer(Int64(row))]
            ) { line in
                #expect(line.isNull(2) && line.user(2) == nil)
                #expect(line.integer(3) == Int64.min + Int64(row))
                found += [line.text(0), line.text(1)]
            }
            #expect(found == (text == "?" ? [] : [text, text]))
        }
    }

    @Test(
        "Texts of 64 bytes and lent bytes are escaped too; what is no UTF-8 is replaced",
        arguments: [true, false])
    func inlineText(_ bulk: Bool) throws {
        let (engine, _, _) = try engine(bulk: bulk)
        let lent: [CChar] = Array("it's\\".utf8).map { CChar(bitPattern: $0) }
        let broken = try #require(Text64([0x61, 0xff, 0x27]))
        try lent.withUnsafeBufferPointer { lent in
            try engine.write(Self.notes, rows: 2) { row, sink in
                sink.put(Int64(row))
                sink.put(user: .max)
                if row == 0 { sink.put(stable: lent) } else { sink.put(broken) }
                sink.put(orNull: Int64(0))
            }
        }
        var found: [String] = []
        try engine.read("SELECT text, user, amount FROM notes ORDER BY id", []) { row in
            found.append(row.text(0))
            #expect(row.user(1) == .max)
            #expect(row.isNull(2))
        }
        #expect(found == ["it's\\", "a\u{fffd}'"])
    }

    @Test(
        "Users of 64 bits are exact",
        arguments: [0, 1, 9, 10, 99, (1 << 63) - 1, 1 << 63, .max - 1, .max] as [UInt64],
        [true, false])
    func users(_ user: UInt64, _ bulk: Bool) throws {
        let (engine, _, _) = try engine(bulk: bulk)
        try engine.write(Self.notes, rows: 1) { _, sink in
            sink.put(1)
            sink.put(user: user)
            sink.putNull()
            sink.putNull()
        }
        var found: [UserID?] = []
        try engine.read("SELECT user FROM notes WHERE user = ?", [.user(user)]) {
            found.append($0.user(0))
        }
        #expect(found == [user])
    }

    @Test(
        "Many rows go in many statements; the same again replaces them",
        arguments: [1, 999, 1_000, 1_001, 4_000, 4_001, 12_345], [true, false])
    func manyRows(_ rows: Int, _ bulk: Bool) throws {
        let (engine, _, _) = try engine(bulk: bulk)
        for amount in [5, 6] as [Int64] {
            try engine.transaction(.write) {
                try put(engine, Array(0..<Int64(rows)), amount: amount)
            }
            #expect(try count(engine, "WHERE amount = \(amount)") == rows)
        }
        let refusing = SQLTable("notes", key: ["id"], [], .refuse)
        #expect(throws: StoreError.self) {
            try engine.transaction(.write) {
                try engine.write(refusing, rows: 1) { _, sink in sink.put(0) }
            }
        }
    }

    @Test("A server that logs statements for its replicas is given them")
    func loggedStatements() throws {
        let server = try MariaServer(options: ["--log-bin", "--binlog-format=STATEMENT"])
        let database = try server.newDatabase()
        let engine = try MySQLEngine(server.address(database))
        try engine.run(
            "CREATE TABLE notes (id BIGINT, user BIGINT, text TEXT, amount BIGINT)", [])
        try put(engine, [1, 2])
        #expect(try count(engine) == 2)
    }

    @Test("No row is lost where a trigger inserts too")
    func trigger() throws {
        let (engine, server, database) = try engine()
        try engine.run("CREATE TABLE copies (id BIGINT)", [])
        try maria(
            server, database,
            "CREATE TRIGGER t BEFORE INSERT ON notes FOR EACH ROW INSERT INTO copies VALUES (NEW.id)"
        )
        try put(engine, [1, 2, 3, 4])
        #expect(try count(engine) == 4)
        #expect(try maria(server, database, "SELECT count(*) FROM copies") == "4")
    }

    @Test(
        "Where the server prepares no more statements, rows go as text",
        .enabled(if: MariaServer.isMariaDB, "MySQL is given text anyway"))
    func noStatements() throws {
        let server = try MariaServer(options: ["--max-prepared-stmt-count=0"])
        let database = try server.newDatabase()
        let engine = try MySQLEngine(server.address(database))
        try engine.run("CREATE TABLE notes (id BIGINT, user BIGINT, text TEXT, amount BIGINT)", [])
        #expect(throws: StoreError.self) { try put(engine, [1, 2]) }
        try put(engine, [1, 2])
        #expect(try count(engine) == 2)
    }

    @Test("The same again is no row less")
    func sameAgain() throws {
        let (engine, _, _) = try engine()
        for _ in 0..<2 { try put(engine, [1, 2, 3]) }
        #expect(try count(engine) == 3)
    }

    @Test("Rows that were put before something failed are not part of what follows")
    func halfPut() throws {
        struct Stop: Error {}
        let (engine, _, _) = try engine()
        #expect(throws: Stop.self) {
            try engine.write(Self.notes, rows: 2) { row, sink in
                sink.put(Int64(row))
                if row == 1 { throw Stop() }
                sink.put(user: 1)
                sink.put("half")
                sink.put(1)
            }
        }
        try put(engine, [7])
        #expect(try count(engine) == 1)
    }

    @Test("What a transaction throws away was never there, and the engine goes on")
    func rollback() throws {
        struct Stop: Error {}
        let (engine, _, _) = try engine()
        #expect(throws: Stop.self) {
            try engine.transaction(.write) {
                try put(engine, [1])
                throw Stop()
            }
        }
        #expect(try count(engine) == 0)
        // A statement that failed ends it, also where somebody looks away.
        #expect(throws: StoreError.self) {
            try engine.transaction(.write) {
                try put(engine, [1])
                _ = try? engine.run("nonsense", [])
                try put(engine, [2])
            }
        }
        #expect(try count(engine) == 0)
        // What the reader of rows throws is not the server's.
        try engine.transaction(.write) {
            try put(engine, [1, 2, 3])
            #expect(throws: Stop.self) {
                try engine.read("SELECT id FROM notes", []) { _ in throw Stop() }
            }
        }
        #expect(try count(engine) == 3)
    }

    @Test("A snapshot sees one moment and writes nothing")
    func snapshot() throws {
        let (engine, server, database) = try engine()
        let other = try MySQLEngine(server.address(database))
        try engine.transaction(.snapshot) {
            try put(other, [1])
            #expect(try count(engine) == 0)
        }
        #expect(try count(engine) == 1)
        // A distributed engine is not asked to enforce it.
        if engine.flavor.isDistributed { return }
        #expect(throws: StoreError.self) {
            try engine.transaction(.snapshot) { try put(engine, [2]) }
        }
    }

    @Test("A connection that is killed in a transaction takes it along; the next one is made anew")
    func killed() throws {
        let (engine, server, database) = try engine()
        var problem: StoreError?
        do {
            try engine.transaction(.write) {
                try put(engine, [1])
                try maria(server, database, "KILL CONNECTION \(try #require(engine.number))")
                try put(engine, [2])
            }
        } catch let error as StoreError {
            problem = error
        }
        guard case .unreachable = problem else {
            Issue.record("\(String(describing: problem))")
            return
        }
        #expect(try count(engine) == 0)
        // Between transactions nobody notices.
        try maria(server, database, "KILL CONNECTION \(try #require(engine.number))")
        try engine.transaction(.write) { try put(engine, [3]) }
        #expect(try count(engine) == 1)
    }

    @Test("Another connection beside the first is not replaced: the new one might lead elsewhere")
    func another() throws {
        let (engine, server, database) = try engine()
        let other = try engine.another()
        try other.transaction(.write) { try put(other, [1]) }
        try maria(server, database, "KILL CONNECTION \(try #require(other.number))")
        for _ in 0..<2 {
            #expect(throws: StoreError.self) {
                try other.transaction(.write) { try put(other, [2]) }
            }
        }
        #expect(try count(engine) == 1)
    }

    @Test("A connection that breaks at a commit says that nobody knows", arguments: [true, false])
    func atCommit(_ reaches: Bool) throws {
        let (setup, server, database) = try engine()
        let proxy = try CuttingProxy(to: server.port, on: "COMMIT", passesIt: reaches)
        let engine = try MySQLEngine(
            MySQLAddress(server.url(database, "timeout=5", port: proxy.port)))
        proxy.arm()
        var problem: StoreError?
        do {
            try engine.transaction(.write) { try put(engine, [1]) }
        } catch let error as StoreError {
            problem = error
        }
        guard case .unknownOutcome = problem else {
            Issue.record("\(String(describing: problem))")
            return
        }
        // Waits for whatever the lost connection still holds.
        _ = try count(setup, "FOR UPDATE")
        #expect(try count(setup) == (reaches ? 1 : 0))
        try engine.transaction(.write) { try put(engine, [2]) }
        #expect(try count(setup, "WHERE id = 2") == 1)
    }

    @Test("Of two that wait for each other one is told to try again, and both get through")
    func deadlock() throws {
        let (setup, server, database) = try engine()
        try put(setup, [1, 2])
        let turns = Mutex(0)
        let outcomes = Mutex<[String]>([])
        let threads = [(Int64(1), Int64(2)), (2, 1)].map { first, second in
            Thread {
                do {
                    let engine = try MySQLEngine(server.address(database))
                    for attempt in 0... {
                        do {
                            try engine.transaction(.write) {
                                // Like the store's writers, a retry locks in the order of the keys.
                                guard attempt == 0 else {
                                    return try put(engine, [1, 2], amount: 10)
                                }
                                try put(engine, [first], amount: 10)
                                turns.withLock { $0 += 1 }
                                while turns.withLock({ $0 }) < 2 { usleep(100) }
                                try put(engine, [second], amount: 10)
                            }
                            return outcomes.withLock { $0.append("done") }
                        } catch StoreError.locked {
                            outcomes.withLock { $0.append("locked") }
                        }
                    }
                } catch {
                    outcomes.withLock { $0.append("\(error)") }
                }
            }
        }
        for thread in threads { thread.start() }
        try eventually("both are done") {
            outcomes.withLock { $0 }.filter { $0 == "done" }.count == 2
        }
        let failures = outcomes.withLock { $0 }.filter { $0 != "done" }
        // OceanBase's kernel detects no deadlocks, so there the wait of both may time out.
        let allowed = [["locked"]] + (MariaServer.sharesOceanBase ? [["locked", "locked"]] : [])
        #expect(allowed.contains(failures), "\(failures)")
    }

    @Test(
        "Two that miss the same row and make it do not overwrite each other",
        .enabled(
            if: !MariaServer.sharesOceanBase, "it locks no gaps, so the store does not rely on them"
        ))
    func missedByBoth() throws {
        let (setup, server, database) = try engine()
        let turns = Mutex(0)
        let done = Mutex(0)
        for _ in 0..<2 {
            Thread.detachNewThread {
                defer { done.withLock { $0 += 1 } }
                guard let engine = try? MySQLEngine(server.address(database)) else { return }
                for attempt in 0..<100 {
                    let isDone =
                        (try? engine.transaction(.write) {
                            var held: Int64 = 0
                            try engine.read(
                                "SELECT amount FROM notes WHERE id = 5" + engine.forUpdate, []
                            ) { held = $0.integer(0) }
                            if attempt == 0 {
                                turns.withLock { $0 += 1 }
                                while turns.withLock({ $0 }) < 2 { usleep(100) }
                            }
                            try put(engine, [5], amount: held + 1)
                            return true
                        }) ?? false
                    if isDone { return }
                }
            }
        }
        try eventually("both are done") { done.withLock { $0 } == 2 }
        #expect(try count(setup, "WHERE amount = 2") == 1)
    }

    @Test(
        "Whoever falls silent in the middle of a transaction soon loses its locks",
        .enabled(
            if: MariaServer.isMariaDB && !MariaServer.sharesOceanBase,
            "MySQL ends idle connections only, after a minute"))
    func silent() throws {
        let (engine, server, database) = try engine()
        try put(engine, [1])
        var options = MySQLOptions()
        options.idleSeconds = 1
        // On a busy machine, the server may end the transaction before that has locked the row.
        var hasLocked = false
        for _ in 0..<20 where !hasLocked {
            let silent = try MySQLEngine(server.address(database), options)
            #expect(throws: StoreError.self) {
                try silent.transaction(.write) {
                    try put(silent, [1], amount: 2)
                    hasLocked = true
                    // It waits for the row, until the server has given the other one up.
                    _ = (0..<20).first { _ in (try? put(engine, [1], amount: 3)) != nil }
                    try put(silent, [2], amount: 2)
                }
            }
        }
        #expect(try count(engine, "WHERE amount = 3") == 1)
        #expect(try count(engine) == 1)
    }

    @Test("Many rows that are locked by their key leave the others free")
    func lockedByKey() throws {
        let (engine, server, database) = try engine()
        try engine.run("CREATE TABLE marks (id BIGINT PRIMARY KEY, value BIGINT)", [])
        let marks = SQLTable("marks", key: ["id"], ["value"], .refuse)
        try engine.write(marks, rows: 64) { row, sink in
            sink.put(Int64(row))
            sink.put(0)
        }
        var options = MySQLOptions()
        options.lockWaitSeconds = 1
        let other = try MySQLEngine(server.address(database), options)
        func lock(_ engine: MySQLEngine, _ ids: StrideTo<Int>) throws -> Int {
            let list = ids.map { String($0) }.joined(separator: ", ")
            var count = 0
            try engine.read(
                "SELECT value FROM marks\(engine.byKey) WHERE id IN (\(list)) ORDER BY id"
                    + engine.forUpdate, []
            ) { _ in count += 1 }
            return count
        }
        try engine.transaction(.write) {
            #expect(try lock(engine, stride(from: 0, to: 64, by: 2)) == 32)
            let count = try other.transaction(.write) {
                try lock(other, stride(from: 1, to: 64, by: 2))
            }
            #expect(count == 32)
        }
    }

    @Test("Servers say in several ways that they only read")
    func readOnlyWords() {
        #expect(["0", "OFF"].allSatisfy { !MySQLConnection.isReadOnly($0) })
        #expect(["1", "ON", "NO_LOCK"].allSatisfy { MySQLConnection.isReadOnly($0) })
    }

    @Test("A row that another one holds is waited for, not for ever")
    func lockWait() throws {
        let (engine, server, database) = try engine()
        try put(engine, [1])
        var options = MySQLOptions()
        options.lockWaitSeconds = 1
        let other = try MySQLEngine(server.address(database), options)
        try engine.transaction(.write) {
            try put(engine, [1])
            var problem: StoreError?
            do {
                try other.transaction(.write) { try put(other, [1]) }
            } catch let error as StoreError { problem = error }
            guard case .locked = problem else {
                Issue.record("\(String(describing: problem))")
                return
            }
        }
    }

    @Test("Whoever may not come in is told what is wrong, without the password")
    func denied() throws {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        for url in [
            server.url(database, password: "wrong-Word"),
            server.url(database, user: "nobody", password: "wrong-Word"),
            server.url("no_such_database"),
        ] {
            do {
                _ = try MySQLEngine(MySQLAddress(url))
                Issue.record("came in")
            } catch {
                guard case StoreError.denied(let text) = error else {
                    Issue.record("\(error)")
                    continue
                }
                #expect(!text.contains("wrong-Word") && !text.contains(MariaServer.password))
            }
        }
        let port = try MariaServer.freePort()
        do {
            _ = try MySQLEngine(MySQLAddress(server.url(database, port: port)))
            Issue.record("came in")
        } catch {
            guard case StoreError.unreachable = error else {
                Issue.record("\(error)")
                return
            }
        }
        // The next host is tried.
        let both = server.url(database, port: port).replacing(
            "@127.0.0.1:\(port)", with: "@127.0.0.1:\(port),127.0.0.1:\(server.port)")
        _ = try MySQLEngine(MySQLAddress(both))
    }

    @Test(
        "TLS: required encrypts, verify wants the right authority and name",
        .enabled(if: !MariaServer.sharesOceanBase, "the kernel is started without certificates"))
    func tls() throws {
        let server = try MariaServer.shared.get()
        let database = try server.newDatabase()
        let authority = server.authorityFile
        for parameters in ["tls=required", "tls=verify&ca=\(authority)", "ca=\(authority)"] {
            let engine = try MySQLEngine(server.address(database, parameters))
            var cipher = ""
            try engine.read("SHOW STATUS LIKE 'Ssl_cipher'", []) { cipher = $0.text(1) }
            #expect(!cipher.isEmpty)
        }
        let wrong = server.directory + "/tls/other.pem"
        for parameters in ["tls=verify&ca=\(wrong)", "tls=verify"] {
            do {
                _ = try MySQLEngine(server.address(database, parameters))
                Issue.record("trusted: \(parameters)")
            } catch {
                guard case StoreError.untrusted(let text) = error else {
                    Issue.record("\(error)")
                    continue
                }
                #expect(text.contains("TLS"))
            }
        }
        #expect(throws: StoreError.self) {
            try MySQLEngine(server.address(database, "ca=/no/such/file"))
        }
    }

    @Test("A server whose replication skips rows is only read, until the setting is removed")
    func skippedRows() throws {
        let server = try MariaServer()
        let database = try server.newDatabase()
        try maria(server, database, "SET GLOBAL slave_exec_mode = 'IDEMPOTENT'")
        // Without a channel, the setting does nothing.
        #expect(try MySQLEngine(server.address(database)).replicationWarnings() == [])
        let channel =
            MariaServer.isMariaDB
            ? "CHANGE MASTER TO master_host = '127.0.0.1', master_port"
            : "CHANGE REPLICATION SOURCE TO source_host = '127.0.0.1', source_port"
        try maria(server, database, "\(channel) = \(server.port)")
        do {
            _ = try MySQLEngine(server.address(database))
            Issue.record("connected")
        } catch StoreError.readOnly(let text) {
            #expect(text.contains("_exec_mode = IDEMPOTENT"))
        }
        var options = MySQLOptions()
        options.needsWriting = false
        _ = try MySQLEngine(server.address(database), options)
        try maria(server, database, "SET GLOBAL slave_exec_mode = 'STRICT'")
        try MySQLEngine(server.address(database)).run("CREATE TABLE x (a INT PRIMARY KEY)", [])
    }

    @Test("A server that only reads is no place to write to")
    func readOnly() throws {
        let server = try MariaServer()
        let database = try server.newDatabase()
        let engine = try MySQLEngine(server.address(database))
        try engine.run("CREATE TABLE x (a INT PRIMARY KEY)", [])
        try maria(server, database, "CREATE USER plain@'%' IDENTIFIED BY 'x'")
        try maria(server, database, "GRANT ALL ON \(database).* TO plain@'%'")
        try maria(server, database, "GRANT REPLICATION CLIENT ON *.* TO plain@'%'")
        let plain = try MySQLEngine(
            MySQLAddress(server.url(database, user: "plain", password: "x")))
        try maria(server, database, "SET GLOBAL read_only = 1")
        for problem in [
            { _ = try MySQLEngine(server.address(database)) },
            { try plain.run("INSERT INTO x VALUES (1)", []) },
        ] {
            do {
                try problem()
                Issue.record("written")
            } catch StoreError.readOnly {
            } catch {
                Issue.record("\(error)")
            }
        }
        var options = MySQLOptions()
        options.needsWriting = false
        _ = try MySQLEngine(server.address(database), options)
    }
}
