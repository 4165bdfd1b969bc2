import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport
@testable import Pools

@Suite("Sales beside a team's own books")
struct SaleBooksTests {
    private let core = DomainCore(shards: 16)

    /// The reply to a command, after time has passed for the rounds that it may need.
    private func reply(_ line: String) throws -> Value {
        let (request, payload) = try DomainCore.parse(line, isSalted: false)
        let number = core.send(request, payload)
        for _ in 0..<30 where core.replies[number] == nil { core.pass(ms: 100) }
        return try #require(core.replies[number], "\(line) has no reply")
    }

    private func reserve(_ sku: String, _ user: Int, units: Int = 1) throws -> String? {
        let raw = try reply("STOCK.RESERVE \(sku) \(user) \(units) r")
        guard case .integer(let order) = raw, order != 0 else { return nil }
        return OrderID(rawValue: UInt64(bitPattern: order)).text
    }

    private func shown(_ keys: String...) throws -> [Value] {
        try keys.map { try core.info("STOCK.INFO s", $0) ?? .null }
    }

    private func numbers(_ values: Int64?...) -> [Value] {
        values.map { $0.map(Value.integer) ?? .null }
    }

    /// The units of each taking.
    private var takings: [Int64] {
        core.journal.compactMap {
            guard case .stockWithdrawn(let step) = $0.entry, step.units > 0 else { return nil }
            return step.units
        }
    }

    @Test("refunds follow what the buyer was charged", arguments: [false, true])
    func charged(fromSnapshots: Bool) throws {
        try core.pool("STOCK.CREATE s UNITS 3 PRICE 990")
        let order = try #require(try reserve("s", 1))
        #expect(try core.word("ORDER.PAY \(order) p 1590 CHARGED 1590") == "mismatch")
        #expect(try core.word("ORDER.PAY \(order) p 990 CHARGED 1590") == "paid")
        #expect(try core.word("ORDER.PAY \(order) twice CHARGED 2000") == "refund")
        try core.restart(fromSnapshots: fromSnapshots)
        for (line, word) in [
            ("ORDER.PAY \(order) p 990 CHARGED 1590", "repeat"), ("ORDER.PAY \(order) p", "repeat"),
            ("ORDER.PAY \(order) p CHARGED 1591", "mismatch"),
            ("ORDER.REFUND \(order) a 1591", "badArgument"),
            ("ORDER.REFUND \(order) a 990", "refunded"),
            ("ORDER.REFUND \(order) c 2001 PAYMENT twice", "badArgument"),
            ("ORDER.REFUND \(order) c 2000 PAYMENT twice", "refunded"),
        ] { #expect(try core.word(line) == word, "\(line)") }
        #expect(try core.info("ORDER.INFO \(order)", "state") == .text("paid"))
        #expect(try core.info("ORDER.INFO \(order)", "charged") == .integer(1590))
        #expect(try core.word("ORDER.REFUND \(order) b 600") == "refunded")
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try core.info("ORDER.INFO \(order)", "state") == .text("refunded"))
    }

    @Test("a note is in the entry of a reservation, also after a check of eligibility")
    func note() throws {
        try core.pool("STOCK.CREATE s UNITS 9 SLICES 4 REQUIRE vip")
        #expect(try core.word("STOCK.RESERVE s ann 1 r NOTE 北京", tag: "vip") == "reserved")
        #expect(try core.word("STOCK.RESERVE s ann 1 r NOTE other", tag: "vip") == "repeat")
        #expect(try core.word("STOCK.RESERVE s 7 1 r NOTE x TAGS vip") == "reserved")
        let notes: [String] = core.journal.compactMap {
            guard case .orderReserved(let order, let note) = $0.entry else { return nil }
            return "\(order.userText?.description ?? "\(order.user)") \(note?.text ?? "")"
        }
        #expect(notes == ["ann 北京", "7 x"])
        try core.pool("STOCK.CREATE lot UNITS 9 DRAW 5")
        #expect(try core.word("STOCK.RESERVE lot 7 1 r NOTE x") == "badArgument")
    }

    @Test(
        "a repeated payment gets `refunded` once all its money is back, and all nodes know the word"
    )
    func returnedPayment() throws {
        try core.pool("STOCK.CREATE s UNITS 9 PRICE 100")
        let order = try core.order("STOCK.RESERVE s 1 1 r")
        try core.pool("ORDER.CANCEL \(order)")
        for part in ["a 40", "b 60"] {
            #expect(try core.word("ORDER.PAY \(order) p") == "refund")
            try core.pool("ORDER.REFUND \(order) \(part) PAYMENT p")
        }
        #expect(try core.word("ORDER.PAY \(order) p") == "refunded")
        #expect(try core.word("ORDER.PAY \(order) q") == "refund")
    }

    @Test("a wallet cannot pay for a SKU without PRICE", arguments: [false, true])
    func unpriced(fromSnapshots: Bool) throws {
        for line in ["bare UNITS 9", "free UNITS 9 PRICE 0", "held UNITS 9", "freed UNITS 9"] {
            try core.pool("STOCK.CREATE " + line)
        }
        for line in ["held a HOLD 60", "freed a PRICE 0", "freed b HOLD 60"] {
            try core.pool("STOCK.ALTER " + line)
        }
        try core.restart(fromSnapshots: fromSnapshots)
        let words = try ["bare", "free", "held", "freed"].map {
            let order = try core.order("STOCK.RESERVE \($0) 1 1 r")
            return try core.word("ORDER.PAY \(order) p WALLET merchant:m")
        }
        #expect(words == ["badArgument", "paid", "badArgument", "paid"])
    }

    @Test("the retry of an ended reservation gets `ended`")
    func ended() throws {
        try core.pool("STOCK.CREATE s UNITS 9 HOLD 1")
        let orders = try (1...3).map { try core.order("STOCK.RESERVE s \($0) 1 r") }
        try core.pool("ORDER.CANCEL \(orders[0])")
        try core.pool("ORDER.PAY \(orders[2]) p")
        core.pass(ms: 1_200)
        #expect(
            try (1...3).map { try core.word("STOCK.RESERVE s \($0) 1 r") } == [
                "ended", "ended", "repeat",
            ])
        #expect(try core.order("STOCK.RESERVE s 1 1 r") == orders[0])
    }

    @Test("a cancellation with UNPAID no does not count as unpaid", arguments: [false, true])
    func excused(fromSnapshots: Bool) throws {
        try core.delivered("group.set g wins 1 unpaid 1")
        try core.pool("STOCK.CREATE s UNITS 9 GROUP g")
        try core.pool("ORDER.CANCEL \(core.order("STOCK.RESERVE s 1 1 a")) UNPAID no")
        try core.restart(fromSnapshots: fromSnapshots)
        try core.pool("ORDER.CANCEL \(core.order("STOCK.RESERVE s 1 1 b"))")
        #expect(try core.word("STOCK.RESERVE s 1 1 c") == "limit")
    }

    @Test("a refill and a withdrawal that were stored without stamps are still recognised")
    func unstamped() throws {
        try core.pool("STOCK.CREATE s UNITS 9 SLICES 4")
        #expect(try reply("STOCK.WITHDRAW s 1 w") == .integer(1))
        try core.pool("STOCK.REFILL s 3 f")
        for (index, (_, entry)) in core.journal.enumerated() {
            if case .stockWithdrawn(var step) = entry {
                step.stamp = nil
                core.journal[index].entry = .stockWithdrawn(step)
            } else if case .poolFunded(let key, let units, let hash, let actor, _, _) = entry {
                core.journal[index].entry = .poolFunded(
                    key, units: units, requestHash: hash, actor: actor, stamp: nil, sku: nil)
            }
        }
        for fromSnapshots in [false, true] {
            try core.restart(fromSnapshots: fromSnapshots)
            #expect(try reply("STOCK.WITHDRAW s 1 w") == .integer(1))
            #expect(try core.word("STOCK.REFILL s 3 f") == "ok")
            #expect(try core.word("STOCK.REFILL s 4 f") == "mismatch")
            #expect(try core.info("STOCK.INFO s", "available") == .integer(11))
        }
    }

    @Test(
        "late payments of a closing sale do not depend on its slices", arguments: [1, 8],
        [false, true])
    func latePayments(slices: Int, fromSnapshots: Bool) throws {
        try core.pool("STOCK.CREATE s UNITS 25 HOLD 5 SLICES \(slices)")
        let late = try (1...20).map { try #require(try reserve("s", $0)) }
        core.pass(ms: 5_200)
        let open = try (21...30).map { try #require(try reserve("s", $0)) }
        for order in open.dropLast() { try core.pool("ORDER.PAY \(order) p") }
        #expect(try core.word("STOCK.CLOSE s") == "ok")
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try reserve("s", 99) == nil)
        #expect(try shown("state", "available", "returned") == [.text("closing")] + numbers(15, 0))
        let outcomes = try late.prefix(14).map { try reply("ORDER.PAY \($0) p") }
        #expect(outcomes.allSatisfy { $0 == .text("late") }, "\(outcomes)")
        #expect(try core.word("ORDER.PAY \(open[9]) p") == "paid")
        #expect(try shown("state", "sold", "returned") == [.text("closed")] + numbers(24, 1))
        #expect(try reply("ORDER.PAY \(late[19]) p") == .text("refund"))
    }

    @Test("a sale without unpaid orders is closed when CLOSE replies")
    func closesAtOnce() throws {
        try core.pool("STOCK.CREATE s UNITS 25 SLICES 8")
        #expect(try core.word("STOCK.CLOSE s") == "ok")
        #expect(try shown("state", "returned") == [.text("closed"), .integer(25)])
    }

    @Test("units that a loss has left in doubt do not count as returned")
    func totalsAfterLoss() throws {
        try core.pool("RAIN.CREATE r AMOUNT 1000 COUNT 10 SLICES 2")
        let definitions: [PoolDefinition] = core.journal.compactMap {
            guard case .poolCreated(let definition, _) = $0.entry else { return nil }
            return definition
        }
        let definition = try #require(definitions.first)
        var home = Treasury(definition, pool: .of(.rain, definition.name), createdMs: 0)
        home.restore(funded: 10, returned: 0, isClosed: true)
        var slices = SliceTotals()
        (slices.granted, slices.grantedFen) = (2, 200)
        (slices.quarantined, slices.quarantinedFen) = (3, 300)
        func totals() -> [Int64] {
            let all = PoolTotals(home, slices)
            return [all.returned, all.returnedFen, all.quarantined, all.quarantinedFen]
        }
        // The home has lost its allotment of 5 packets.
        #expect(totals() == [5, 500, 3, 300])
        // A slice has lost an allotment of 1 packet, whose amount is unknown.
        home.restore(home.parts[0].soldOut, [UnitRange(start: 6, count: 4)], part: 0)
        #expect(totals() == [4, 0, 4, 800])
    }

    @Test("what a home held when it lost entries is not returned", arguments: [false, true])
    func totalsAfterLossOfHome(fromSnapshots: Bool) throws {
        let core = DomainCore(shards: 4)
        try core.pool("STOCK.CREATE s UNITS 1000 SLICES 4")
        for shard in core.node.shardIDs {
            core.step { $0.replicas = [.fence(shard), .lostEntries(shard)] }
        }
        try core.restart(fromSnapshots: fromSnapshots)
        try core.pool("STOCK.CLOSE s")
        core.pass(ms: 1_000)
        let totals: [[Int64]] = core.records.compactMap {
            guard case .settled(let totals)? = PoolRecord($0) else { return nil }
            return [totals.granted, totals.returned, totals.quarantined]
        }
        #expect(totals == [[0, 0, 1000]])
    }

    @Test("freed units go to a pending withdrawal first", arguments: [1, 4], [false, true])
    func pending(slices: Int, fromSnapshots: Bool) throws {
        try core.pool("STOCK.CREATE s UNITS 6 LIMIT 3 HOLD 30 SLICES \(slices)")
        let one = try #require(try reserve("s", 1))
        let three = try #require(try reserve("s", 2, units: 3))
        let other = try #require(try reserve("s", 3))
        #expect(try reply("STOCK.WITHDRAW s 4 w PENDING yes") == .integer(1))
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try reply("STOCK.WITHDRAW s 4 w") == .text("mismatch"))
        try core.pool("ORDER.CANCEL \(one)")
        #expect(try reserve("s", 4) == nil)
        #expect(try shown("units", "available", "withdrawing") == numbers(4, 0, 2))
        try core.pool("ORDER.CANCEL \(three)")
        #expect(try shown("units", "available", "withdrawing") == numbers(2, 1, nil))
        #expect(try reserve("s", 5) != nil)
        #expect(try reply("STOCK.WITHDRAW s 4 w PENDING yes") == .integer(1))

        #expect(try reply("STOCK.WITHDRAW s 2 x PENDING yes") == .integer(0))
        try core.pool("STOCK.REFILL s 1 f")
        #expect(try shown("units", "available", "withdrawing") == numbers(2, 0, 1))
        try core.pool("STOCK.CLOSE s")
        try core.pool("ORDER.CANCEL \(other)")
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try shown("units", "available", "withdrawing") == numbers(1, 0, nil))
        #expect(takings == [1, 1, 2, 1, 1])
    }

    @Test(
        "an expired order's units go to a pending withdrawal, and not to its late payment",
        arguments: [1, 4])
    func pendingBeforeLatePayment(slices: Int) throws {
        try core.pool("STOCK.CREATE s UNITS 4 LIMIT 4 HOLD 5 SLICES \(slices)")
        let order = try #require(try reserve("s", 1, units: 4))
        #expect(try reply("STOCK.WITHDRAW s 4 w PENDING yes") == .integer(0))
        core.pass(ms: 5_200)
        #expect(try reply("ORDER.PAY \(order) p") == .text("refund"))
        #expect(takings == [4])
    }

    @Test(
        "a late payment does not buy the units that were pending when its sale closed",
        arguments: [1, 4], [false, true])
    func pendingAtClosing(slices: Int, fromSnapshots: Bool) throws {
        try core.pool("STOCK.CREATE s UNITS 4 LIMIT 4 HOLD 10 SLICES \(slices)")
        let late = try #require(try reserve("s", 1, units: 3))
        core.pass(ms: 5_000)
        let timely = try #require(try reserve("s", 2))
        #expect(try reply("STOCK.WITHDRAW s 3 w PENDING yes") == .integer(0))
        try core.pool("STOCK.CLOSE s")
        try core.restart(fromSnapshots: fromSnapshots)
        core.pass(ms: 5_200)
        #expect(try reply("ORDER.PAY \(late) p") == .text("refund"))
        #expect(try reply("ORDER.PAY \(timely) q") == .text("paid"))
        core.pass(ms: 2_000)
        #expect(try shown("state", "sold", "returned") == [.text("closed")] + numbers(1, 0))
        #expect(takings == [3])
    }

    @Test("a draw's waiting list gets nothing while a withdrawal is pending")
    func pendingBeforeWaitingList() throws {
        try core.pool("STOCK.CREATE s UNITS 2 HOLD 3 DRAW 1")
        for user in 1...5 { try core.pool("STOCK.RESERVE s \(user) 1 r") }
        core.pass(ms: 1_500)
        #expect(core.winners("s").count == 2)
        #expect(try reply("STOCK.WITHDRAW s 1 w PENDING yes") == .integer(0))
        core.pass(ms: 3_000)
        #expect(takings == [1])
        #expect(core.winners("s").count == 3)
    }

    @Test("corrections leave room for ALTER, and the first ids outlast the later ones")
    func manyCorrections() throws {
        try core.pool("STOCK.CREATE s UNITS 9000")
        for index in 0..<Limits.operatorRequestsPerPool + 2 {
            try core.pool("STOCK.WITHDRAW s 1 w\(index)")
        }
        #expect(try core.word("STOCK.ALTER s a PRICE 5") == "ok")
        try core.restart(fromSnapshots: true, downMs: CorrectionLog.retentionMs - 1_000)
        try core.pool("STOCK.REFILL s 1 first-day")
        try core.pool("STOCK.WITHDRAW s 1 w4097")
        #expect(try shown("units") == numbers(4_903))
        core.pass(ms: 2_000, strideMs: 2_000)
        try core.pool("STOCK.REFILL s 1 second-day")
        try core.pool("STOCK.WITHDRAW s 1 w4095")
        #expect(try shown("units") == numbers(4_904))
        // This id is forgotten, so it counts as a new request, on replicas too.
        try core.pool("STOCK.WITHDRAW s 1 w4097")
        try core.restart(fromSnapshots: false)
        #expect(try shown("units") == numbers(4_903))
    }

    @Test("a week of one correction a second needs no more memory than its first day")
    func week() {
        var log = CorrectionLog()
        var days: [(count: Int, capacity: Int)] = []
        let first = Limits.operatorRequestsPerPool
        for second in 1...(7 * 86_400 + first) {
            let stamp = CorrectionStamp(timeMs: Int64(second) * 1_000, forgets: true)
            precondition(log.hasRoom(stamp))
            log.put(UInt64(second), value: 1, stamp)
            if second > first, (second - first) % 86_400 == 0 {
                days.append((log.count, log.capacity))
            }
        }
        #expect(days.map(\.count) == [first + 86_400] + Array(repeating: first + 86_401, count: 6))
        #expect(Set(days.map(\.capacity)).count == 1, "\(days)")
        let last = UInt64(7 * 86_400 + first)
        #expect([log[1], log[last - 86_400], log[last - 86_401]] == [1, 1, nil])
    }

    @Test("a day's corrections have a limit, and a clock that was ahead does not prolong it")
    func limit() {
        var log = CorrectionLog()
        let ahead = CorrectionStamp(timeMs: 1 << 50, forgets: false)
        for hash in 1..<(Limits.operatorRequestsPerPool + Limits.correctionsPerDay) {
            log.put(UInt64(hash), value: 1, ahead)
        }
        log.put(.max, value: 1, CorrectionStamp(timeMs: 0, forgets: true))
        let laterMs = CorrectionLog.retentionMs + 1
        #expect(!log.hasRoom(CorrectionStamp(timeMs: laterMs - 1, forgets: true)))
        #expect(!log.hasRoom(CorrectionStamp(timeMs: laterMs, forgets: false)))
        #expect(log.hasRoom(CorrectionStamp(timeMs: laterMs, forgets: true)))
    }
}
