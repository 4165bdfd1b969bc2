import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing
import Wallets

@testable import CoreTestSupport

private let hourMs = DomainCore.hourMs
private let yearMs = DomainCore.yearMs

@Suite("Wallets after a wrong clock")
struct WalletSetBackTests {
    private let core = DomainCore(domains: Domain.all(hasStore: true))
    private let transfer = "wallet.transfer external:bank user:1 1000 first"

    private var requestBytes: Int? {
        core.node.domainCounters.first { $0.name == "wallets" }?.bytes
    }

    @Test("a year ahead for a minute forgets no request id", arguments: [false, true])
    func retry(startsAhead: Bool) throws {
        _ = try core.settled(transfer)
        if startsAhead { try core.restart(fromSnapshots: true, downMs: yearMs) }
        core.jump(byMs: startsAhead ? 0 : yearMs)
        core.pass(ms: 60_000, strideMs: 1_000)
        _ = try core.settled(transfer)
        _ = try core.settled("wallet.transfer user:1 user:2 1 second")
        core.correct(byMs: yearMs)
        try core.restart(fromSnapshots: false)
        _ = try core.settled(transfer)
        #expect(try core.money("user:1") == [999, 0])
    }

    @Test("a node that really was down forgets after 15 minutes, and sleeps until then")
    func probation() throws {
        _ = try core.settled(transfer)
        core.jump(byMs: yearMs)
        var effects = EffectBuffer(capacity: 4)
        core.node.step(RequestBatch(capacity: 1), now: core.now, into: &effects)
        let deadlineMs = effects.nextDeadlineMs
        #expect(deadlineMs > core.now.wallMs)
        core.pass(ms: 14 * 60_000, strideMs: 60_000)
        #expect(requestBytes == 24)
        core.pass(ms: 2 * 60_000, strideMs: 60_000)
        #expect(requestBytes == 0)
    }

    @Test("what was stamped a year ahead is kept for a day", arguments: Interruption.allCases)
    func futureStamps(interruption: Interruption) throws {
        core.jump(byMs: yearMs)
        _ = try core.settled(transfer)
        guard
            case .text(let hold) = try core.settled("wallet.hold user:1 user:2 5 h ttl 60").parts[1]
        else { throw CancellationError() }
        _ = try core.settled("wallet.void \(hold)")
        core.correct(byMs: yearMs)
        try core.undergo(interruption)
        core.pass(ms: 23 * hourMs, strideMs: hourMs)
        #expect(
            try core.ask("wallet.void \(hold)").parts == [.text("repeat")] && requestBytes == 48)
        core.pass(ms: 3 * hourMs, strideMs: hourMs)
        #expect(try core.ask("wallet.void \(hold)") == .text("noHold") && requestBytes == 8)
        core.pass(ms: 88 * 24 * hourMs, strideMs: 24 * hourMs)
        #expect(requestBytes == 8)
        core.pass(ms: 2 * 24 * hourMs, strideMs: 24 * hourMs)
        #expect(requestBytes == 0)
    }

    @Test("a hold ends its whole length after the correction", arguments: Interruption.allCases)
    func holds(interruption: Interruption) throws {
        _ = try core.settled(transfer)
        _ = try core.settled("wallet.hold user:1 user:2 100 early ttl 36000")
        core.jump(byMs: 8 * hourMs)
        let hold = "wallet.hold user:1 user:2 10 late ttl 60"
        let id = try core.settled(hold).parts[1]
        core.correct(byMs: 8 * hourMs)
        let endMs = core.now.wallMs + 60_000
        core.pass(ms: 30_000, strideMs: 1_000)
        #expect(try core.agreesWithReplica())
        let header = core.journal[0].header
        let record = try #require(core.records.last)
        let row = Projection.wallets.project(record, header)?.rows.first
        #expect(row?.table == "holds" && row?.cells?[6] == .integer(endMs))
        try core.undergo(interruption)
        core.pass(ms: 29_000, strideMs: 1_000)
        #expect(try core.ask(hold).parts == [.text("repeat"), id])
        #expect(try core.money("user:1") == [890, 110])
        core.pass(ms: 2_000)
        #expect(try core.money("user:1") == [900, 100])
        core.pass(ms: 9 * hourMs, strideMs: hourMs)
        #expect(try core.money("user:1") == [900, 100])
    }
}
