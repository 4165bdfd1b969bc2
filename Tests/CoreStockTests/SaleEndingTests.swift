import EdgeCluster
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Testing

@testable import CoreTestSupport
@testable import Pools

@Suite("The end of a sale")
struct SaleEndingTests {
    private let core = DomainCore(shards: 16)

    /// The reply to a command, after time has passed for the rounds that it may need.
    private func reply(_ line: String, from other: DomainCore? = nil) throws -> Value {
        let core = other ?? core
        let (request, payload) = try DomainCore.parse(line, isSalted: false)
        let number = core.send(request, payload)
        for _ in 0..<30 where core.replies[number] == nil { core.pass(ms: 100) }
        return try #require(core.replies[number], "\(line) has no reply")
    }

    private func reserve(_ user: Int, on other: DomainCore? = nil) throws -> String {
        let raw = try reply("STOCK.RESERVE s \(user) 1 r", from: other)
        guard case .integer(let order) = raw, order != 0 else { throw CancellationError() }
        return OrderID(rawValue: UInt64(bitPattern: order)).text
    }

    private func expired(_ core: DomainCore) -> Int {
        core.journal.count { if case .orderExpired = $0.entry { true } else { false } }
    }

    private var events: [String] {
        core.journal.compactMap { $0.entry.unitsEvent }.map { "\($0.type.rawValue) \($0.data)" }
    }

    /// Granted, returned and quarantined.
    private var totals: [[Int64]] {
        core.records.compactMap {
            guard case .settled(let totals)? = PoolRecord($0) else { return nil }
            return [totals.granted, totals.returned, totals.quarantined]
        }
    }

    // MARK: Outages

    enum Outage: CaseIterable { case restart, restartFromSnapshots, pause, stalledDisk }

    private func undergo(_ outage: Outage, ms: Int64, _ core: DomainCore) throws {
        switch outage {
        case .restart, .restartFromSnapshots:
            try core.restart(fromSnapshots: outage == .restartFromSnapshots, downMs: ms)
        case .pause: core.pass(ms: ms, strideMs: ms)
        case .stalledDisk:
            core.step { $0.stalledStreams = 1 << UInt64(CommitStream.disk) }
            core.pass(ms: ms)
            core.step { $0.stalledStreams = 0 }
        }
    }

    @Test(
        "payments that were made during an outage still buy, in a closing sale too",
        arguments: Outage.allCases, [1, 4])
    func outage(_ outage: Outage, slices: Int) throws {
        try core.pool("STOCK.CREATE s UNITS 50 HOLD 10 SLICES \(slices)")
        let orders = try (1...6).map { try reserve($0) }
        try core.pool("STOCK.CLOSE s")
        try undergo(outage, ms: 20_000, core)
        core.pass(ms: 29_500)
        for order in orders.dropLast() { #expect(try core.word("ORDER.PAY \(order) p") == "paid") }
        #expect(expired(core) == 0)
        core.pass(ms: 1_000)
        #expect(expired(core) == 1)
        #expect(totals == [[5, 45, 0]])
    }

    @Test("only the orders that fell due in an outage wait", arguments: Outage.allCases)
    func onlyThoseWait(_ outage: Outage) throws {
        try core.pool("STOCK.CREATE s UNITS 9 HOLD 10")
        _ = try reserve(1)
        core.pass(ms: 8_000)
        _ = try reserve(2)
        try undergo(outage, ms: 5_000, core)
        core.pass(ms: 5_300)
        #expect(expired(core) == 1)
        // A second outage does not prolong the grace, since it ends before it.
        try undergo(.stalledDisk, ms: 10_000, core)
        core.pass(ms: 14_000)
        #expect(expired(core) == 1)
        core.pass(ms: 1_500)
        #expect(expired(core) == 2)
    }

    @Test("an extension does not shorten the grace", arguments: [(1, 29), (60, 49)])
    func extendedInGrace(addedSeconds: Int, openSeconds: Int64) throws {
        try core.pool("STOCK.CREATE s UNITS 9 HOLD 10")
        let order = try reserve(1)
        try core.restart(fromSnapshots: false, downMs: 20_000)
        core.pass(ms: 1_000)
        try core.pool("ORDER.EXTEND \(order) \(addedSeconds) more")
        core.pass(ms: openSeconds * 1_000 - 1_500)
        #expect(expired(core) == 0)
        core.pass(ms: 2_000)
        #expect(expired(core) == 1)
    }

    @Test("a grace that was counted from a wrong clock does not outlast the correction")
    func wrongClock() throws {
        try core.pool("STOCK.CREATE s UNITS 9 HOLD 10")
        _ = try reserve(1)
        try core.restart(fromSnapshots: false, downMs: DomainCore.yearMs)
        core.pass(ms: 1_000)
        core.correct(byMs: DomainCore.yearMs)
        core.pass(ms: 8_500)
        #expect(expired(core) == 0)
        core.pass(ms: 1_000)
        #expect(expired(core) == 1)
    }

    // MARK: Withdrawals

    @Test(
        "a unit that is pending at the close withholds one unit from late payments",
        arguments: [1, 4], [false, true])
    func pendingAtClosing(slices: Int, fromSnapshots: Bool) throws {
        try core.pool("STOCK.CREATE s UNITS 20 HOLD 30 SLICES \(slices)")
        let orders = try (1...20).map { try reserve($0) }
        try core.pool("ORDER.EXTEND \(orders[19]) 600 more")
        #expect(try reply("STOCK.WITHDRAW s 1 w PENDING yes") == .integer(0))
        try core.pool("STOCK.CLOSE s")
        try core.restart(fromSnapshots: fromSnapshots)
        core.pass(ms: 31_000)
        let outcomes = try orders.dropLast().map { try reply("ORDER.PAY \($0) p") }
        #expect(outcomes == Array(repeating: Value.text("late"), count: 18) + [.text("refund")])
        try core.pool("ORDER.CANCEL \(orders[19])")
        #expect(totals == [[18, 1, 0]])
    }

    @Test("a closing sale gives its free units back", arguments: [1, 4], [false, true])
    func withdrawal(slices: Int, fromSnapshots: Bool) throws {
        try core.pool("STOCK.CREATE s UNITS 100 SLICES \(slices)")
        let order = try reserve(1)
        #expect(try core.word("STOCK.CLOSE s") == "ok")
        #expect(try reply("STOCK.WITHDRAW s 40 a") == .integer(40))
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(try reply("STOCK.WITHDRAW s 100 b") == .integer(59))
        #expect(try core.word("STOCK.RESERVE s 2 1 r") == "closed")
        #expect(try core.word("ORDER.PAY \(order) p") == "paid")
        #expect(totals == [[1, 0, 0]])
        #expect(try reply("STOCK.WITHDRAW s 100 b") == .integer(59))
        #expect(try reply("STOCK.WITHDRAW s 1 c") == .text("badArgument"))
    }

    @Test("a sale that an earlier release began to close takes no withdrawals", arguments: [1, 4])
    func closingEndsWithdrawals(slices: Int) throws {
        try core.pool("STOCK.CREATE s UNITS 4 HOLD 10 SLICES \(slices)")
        let orders = try (1...4).map { try reserve($0, on: core) }
        try core.pool("ORDER.EXTEND \(orders[3]) 600 more")
        #expect(try reply("STOCK.WITHDRAW s 1 w PENDING yes", from: core) == .integer(0))
        let first = core.journal.count
        try core.pool("STOCK.CLOSE s")
        guard
            case .poolControlled(let key, var control, _, _, let actor, _) = core.journal[first]
                .entry
        else { preconditionFailure("closing begins with another entry") }
        (control.givesBack, control.drains) = (false, slices > 1)
        let stored = Entry.poolControlled(
            key, control, requestHash: 0, value: 0, actor: actor, event: nil)
        core.journal[first...] = [(core.journal[first].header, stored)]
        try core.restart(fromSnapshots: false)
        core.pass(ms: 11_000)
        #expect(try reply("STOCK.WITHDRAW s 1 x", from: core) == .text("badArgument"))
        #expect(try reply("ORDER.PAY \(orders[0]) p", from: core) == .text("refund"))
    }

    // MARK: Creations

    @Test(
        "another request cannot create a pool that has given something",
        arguments: [
            ("RAIN", "AMOUNT 900 COUNT 9", "GRAB p 1"), ("STOCK", "UNITS 9", "RESERVE p 1 1 r"),
        ],
        [1, 4])
    func usedID(pool: (family: String, terms: String, take: String), slices: Int) throws {
        let creation = "\(pool.family).CREATE p \(pool.terms) SLICES \(slices)"
        for id in ["monday", "early"] {
            #expect(try core.word("\(creation) REQUEST \(id)") == "ok")
        }
        try core.pool("\(pool.family).\(pool.take)")
        try core.restart(fromSnapshots: true)
        #expect(try core.word("\(creation) REQUEST tuesday") == "exists")
        #expect(try core.word("\(creation) REQUEST monday") == "ok")
        #expect(try core.word(creation) == "ok")
    }

    // MARK: Events

    @Test("a refill is one event")
    func refill() throws {
        try core.pool("STOCK.CREATE s UNITS 9 SLICES 4")
        for _ in 0..<2 { try core.pool("STOCK.REFILL s 3 new") }
        #expect(events == [#"stock.refilled {"sku":"s","units":3,"inTotals":true}"#])
    }

    @Test("a resolution says whether the totals include it")
    func resolutions() throws {
        try core.pool("STOCK.CREATE s UNITS 9")
        try core.pool("RAIN.CREATE r AMOUNT 900 COUNT 9")
        let order = try reserve(1)
        try core.pool("ORDER.PAY \(order) p")
        for shard in core.node.shardIDs {
            core.step { $0.replicas = [.fence(shard), .lostEntries(shard)] }
        }
        for line in [
            "STOCK.RESOLVE s a RETURN", "STOCK.CLOSE s", "ORDER.REFUND \(order) x 0 RESTOCK 1",
            "STOCK.RESOLVE s b RETURN", "STOCK.RESOLVE s b RETURN", "RAIN.RESOLVE r a RELEASE",
        ] { try core.pool(line) }
        #expect(totals == [[1, 8, 0]])
        #expect(
            events == [
                #"stock.resolved {"sku":"s","resolution":"return","units":8,"inTotals":true}"#,
                #"stock.resolved {"sku":"s","resolution":"return","units":1,"inTotals":false}"#,
                #"rain.resolved {"rain":"r","resolution":"release","packets":9,"fen":900,"inTotals":true}"#,
            ])
    }

    @Test("a resolution that comes while slices seal waits for the totals")
    func resolutionWhileSealing() throws {
        var node = TestNode(cores: 2)
        node.send(.stock("s", units: 80, slices: 8))
        let order = node.send(.reserve("s", 1)).order
        node.send(.pay(order, "p"))
        // Only the query for the totals is lost, so the sale is closed and owes them.
        node.loses = { frame, _ in
            if case .inquire(_, _, let id) = frame { id != Drain.inquiry } else { false }
        }
        node.send(.on(.poolClose, "s", .stock))
        node.send(.refund(order, "x", 0, restock: 1))
        node = try node.restartedWithEarlierRefund()
        var owed: UInt64?
        node.loses = { frame, _ in
            guard case .inquire(_, _, let id) = frame else { return false }
            owed = min(owed ?? id, id)
            return id == owed
        }
        node.advance(toMs: node.nowMs + 1_000)
        node.post([.resolve("s", .retire, "back", .stock)])
        node.advance(toMs: node.nowMs + 1_000)
        #expect(node.takeAnswers().isEmpty)
        node.loses = { _, _ in false }
        for _ in 0..<3 { node.advance(toMs: node.nowMs + 1_000) }
        #expect(node.takeAnswers().map(\.isOK) == [true])
        let events = try node.journal.compactMap { frame in
            try frame.bytes.withUnsafeBytes { try JournalFrame.parse($0).entry().unitsEvent?.data }
        }
        #expect(events == [#"{"sku":"s","resolution":"return","units":1,"inTotals":false}"#])
    }

    @Test(
        "a unit that a refund returns before the totals counts once",
        arguments: [8, 40] as [UInt32])
    func restockBeforeTotals(slices: UInt32) throws {
        let node = TestNode(cores: 2, shards: 64)
        node.send(.stock("s", units: 80, slices: slices))
        let order = node.send(.reserve("s", 1)).order
        node.send(.pay(order, "p"))
        node.loses = { frame, _ in
            if case .subtotal = frame { return true }
            return if case .inquire(_, _, let id) = frame { id != Drain.inquiry } else { false }
        }
        node.send(.on(.poolClose, "s", .stock))
        node.send(.refund(order, "x", 0, restock: 1))
        node.loses = { _, _ in false }
        for _ in 0..<3 { node.advance(toMs: node.nowMs + 1_000) }
        let events = try node.entries().compactMap { entry -> String? in
            guard case .record(let record) = entry, case .settled(let totals)? = PoolRecord(record)
            else { return entry.unitsEvent?.data }
            return totals.event.data
        }
        #expect(
            events.sorted() == [
                #"{"sku":"s","resolution":"return","units":1,"inTotals":false}"#,
                #"{"sku":"s","units":80,"sold":1,"returned":79,"quarantined":0}"#,
            ])
    }

    // MARK: Losses

    @Test(
        "what a region's treasury held when it lost its log is not returned",
        arguments: [PoolKind.equal, .stock], [false, true])
    func lostRegion(kind: PoolKind, fromSnapshots: Bool) throws {
        let regions = ["north", "south"].map { RegionShare(name: $0, weight: 1) }
        var definition = PoolDefinition(
            name: "s", kind: kind, units: 200, amountFen: 20_000, minFen: kind == .stock ? 0 : 1,
            maxFen: 0, holdMs: kind == .stock ? 60_000 : 0, slices: 4, regions: regions,
            seed: DomainCore.seed, seedWasGiven: true, commitment: .zero, durability: .journal,
            initial: PoolTerms())
        (definition.sliceRegions, definition.hasBranches) = ([0, 1, 0, 1], true)
        let creation = DomainCore.request(.poolCreate, kind.family, "s")
        #expect(try core.settled(creation, .definition(definition, actor: "test")) == .text("ok"))
        let placement = Placement(shards: 16, cores: 1)
        // The south may have given all of its 100 units in the lost entries.
        for slice: UInt32 in [1, 3] {
            let shard = placement.shard(of: creation.pool, slice: slice)
            core.step { $0.replicas = [.fence(shard), .lostEntries(shard)] }
        }
        try core.restart(fromSnapshots: fromSnapshots)
        try core.pool(kind == .stock ? "STOCK.CLOSE s" : "RAIN.CLOSE s")
        core.pass(ms: 1_000)
        #expect(totals == [[0, 100, 100]])
    }
}
