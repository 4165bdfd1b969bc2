import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("The acknowledgements of a busy core")
struct WalletAcknowledgementTests {
    private let core = DomainCore(shards: 8)

    /// For each record of the outboxes, the numbers in it.
    private var logged: [[UInt64]] {
        core.records.compactMap { OutboxProgress.all(in: $0)?.map(\.number) }
    }

    /// The catalogue's shard has logged the first acknowledgement of seven peers, and heard the second.
    init() throws {
        core.isBusy = true
        for gift in ["rose", "car"] {
            try #require(try core.settled("gift.set \(gift) price 1") == .text("ok"))
        }
        try #require(logged == [Self.seven(1)])
    }

    private static func seven(_ number: UInt64) -> [UInt64] { Array(repeating: number, count: 7) }

    @Test("what is heard is not sent again, and one entry logs it within a second")
    func once() throws {
        core.pass(ms: 500)
        #expect(logged == [Self.seven(1)])
        core.pass(ms: 500)
        #expect(logged == [Self.seven(1), Self.seven(2)])
        #expect(core.messages.isEmpty)
        try core.restart(fromSnapshots: false)
        #expect(core.messages.isEmpty)
    }

    @Test("a core that has calmed down logs it in its next step")
    func calm() {
        core.isBusy = false
        core.step { _ in }
        #expect(logged == [Self.seven(1), Self.seven(2)])
    }

    @Test("beside nodes of 0.9.0, each acknowledgement has a record of its own")
    func earlierProtocol() {
        core.step { $0.spoken = 26 }
        core.pass(ms: 1_000)
        #expect(logged == [Self.seven(1)] + Self.seven(2).map { [$0] })
    }

    @Test("a restart forgets it, and the records are not applied twice", arguments: [true, false])
    func restart(fromSnapshots: Bool) throws {
        let arrived = core.records.count { $0.origin != nil }
        try core.restart(fromSnapshots: fromSnapshots)
        #expect(core.messages.count == 7)
        core.settle()
        #expect(core.records.count { $0.origin != nil } == arrived)
        #expect(logged == [Self.seven(1), Self.seven(2)])
    }

    @Test("a repair's cut logs it first")
    func cut() throws {
        let shard = try #require(core.records.compactMap(\.origin).first).shard
        let books = try #require(ShardBooks(try core.ask(.cut(shard))))
        #expect(books.outbox.values.map(\.acknowledged) == Self.seven(2))
        #expect(logged == [Self.seven(1), Self.seven(2)])
    }

    @Test("the audit reads every acknowledgement of an entry")
    func audit() throws {
        let bank = try #require(WalletName("external:\(LoadTestID.prefix)bank"))
        for user in 1...20 { _ = try core.ask("wallet.transfer \(bank) user:\(user) 1 t\(user)") }
        core.pass(ms: 200)
        core.settle()
        core.pass(ms: 1_000)
        // The receivers' logs are complete, and lack the credits.
        var audit = TransitAudit(shards: 8)
        for (header, entry) in core.journal {
            if case .record(let record) = entry, record.origin != nil { continue }
            _ = audit.enter(header, entry)
        }
        let verdict = audit.verdict { _ in ShardEvidence(.complete, untilMs: core.now.wallMs) }
        #expect(verdict.discrepancies.map(\.kind) == Array(repeating: .missing, count: 20))
    }
}
