import EdgeLedger
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import Foundation
import StoresTestSupport
import Testing

@testable import EdgeStores
@testable import StoreQueries
@testable import StoreRetention

@Suite("Exporting closed periods")
struct LedgerRetentionTests {
    private static let tables = [
        "claims", "orders", "payments", "refunds", "stock_movements", "rains", "pools", "slices",
    ]

    private func retired(_ kind: RetentionStore.Kind) throws -> RetentionStore {
        let store = try RetentionStore(kind)
        try store.retire("rain:0", entry: 1)
        // This sale has lost a slice, so its rows stay.
        try store.retire("sku:0", entry: 2)
        try store.retire("sku:1", entry: 3)
        try store.checkpoint()
        return store
    }

    private func contents(_ store: RetentionStore) throws -> [[String]] {
        try Self.tables.map { try store.lines(of: $0) }
    }

    @Test(
        "A claim stays until a group that takes wins has it",
        arguments: RetentionStore.Kind.allCases)
    func unreadWins(_ kind: RetentionStore.Kind) throws {
        let store = try retired(kind)
        let claims = try store.count("claims")
        try store.run("INSERT INTO event_terms VALUES ('g', 1, 1, 1, 1, NULL)")
        try store.export()
        #expect(try store.count("claims") == claims)
        try store.run("INSERT INTO event_positions SELECT 'g', shard, sequence FROM watermarks")
        try store.export(onDay: 80)
        #expect(try store.count("claims WHERE pool = 'rain:0'") == 0)
    }

    @Test(
        "Wherever exports are interrupted, each row is in the store or in one file",
        arguments: RetentionStore.Kind.allCases)
    func interrupted(_ kind: RetentionStore.Kind) throws {
        let store = try retired(kind)
        let staying = [
            "claims WHERE pool <> 'rain:0'", "orders WHERE sku <> 'sku:1' OR state = 'reserved'",
            "payments WHERE outcome = 'refund_due'", "retired_rains", "stock",
        ]
        let (before, counts) = (try contents(store), try staying.map(store.count))
        let orders = try store.count("orders")
        for steps in 1...100 {
            var left = steps
            let outcome = try store.export(node: "n\(steps % 2)") {
                left -= 1
                return left >= 0
            }
            if outcome.rows > 0 { #expect(try store.audit().findings == []) }
            if outcome.folder != nil { break }
        }
        #expect(try contents(store) == before)
        #expect(try staying.map(store.count) == counts)
        #expect(try store.count("claims WHERE pool = 'rain:0'") == 0)
        #expect(try store.count("rains") == 2)
        #expect(try store.count("orders") < orders)
        #expect(
            try store.count("payments WHERE order_id NOT IN (SELECT order_id FROM orders)") == 0)
        #expect(try store.audit(isFull: true).findings == [])
        try store.run("UPDATE claims SET amount = amount + 1")
        #expect(try store.audit()[.totalDiffers] != nil)
    }

    @Test("Rows stay while they are young, or while no checkpoint covers them")
    func staying() throws {
        let store = try retired(.sqlite)
        #expect(try store.export(onDay: 29).rows == 0)
        try store.checkpoint(at: "sequence / 2")
        let later = "claims c JOIN log_cuts l ON l.shard = c.shard WHERE c.sequence > l.sequence"
        let count = try store.count(later)
        #expect(try store.export().rows > 0)
        #expect(try store.count(later) == count)
        #expect(try store.count("rains") == 3)
    }

    @Test("An export that cannot be written deletes nothing, and another node takes over")
    func unwritable() throws {
        let store = try retired(.sqlite)
        let before = try contents(store)
        try Data().write(to: URL(fileURLWithPath: store.directory))
        #expect(throws: GzipFile.Failure.self) { try store.export() }
        #expect(try contents(store) == before)
        try FileManager.default.removeItem(atPath: store.directory)
        #expect(try store.export(node: "b").rows > 0)
        #expect(try contents(store) == before)
    }

    @Test("A node that has lost its lease deletes nothing more, and its file repeats no row")
    func takeover() throws {
        let store = try retired(.mysql)
        let before = try contents(store)
        var calls = 0
        let slow = try store.export {
            calls += 1
            guard calls == 2 else { return true }
            #expect((try? store.export(node: "b"))?.rows == 0)
            try? store.run("UPDATE ledger_period SET exporter = 'b'")
            return true
        }
        #expect(slow.rows == 0)
        #expect(try store.export(node: "b").rows > 0)
        #expect(try contents(store) == before)
    }

    @Test("After a kill, a file is cut to the rows that were deleted")
    func killed() throws {
        let store = try RetentionStore(.sqlite)
        let before = try store.lines(of: "claims")
        let files = LedgerExports(store.engine, directory: store.directory, node: "a")
        for isCommitted in [true, true, false] {
            let rows = try TableRows("claims", where: "1 = 1", [], limit: 10, store.engine)
            let file = try files.write(rows, folder: "period")
            guard isCommitted else { break }
            try rows.delete(store.engine)
            try files.store(file)
            files.advance(to: file)
        }
        try FileManager.default.moveItem(atPath: store.directory, toPath: store.directory + "2")
        #expect(try store.export().missingFiles.count == 1)
        try FileManager.default.moveItem(atPath: store.directory + "2", toPath: store.directory)
        #expect(try store.export().missingFiles == [])
        #expect(try store.lines(of: "claims") == before)
    }

    private func verify(_ store: RetentionStore, withStore: Bool = true) throws -> [String] {
        try ExportVerification(directories: [store.directory], store: withStore ? store.url : nil)
            .remarks.map(\.kind.rawValue)
    }

    private func exportFile(_ store: RetentionStore, _ part: String) throws -> URL {
        let names = try FileManager.default.subpathsOfDirectory(atPath: store.directory)
        let name = try #require(names.first { $0.contains(part) })
        return URL(fileURLWithPath: "\(store.directory)/\(name)")
    }

    @Test("Finding a user's export files reads none of them, unless one has changed")
    func owners() throws {
        let store = try RetentionStore(.sqlite)
        try store.trade(days: 0..<2)
        try store.export()
        let file = try exportFile(store, "/postings.")
        func holding(_ name: String) throws -> [String] {
            try LedgerExports.files(in: store.directory, holding: [name])
        }
        func lists() throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: store.directory + "/.owners")
        }
        /// Replaces the contents by as many zeros, which name no user.
        func blank(keepingTime: Bool) throws {
            var status = stat()
            try #require(stat(file.path, &status) == 0)
            try Data(count: status.st_size).write(to: file)
            status.st_mtim.tv_sec -= keepingTime ? 0 : 1
            try #require(utimensat(AT_FDCWD, file.path, [status.st_atim, status.st_mtim], 0) == 0)
        }
        let contents = try Data(contentsOf: file)
        try blank(keepingTime: true)
        for name in RetentionStore.wallets { #expect(try holding(name) == [file.path]) }
        #expect(try holding("user:8") == [])
        try blank(keepingTime: false)
        #expect(try holding("user:7") == [])

        // Lists that are cut off are made again, and those of deleted files go with the next export.
        try contents.write(to: file)
        #expect(try holding("user:7") == [file.path])
        for name in try lists() {
            try #require(truncate("\(store.directory)/.owners/\(name)", 32) == 0)
        }
        #expect(try holding("user:7") == [file.path])
        let before = try lists().count
        try FileManager.default.removeItem(at: file)
        try store.export(onDay: 41)
        #expect(try lists().count == before - 1)
    }

    @Test("Only a pool that closed before an export may have rows in it")
    func exportedPools() throws {
        let store = try RetentionStore(.sqlite)
        let history = try StoreHistory(store.url)
        func horizons() throws -> [Bool] {
            try ["rain:0", "rain:1"].map {
                try history.exportedBeforeMs(of: .of(.rain, Text64($0))) != nil
            }
        }
        try store.retire("rain:0", entry: 1)
        try store.retire("rain:1", entry: 2)
        try store.run("UPDATE pools SET closed_at = closed_at * 2 WHERE name = 'rain:1'")
        #expect(try horizons() == [false, false])
        try store.checkpoint()
        try store.export()
        #expect(try store.count("pools WHERE name = 'rain:0'") == 0)
        #expect(try horizons() == [true, false])
    }

    @Test("A manifest has what left the store", arguments: RetentionStore.Kind.allCases)
    func manifest(_ kind: RetentionStore.Kind) throws {
        let store = try retired(kind)
        let leaving = "FROM claims WHERE pool = 'rain:0'"
        let sums = try ["count(*)", "sum(amount)"].flatMap {
            try store.engine.integers("SELECT \($0) \(leaving)", [])
        }
        try store.run(
            "INSERT INTO pool_titles VALUES ('rains', 'rain:0', 'a'), ('rains', 'rain:1', 'b')")
        let outcome = try store.export()
        let manifest = try #require(try ExportManifest.read(folder: outcome.folder ?? ""))
        let claims = try #require(manifest.files.first { $0.table == "claims" })
        #expect([claims.rows, claims.fen] == sums)
        #expect(try manifest.files == ExportManifest.stored(beginning: "", store.engine))
        let result = try ExportVerification(directories: [store.directory], store: store.url)
        #expect(result.remarks == [] && result.rows == outcome.rows)
        #expect(try store.count("pool_titles") == 1)
    }

    @Test("Each damage of an export is named, and nothing is changed")
    func damages() throws {
        let store = try retired(.sqlite)
        try store.export()
        let (file, list) = (
            try exportFile(store, "/claims."), try exportFile(store, "manifest.json")
        )
        let (bytes, text) = (try Data(contentsOf: file), try Data(contentsOf: list))
        var stamped = bytes
        // A gzip header's time, which no checksum of the format covers.
        stamped[4] ^= 1
        for damaged in [Data(), bytes.prefix(bytes.count / 2), bytes + bytes, stamped] {
            try damaged.write(to: file)
            #expect(
                try verify(store) == ["damaged"] && verify(store, withStore: false) == ["damaged"])
            #expect(try Data(contentsOf: file) == damaged)
        }
        try FileManager.default.removeItem(at: file)
        #expect(try verify(store) == ["missing"] && verify(store, withStore: false) == ["missing"])
        try bytes.write(to: file)
        let edited = String(decoding: text, as: UTF8.self).replacing(
            "\"rows\" : ", with: "\"rows\" : 1")
        for damaged in [Data("{".utf8), Data(edited.utf8)] {
            try damaged.write(to: list)
            #expect(try Set(verify(store)) == ["manifest"])
        }
        // As an earlier release has left them.
        try FileManager.default.removeItem(at: list)
        #expect(try verify(store) == ["manifest"])
        #expect(try Set(verify(store, withStore: false)) == ["unlisted"])
        try bytes.dropLast().write(to: file)
        #expect(try verify(store, withStore: false).contains("damaged"))
        try FileManager.default.removeItem(at: file.deletingLastPathComponent())
        #expect(try Set(verify(store)) == ["missing"])
    }

    @Test("A file that is damaged while it grows gets no final name", arguments: [true, false])
    func damagedPart(isCounted: Bool) throws {
        let store = try RetentionStore(.sqlite)
        let files = LedgerExports(store.engine, directory: store.directory, node: "a")
        let rows = try TableRows("claims", where: "1 = 1", [], limit: 10, store.engine)
        try files.store(files.write(rows, folder: "2030Z"))
        #expect(try verify(store) == ["unfinished"])
        // An earlier release has no such rows.
        if !isCounted { try store.run("DELETE FROM export_files") }
        let part = try exportFile(store, ".part")
        let bytes = try Data(contentsOf: part)
        try Data(count: bytes.count).write(to: part)
        #expect(try files.finish() == [part.path])
        try bytes.write(to: part)
        #expect(try files.finish() == [])
        #expect(try ExportVerification(directories: [store.directory], store: store.url).rows == 10)
    }

    @Test("Export files end with dates, yuan, users' ids and wins' keys")
    func readableColumns() throws {
        let store = try RetentionStore(.sqlite)
        try store.run(
            "DELETE FROM claims",
            "INSERT INTO claims VALUES (1, 'r', 7, 0, -5, 1709135999999, NULL, NULL, NULL), "
                + "(2, 'r', 9, 1, 12345, 1709136000000, NULL, '张三', 1 << 60)")
        let rows = try TableRows("claims", where: "1 = 1", [], store.engine)
        let text = String(
            decoding: ExportCSV.header(rows.table) + ExportCSV.lines(rows), as: UTF8.self)
        let ends: [String] = text.components(separatedBy: "\r\n").map {
            $0.components(separatedBy: ",").suffix(4).joined(separator: ",")
        }
        let expected = [
            "user_id,amount_yuan,granted_date,grant_key", "\"'7\",-0.05,2024-02-28 23:59:59,",
            "\"张三\",123.45,2024-02-29 00:00:00,\"'1000018df071b4000000000000000002\"", "",
        ]
        #expect(ends == expected)
        for day in stride(from: Int64(0), to: 160_000, by: 13) {
            let date = Date(timeIntervalSince1970: Double(day * 86_400 + 8 * 3_600)).ISO8601Format()
            let words = String(date.dropLast()).replacing("T", with: " ")
            #expect(ChinaTime.text(day * 86_400_000) == words)
        }
    }

    @Test("Titles of closed pools make room for new ones", arguments: RetentionStore.Kind.allCases)
    func titles(_ kind: RetentionStore.Kind) throws {
        let store = try RetentionStore(kind)
        try store.run("UPDATE pools SET closed = 0")
        func set(_ name: String) throws -> Bool {
            try PoolTitles.set("a", of: name, .rains, in: store.url, limit: 2)
        }
        #expect(try ["rain:0", "rain:1", "rain:2"].map(set) == [true, true, false])
        try store.retire("rain:1", entry: 1)
        #expect(try set("rain:2") && store.count("pool_titles WHERE name <> 'rain:1'") == 2)
    }

    @Test(
        "Only timers that have finished long ago are deleted",
        arguments: RetentionStore.Kind.allCases)
    func timers(_ kind: RetentionStore.Kind) throws {
        let store = try RetentionStore(kind)
        try store.run(
            "INSERT INTO timers (name, next_at, last_at, fired) VALUES ('old', NULL, 10, 1), "
                + "('young', NULL, 95, 1), ('cron', 200, 10, 1), ('waiting', 10, NULL, 0)")
        try TimerRetention.prune(store.url, retentionMs: 10) { 100 }
        #expect(try store.count("timers") == 3 && store.count("timers WHERE name = 'old'") == 0)
    }

    @Test("Opening balances stand in for postings", arguments: RetentionStore.Kind.allCases)
    func openings(_ kind: RetentionStore.Kind) throws {
        let store = try RetentionStore(kind)
        let wallets = ["user:a", "user:a ", "user:\u{e9}", "user:e\u{301}", "user:\"q\","]
        try store.engine.transaction(.write) {
            for number in 0..<1_500 {
                let timeMs =
                    RetentionStore.startMs + (number < 1_200 ? 0 : 20 * RetentionStore.dayMs)
                try store.engine.run(
                    "INSERT INTO postings VALUES (?, ?, 'external:bank', 3, 'transfer', NULL, ?)",
                    [
                        .text(wallets[number % 5]),
                        .text(String(format: "%011lx%018lx", timeMs, number)), .integer(timeMs),
                    ])
            }
        }
        let before = try store.lines(of: "postings")
        for (day, left) in [(40, 305), (60, 5)] as [(Int64, Int64)] {
            try store.export(onDay: day)
            #expect(try store.count("postings") == left)
            let sums = try store.engine.integers(
                "SELECT sum(fen) FROM postings GROUP BY wallet", [])
            #expect(sums == Array(repeating: 900, count: 5))
        }
        #expect(try store.lines(of: "postings", where: "kind <> 'opening'") == before)
        #expect(try LedgerExports.files(in: store.directory, holding: [wallets[4]]).count == 2)
        #expect(try LedgerExports.files(in: store.directory, holding: ["3", "user:"]) == [])
    }

    @Test(
        "A refund or payment that was decided just before its order left does not stall the shard")
    func race() throws {
        let store = try RetentionStore(.sqlite)
        let order = OrderID(shard: 9, number: 1)
        let place = ArchivedSlice(pool: PoolKey(rawValue: 5), slice: 0)
        let entries: [Entry] = [
            .orderRefunded(
                .init(order: order, request: "r", amountFen: 7, restock: 1, archived: place)),
            .paymentRefused(.init(order: order, payment: "p", amountFen: 7, archived: place)),
        ]
        let lane = entries.enumerated().map { index, entry in
            LaneEntry(
                EntryHeader(shard: 9, epoch: 1, sequence: UInt64(index + 1), timeMs: 1), entry)
        }
        try ship([MemoryLane(name: "late", entries: lane)], to: store.url.open(), seed: 1)
        #expect(try store.count("refunds WHERE order_id = '\(order.text)'") == 1)
        #expect(try store.count("payments WHERE order_id = '\(order.text)'") == 1)
        #expect(try store.count("outbox WHERE subject = '\(order.text)'") == 2)
    }

    @Test("The audit starts wherever a period ends, and a full one before it", arguments: 1...6)
    func auditStart(_ seed: Int) throws {
        let store = try RetentionStore(.sqlite, seed: UInt64(seed))
        let all = try store.audit().entries
        try store.checkpoint(at: "sequence * ((shard + \(seed)) % 4) / 3")
        try store.export(onDay: 1)
        let report = try store.audit()
        #expect(report.findings == [])
        #expect((1..<all).contains(report.entries))
        try store.run("UPDATE claims SET granted_at = 1")
        #expect(try store.audit()[.claimDiffers]?.count ?? 0 == report.claims)
        #expect(try store.audit(isFull: true)[.claimDiffers]?.count == store.count("claims"))
    }

    @Test(
        "A spreadsheet takes texts and long numbers as text",
        arguments: [
            ("=1+1", false, "\"'=1+1\""), ("\t@a", false, "\"'\t@a\""), ("-5", false, "\"'-5\""),
            ("'a", false, "\"''a\""), ("1e5", false, "\"'1e5\""), ("红\"", false, "\"红\"\"\""),
            ("-5", true, "-5"), ("9007199254740993", true, "\"'9007199254740993\""),
        ])
    func cells(_ cell: String, _ isNumber: Bool, _ expected: String) {
        var bytes: [UInt8] = []
        ExportCSV.append(cell, isNumber: isNumber, to: &bytes)
        #expect(bytes == Array(expected.utf8))
    }

    @Test("SQLite finds a user's claims in every generation of its index, also after an export")
    func claimIndex() throws {
        let store = try retired(.sqlite)
        let history = try StoreHistory(store.url)
        var users: [UserID?] = []
        try store.engine.read("SELECT DISTINCT user FROM claims", []) { users.append($0.user(0)) }
        func compare() throws {
            for case let user? in users {
                let found = try history.claims(of: user).map(\.grantID).sorted()
                let query = "SELECT grant_id FROM claims WHERE user = ? ORDER BY 1"
                #expect(try found == store.engine.integers(query, [.user(user)]))
            }
        }
        try ClaimUserIndex.extend(store.url, batch: 17, generation: 50) { true }
        #expect(try store.count("claim_users") == store.count("claims") / 17 * 17)
        #expect(try store.count("claim_users WHERE generation > 1") > 0)
        try compare()
        try store.export()
        try compare()
        #expect(
            try store.count("claim_users WHERE grant_id NOT IN (SELECT grant_id FROM claims)") == 0)
        let (condition, values) = ClaimUserIndex(store.engine).condition(user: 1)
        var plan: [Substring] = []
        try store.engine.read("EXPLAIN QUERY PLAN SELECT * FROM claims WHERE \(condition)", values)
        {
            if $0.text(3).hasPrefix("SCAN") { plan += $0.text(3).split(separator: " ") }
        }
        #expect(Set(plan).isDisjoint(with: ["claims", "c", "claim_users"]))
    }
}
