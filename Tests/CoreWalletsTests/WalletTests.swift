import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Testing

@testable import CoreTestSupport
@testable import Wallets

@Suite("Wallets")
struct WalletTests {
    private func funded() throws -> DomainCore {
        let core = DomainCore(shards: 4)
        _ = try core.settled("wallet.transfer external:bank user:1 1000 first")
        return core
    }

    @Test(
        "a name survives its text and its fields",
        arguments: [
            "user:0", "user:18446744073709551615", "user:18446744073709551616", "merchant:007",
            "platform:12345678901234", "platform:123456789012345", "user:主播:一", "escrow:r",
            "external:" + String(repeating: "x", count: 128),
        ])
    func names(text: String) throws {
        let name = try #require(WalletName(text))
        var fields = FieldWriter()
        fields.put(name)
        var reader = FieldReader(fields.bytes)
        #expect(reader.wallet().description == text && reader.isComplete)
        #expect(name.encodedBytes == fields.bytes.count)
    }

    @Test("the request log finds what it has not forgotten, also after a snapshot")
    func requestLog() throws {
        // Few distinct low bits make long runs in the index.
        func key(_ number: Int) -> UInt64 { Hash64.keyed(UInt64(number), salt: 1) << 4 }
        var (log, first) = (RequestLog(), 0)
        for number in 0..<6_000 {
            log.add(.init(key: key(number), values: UInt32(number), seconds: 7))
            guard number % 1_500 == 1_499 else { continue }
            log.forget(1_100)
            first += 1_100
        }
        var (section, loaded) = (log.beginSnapshot(), RequestLog())
        var sink = ByteSink()
        while !section.copy(bytes: 100, into: &sink) {}
        var reader = FieldReader(Array(sink.bytes))
        #expect(loaded.load(&reader) && reader.isComplete && section.totalBytes == sink.count)
        for copy in [log, loaded] {
            #expect(
                (0..<6_000).allSatisfy {
                    copy.find(key($0))?.values == ($0 < first ? nil : UInt32($0))
                })
        }
    }

    @Test("a record that makes money stops the process")
    func madeMoney() async {
        await #expect(processExitsWith: .failure) {
            var accounts = Accounts()
            accounts.enter {
                $0.change(WalletName(user: 1), balance: -5, held: 0)
                $0.credit(WalletName(user: 2), 6)
            }
        }
    }

    @Test("a journal that has lost a credit still replays, and its wallet pays no more")
    func lostCredit() throws {
        let (core, payer) = (DomainCore(), WalletName(user: 1))
        _ = try core.settled("wallet.transfer external:bank user:1 1000 first")
        let transfer = Transfer(
            request: RequestMark(key: 1, values: 1), from: payer, to: WalletName(user: 2),
            fen: 1_500, memo: [])
        var header = try #require(core.journal.last).header
        header.sequence += 1
        core.journal.append((header, .record(WalletRecordType.transferred.record(transfer))))
        try core.restart(fromSnapshots: false)
        #expect(
            try core.ask("wallet.transfer user:1 user:2 1 r").parts
                == [.text("insufficient"), .integer(-500)])
    }

    @Test("many credits to one wallet arrive as one")
    func hotWallet() throws {
        let core = try funded()
        let before = core.records.count { $0.type == WalletRecordType.parcels.rawValue }
        for number in 0..<500 { _ = try core.ask("wallet.transfer user:1 user:host 2 r\(number)") }
        core.settle()
        #expect(try core.money("user:host") == [1_000, 0])
        let parcels = core.records.filter { $0.type == WalletRecordType.parcels.rawValue }
        #expect(parcels.dropFirst(before).compactMap { Parcels($0)?.items.count } == [1, 1])
    }

    @Test("a full disk stops new debits, but not the end of a hold")
    func fullDisk() throws {
        let core = try funded()
        guard
            case .text(let hold) = try core.ask("wallet.hold user:1 merchant:m 300 h ttl 60").parts[
                1]
        else { throw CancellationError() }
        core.isStorageFull = true
        #expect(try core.ask("wallet.transfer user:1 user:2 1 r") == .text("full"))
        #expect(try core.settled("wallet.capture \(hold) 200").parts == [.text("captured")])
        #expect(try [core.money("user:1"), core.money("merchant:m")] == [[800, 0], [200, 0]])
    }

    @Test("concurrent retries of a payment take the money once, even if it is all there is")
    func retriedPayment() throws {
        let core = try funded()
        _ = try core.create(.stock, "sku", fen: 1_000)
        let pay = try core.order(of: 1, then: .orderPay)
        let payload = Payload.walletPayment("p", to: try #require(WalletName("merchant:m")))
        let numbers = [core.send(pay, payload), core.send(pay, payload)]
        core.settle()
        #expect(numbers.map { core.replies[$0] } == [.text("paid"), .text("repeat")])
        #expect(try [core.money("user:1"), core.money("merchant:m")] == [[0, 0], [1_000, 0]])
    }

    @Test("a payment from outside that arrives with the wallet's money does not capture it")
    func sameIDFromOutside() throws {
        let core = try funded()
        _ = try core.create(.stock, "sku", fen: 400)
        var request = try core.order(of: 1, then: .orderPay)
        let paying = core.send(
            request, .walletPayment("p", to: try #require(WalletName("merchant:m"))))
        // The first round takes the charge to the buyer's shard, and the second brings the answer.
        let asked = core.messages
        core.messages = []
        core.step { $0.frames = asked }
        request.ticket.position = 999
        let answered = core.messages
        core.step {
            $0.frames = answered
            $0.append(request, payload: .text("p"))
        }
        core.settle()
        #expect([core.replies[paying], core.replies[999]] == [.text("paid"), .text("mismatch")])
    }

    @Test("the id of a gift does not use up that of a transfer")
    func giftIDs() throws {
        let core = try funded()
        _ = try core.settled("gift.set rose price 1")
        #expect(try core.ask("gift.pay user:1 room rose same 1 host 2").parts[0] == .text("sent"))
        #expect(
            try core.ask("wallet.transfer user:1 user:2 5 same").parts[0] == .text("transferred"))
    }

    @Test("an order that is cancelled while its money is being held gives the money back")
    func cancelledMeanwhile() throws {
        let core = try funded()
        _ = try core.create(.stock, "sku", fen: 400)
        var request = try core.order(of: 1, then: .orderPay)
        let paying = core.send(
            request, .walletPayment("p", to: try #require(WalletName("merchant:m"))))
        request.operation = .orderCancel
        #expect(try core.settled(request) == .text("cancelled"))
        #expect(core.replies[paying] == .text("returned"))
        #expect(try [core.money("user:1"), core.money("merchant:m")] == [[1_000, 0], [0, 0]])
    }

    @Test(
        "after a crash at any entry, the money follows the orders and grants that survived",
        arguments: [false, true])
    func crashAnywhere(throughSnapshot: Bool) throws {
        let core = try funded()
        _ = try core.create(.stock, "sku", fen: 400)
        var order = try core.order(of: 1, then: .orderPay)
        let start = core.journal.count
        _ = try core.settled(order, .walletPayment("p", to: try #require(WalletName("merchant:m"))))
        (order.operation, order.amountFen) = (.orderRefund, 150)
        #expect(try core.settled(order, .text("r")) == .text("refunded"))
        #expect(
            try core.create(.spread, "rain", fen: 500, slices: 3, funder: "user:1") == .text("ok"))
        for user: UserID in [2, 3] {
            _ = try core.settled(DomainCore.request(.grab, .rain, "rain", user: user))
        }
        _ = try core.settled(DomainCore.request(.poolClose, .rain, "rain"))

        for entries in start...core.journal.count {
            let crashed = try core.crashed(after: entries)
            if throughSnapshot { try crashed.restart(fromSnapshots: true) }
            crashed.pass(ms: 600)
            crashed.settle()
            _ = try crashed.settled(DomainCore.request(.poolClose, .rain, "rain"))
            var expected: [String: Fen] = [
                "merchant:m": 0, "user:2": 0, "user:3": 0, "escrow:rain": 0,
            ]
            for (_, entry) in crashed.journal {
                switch entry {
                case .orderPaid(let paid): expected["merchant:m"]? += paid.amountFen
                case .orderRefunded(let refund): expected["merchant:m"]? -= refund.amountFen
                case .claim(let claim): expected["user:\(claim.user)"]? += claim.amountFen
                default: break
                }
            }
            expected["user:1"] = 1_000 - expected.values.reduce(0, +)
            for (wallet, fen) in expected {
                #expect(
                    try crashed.money(wallet) == [fen, 0], "\(wallet) after \(entries) entries")
            }
        }
    }
}
