import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import Foundation
import MySQLClient
import StoresTestSupport
import Testing

@testable import EdgeStores

/// The tests with a server run on MariaDB, on MySQL and on OceanBase.
@Suite("Kinds of MySQL servers")
struct MySQLFlavorTests {
    @Test(
        "A server is known by its version",
        arguments: [
            ("10.11.14-MariaDB-0+deb12u2", MySQLFlavor.mariaDB), ("9.6.0", .mysql),
            ("5.7.25-OceanBase_CE-v4.3.5.0", .oceanBase), ("8.0.11-TiDB-v8.5.0", .tiDB),
        ])
    func versions(_ version: String, _ flavor: MySQLFlavor) {
        #expect(MySQLFlavor(version: version) == flavor)
    }

    @Test("TiDB is sent nothing that its documents rule out")
    func tiDB() {
        let flavor = MySQLFlavor.tiDB
        let session = flavor.sessionStatements(lockWaitSeconds: 5).joined()
        #expect(session.contains("pessimistic") && session.contains("READ COMMITTED"))
        #expect(flavor.beginSnapshot[0].contains("REPEATABLE READ"))
        #expect(!flavor.beginSnapshot.joined().contains("READ ONLY"))
        #expect(flavor.sharedLock == "FOR UPDATE")
        for table in MySQLSchema.store.migrations.flatMap(\.tables) {
            let sql = MySQLDialect(flavor: flavor).fill(table.sql(flavor))
            #expect(!(sql.contains("PARTITION") && sql.contains("UNIQUE")), "\(table.name)")
            #expect(!sql.contains("{"), "\(table.name)")
        }
    }

    @Test(
        "A table is partitioned by a column of its key, and loses no unique index but the events'")
    func partitionColumns() throws {
        for (name, column) in MySQLTable.partitioned {
            let table = try #require(StoreSchema.tables.first { $0.name == name }, "\(name)")
            #expect(table.key.contains(column), "\(name)")
            #expect(table.indexes.allSatisfy { !$0.isUnique })
        }
    }

    @Test("A distributed engine's conflicts are retried, and its timeouts leave a commit open")
    func errors() {
        for code: UInt32 in [6235, 6002, 9007, 8028] {
            #expect(StoreError.mysqlCommit(code, "m", at: "db") == .locked("db: m"))
        }
        for code: UInt32 in [4012, 6225] {
            #expect(StoreError.mysqlCommit(code, "m", at: "db") == .unknownOutcome("db: m"))
        }
        // OceanBase's errors about a statement share the thousand of libmariadb's own.
        #expect(!MySQLFailure(code: 5217).endsConnection)
    }

    private func newStore(isBlank: Bool = false) throws -> (MySQLAddress, MySQLEngine) {
        let server = try MariaServer.shared.get()
        let address = try server.address(server.newDatabase(isBlank: isBlank))
        try SQLStore(address).close()
        return (address, try MySQLEngine(address))
    }

    @Test("Names that differ in any byte are different wallets, and only large tables are split")
    func tables() throws {
        let (_, engine) = try newStore()
        let names = ["user:k", "user:k ", "user:K", "user:\u{e9}", "user:e\u{301}"]
        for (fen, name) in (names + ["user:" + String(repeating: "😀", count: 128)]).enumerated() {
            try engine.run(
                "INSERT INTO wallets (wallet, balance, held) VALUES (?, ?, 0)",
                [.text(name), .integer(Int64(fen))])
            let found = try engine.integers(
                "SELECT balance FROM wallets WHERE wallet = ?", [.text(name)])
            #expect(found == [Int64(fen)])
        }
        var split: Set<String> = []
        try engine.read(
            "SELECT table_name FROM information_schema.partitions WHERE table_schema = database() "
                + "GROUP BY table_name HAVING count(*) > 1", []
        ) { split.insert($0.text(0)) }
        #expect(split == (engine.flavor.isDistributed ? Set(MySQLTable.partitioned.keys) : []))
    }

    @Test("A writer reads what was committed before it got its lock; a snapshot does not")
    func isolation() throws {
        let server = try MariaServer.shared.get()
        let address = try server.address(server.newDatabase())
        let (engine, other) = (try MySQLEngine(address), try MySQLEngine(address))
        try engine.run("CREATE TABLE t (id INT PRIMARY KEY, n INT)", [])
        try engine.run("INSERT INTO t VALUES (1, 0), (2, 0), (3, 0)", [])
        let query = "SELECT n FROM t WHERE id = 3"
        for round: Int64 in [0, 2] {
            let fixed = try engine.transaction(.snapshot) {
                try other.run("UPDATE t SET n = n + 1 WHERE id > 1", [])
                return try engine.integers(query, [])
            }
            #expect(fixed == [round])
            let latest = try engine.transaction(.write) {
                _ = try engine.integers("SELECT n FROM t WHERE id = 1 FOR UPDATE", [])
                try other.run("UPDATE t SET n = n + 1 WHERE id > 1", [])
                _ = try engine.integers("SELECT n FROM t WHERE id = 2 FOR UPDATE", [])
                return try engine.integers(query, [])
            }
            #expect(latest == [round + 2])
        }
    }

    @Test("Locking all shards waits for the first batch of a shard")
    func firstBatch() throws {
        let (address, engine) = try newStore()
        var options = MySQLOptions()
        options.lockWaitSeconds = 1
        let job = try MySQLEngine(address, options)
        var source = MemorySource(History(seed: 1, shape: History.Shape()).sources()[0])
        var batch = EntryBatch(capacity: 10)
        batch.restart(at: WatermarkTable())
        _ = try source.read(into: &batch)
        try engine.transaction(.write) {
            _ = try LedgerWriter(engine).apply(batch)
            do {
                try job.transaction(.write) { try job.lockAllShards() }
                Issue.record("it did not wait")
            } catch StoreError.locked {}
        }
        try job.transaction(.write) { try job.lockAllShards() }
    }

    @Test("A later migration adds its column and its index to tables that lack them")
    func laterMigration() throws {
        let (address, engine) = try newStore(isBlank: true)
        var schema = MySQLSchema.store
        schema.migrations.append(
            MySQLMigration(
                number: schema.migrations.count + 1, name: "later",
                columns: [
                    .init(table: "claims", name: "x", definition: MySQLDialect.name(characters: 9))
                ], indexes: [("claims", "claims_by_x", "x")]))
        try schema.prepare(address)
        let query = "SELECT count(*) FROM claims FORCE INDEX (claims_by_x) WHERE x = ''"
        #expect(try engine.integers(query, []) == [0])
    }

    @Test(
        "A statement may take longer than OceanBase's default limit",
        .enabled(if: MariaServer.sharesOceanBase))
    func longStatement() throws {
        let server = try MariaServer.shared.get()
        let engine = try MySQLEngine(server.address(server.newDatabase()))
        #expect(try engine.integers("SELECT sleep(11)", []) == [0])
    }
}
