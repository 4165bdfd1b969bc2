import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeReconciler
import EdgeTypes
import EdgeWire
import Foundation
import StoresTestSupport
import Synchronization
import Testing
import Wallets

@testable import Audit
@testable import Checkpoints
@testable import EdgeStores
@testable import PersonalData
@testable import StoreQueries
@testable import StoreRetention

@Suite("Closings of the books")
struct ClosingTests {
    private typealias Store = RetentionStore

    /// Every way to add up a wallet must agree with the plain sum of its postings.
    private func expectSums(_ store: Store, days: ClosedRange<Int>) throws {
        let history = try StoreHistory(store.url)
        var expected: [[UInt8]: Fen] = [:]
        try store.engine.read("SELECT wallet, fen FROM postings", []) {
            expected[Array($0.bytes(0)), default: 0] += $0.integer(1)
        }
        for day in days {
            let bound = String(format: "%011lx", Store.time(day: day) + 2_500)
            var found: [[UInt8]: Fen] = [:]
            try store.engine.transaction(.snapshot) {
                let closing = try Closing.verified(atOrBeforeMs: Store.time(day: day), store.engine)
                try WalletSums(
                    engine: store.engine, closing: closing, walletsAtOnce: day % 2 == 0 ? 3 : 100,
                    pageRows: day % 2 == 0 ? 5 : 100
                ).run { wallet, sum in
                    #expect(found[wallet] == nil)
                    found[wallet] = sum.stored.postedFen
                }
            }
            let (left, right) = (found.filter { $0.value != 0 }, expected.filter { $0.value != 0 })
            #expect(left == right, "day \(day)")
            for name in Store.wallets {
                let wallet = try #require(WalletName(name))
                let rows = try history.asOfOneMoment {
                    try $0.statement(
                        of: wallet, after: bound, before: "g", openingFen: nil, limit: 1)
                }
                guard let row = rows.last, row[3] != .text("opening") else { continue }
                let sum = try store.engine.integers(
                    "SELECT sum(fen) FROM postings WHERE wallet = ? AND transfer <= ?",
                    [.text(name), SQLValue(row[0])])
                #expect(row[8].number == sum[0], "\(name) on day \(day)")
            }
        }
    }

    @Test("Sums are right wherever closing is interrupted", arguments: Store.Kind.allCases)
    func interrupted(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        try store.trade(days: 0..<2)
        try store.trade(days: 4..<5)
        for steps in 1...60 {
            var left = steps
            let last = try store.close(onDay: 6) {
                left -= 1
                return left >= 0
            }
            try expectSums(store, days: 1...2)
            if last == Store.time(day: 6) { break }
        }
        let closings = try store.engine.integers(
            "SELECT closed_before FROM closings ORDER BY 1", [])
        #expect(closings == [1, 2, 5, 6].map(Store.time))
        try expectSums(store, days: 0...6)
        #expect(try store.auditRecent(.init(isFull: true)).findings == [])
    }

    @Test("A period with too many wallets gets several closings")
    func split() throws {
        let store = try Store(.sqlite)
        try store.trade(days: 0..<2)
        #expect(try store.close(onDay: 2, wallets: 3) == Store.time(day: 2))
        #expect(try store.count("closings") > 8)
        try expectSums(store, days: 0...2)
        #expect(try store.auditRecent().closingMs == Store.time(day: 1))
    }

    @Test("Another node's closing is left alone until its lease ends")
    func lease() throws {
        let store = try Store(.sqlite)
        try store.trade(days: 0..<1)
        try store.close(onDay: 1) { (try? store.count("closing_balances")) == 0 }
        #expect(try store.close(onDay: 1, node: "b") == nil)
        #expect(try store.close(onDay: 2, node: "b") == Store.time(day: 2))
        try expectSums(store, days: 0...2)
    }

    @Test(
        "A loss leaves the closings true, however long ago its shard wrote",
        arguments: Store.Kind.allCases)
    func loss(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        try store.trade(days: -2..<3)
        try store.close(onDay: 3)
        let header = EntryHeader(
            shard: 1, epoch: 900, sequence: try #require(EntryHeader.afterLoss(epoch: 900)),
            timeMs: Store.time(day: 3) + 5)
        let lane = MemoryLane(
            name: "loss", entries: [LaneEntry(header, .orderNumbersSkipped(next: 1 << 30))])
        try ship([lane], to: store.url.open(), seed: 1)
        #expect(try Closing.verified(store.engine)?.beforeMs == Store.time(day: 3))
        try expectSums(store, days: -2...3)
    }

    @Test("The books are not closed over a transfer that does not add up")
    func unbalanced() throws {
        let store = try Store(.sqlite)
        try store.trade(days: 0..<5)
        let damaged = "WHERE wallet = 'platform:gifts' AND posted_at = \(Store.time(day: 2))"
        try store.run("UPDATE postings SET fen = fen + 1 \(damaged)")
        #expect(throws: BookCloser.Unbalanced.self) { try store.close(onDay: 5) }
        #expect(try store.close(onDay: 5) == Store.time(day: 2))
        #expect(try store.auditRecent()[.transferUnbalanced]?.count == 1)
        try store.run("UPDATE postings SET fen = fen - 1 \(damaged)")
        #expect(try store.close(onDay: 6) == Store.time(day: 6))
        #expect(try store.auditRecent().findings == [])
    }

    @Test("Exports keep the closings true, and end the old ones", arguments: Store.Kind.allCases)
    func exports(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        try store.trade(days: 0..<6)
        try store.close(onDay: 4)
        // The first export leaves a closing to go on from, and the second does not.
        for (day, horizon) in [(32, 2), (37, 7)] {
            try store.export(onDay: Int64(day))
            try expectSums(store, days: horizon + 1...horizon + 2)
            #expect(try store.close(onDay: horizon + 4) == Store.time(day: horizon + 4))
            try expectSums(store, days: horizon + 1...horizon + 4)
            #expect(
                try store.count(
                    "closing_balances WHERE closed_before <= \(Store.time(day: horizon))") == 0)
            #expect(try store.auditRecent().findings == [])
            #expect(try store.auditRecent(.init(isFull: true)).findings == [])
        }
    }

    @Test("An erasure takes the closings along", arguments: Store.Kind.allCases)
    func erasure(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        let erasing = try StoreErasure(.number(7), in: store.url)
        let erasure = try erasing.begin(pseudonym: Erasure.pseudonym { 1 })
        // The second time, the user has come back, and the pseudonym has postings already.
        for first in [0, 3] {
            try store.trade(days: first..<first + 2)
            for name in ["user:7", "user@east:7"] {
                let fen = try store.engine.integers(
                    "SELECT balance FROM wallets WHERE wallet = ?", [.text(name)])[0]
                try store.transfer(fen, from: name, to: "user:a", atMs: Store.time(day: first + 2))
            }
            try store.close(onDay: first + 2)
            _ = try erasing.rewrite(erasure)
            for table in ["closing_balances", "closed_wallets", "postings"] {
                #expect(try store.count("\(table) WHERE wallet LIKE '%:7'") == 0)
            }
            #expect(try store.count("postings WHERE peer LIKE '%:7'") == 0)
            try expectSums(store, days: first...first + 2)
            try store.close(onDay: first + 3)
            #expect(try store.auditRecent(.init(isFull: true)).findings == [])
        }
    }

    private static let recent = "posted_at = \(Store.time(day: 3))"
    private static let paid =
        "(SELECT max(order_id) FROM orders WHERE state = 'paid' AND sku LIKE 'sku%')"
    private static let lastPayment =
        "(SELECT id FROM payments WHERE outcome = 'captured' ORDER BY at DESC LIMIT 1)"
    private static let ownClaims = "FROM claims WHERE pool LIKE 'rain%'"

    @Test(
        "An audit from a closing finds what one without closings finds",
        arguments: [
            "UPDATE postings SET fen = fen + 1 WHERE fen > 0 AND \(recent)",
            "UPDATE postings SET fen = fen * 2 WHERE \(recent)",
            "DELETE FROM postings WHERE \(recent)",
            "UPDATE postings SET wallet = 'user:nobody' WHERE fen > 0 AND \(recent)",
            "UPDATE wallets SET balance = balance + 1 WHERE wallet = 'user:a '",
            "DELETE FROM wallets WHERE wallet = 'user:idle'",
            "UPDATE holds SET state = 'held' WHERE hold = 'old1'",
            "UPDATE claims SET amount = amount + 1 WHERE grant_id = (SELECT min(grant_id) \(ownClaims))",
            "DELETE FROM claims WHERE grant_id = (SELECT max(grant_id) \(ownClaims))",
            "UPDATE claims SET user = 1 WHERE pool LIKE 'rain%'",
            "UPDATE slices SET granted_amount = granted_amount - 1 WHERE granted > 0 AND shard < 9",
            "DELETE FROM slices WHERE shard = 1", "DELETE FROM rains",
            "UPDATE stock SET price = price + 1",
            "UPDATE pools SET leased = 0 WHERE name LIKE 'sku%'",
            "UPDATE orders SET paid_fen = paid_fen - 1 WHERE order_id = \(paid)",
            "UPDATE orders SET state = 'reserved' WHERE order_id = \(paid)",
            "DELETE FROM orders WHERE order_id = \(paid)",
            "DELETE FROM refunds WHERE id = (SELECT min(id) FROM refunds)",
            "UPDATE payments SET settled_fen = 1 WHERE id = \(lastPayment)",
        ])
    func findings(damage: String) throws {
        let store = try Store(.sqlite)
        try store.addOldPools(0..<4)
        try store.trade(days: 0..<5)
        try store.transfer(3, from: "external:bank", to: "user:idle", atMs: Store.time(day: 0))
        try store.close(onDay: 4)
        var options = AuditOptions()
        options.ordersAtOnce = 40
        let clean = try store.auditRecent(options, oldest: 20)
        #expect(clean.findings == [] && clean.closingMs == Store.time(day: 3))
        try store.run(damage)
        let found = try [0, 200].map { try store.auditRecent(options, oldest: $0).findings }
        try store.run("DELETE FROM closings")
        let expected = try [0, 200].map { try store.auditRecent(options, oldest: $0).findings }
        func counts(_ findings: [Finding]) -> [FindingKind: Int64] {
            Dictionary(uniqueKeysWithValues: findings.map { ($0.kind, $0.count) })
        }
        #expect(found.map(counts) == expected.map(counts))
        #expect(found.contains { !$0.isEmpty })
    }

    @Test("A full audit finds what was changed before a closing, and in one")
    func full() throws {
        let store = try Store(.sqlite)
        try store.trade(days: 0..<4)
        try store.close(onDay: 4)
        let old = "WHERE posted_at = \(Store.time(day: 0))"
        try store.run("UPDATE postings SET fen = fen * 2 \(old)")
        #expect(try store.auditRecent().isClean)
        #expect(try store.auditRecent(.init(isFull: true))[.walletDiffers] != nil)
        try store.run(
            "UPDATE postings SET fen = fen / 2 \(old)", "UPDATE closed_wallets SET fen = 1")
        #expect(
            try store.auditRecent(.init(isFull: true))[.walletDiffers]?.field == "closing balance")
        try BookCloser.reopen(store.url, afterMs: 0)
        try store.close(onDay: 4)
        #expect(try store.auditRecent(.init(isFull: true)).findings == [])
    }

    @Test("An interrupted full audit goes on where it was", arguments: Store.Kind.allCases)
    func resumption(_ kind: RetentionStore.Kind) throws {
        struct Stopped: Error {}
        let store = try Store(kind)
        try store.trade(days: 0..<7)
        try store.close(onDay: 6)
        let path = store.directory + "/progress"
        /// - Returns: the days whose closings it has checked, and no report if it was stopped.
        func audit(stoppingAt day: Int = 99) -> (days: [Int], report: AuditReport?) {
            let days = Mutex<[Int]>([])
            var options = AuditOptions(isFull: true)
            options.progressPath = path
            options.onPeriod = { beforeMs, _ in
                days.withLock { $0.append(Int((beforeMs - Store.midnightMs) / Store.dayMs)) }
                if beforeMs == Store.time(day: day) { throw Stopped() }
            }
            let report = try? StoreAudit.run(
                store: store.url, sources: store.lanes.map { MemorySource($0, oldest: 20) },
                options: options)
            return (days.withLock { $0 }, report)
        }
        #expect(audit(stoppingAt: 3).days == [2, 3])
        let resumed = audit()
        #expect(resumed.days == [4, 5, 6] && resumed.report?.findings == [])
        #expect(resumed.report?.resumedFromMs != nil)
        #expect(try resumed.report?.postings == Int64(store.count("postings")))

        // Neither a finished audit nor one whose closings were made again is continued.
        #expect(audit(stoppingAt: 4).days == [2, 3, 4])
        try BookCloser.reopen(store.url, afterMs: Store.time(day: 2))
        try store.close(onDay: 6)
        #expect(audit().days == [2, 3, 4, 5, 6])

        for (table, column, rows) in [
            ("postings", "fen", "fen > 0 AND posted_at = \(Store.time(day: 3))"),
            ("closing_balances", "fen", "closed_before = \(Store.time(day: 4))"),
            ("closed_wallets", "fen", "wallet = 'user:7'"),
        ] {
            try store.run("UPDATE \(table) SET \(column) = \(column) + 1 WHERE \(rows)")
            let (days, report) = audit()
            #expect(days == (table == "closed_wallets" ? [2, 3, 4, 5, 6] : [2, 3]))
            #expect(report?.isClean == (table == "closing_balances"), "\(table)")
            try store.run("UPDATE \(table) SET \(column) = \(column) - 1 WHERE \(rows)")
        }
    }

    @Test(
        "A SKU that stays on sale is added up without later sales", arguments: Store.Kind.allCases)
    func lastingSale(_ kind: RetentionStore.Kind) throws {
        let costs = try [1, 10].map { scale in
            let store = try Store(kind)
            try store.addOldPools(0..<100 * scale, day: 5)
            // Claims have no index by rain, so the audit reads all since the journals' oldest rain.
            try store.run("DELETE FROM claims WHERE pool LIKE 'old%'")
            for day in [19, 20] { try store.close(onDay: day) }
            let cost = try work(store.engine) {
                let report = try store.auditRecent(oldest: 200)
                #expect(report.findings == [])
            }
            try store.run("UPDATE slices SET sold = sold + 1")
            #expect(try store.auditRecent(oldest: 200)[.totalDiffers]?.field == "units sold")
            return cost
        }
        #expect(costs[1] <= costs[0] + costs[0] / 20 + 20)
    }

    @Test("An erasure finds events in the index and after it", arguments: Store.Kind.allCases)
    func events(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        try store.addOldPools(0..<1)
        let own = [
            #"{"user":"8"}"#, #"{"user":"9","host":"8"}"#, #"{"to":{"wallet":"user@east:8"}}"#,
        ]
        let others = [#"{"user":"88","room":"8"}"#]
        try store.addEvents(own + others, first: 1, day: 0)
        try store.addEvents(own + others, first: 11, day: 2)
        try store.indexEvents(onDay: 2)
        let indexed = "event_users WHERE user_key = \(UserIndex.key(Array("8".utf8)))"
        let shard = "entry_id >= \(EntryID.all(of: Store.oldShard).lowerBound)"
        #expect(try store.count("\(indexed) AND \(shard)") == 3)
        let erasing = try StoreErasure(.number(8), in: store.url)
        _ = try erasing.rewrite(erasing.begin(pseudonym: Erasure.pseudonym { 1 }))
        #expect(try store.count("outbox WHERE \(shard) AND data LIKE '%erased%'") == 6)
        #expect(try store.count(indexed) == 0)
        try store.run("DELETE FROM outbox")
        try store.indexEvents(onDay: 9)
        #expect(try store.count("event_users") == 0)
    }

    @Test("The empty escrows of orders leave `wallets`", arguments: Store.Kind.allCases)
    func escrows(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        for number in 0..<5 {
            let escrow = BookCloser.orderEscrows + "\(number)"
            try store.transfer(5, from: "external:bank", to: escrow, atMs: Store.time(day: 0))
            try store.transfer(
                number == 0 ? 4 : 5, from: escrow, to: "user:a", atMs: Store.time(day: 1))
        }
        try store.close(onDay: 2)
        var closer = BookCloser(intervalMs: Store.dayMs, node: "a")
        closer.rowsAtOnce = 2
        try closer.tidy(store.url, nowMs: Store.time(day: 2))
        #expect(try store.count("wallets WHERE wallet LIKE 'escrow:%'") == 1)
        // No order or refund explains the fen that is left.
        for report in try [store.auditRecent(), store.auditRecent(.init(isFull: true))] {
            #expect(report.findings.map(\.kind) == [.escrowStranded])
        }
    }

    @Test("An old rain's empty escrow leaves, and is audited", arguments: Store.Kind.allCases)
    func rainEscrows(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        for (name, day, paid) in [("old", 0, 5), ("open", 0, 4), ("new", 2, 5)] {
            let (escrow, timeMs) = ("escrow:\(name)", Store.time(day: day))
            try store.transfer(5, from: "external:bank", to: escrow, atMs: timeMs)
            try store.transfer(Fen(paid), from: escrow, to: "user:a", atMs: timeMs)
        }
        // This rain has returned its money, although it has grants.
        var rain = ""
        try store.engine.read("SELECT min(pool) FROM claims", []) { rain = $0.text(0) }
        try store.transfer(5, from: "user:a", to: "escrow:\(rain)", atMs: Store.time(day: 0))
        try store.transfer(5, from: "escrow:\(rain)", to: "user:a", atMs: Store.time(day: 0))
        try store.close(onDay: 3)
        try BookCloser(intervalMs: Store.dayMs, node: "a")
            .tidy(store.url, nowMs: Store.time(day: 3) + 3_600_000)
        #expect(try store.count("wallets WHERE wallet LIKE 'escrow:%'") == 2)
        #expect(try store.count("wallets WHERE wallet IN ('escrow:open', 'escrow:new')") == 2)
        #expect(try store.auditRecent().findings == [])
        #expect(try store.auditRecent(.init(isFull: true)).findings == [])
        try store.run(
            "UPDATE rains SET state = 'closed'", "UPDATE slices SET sealed = 1",
            "UPDATE postings SET kind = 'rain_funding' WHERE wallet = 'escrow:\(rain)' AND fen > 0")
        #expect(try store.auditRecent(oldest: 0)[.rainMoney]?.count == 1)
        #expect(try store.auditRecent(.init(isFull: true))[.rainMoney]?.count == 1)
    }

    @Test("An export that was given up does not hold back closings", arguments: Store.Kind.allCases)
    func abandonedExport(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        try store.trade(days: 0..<6)
        try store.export(onDay: 32) { (try? store.count("postings WHERE kind = 'opening'")) == 0 }
        #expect(try store.count("ledger_period WHERE exported = 0") == 1)
        let closer = BookCloser(intervalMs: Store.dayMs, node: "b")
        #expect(try closer.run(store.url) { Store.startMs + 32 * Store.dayMs + 60_000 } == nil)
        #expect(try store.close(onDay: 34) == Store.time(day: 34))
        #expect(try store.count("ledger_period WHERE exporter = 'a'") == 0)
        try expectSums(store, days: 3...6)
        try store.export(onDay: 32)
        #expect(try store.count("ledger_period WHERE exported = 1") == 1)
        try expectSums(store, days: 3...6)
        #expect(try store.auditRecent(.init(isFull: true)).findings == [])
    }

    /// Adds a trade with these values in `wallet`, `order_payment` and `account`.
    private func addTrade(
        _ number: Int, _ texts: [String?], state: String = "succeeded", to store: Store
    ) throws {
        let id = Trade.id(.repayment, hash: String(format: "%027lx", number), shard: 0)
        let values: [SQLValue] = texts.map { $0.map(SQLValue.text) ?? .null }
        try store.engine.run(
            "INSERT INTO trades (id, state, wallet, order_payment, account, kind, provider) "
                + "VALUES (?, ?, ?, ?, ?, 'repayment', 'downpour')",
            [.text(id), .text(state)] + values)
    }

    @Test("An erasure renames every wallet of a trade", arguments: Store.Kind.allCases)
    func trades(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        let pseudonym = Erasure.pseudonym { 1 }
        let rows: [[String?]] = [
            ["user:8", nil, nil], ["user@east:8", nil, "a@example.com"],
            ["merchant:m", "user:8", nil], ["user:88", nil, "user@east:8"],
            ["user:88", "user@east-2:8", "user@example.com"], ["user:88", nil, "user@a:8"],
            ["user@east:\t", "user@east:88", "user@west:88"],
        ]
        for (number, row) in rows.enumerated() { try addTrade(number, row, to: store) }
        try addTrade(9, ["user:88", nil, "user:8"], state: "pending", to: store)
        let erasing = try StoreErasure(.number(8), in: store.url)
        #expect(try erasing.inspect().obstacles.map { $0.hasSuffix("is pending") } == [true])
        try store.run("UPDATE trades SET state = 'succeeded'")
        #expect(try erasing.rewrite(erasing.begin(pseudonym: pseudonym))["trades"] == 7)
        for (column, count) in [("wallet", 2), ("order_payment", 2), ("account", 3)] {
            #expect(try store.count("trades WHERE \(column) LIKE '%:8'") == 0)
            #expect(try store.count("trades WHERE \(column) LIKE '%:\(pseudonym)'") == count)
        }
        // Only the user's own account at a provider is emptied.
        #expect(try store.count("trades WHERE account LIKE '%@example.com'") == 1)
    }

    @Test("An erasure does not read the trades of a whole region", arguments: Store.Kind.allCases)
    func regionalTrades(_ kind: RetentionStore.Kind) throws {
        let store = try Store(kind)
        let costs = try [0..<30, 30..<300].map { numbers in
            try store.engine.transaction(.write) {
                for number in numbers {
                    let wallet = "user@\(number % 2 == 0 ? "east" : "west"):u\(number)"
                    try addTrade(number, [wallet, wallet, wallet], to: store)
                }
            }
            let source = UserRows(engine: store.engine, user: .number(8))
            return try work(store.engine) { try source.scan(.trades) { #expect($0.isEmpty) } }
        }
        #expect(costs[1] <= costs[0] + 20)
    }

    /// Adds the records of retired rains to the old pools' shard, one for each funder.
    private func addRetiredRains(fundedBy funders: [String], first: UInt64, to store: Store) throws
    {
        try store.engine.transaction(.write) {
            for (sequence, funder) in zip(first..., funders) {
                var rain = PoolDefinition(
                    name: Text64("gone\(sequence)"), kind: .spread, units: 1, amountFen: 5,
                    minFen: 1, maxFen: 5, holdMs: 0, slices: 1, regions: [],
                    seed: Bits256(1, 2, 3, 4), seedWasGiven: false, commitment: Bits256(5, 6, 7, 8),
                    durability: .journal, initial: PoolTerms(opensMs: 0, closesMs: 0, limit: 1))
                rain.funder = WalletName(funder)
                let key = PoolKey.of(.rain, rain.name)
                let entry = Entry.retirement(key, .recorded(RetiredPool(rain, terms: rain.initial)))
                try store.engine.run(
                    "INSERT INTO retired_rains VALUES (?, ?, ?)",
                    [
                        .integer(EntryID.of(shard: Store.oldShard, sequence: sequence)), .key(key),
                        .text(JournalCodec.text(of: entry)),
                    ])
            }
        }
    }

    @Test(
        "After an export, an erasure finds its user's retired rains without reading the others",
        arguments: Store.Kind.allCases)
    func fundedRains(_ kind: RetentionStore.Kind) throws {
        let costs = try [1, 10].map { scale in
            let store = try Store(kind)
            try store.addOldPools(0..<1)
            try store.transfer(3, from: "external:bank", to: "user:8", atMs: Store.time(day: 0))
            try store.transfer(3, from: "user:8", to: "user:a", atMs: Store.time(day: 0))
            try store.export()
            let own = ["user:8", "user@east:8", "merchant:8"]
            let others = (0..<150 * scale).map { "user:u\($0)" }
            try addRetiredRains(fundedBy: own + others, first: 1, to: store)
            try BookCloser(intervalMs: Store.dayMs, node: "a")
                .tidy(store.url, nowMs: Store.time(day: 40))
            try addRetiredRains(fundedBy: own, first: 10_000, to: store)
            let erasing = try StoreErasure(.number(8), in: store.url)
            let erasure = try erasing.begin(pseudonym: Erasure.pseudonym { 1 })
            let cost = try work(erasing.source.engine) {
                let rows = try erasing.rewrite(erasure)
                #expect(rows["retired_rains"] == 4)
            }
            #expect(try store.count("rain_funders WHERE user_key <> 0") == others.count)
            return cost
        }
        #expect(costs[1] <= costs[0] + costs[0] / 20 + 20)
    }

    /// OceanBase's kernel counts no rows, so there the jobs are only checked for their results.
    private func countsWork(_ kind: Store.Kind) -> Bool {
        kind == .sqlite || !MariaServer.sharesOceanBase
    }

    /// The work that a connection has done: MySQL's rows read, or the steps of SQLite's statements.
    private func work(_ engine: any SQLEngine, _ job: () throws -> Void) throws -> Int64 {
        func count() throws -> Int64 {
            guard engine.locksRows else {
                return try engine.integers(
                    "SELECT sum(nstep) FROM sqlite_stmt WHERE sql NOT LIKE '%sqlite_stmt%'", [])[0]
            }
            var sum: Int64 = 0
            try engine.read("SHOW SESSION STATUS LIKE 'Handler_read%'", []) { sum += $0.integer(1) }
            return sum
        }
        let before = try count()
        try job()
        return try count() - before
    }

    @Test("Ten times the history makes no job read more", arguments: Store.Kind.allCases)
    func independence(_ kind: RetentionStore.Kind) throws {
        let costs = try [1, 10].map { scale -> [String: Int64] in
            let store = try Store(kind)
            try store.addOldPools(0..<150 * scale)
            try store.trade(days: -3 * scale..<0, rounds: 12)
            try store.trade(days: 0..<2)
            try store.transfer(3, from: "external:bank", to: "user:8", atMs: Store.time(day: 0))
            try store.transfer(3, from: "user:8", to: "user:a", atMs: Store.time(day: 1))
            try store.close(onDay: 1)
            let event = #"{"user":"a","host":"b"}"#
            try store.addEvents(Array(repeating: event, count: 300 * scale), first: 1, day: -3)
            try store.indexEvents(onDay: 1)
            try ClaimUserIndex.extend(store.url, batch: 75) { true }
            var costs: [String: Int64] = [:]
            func measure(_ name: String, _ job: (any SQLEngine) throws -> Void) throws {
                let engine = try store.url.openForReading()
                defer { engine.close() }
                costs[name] = try work(engine) { try job(engine) }
            }
            try measure("audit") { engine in
                let report = try store.auditRecent(through: engine)
                #expect(report.findings == [])
            }
            try measure("repair") { engine in
                let books = StoredBooks(engine: engine, log: try StoredLog(borrowing: engine))
                #expect(try books.differingWallets().isEmpty)
            }
            try measure("closing") { engine in
                try PostingScan(engine: engine, fromMs: Store.time(day: 1), pageRows: 4)
                    .run { _, _, _ in
                    } unbalanced: {
                        Issue.record("\($0.id)")
                    }
            }
            let history = try StoreHistory(store.url)
            costs["statement"] = try work(history.engine) {
                let rows = try history.statement(
                    of: try #require(WalletName("external:bank")),
                    after: String(format: "%011lx", Store.time(day: 1)), before: "g",
                    openingFen: nil,
                    limit: 10)
                #expect(rows.count == 10)
            }
            for user in [8, 123_456] as [UserID] {
                let erasing = try StoreErasure(.number(user), in: store.url)
                costs["erasure of \(user)"] = try work(erasing.source.engine) {
                    #expect(try erasing.inspect().obstacles == [])
                    let rows = try erasing.rewrite(
                        erasing.begin(pseudonym: Erasure.pseudonym { user }))
                    #expect(rows["postings"] == (user == 8 ? 4 : nil))
                }
            }
            return costs
        }
        for (job, cost) in costs[0] where countsWork(kind) {
            let most: Int64 = cost + cost / 20 + 20
            #expect(cost > 0 && costs[1][job, default: .max] <= most, "\(job): \(costs)")
        }
    }
}
