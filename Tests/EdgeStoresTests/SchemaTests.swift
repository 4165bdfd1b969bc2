import EdgeLedger
import EdgeReconciler
import Foundation
import GRDB
import StoresTestSupport
import Testing

@testable import Audit
@testable import EdgeStores
@testable import StoreQueries
@testable import StoreRetention

@Suite("Schema")
struct SchemaTests {
    @Test("A store of version 1 is brought up at start, with its rows")
    func upgrade() throws {
        let scratch = try Scratch()
        let lanes = History(seed: 1).sources()
        let store = try SQLStore(path: scratch.file())
        try ship(lanes, to: store, seed: 1)
        store.close()
        try downgrade(scratch.file())
        #expect(try number(scratch.file(), "PRAGMA user_version") == 1)
        let count = SQLiteSchema.migrations.count
        #expect(throws: StoreError.olderSchema(found: 1, known: count, path: scratch.file())) {
            try StoreAudit.watermarks(store: .sqlite(path: scratch.file()))
        }
        let views = "SELECT count(*) FROM sqlite_master WHERE type = 'view'"
        #expect(try number(scratch.file(), views) == 0)

        try SQLStore(path: scratch.file()).close()
        let known = Int64(SQLiteSchema.migrations.count)
        #expect(try number(scratch.file(), "PRAGMA user_version") == known)
        #expect(try number(scratch.file(), "SELECT count(*) FROM schema_migrations") == known)
        #expect(try number(scratch.file(), "SELECT count(*) FROM v1_claims") > 0)
        #expect(try audit(scratch.file(), lanes).isClean)
    }

    @Test("A store of version 6 gains user_text, and still takes the rows of the release before")
    func textUsers() throws {
        let scratch = try Scratch()
        let path = scratch.file()
        defer { withExtendedLifetime(scratch) {} }
        let earlier = Array(SQLiteSchema.migrations.prefix(6))
        try SQLiteEngine(writing: path, migrations: earlier).close()
        let insert = "INSERT INTO claims (grant_id, pool, user, packet, amount, granted_at) VALUES "
        try tamper(path, insert + "(1, 'r', 42, 0, 5, 9)")
        let columns = "SELECT count(*) FROM pragma_table_info('v1_claims')"
        #expect(try number(path, columns) == 8)

        try SQLStore(path: path).close()
        #expect(try number(path, columns + " WHERE cid = 8 AND name = 'user_text'") == 1)
        try SQLiteEngine(writing: path, migrations: earlier).close()
        try tamper(path, insert + "(2, 'r', 42, 1, 6, 9)")
        let total = "SELECT claimed_amount FROM v1_users WHERE user = 42 AND user_text IS NULL"
        #expect(try number(path, total) == 11)
    }

    @Test("The views give a text user no number, and find a numeric user's orders by the index")
    func usersInViews() throws {
        let scratch = try Scratch()
        let path = scratch.file()
        defer { withExtendedLifetime(scratch) {} }
        try SQLStore(path: path).close()
        try tamper(
            path,
            """
            INSERT INTO claims (grant_id, pool, user, packet, amount, granted_at, user_text)
            VALUES (1, 'r', 42, 0, 5, 9, NULL), (2, 'r', 42, 1, 6, 9, 'oAbC123');
            INSERT INTO orders VALUES
                ('a','s',0,42,1,7,'reserved',1,9,NULL,NULL,NULL,0,0,0,NULL,NULL,NULL),
                ('b','s',0,42,1,7,'reserved',1,9,NULL,NULL,NULL,0,0,0,NULL,'oAbC123',NULL)
            """)
        for view in ["v1_claims", "v1_orders", "v1_users"] {
            let rows = "SELECT count(*) FROM \(view) WHERE "
            #expect(try number(path, rows + "user = 42") == 1)
            #expect(try number(path, rows + "user IS NULL AND user_text = 'oAbC123'") == 1)
        }
        let plan = try DatabaseQueue(path: path).read {
            try Row.fetchAll($0, sql: "EXPLAIN QUERY PLAN SELECT * FROM v1_orders WHERE user = 42")
                .map { row -> String in row["detail"] }
        }
        #expect(plan.allSatisfy { $0.hasPrefix("SEARCH") }, "\(plan)")
    }

    @Test("The views from which a team pays leave out the wins of load tests")
    func loadTestWins() throws {
        let scratch = try Scratch()
        let path = scratch.file()
        defer { withExtendedLifetime(scratch) {} }
        let earlier = Array(SQLiteSchema.migrations.prefix(19))
        try SQLiteEngine(writing: path, migrations: earlier).close()
        try tamper(
            path,
            "INSERT INTO claims (grant_id, pool, user, packet, amount, granted_at) VALUES "
                + "(1, 'downpour-load.r', 42, 0, 5, 9), (2, 'downpour-loads', 42, 0, 6, 9)")

        try SQLStore(path: path).close()
        #expect(try number(path, "SELECT sum(amount) FROM v1_claims") == 6)
        #expect(try number(path, "SELECT claimed_amount FROM v1_users") == 6)
    }

    /// Takes back what later versions have added to the first.
    private func downgrade(_ path: String) throws {
        let views = [
            "rains", "rain_totals", "claims", "orders", "stock_totals", "users", "payments",
            "priced_orders", "order_refunds", "cases",
        ]
        let projected = [
            "room_message_details", "inbox_message_details", "winner_names", "draw_entries",
            "rain_prizes", "draw_packs", "draw_salts", "draw_shares",
            "timers", "rooms", "room_events", "room_messages", "inbox_messages", "follows",
            "wallets", "postings", "holds", "gifts", "provider_payments", "wallet_transit",
            "purchases", "transfers", "reversals", "frozen_wallets", "trades",
        ]
        for table in StoreSchema.tables where table.schema > 20 {
            try tamper(path, "DROP VIEW IF EXISTS v1_\(table.name); DROP TABLE \(table.name)")
        }
        for view in views + ["refunds", "stock_movements", "events"] + projected {
            try tamper(path, "DROP VIEW v1_\(view)")
        }
        for table in StoreTable.ledger {
            for index in table.indexes where index.schema == 19 || index.schema == 22 {
                try tamper(path, "DROP INDEX \(index.name)")
            }
            for column in StoreSchema.columns(of: table.name, after: 18) {
                try tamper(path, "ALTER TABLE \(table.name) DROP COLUMN \(column)")
            }
        }
        try tamper(path, "ALTER TABLE claims DROP COLUMN request_hash")
        try tamper(path, "ALTER TABLE orders DROP COLUMN request_hash")
        try tamper(path, "ALTER TABLE claims DROP COLUMN user_text")
        try tamper(path, "ALTER TABLE orders DROP COLUMN user_text")
        try tamper(path, "ALTER TABLE payments DROP COLUMN settled_fen")
        try tamper(path, "ALTER TABLE refunds DROP COLUMN payment")
        let withoutViews = ["retention_horizons", "erasures", "operator_actions", "pool_titles"]
        for table in projected + withoutViews {
            try tamper(path, "DROP TABLE \(table)")
        }
        try tamper(path, "DROP TABLE log_entries")
        let books =
            Closing.tables + [
                ExportManifest.table, EventUserIndex.index.table, RainFunderIndex.index.table,
            ]
        for table in LogTables.all + FeatureTables.ledgerRetention + ClaimUserIndex.tables + books {
            try tamper(path, "DROP TABLE \(table.name)")
        }
        try tamper(path, "DROP TABLE retired_rains")
        try tamper(path, "DROP TABLE archived_slices")
        try tamper(path, "DROP TABLE archived_claims")
        for table in QueueTables.groups.names + QueueTables.sinks.names {
            try tamper(path, "DROP TABLE IF EXISTS \(table)")
        }
        try tamper(path, "DELETE FROM schema_migrations WHERE number > 1")
        try tamper(path, "PRAGMA user_version = 1")
    }

    @Test("A migration that fails leaves the version before it, complete")
    func failure() throws {
        let scratch = try Scratch()
        let bad = SchemaMigration(
            number: SQLiteSchema.migrations.count + 1, name: "bad",
            sql: "CREATE TABLE extra (x INTEGER); CREATE TABLE nonsense (")
        #expect(throws: StoreError.self) {
            _ = try SQLStore(
                path: scratch.file(), migrations: SQLiteSchema.migrations + [bad])
        }
        let known = Int64(SQLiteSchema.migrations.count)
        #expect(try number(scratch.file(), "PRAGMA user_version") == known)
        let extra = "SELECT count(*) FROM sqlite_master WHERE name = 'extra'"
        #expect(try number(scratch.file(), extra) == 0)
        try SQLStore(path: scratch.file()).close()
    }

    @Test(
        "A store shows the migrations that an earlier release has deferred",
        arguments: [(14, 16), (14, 20), (16, 17), (17, 19), (18, 20), (19, 20), (20, 21)])
    func deferred(shown: Int, applied: Int) throws {
        let scratch = try Scratch()
        let path = scratch.file()
        defer { withExtendedLifetime(scratch) {} }
        let all = SQLiteSchema.migrations
        try SQLiteEngine(writing: path, migrations: Array(all.prefix(applied))).close()
        for sql in deferring(after: shown, upTo: applied) { try tamper(path, sql) }
        try tamper(path, "PRAGMA user_version = \(shown)")

        try SQLStore(path: path).close()
        #expect(try number(path, "PRAGMA user_version") == Int64(all.count))
        let plain = "FROM schema_migrations WHERE number > 0 AND name NOT LIKE '%deferred'"
        #expect(try number(path, "SELECT count(*) " + plain) == Int64(all.count))
        #expect(try SQLiteFile.pendingScripts(path).isEmpty)
    }

    @Test("So does a MySQL store", arguments: [14, 17, 19, 20])
    func deferredInMySQL(shown: Int) throws {
        let store = try RetentionStore(.mysql)
        try store.run("DELETE FROM schema_migrations WHERE number > 21")
        for sql in deferring(after: shown, upTo: 21) { try store.run(sql) }
        try store.url.open().close()
        let plain = "schema_migrations WHERE number > 0 AND name NOT LIKE '%deferred'"
        #expect(try store.count(plain) == Int64(SQLiteSchema.migrations.count))
    }

    @Test("A store of the previous release shows its number until the next one is published")
    func nextSchema() throws {
        let scratch = try Scratch()
        let path = scratch.file()
        defer { withExtendedLifetime(scratch) {} }
        let all = SQLiteSchema.migrations
        let previous = Array(all.prefix(NextSchema.previous))
        try SQLiteEngine(writing: path, migrations: previous).close()
        for _ in 0..<2 { try SQLStore(path: path).close() }
        #expect(try number(path, "PRAGMA user_version") == Int64(previous.count))
        #expect(try SQLiteFile.pendingScripts(path).isEmpty)
        try NextSchema.requireUnused(SQLiteDumpConnection(path))

        for _ in 0..<2 { try NextSchema.publish(in: .sqlite(path: path), nowMs: 1) }
        #expect(try number(path, "PRAGMA user_version") == Int64(all.count))
        let plain = "SELECT count(*) FROM schema_migrations WHERE name NOT LIKE '%deferred'"
        #expect(try number(path, plain) == Int64(all.count))
        #expect(throws: StoreError.self) {
            try NextSchema.requireUnused(SQLiteDumpConnection(path))
        }
    }

    @Test("The next schema adds no column, which the previous release could not restore")
    func nextSchemaColumns() {
        for table in StoreSchema.tables {
            #expect(StoreSchema.columns(of: table.name, after: NextSchema.previous).isEmpty)
        }
    }

    /// Records migrations as releases up to 0.9.0 did during an upgrade.
    private func deferring(after shown: Int, upTo applied: Int) -> [String] {
        let marks = [
            18: "tables; 18 is deferred", 19: "views; 19 is deferred", 20: "+20 is deferred",
            21: "+21 is deferred",
        ]
        return (shown + 1...applied).flatMap { number -> [String] in
            let row = " WHERE number = \(number)"
            guard let mark = marks[number] else {
                return ["UPDATE schema_migrations SET number = \(number == 17 ? 0 : -number)" + row]
            }
            return [
                "DELETE FROM schema_migrations" + row,
                "UPDATE schema_migrations SET name = '\(mark)' WHERE number = \(number - 17)",
            ]
        }
    }

    @Test("Connections that migrate at once leave a store that opens", arguments: [14, 17, 19])
    func overtaken(found: Int) async throws {
        let scratch = try Scratch()
        let path = scratch.file()
        defer { withExtendedLifetime(scratch) {} }
        let all = SQLiteSchema.migrations
        try SQLiteEngine(writing: path, migrations: Array(all.prefix(found))).close()
        try await withThrowingDiscardingTaskGroup { tasks in
            for _ in 0..<2 { tasks.addTask { try SQLStore(path: path).close() } }
        }
        // The later one may have found the previous release's version.
        try NextSchema.publish(in: .sqlite(path: path), nowMs: 1)
        #expect(try number(path, "PRAGMA user_version") == Int64(all.count))
        #expect(try number(path, "SELECT count(*) FROM schema_migrations") == Int64(all.count))
    }

    @Test("A schema of a later release is refused with both numbers")
    func newer() throws {
        let scratch = try Scratch()
        try SQLStore(path: scratch.file()).close()
        try tamper(scratch.file(), "PRAGMA user_version = 99")
        do {
            _ = try SQLStore(path: scratch.file())
            Issue.record("opened")
        } catch {
            let known = SQLiteSchema.migrations.count
            #expect(error == .newerSchema(found: 99, known: known, path: scratch.file()))
            #expect(
                error.description.contains("99") && error.description.contains("\(known)"))
        }
    }

    @Test("A later release's steps that only add keep nobody from writing; one that does not, does")
    func additive() throws {
        let scratch = try Scratch()
        try SQLStore(path: scratch.file()).close()
        let next = SQLiteSchema.migrations.count + 1
        func step(_ number: Int, _ name: String) throws {
            try tamper(
                scratch.file(),
                "INSERT INTO schema_migrations VALUES (\(number), '\(name)', 0); "
                    + "PRAGMA user_version = \(number)")
        }
        try step(next, "+ratings")
        try tamper(scratch.file(), "ALTER TABLE claims ADD COLUMN rating INTEGER")
        try SQLStore(path: scratch.file()).close()
        #expect(try number(scratch.file(), "PRAGMA user_version") == Int64(next))
        _ = try StoreHistory(StoreURL("sqlite:\(scratch.file())"))
        try step(next + 1, "other claims")
        #expect(throws: StoreError.self) { _ = try SQLStore(path: scratch.file()) }
    }

    @Test("A database of another program is refused and left as it is")
    func foreign() throws {
        let scratch = try Scratch()
        try tamper(scratch.file(), "CREATE TABLE mine (x INTEGER)")
        let before = try Data(contentsOf: URL(fileURLWithPath: scratch.file()))
        #expect(throws: StoreError.foreign(path: scratch.file())) {
            _ = try SQLStore(path: scratch.file())
        }
        #expect(try Data(contentsOf: URL(fileURLWithPath: scratch.file())) == before)
    }

    @Test("A file that is no database is damaged, not overwritten")
    func garbage() throws {
        let scratch = try Scratch()
        let bytes = Data((0..<8_192).map { UInt8(truncatingIfNeeded: $0 &* 7) })
        try bytes.write(to: URL(fileURLWithPath: scratch.file()))
        do {
            _ = try SQLStore(path: scratch.file())
            Issue.record("opened")
        } catch {
            guard case .corrupt = error else {
                Issue.record("\(error)")
                return
            }
        }
        #expect(try Data(contentsOf: URL(fileURLWithPath: scratch.file())) == bytes)
    }

    @Test("A path that cannot be made says so")
    func noDirectory() throws {
        let scratch = try Scratch()
        #expect(throws: StoreError.self) { _ = try SQLStore(path: scratch.file("no/such/x")) }
        #expect(throws: StoreError.self) {
            _ = try StoreHistory(.sqlite(path: scratch.file("absent")))
        }
    }
}
