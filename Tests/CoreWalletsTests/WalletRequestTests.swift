import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("Request ids after the retention")
struct WalletRequestTests {
    private static let dayMs: Int64 = 86_400_000
    private let transfer = "wallet.transfer user:1 user:2 300 a"
    private let gift = "gift.pay user:1 hall rose g 1 host 2"

    private func funded(isStoreShared: Bool = true) throws -> DomainCore {
        var settings = WalletSettings()
        settings.isStoreShared = isStoreShared
        let core = DomainCore(domains: Domain.all(hasStore: true, wallets: settings))
        _ = try core.settled("wallet.transfer external:bank user:1 1000 first")
        _ = try core.settled(transfer)
        _ = try core.settled("gift.set rose price 10")
        return core
    }

    private func pass(days: Int64, _ core: DomainCore) {
        core.pass(ms: days * Self.dayMs, strideMs: Self.dayMs / 4)
    }

    private func takeCheck(_ core: DomainCore) throws -> RequestCheck {
        defer { core.signals = [] }
        return try #require(core.signals.compactMap { $0.body as? RequestCheck }.last)
    }

    /// What a store that has the whole journal finds.
    private func storedRows(_ check: RequestCheck, _ core: DomainCore) -> [[Projection.Cell]] {
        core.journal.flatMap { header, entry -> [Projection.Change] in
            guard case .record(let record) = entry else { return [] }
            return Projection.wallets.project(record, header)?.rows ?? []
        }.filter { $0.table == "request_ids" && $0.key == [check.query.conditions[0].value] }
            .map { $0.key + ($0.cells ?? []) }
    }

    private func give(_ rows: [[Projection.Cell]]?, for check: RequestCheck, _ core: DomainCore)
        throws
    {
        let given = check.result(rows).mapValues { String(decoding: $0, as: UTF8.self) }
        let words = ["shard", "key", "seen"].compactMap { given[$0] }
        let used = given["used"].map { ["used", $0] } ?? []
        _ = try core.ask((["request.checked"] + words + used).joined(separator: " "))
    }

    @Test(
        "a late retry moves nothing, and is told the first call's date",
        arguments: ["transferred", "held", "sent"], [false, true])
    func lateRetry(outcome: String, fromSnapshots: Bool) throws {
        let core = try funded()
        let line =
            ["held": "wallet.hold user:1 user:2 5 h ttl 1", "sent": gift][outcome] ?? transfer
        // Before the first retirement, all ids share one log.
        pass(days: outcome == "sent" ? 2 : 0, core)
        let firstMs = core.now.wallMs
        _ = try core.settled(line)
        pass(days: 89, core)
        try core.restart(fromSnapshots: fromSnapshots)
        let retry = try core.send(line)
        let check = try takeCheck(core)
        try give(storedRows(check, core), for: check, core)
        guard case .error(.used, let text)? = core.answers[retry] else {
            throw CancellationError()
        }
        #expect(text.contains(ChinaTime.text(firstMs).prefix(16)))
        #expect(try core.money("user:1") == [outcome == "sent" ? 690 : 700, 0])
        pass(days: 3, core)
        #expect(try core.ask(line).parts[0] == .text(outcome))
    }

    @Test("a hit that the store disproves is paid once, and keeps its place in the pipeline")
    func falseHit() throws {
        let core = try funded()
        pass(days: 2, core)
        let sent = try [transfer, transfer, "wallet.transfer user:1 user:3 500 b"].map {
            try core.send($0)
        }
        #expect(sent.allSatisfy { core.replies[$0] == nil })
        try give([], for: takeCheck(core), core)
        #expect(
            sent.map { core.replies[$0]?.parts[0] }
                == [.text("transferred"), .text("repeat"), .text("insufficient")])
    }

    @Test("a hit that the store cannot disprove moves nothing", arguments: [false, true])
    func doubt(isSilent: Bool) throws {
        let core = try funded()
        pass(days: 2, core)
        let retry = try core.send(transfer)
        if isSilent { core.pass(ms: 3_100) } else { try give(nil, for: takeCheck(core), core) }
        #expect(core.replies[retry] == .text("tryAgain"))
        #expect(try core.money("user:1") == [700, 0])
    }

    @Test("a result from before the id was used again does not let it pay")
    func staleResult() throws {
        let core = try funded()
        pass(days: 2, core)
        _ = try core.send(transfer)
        let stale = try takeCheck(core)
        try give([], for: stale, core)
        pass(days: 2, core)
        let retry = try core.send(transfer)
        try give([], for: stale, core)
        #expect(core.replies[retry] == nil)
    }

    @Test("without a shared store ids stay in memory, but for those of phones' gifts")
    func withoutStore() throws {
        let core = try funded(isStoreShared: false)
        var ticket = Ticket(core: 0, generation: 0, connection: 0, position: 1_000)
        func tap() throws -> Value? {
            let command = WalletCommand.giftPay.declared
            let words = "user:1 hall rose tap 1 host 2".split(separator: " ").map { Array($0.utf8) }
            var given = try CommandArguments(command.spec, words: words)
            given.attribute(to: Array("viewer".utf8))
            ticket = Ticket(core: 0, generation: 0, connection: 0, position: ticket.position + 1)
            let (request, payload) = try command.request(given, ticket)
            core.step { $0.append(request, command: payload) }
            return core.replies[ticket.position]?.parts[0]
        }
        pass(days: 2, core)
        #expect(try [tap(), core.settled(gift).parts[0]] == [.text("sent"), .text("sent")])
        try core.restart(fromSnapshots: true)
        #expect(try tap() == .text("repeat"))
        pass(days: 87, core)
        #expect(try [tap(), core.settled(gift).parts[0]] == [.text("sent"), .text("repeat")])
        #expect(try core.settled(transfer).parts[0] == .text("repeat"))
        pass(days: 2, core)
        #expect(try core.settled(transfer).parts[0] == .text("transferred"))
    }

    @Test(
        "an id takes at most 4 bytes, and at most 1 in 10,000 new ones needs the store",
        arguments: [1, 119])
    func cost(days: Int) {
        let (count, probes) = (150_000, 200_000)
        func key(_ number: Int) -> UInt64 { Hash64.keyed(UInt64(number), salt: 1) }
        var retired = RetiredRequests()
        for number in 1...count {
            retired.add(key(number), seconds: UInt32(number * days * 86_400 / count), sequence: 1)
            // Memory is used worst soon after a set has begun.
            guard number >= 2_000, number % 250 == 0 else { continue }
            // An array has a header of 32 bytes, and the allocator adds up to 16.
            let bytes = retired.sets.flatMap(\.pages).reduce(0) {
                $0 + 8 + ($1.isEmpty ? 0 : 48 + $1.capacity)
            }
            #expect(bytes <= 4 * number, "\(number) ids")
        }
        #expect(stride(from: 1, through: count, by: 7).allSatisfy { retired.find(key($0)) != nil })
        #expect((1...probes).count { retired.find(key(count + $0)) != nil } <= probes / 10_000)
    }

    @Test(
        "only the cashier moves the money of its own wallets",
        arguments: [Trade.suspenseWallet, Trade.clearingWallet])
    func cashiersWallets(wallet: String) throws {
        let core = try funded()
        let hold = try #require(core.settled("wallet.hold user:1 user:2 5 h ttl 60").parts.last)
        guard case .text(let id) = hold else { throw CancellationError() }
        for line in [
            "transfer \(wallet) user:1 70 s", "transfer user:1 \(wallet) 70 s",
            "hold \(wallet) user:1 70 s ttl 60", "capture \(id) fee \(wallet) 5000",
        ] {
            #expect(try core.settled("wallet." + line) == .text("badArgument"), "\(line)")
        }
        #expect(try core.create(.luck, "r", fen: 70, funder: wallet) == .text("badArgument"))
        #expect(try core.money(wallet) == [0, 0])
    }

    @Test("a hold of 0.8.0 on the money in suspense can only be voided", arguments: [true, false])
    func earlierHold(fromSnapshots: Bool) throws {
        let core = try funded()
        let suspense = try #require(WalletName(Trade.suspenseWallet))
        var header = try #require(core.journal.last).header
        header.sequence += 1
        let hold = Hold(
            request: RequestMark(key: 1, values: 1), from: suspense, to: WalletName(user: 3),
            fen: 100, createdMs: header.timeMs, expiresMs: header.timeMs + Self.dayMs)
        core.journal.append((header, .record(WalletRecordType.held.record(hold))))
        try core.restart(fromSnapshots: false)
        try core.restart(fromSnapshots: fromSnapshots)

        let id = hold.id(on: header.shard).description
        #expect(try core.settled("wallet.capture \(id)") == .text("badArgument"))
        #expect(try core.money(Trade.suspenseWallet) == [-100, 100])
        #expect(try core.settled("wallet.void \(id)").parts == [.text("voided")])
        #expect(try core.money(Trade.suspenseWallet) == [0, 0])
        #expect(try core.money("user:3") == [0, 0])
    }
}
