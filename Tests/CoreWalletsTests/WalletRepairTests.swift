import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

@Suite("Wallets after a loss")
struct WalletRepairTests {
    private static let shards = 4
    private static let retentionMs: Int64 = 300_000
    private static let bank = name("external:" + LoadTestID.prefix, on: 0)
    private static let ann = name("user:ann", on: 1)
    private static let shop = name("merchant:shop", on: 2)
    private static let bob = name("user:bob", on: 3)

    private let bank = Self.bank
    private let ann = Self.ann
    private let shop = Self.shop
    private let bob = Self.bob
    private let core: DomainCore
    private var payment: String { "wallet.transfer \(ann) \(shop) 100 pay" }
    /// The journal's length once Ann has 1,000 fen.
    private let funded: Int

    init() throws {
        var settings = WalletSettings()
        settings.retentionMs = Self.retentionMs
        core = DomainCore(
            shards: Self.shards, domains: Domain.all(hasStore: true, wallets: settings))
        _ = try core.settled("wallet.transfer \(Self.bank) \(Self.ann) 1000 fund")
        funded = core.journal.count
    }

    private static func name(_ prefix: String, on shard: ShardID) -> String {
        var number = 0
        while WalletName("\(prefix)\(number)")?.shard(of: shards) != shard { number += 1 }
        return "\(prefix)\(number)"
    }

    private func balances(_ wallets: String...) throws -> [Fen] {
        try wallets.map { try core.money($0)[0] }
    }

    private func outcome(_ line: String) throws -> Value {
        let reply = try core.settled(line)
        return reply.parts.first ?? reply
    }

    private func repair() throws -> [Correction.Reason] { try core.repair() }

    @Test("the funder of a lost rain gets its money back")
    func lostRain() throws {
        let escrow = Self.name("escrow:r", on: 2)
        let rain = try #require(Text64(escrow.dropFirst("escrow:".count).utf8))
        #expect(try core.create(.equal, rain, fen: 600, funder: ann) == .text("ok"))
        try core.lose([2], after: funded)
        core.settle()
        #expect(try balances(ann, escrow) == [400, 0])
        #expect(try repair() == [.lostRain])
        #expect(try balances(ann, escrow, "external:loss") == [1_000, 0, 0])
    }

    @Test(
        "each funder of a rain that was lost twice gets its money back", arguments: [true, false])
    func twoFunders(isRepairedBetween: Bool) throws {
        let escrow = Self.name("escrow:r", on: 2)
        let rain = try #require(Text64(escrow.dropFirst("escrow:".count).utf8))
        _ = try core.settled("wallet.transfer \(bank) \(bob) 500 bob")
        for (funder, fen) in [(ann, 600), (bob, 300)] as [(String, Fen)] {
            let start = core.journal.count
            #expect(try core.create(.equal, rain, fen: fen, funder: funder) == .text("ok"))
            try core.lose([2], after: start)
            core.pass(ms: 600)
            core.settle()
            if isRepairedBetween { #expect(try repair() == [.lostRain]) }
        }
        if !isRepairedBetween { #expect(try repair() == [.lostRain, .lostRain]) }
        #expect(try balances(ann, bob, escrow, "external:loss") == [1_000, 500, 0, 0])
    }

    @Test("of two fundings that wait for their funder, both come back")
    func twoFundings() throws {
        let escrow = Self.name("escrow:r", on: 2)
        let rain = try #require(Text64(escrow.dropFirst("escrow:".count).utf8))
        try core.lose([1], after: funded)
        for _ in 0..<2 {
            let start = core.journal.count
            _ = core.send(
                DomainCore.request(.poolCreate, .rain, rain),
                DomainCore.definition(.equal, rain, fen: 300, funder: ann))
            core.settle()
            try core.lose([2], after: start)
            core.pass(ms: 600)
            core.settle()
        }
        _ = try repair()
        core.pass(ms: 600)
        core.settle()
        #expect(try balances(ann, escrow) == [1_000, 0])
    }

    @Test("wherever a second loss cuts the log, the payee ends up with each credit once")
    func secondLoss() throws {
        try core.lose([1], after: funded)
        _ = try repair()
        _ = try core.ask(payment)
        let paid = core.journal.count
        core.settle()
        let (whole, now) = (core.journal, core.now)
        for count in paid...whole.count {
            (core.journal, core.now) = (whole, now)
            try core.lose([1], after: count)
            core.settle()
            #expect(try repair().isEmpty, "\(count)")
            #expect(try balances(ann, shop, "external:loss") == [900, 100, 0], "\(count)")
            _ = try core.settled("wallet.transfer \(ann) \(shop) 100 more")
            var audit = TransitAudit(shards: Self.shards)
            for shard in core.node.shardIDs {
                for (header, entry) in core.journal where header.shard == shard {
                    _ = audit.enter(header, entry)
                }
            }
            let verdict = audit.verdict { _ in ShardEvidence(.complete, untilMs: core.now.wallMs) }
            #expect(verdict.discrepancies.isEmpty && verdict.awaitedFen == 0, "\(count)")
        }
    }

    @Test(
        "a repair restores a new credit that was dropped as a duplicate", arguments: [true, false])
    func lateReport(isHeld: Bool) throws {
        if isHeld {
            try core.lose([1], after: funded)
            _ = try repair()
        }
        let (copied, sinceMs) = (core.journal.count, core.now.wallMs)
        _ = try core.settled("wallet.transfer \(ann) \(shop) 30 lost")
        core.journal =
            core.journal[..<copied] + core.journal[copied...].filter { $0.header.shard != 1 }
        try core.restart(fromSnapshots: false)
        _ = try core.ask(payment)
        core.pass(ms: 600)
        _ = try core.ask(.suspend(1, logEnd: core.node.sequence(of: 1), sinceMs: sinceMs))
        core.settle()
        #expect(try balances(ann, shop) == [900, 30])
        #expect(try repair().contains(.missingCredit))
        #expect(try balances(ann, shop, "external:loss") == [870, 130, 0])
    }

    @Test(
        "a repair restores an unsent credit whose place a lost record has taken",
        arguments: [true, false])
    func displacedCredit(isHeld: Bool) throws {
        if isHeld {
            try core.lose([1], after: funded)
            _ = try repair()
        }
        // The shard has just sent one credit, so it gathers the next.
        _ = try core.ask("wallet.transfer \(ann) \(bob) 1 first")
        _ = try core.ask(payment)
        let paid = core.journal.count
        // A rain on Ann's shard asks the shop's for money at once.
        let rain = try #require(
            Text64(Self.name("escrow:r", on: 1).dropFirst("escrow:".count).utf8))
        _ = core.send(
            DomainCore.request(.poolCreate, .rain, rain),
            DomainCore.definition(.equal, rain, fen: 300, funder: shop))
        for _ in 0..<4 {
            let frames = core.messages
            core.messages = []
            core.step { $0.frames = frames }
        }
        try core.lose([1], after: paid)
        core.pass(ms: 600)
        core.settle()
        #expect(try repair() == [.missingCredit])
        #expect(try balances(ann, bob, shop, "external:loss") == [899, 1, 100, 0])
    }

    @Test("debits wait through restarts, while reads, credits and other shards go on")
    func debitsWait() throws {
        let hold = try core.settled("wallet.hold \(ann) \(shop) 10 h ttl 60").parts[1]
        guard case .text(let id) = hold else { throw CancellationError() }
        try core.lose([1], after: core.journal.count)
        for fromSnapshots in [false, true] {
            try core.restart(fromSnapshots: fromSnapshots)
            for line in [payment, "wallet.hold \(ann) \(bob) 1 i ttl 9", "wallet.capture \(id)"] {
                #expect(try outcome(line) == .text("tryAgain"))
            }
        }
        #expect(core.node.suspendedShards == [1])
        #expect(try outcome("wallet.transfer \(bank) \(ann) 5 more") == .text("transferred"))
        #expect(try core.money(ann) == [995, 10])
        try core.dismissLoss(of: 1)
        #expect(try outcome(payment) == .text("transferred"))
    }

    @Test("a repeated dismissal leaves a later loss alone", arguments: [false, true])
    func repeatedDismissal(losesFirstRecord: Bool) throws {
        try core.lose([1], after: funded)
        let dismissal = RepairCall.resume(1, seen: try #require(ShardBooks(try core.ask(.cut(1)))))
        _ = try core.ask(dismissal)
        #expect(core.node.suspendedShards.isEmpty)
        try core.lose([1], after: losesFirstRecord ? funded : core.journal.count)
        _ = try core.ask(dismissal)
        #expect(core.node.suspendedShards == [1])
    }

    @Test("a report stops debits once, however often it is sent")
    func reportCountsOnce() throws {
        let report = RepairCall.suspend(1, logEnd: core.node.sequence(of: 1), sinceMs: 0)
        _ = try core.ask(report)
        #expect(core.node.suspendedShards == [1])
        #expect(try repair().isEmpty)
        _ = try core.ask(report)
        #expect(core.node.suspendedShards.isEmpty)
    }

    @Test("a credit that its shard has lost is paid")
    func missingCredit() throws {
        _ = try outcome(payment)
        try core.lose([2], after: funded)
        #expect(try repair() == [.missingCredit])
        #expect(try outcome(payment) == .text("repeat"))
        #expect(try balances(ann, shop, "external:loss") == [900, 100, 0])
    }

    @Test("a lost transfer whose credit survived is restored, with its request id")
    func lostDebit() throws {
        _ = try outcome(payment)
        try core.lose([1], after: funded)
        #expect(try repair() == [.lostDebit])
        #expect(try outcome(payment) == .text("repeat"))
        #expect(try balances(ann, shop, "external:loss") == [900, 100, 0])
    }

    @Test("a lost transfer is restored although an earlier one had the same, expired request id")
    func reusedRequest() throws {
        _ = try outcome(payment)
        core.pass(ms: WalletLimits.requestMs + 2 * 86_400_000, strideMs: 86_400_000)
        _ = try outcome("wallet.transfer \(bank) \(ann) 5 more")
        let kept = core.journal.count
        #expect(try outcome(payment) == .text("transferred"))
        try core.lose([1], after: kept)
        #expect(try repair() == [.lostDebit])
        #expect(try balances(ann, shop, "external:loss") == [805, 200, 0])
    }

    @Test(
        "a credit that a retry has doubled is taken back, as far as it is not spent",
        arguments: [0, 170] as [Fen])
    func doubledCredit(spentFen: Fen) throws {
        _ = try outcome(payment)
        try core.lose([1], after: funded)
        try core.dismissLoss(of: 1)
        #expect(try outcome(payment) == .text("transferred"))
        if spentFen > 0 { _ = try outcome("wallet.transfer \(shop) \(bob) \(spentFen) spend") }
        #expect(try repair() == [.doubledCredit])
        let expected: [Fen] = spentFen == 0 ? [900, 100, 0] : [900, 0, -70]
        #expect(try balances(ann, shop, "external:loss") == expected)
    }

    @Test("the loss wallet pays for a credit that nothing explains")
    func unbackedCredit() throws {
        let hold = try core.settled("wallet.hold \(ann) \(shop) 100 h ttl 60").parts[1]
        guard case .text(let id) = hold else { throw CancellationError() }
        _ = try outcome("wallet.capture \(id)")
        try core.lose([1], after: funded)
        #expect(try repair() == [.unbackedCredit])
        #expect(try balances(ann, shop, "external:loss") == [1_000, 100, -100])
    }

    @Test("the loss wallet pays for a restored transfer whose payer has spent the money again")
    func overdrawn() throws {
        _ = try outcome(payment)
        try core.lose([1], after: funded)
        try core.dismissLoss(of: 1)
        _ = try outcome("wallet.transfer \(ann) \(bob) 960 other")
        #expect(try repair() == [.overdrawn, .lostDebit])
        #expect(try balances(ann, shop, bob, "external:loss") == [0, 100, 960, -60])
    }

    @Test("wherever two logs end, each retried transfer counts once", arguments: [true, false])
    func everyCut(repairsFirst: Bool) throws {
        let lines = (1...3).map { "wallet.transfer \(ann) \(shop) \($0) pay-\($0)" }
        let start = core.now
        // The last two are in one record.
        _ = try outcome(lines[0])
        for line in lines[1...] { _ = try core.ask(line) }
        core.settle()
        let whole = core.journal
        for (lost, count) in [[1], [2], [1, 2]].flatMap({ (shards: [ShardID]) in
            (funded...whole.count).map { (shards, $0) }
        }) {
            (core.journal, core.now.wallMs) = (whole, start.wallMs + 1_000)
            try core.lose(lost, after: count)
            if repairsFirst { _ = try repair() }
            for shard in lost { try core.dismissLoss(of: shard) }
            for line in lines { _ = try outcome(line) }
            _ = try repair()
            #expect(try balances(ann, shop, "external:loss") == [994, 6, 0], "\(lost), \(count)")
        }
    }

    @Test("a credit whose debit survived arrives once without any repair")
    func survivorArrivesOnce() throws {
        _ = try outcome(payment)
        let whole = core.journal
        for count in (funded + 1)...whole.count {
            core.journal = whole
            try core.lose([1], after: count)
            try core.dismissLoss(of: 1)
            _ = try outcome("wallet.transfer \(ann) \(shop) 7 new")
            #expect(try balances(ann, shop) == [893, 107], "\(count)")
        }
    }

    @Test("money that moves during a cut is no difference")
    func cutUnderLoad() throws {
        var number: UInt64 = 0
        let plan = try core.plan {
            number += 1
            _ = try core.ask(
                "wallet.transfer \(bank) \([ann, shop, bob][Int(number % 3)]) 9 \(number)")
            core.pass(ms: Int64(Hash64.keyed(number, salt: 1) % 20))
            guard Hash64.keyed(number, salt: 2) % 2 == 0 else { return }
            let frames = core.messages
            core.messages = []
            core.step { $0.frames = frames }
        }
        #expect(plan.isEmpty)
    }

    @Test("a repair can stop after any command, and a plan is journaled only once")
    func interrupted() throws {
        _ = try outcome(payment)
        _ = try outcome("wallet.transfer \(bank) \(bob) 50 bob")
        try core.lose([1, 3], after: funded)
        let damaged = core.journal
        for commands in 1...4 {
            core.journal = damaged
            try core.restart(fromSnapshots: false)
            let plan = try core.plan()
            #expect(try core.plan().id == plan.id)
            try core.carryOut(plan, commands: commands)
            #expect(try !core.carryOut(plan))
            try core.restart(fromSnapshots: true)
            _ = try repair()
            #expect(try balances(ann, shop, bob) == [900, 100, 50])
            #expect(core.node.suspendedShards.isEmpty)
        }
    }

    @Test("a plan is rejected once a client has retried the transfer that it restores")
    func overtaken() throws {
        _ = try outcome(payment)
        try core.lose([1], after: funded)
        try core.dismissLoss(of: 1)
        let plan = try core.plan()
        _ = try outcome(payment)
        #expect(try !core.carryOut(plan))
        #expect(try repair() == [.doubledCredit])
    }

    @Test("receipts survive a snapshot, and need more records if they are many")
    func manyReceipts() throws {
        for number in 0..<700 { _ = try core.ask("wallet.transfer \(ann) \(shop) 1 p\(number)") }
        try core.restart(fromSnapshots: true)
        core.settle()
        #expect(core.records.compactMap(SentReceipts.init).flatMap(\.items).count == 701)
        try core.lose([1], after: funded)
        #expect(try repair().count == 700)
        #expect(try balances(ann, shop) == [300, 700])
    }
}
