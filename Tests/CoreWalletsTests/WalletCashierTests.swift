import Cashier
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire
import Procedures
import Testing

@testable import CoreTestSupport
@testable import Wallets

/// A core, its store's rows, and a provider that does what the test says.
final class Till {
    let core: DomainCore
    /// What the provider has, by id.
    var remote: [String: ProviderResult] = [:]
    /// What becomes of a refund or a payout that is sent.
    var outcome = ProviderResult.State.succeeded
    var sentFen: Fen = 0
    var lastReply: CoreAnswer?
    /// The calls that the provider rejects without acting on them.
    var rejected: [ProviderCall] = []
    var accounts = ["wx": ProviderAccount(key: "wx", names: ["wx"])]
    /// While it is set, a new repayment is stored as releases up to 0.8.0 could: a rejection fails it.
    var storesFailingRefunds = false
    var rejectsAccount = false
    /// With `rejectsAccount`, the code does not say whose fault it is.
    var isAmbiguous = false
    var lacksFunds = false
    var hasTurns = true
    /// The calls that get 429.
    var throttled: [ProviderCall] = []
    /// All calls that the cashier has made.
    var calls: [ProviderCall] = []
    /// How far the listener's clock is ahead of the core's.
    var aheadMs: Int64 = 0
    var salt = SaltKnowledge.known("")
    var storeReads = 0
    var shardRequests = 0
    /// Runs once, when the next procedure has taken this many steps.
    var interruption: (steps: Int, action: () throws -> Void)?

    init(retentionMs: Int64 = 60_000) {
        var settings = WalletSettings()
        settings.retentionMs = retentionMs
        core = DomainCore(shards: 2, domains: Domain.all(hasStore: true, wallets: settings))
    }

    var cashier: Cashier {
        Cashier(
            shards: 2, nowMs: core.now.wallMs + aheadMs,
            accounts: accounts, booksOrders: false, quietMs: 30_000, salt: salt
        ) { bytes in
            (0..<16).map { salt in
                UInt8(truncatingIfNeeded: bytes.withUnsafeBytes { Hash64.bytes($0, salt: salt) })
            }
        }
    }

    /// The arguments of a step, with the stage that `storesFailingRefunds` asks for.
    private func aged(_ given: CommandArguments) throws -> CommandArguments {
        guard storesFailingRefunds, let bytes = given["change"],
            let change = TradeChange(WalletRecordType.tradeChanged.record(bytes)),
            change.before == nil, var new = Repayment(change.after)
        else { return given }
        new.stage = .failing
        return TradeStep.put(
            TradeChange(from: nil, to: new.trade), checked: given.number("checked") ?? 0, keptFen: 0
        ).arguments
    }

    /// The reply's fields as texts; none if the listener has died after `steps` steps.
    @discardableResult
    func run(_ start: CashierProcedure, steps: Int = 200) throws -> [String: String] {
        var (flow, step) = (start, start.start())
        let interruption = interruption.take()
        for taken in 0..<steps {
            if taken == interruption?.steps { try interruption?.action() }
            while case .turn = step {
                step = flow.resume(with: hasTurns ? .ok : ProviderResult.noTurn)
            }
            if case .provider(let call, _) = step { calls.append(call) }
            if case .reply(let answer) = step { lastReply = answer }
            switch step {
            case .reply(.error(let code, _)): return ["error": "\(code)"]
            case .reply(.outcome(let outcome)): return ["outcome": outcome.text]
            case .reply(.body(.map(let fields))):
                return fields.reduce(into: [:]) {
                    if case .text(let text) = $1.value { $0[$1.key] = text }
                }
            case .reply, .room, .turn: return [:]
            case .command(let command, let given):
                shardRequests += 1
                let (request, payload) = try command.request(aged(given), .unassigned)
                step = flow.resume(with: try answer(core.send(request, .command(payload))))
            case .pools(let request, let payload):
                shardRequests += 1
                step = flow.resume(with: try answer(core.send(request, payload)))
            case .read(let query, let reply):
                storeReads += 1
                step = flow.resume(with: reply(core.walletRows(query)))
            case .provider(let call, _) where throttled.contains(call):
                step = flow.resume(with: .error(ProviderResult.busyError, "429"))
            case .provider(let call, _) where rejected.contains(call):
                step = flow.resume(with: .error(.unknown, "rejected"))
            case .provider(let call, let trade):
                step = flow.resume(with: perform(call, trade).answer)
            }
        }
        return [:]
    }

    @discardableResult
    func run(_ command: TradeCommand, _ line: String, steps: Int = 200) throws -> [String: String] {
        let words = line.split(separator: " ").map { Array($0.utf8) }
        return try run(
            cashier.run(command, CommandArguments(command.declared.spec, words: words)),
            steps: steps)
    }

    /// The trade's state after `PAYMENT.RESOLVE id failed`, or the error.
    func fail(_ id: String, by person: String) throws -> String? {
        let named = ["id": id, "outcome": "failed", "actor": person].mapValues { Array($0.utf8) }
        let given = try CommandArguments(TradeCommand.resolve.declared.spec, named: named)
        let reply = try run(cashier.run(.resolve, given))
        return reply["error"] ?? reply["state"]
    }

    func answer(_ number: UInt32) throws -> CoreAnswer {
        core.settle()
        return try #require(core.answers[number])
    }

    func perform(_ call: ProviderCall, _ trade: Trade) -> ProviderResult {
        if trade.kind == .receipt {
            return remote.values.first { $0.transaction == trade.transaction }
                ?? ProviderResult(.absent)
        }
        if rejectsAccount {
            var result = ProviderResult(.absent, reason: "NO_AUTH")
            (result.blame, result.isAmbiguous) = (isAmbiguous ? .trade : .account, isAmbiguous)
            return result
        }
        if lacksFunds, call == .start {
            var result = ProviderResult(.absent, reason: "NOT_ENOUGH")
            result.blame = .funds
            return result
        }
        if call == .close { remote[trade.id]?.state = .failed }
        if call == .start, remote[trade.id] == nil {
            remote[trade.id] = ProviderResult(
                trade.isOutgoing ? outcome : .pending, transaction: "t" + trade.id, fen: trade.fen,
                qr: "qr")
            remote[trade.id]?.reference = trade.id
            if trade.isOutgoing, outcome == .succeeded { sentFen += trade.fen }
        }
        return remote[trade.id] ?? ProviderResult(.absent)
    }

    /// Lets time pass, and checks the trades that fall due, as a node does.
    func wait(seconds: Int) throws {
        for _ in 0..<seconds / 10 {
            core.pass(ms: 10_000, strideMs: 2_500)
            let due = core.signals.compactMap { $0.body as? TradeDue }
            let lines = core.signals.compactMap { $0.body as? WaitingPayouts }
            core.signals = []
            let next = lines.flatMap { $0.next.map(\.id) + $0.retries }
            for id in Set(next).sorted() { try run(cashier.check(id)) }
            for trade in due { try run(cashier.check(trade.id)) }
        }
    }

    /// A payment that is paid at the provider, whose notification is lost.
    func paid(_ line: String) throws -> String {
        let id = try #require(try run(.create, line)["id"])
        remote[id]?.state = .succeeded
        return id
    }

    func order() throws -> String {
        _ = try core.create(.stock, "sku", fen: 1_000)
        return try core.order(of: 1, then: .orderPay).order.text
    }

    func callback(_ provider: String, _ id: String, _ fen: Fen, _ note: String) throws -> String? {
        var report = PaymentReport(provider: provider, transaction: id, fen: fen)
        report.read(note: note)
        return try run(cashier.callback(report)).values.first
    }

    /// Tops up `user:1` with 1,000 fen.
    @discardableResult
    func topUp(_ request: String = "r") throws -> String {
        let id = try paid("wx \(request) 1000 wallet user:1")
        try run(.check, id)
        return id
    }

    func payout(_ request: String = "p") throws -> [String: String] {
        try run(.payout, "wx \(request) 300 wallet user:1 account a")
    }

    /// Reverses the first top-up.
    @discardableResult
    func reverseTopUp(_ request: String = "r", fen: Fen? = nil) throws -> [String: String] {
        let postings = core.walletRows(of: "postings").compactMap(StoredPosting.init)
        let topUp = try #require(postings.first { $0.isTopUp })
        let part = fen.map { ["fen", "\($0)"] } ?? []
        let words = ([topUp.leg.transfer.description, request, "wallet", "user:1"] + part).map {
            Array($0.utf8)
        }
        let given = try CommandArguments(WalletCommand.reverse.spec, words: words)
        return try run(cashier.reverse(given))
    }

    func balances(_ wallets: String...) throws -> [Fen] {
        try wallets.map { try core.money($0)[0] }
    }
}

@Suite("Payments, refunds and payouts at providers")
struct WalletCashierTests {
    private let till = Till()

    @Test("an order is paid and booked once, after whichever step its node dies", arguments: 0...16)
    func orderOnce(steps: Int) throws {
        let id = try till.paid("wx r 1000 order \(till.order())")
        try till.run(.check, id, steps: steps)
        try till.core.restart(fromSnapshots: steps % 2 == 0)
        try till.wait(seconds: 10)
        #expect(try till.run(.info, id)["state"] == "paid")
        #expect(try till.balances("platform:orders", "external:wx") == [1_000, -1_000])
    }

    /// The first nine steps only read.
    @Test(
        "a refund ends once, after whichever step its node dies", arguments: 10...20, [false, true])
    func refundOnce(steps: Int, fails: Bool) throws {
        let id = try till.paid("wx r 1000 wallet user:1")
        try till.run(.check, id)
        till.outcome = fails ? .absent : .succeeded
        try till.run(.refund, "\(id) a 600", steps: steps)
        try till.core.restart(fromSnapshots: steps % 2 == 0)
        // The dead node's attempt may still arrive, so a rejection counts only after the quiet time.
        try till.wait(seconds: fails ? 90 : 10)
        #expect(try till.core.money("user:1") == [fails ? 1_000 : 400, 0])
        till.outcome = .succeeded
        #expect(try till.run(.refund, "\(id) a 600")["state"] == (fails ? "failed" : "succeeded"))
        #expect(try till.run(.refund, "\(id) b 600")["error"] == (fails ? nil : "badArgument"))
        #expect(till.sentFen == 600)
    }

    @Test("request ids count, and refunds work, after their trades have left memory")
    func forgotten() throws {
        let id = try till.paid("wx r 1000 wallet user:1")
        try till.run(.check, id)
        let payout = try till.run(.payout, "wx p 300 wallet user:1 account a")
        try till.wait(seconds: 80)
        #expect(till.core.node.domainCounters.first { $0.name == "wallets" }?.items == 2)
        try till.core.restart(fromSnapshots: true)
        #expect(try till.run(.payout, "wx p 300 wallet user:1 account a") == payout)
        #expect(try till.run(.payout, "wx p 300 wallet user:1 account b") == ["error": "mismatch"])
        #expect(try till.run(.create, "wx r 1000 wallet user:1")["state"] == "paid")
        #expect(try till.run(.refund, "\(id) a 800") == ["error": "insufficient"])
        #expect(try till.run(.refund, "\(id) a 200")["state"] == "succeeded")
        #expect(try till.balances("user:1", "external:wx") == [500, -500])
    }

    @Test("an unpaid payment is closed at the provider when it expires")
    func expiry() throws {
        let id = try #require(try till.run(.create, "wx r 5 wallet user:1 ttl 60")["id"])
        try till.wait(seconds: 50)
        #expect(try till.run(.info, id)["qr"] == "qr")
        try till.wait(seconds: 20)
        #expect(try till.run(.info, id)["state"] == "closed")
        #expect(till.remote[id]?.state == .failed)
    }

    @Test("a second payment of an order goes back, or stays in suspense", arguments: [false, true])
    func due(fails: Bool) throws {
        let order = try till.order()
        let ids = try ["a", "b"].map { try till.paid("wx \($0) 1000 order \(order)") }
        #expect(try ids.map { try till.run(.check, $0)["state"] } == ["paid", "unapplied"])
        till.outcome = fails ? .failed : .succeeded
        try till.wait(seconds: 10)
        for _ in 0..<2 {
            #expect(
                try till.run(.settle, "\(ids[1]) user:1")["error"] == (fails ? nil : "mismatch"))
        }
        #expect(try till.balances("external:suspense", "user:1") == [0, fails ? 1_000 : 0])
        #expect(till.sentFen == (fails ? 0 : 1_000))
    }

    @Test("a callback that fits nothing is in suspense once, until one with its id fits")
    func suspense() throws {
        let order = try "order:" + till.order()
        for _ in 0..<2 { #expect(try till.callback("bank", "p", 900, order) == "mismatch") }
        #expect(try till.callback("bank", "q", 50, "order:none") == "noOrder")
        #expect(try till.balances("external:suspense") == [950])
        #expect(try till.callback("bank", "p", 1_000, order) == "paid")
        #expect(try till.balances("external:suspense", "platform:orders") == [50, 0])
        for _ in 0..<2 { #expect(try till.callback("other", "p", 1_000, order) == "refund") }
        #expect(try till.callback("bank", "p", 1_000, order) == "repeat")
        #expect(try till.balances("external:suspense") == [1_050])
    }

    @Test(
        "a signed callback that comes first pays the wallet that its payment names",
        arguments: [0, 1])
    func callbackFirst(paid: Int) throws {
        let order = try till.order()
        let ids = try ["a", "b"].map {
            try #require(
                try till.run(.create, "wx \($0) 1000 order \(order) to merchant:\($0)")["id"])
        }
        till.remote[ids[paid]]?.state = .succeeded
        till.rejected = [.query]
        #expect(try till.callback("wx", "t" + ids[paid], 1_000, "order:" + order) == "unknown")
        till.rejected = []
        #expect(try till.callback("wx", "t" + ids[paid], 1_000, "order:" + order) == "paid")
        #expect(try till.run(.check, ids[paid])["state"] == "paid")
        till.rejected = [.query]
        #expect(try till.callback("wx", "t" + ids[paid], 1_000, "order:" + order) == "repeat")
        let balances = try till.balances("merchant:a", "merchant:b", "platform:orders")
        #expect(balances == (paid == 0 ? [1_000, 0, 0] : [0, 1_000, 0]))
    }

    @Test(
        "an operator ends a refund or payout whose queries are rejected",
        arguments: ["succeeded", "failed"], [false, true])
    func stuck(outcome: String, isRefund: Bool) throws {
        let payment = try till.topUp()
        till.rejected = [.start, .query]
        let trade = try isRefund ? till.run(.refund, "\(payment) a 300") : till.payout()
        let id = try #require(trade["id"])
        #expect(try till.run(.resolve, "\(id) \(outcome)") == ["error": "mismatch"])
        try till.wait(seconds: 60)
        try till.core.restart(fromSnapshots: isRefund)
        #expect(try till.run(.info, id)["state"] == "stuck")
        #expect(try till.core.money("user:1") == [700, 300])
        #expect(till.core.node.domainCounters.map(\.stuck).reduce(0, +) == 1)
        if outcome == "failed" {
            for person in ["admin", "fay", "fay", "admin"] {
                #expect(try till.fail(id, by: person) == "mismatch")
                try till.run(.check, id)
            }
            #expect(try till.core.money("user:1") == [700, 300])
            #expect(try till.fail(id, by: "wei") == "failed")
        }
        for word in [outcome.uppercased(), outcome] {
            #expect(try till.run(.resolve, "\(id) \(word)")["state"] == outcome)
        }
        let (other, restFen) = outcome == "failed" ? ("succeeded", Fen(1_000)) : ("failed", 700)
        #expect(try till.run(.resolve, "\(id) \(other)") == ["error": "mismatch"])
        #expect(try till.core.money("user:1") == [restFen, 0])
        #expect(till.core.node.domainCounters.allSatisfy { $0.stuck == 0 })
        till.rejected = []
        #expect(try till.run(.refund, "\(payment) b \(restFen)")["state"] == "succeeded")
        #expect(till.sentFen == restFen)
    }

    @Test("the provider's reply about a stuck payout overrules the operator")
    func overruled() throws {
        try till.topUp()
        (till.outcome, till.rejected) = (.pending, [.query])
        let id = try #require(try till.payout()["id"])
        try till.wait(seconds: 60)
        #expect(try till.run(.check, id)["state"] == "stuck")
        till.rejected = []
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "mismatch"])
        #expect(try till.run(.check, id)["state"] == "pending")
        till.remote[id]?.state = .succeeded
        #expect(try till.run(.resolve, "\(id) failed") == ["error": "mismatch"])
        #expect(try till.core.money("user:1") == [700, 0])
    }

    @Test(
        "a payout that has not reached the provider waits for a freeze to end",
        arguments: ["user:1", "all"])
    func frozenBeforeSending(name: String) throws {
        try till.topUp()
        till.rejected = [.start]
        let ids = try ["p", "q"].map { try #require(try till.payout($0)["id"]) }
        _ = try till.core.settled("wallet.freeze \(name)")
        till.rejected = []
        try till.wait(seconds: 40)
        #expect(till.sentFen == 0)
        #expect(try till.run(.resolve, "\(ids[0]) failed")["state"] == "failed")
        _ = try till.core.settled("wallet.unfreeze \(name)")
        try till.wait(seconds: 10)
        #expect(till.sentFen == 300)
        #expect(try till.core.money("user:1") == [700, 0])
    }

    @Test(
        "a freeze at once cancels a payout that waits for its payee",
        arguments: ["user:1", "all", "user:2"])
    func frozenAtProvider(name: String) throws {
        try till.topUp()
        till.outcome = .pending
        let id = try #require(try till.payout()["id"])
        try till.wait(seconds: 120)
        _ = try till.core.settled("wallet.freeze \(name)")
        try till.wait(seconds: 10)
        #expect(till.remote[id]?.state == (name == "user:2" ? .pending : .failed))
        _ = try till.core.settled("wallet.unfreeze \(name)")
        #expect(try till.core.money("user:1") == (name == "user:2" ? [700, 300] : [1_000, 0]))
    }

    @Test("a top-up that was spent is not sent back with other money")
    func spentTopUp() throws {
        let payment = try till.topUp()
        _ = try till.core.settled("wallet.transfer user:1 merchant:1 700 a")
        _ = try till.core.settled("wallet.transfer external:bank user:1 5000 b")
        #expect(try till.run(.refund, "\(payment) a 301") == ["error": "insufficient"])
        till.outcome = .pending
        #expect(try till.run(.refund, "\(payment) a 200")["state"] == "pending")
        #expect(try till.run(.refund, "\(payment) b 101") == ["error": "insufficient"])
        #expect(try till.run(.refund, "\(payment) b 100")["state"] == "pending")
        #expect(try till.run(.refund, "\(payment) a 200")["state"] == "pending")
    }

    @Test("a part of a top-up is charged back, and only the rest can be refunded")
    func partialChargeBack() throws {
        let payment = try till.topUp()
        #expect(try till.reverseTopUp(fen: 400)["outcome"] == "reversed")
        #expect(try till.reverseTopUp(fen: 400)["outcome"] == "repeat")
        #expect(try till.run(.refund, "\(payment) a 601") == ["error": "badArgument"])
        #expect(try till.run(.refund, "\(payment) a 500")["state"] == "succeeded")
        #expect(try till.reverseTopUp("s", fen: 101) == ["error": "badArgument"])
        #expect(try till.reverseTopUp("s")["outcome"] == "reversed")
        #expect(try till.balances("user:1", "external:wx") == [0, 0])
    }

    @Test("a debt cancels a payout that is not confirmed")
    func debtDuringPayout() throws {
        try till.topUp()
        till.outcome = .pending
        let payout = try #require(try till.payout()["id"])
        try till.reverseTopUp()
        try till.wait(seconds: 10)
        #expect(try till.run(.info, payout)["state"] == "failed")
        #expect(try till.core.money("user:1").starts(with: [300, 0, 300]))
    }

    @Test("a wallet with a debt sends no money to a provider until it has repaid")
    func debt() throws {
        try till.topUp()
        let first = try till.payout()
        try till.reverseTopUp()
        let second = try till.topUp("s")
        #expect(
            try till.run(.payout, "wx large 701 wallet user:1 account a") == ["error": "frozen"])
        #expect(try till.run(.refund, "\(second) a 1") == ["error": "frozen"])
        #expect(try till.payout() == first)
        _ = try till.core.settled("wallet.transfer user:1 \(WalletName(user: 1).debtWallet) 300 d")
        #expect(try till.payout("later")["state"] == "succeeded")
    }

    @Test(
        "a refund that fails after its top-up was reversed is reversed too",
        arguments: [400, 1_000], 1...8)
    func refundDuringReversal(fen: Int, steps: Int) throws {
        let payment = try till.topUp()
        till.outcome = .pending
        let id = try #require(try till.run(.refund, "\(payment) a \(fen)")["id"])
        #expect(try till.reverseTopUp()["error"] == (fen == 1_000 ? "tryAgain" : nil))
        till.remote[id]?.state = .failed
        try till.run(.check, id, steps: steps)
        try till.core.restart(fromSnapshots: steps % 2 == 0)
        try till.wait(seconds: 10)
        #expect(try till.reverseTopUp()["outcome"] == (fen == 1_000 ? "reversed" : "repeat"))
        #expect(try till.core.money("user:1") == [0, 0])
        #expect(try till.balances("external:wx", "\(WalletName(user: 1).debtWallet)") == [0, 0])
        #expect(try till.run(.refund, "\(payment) b 1") == ["error": "badArgument"])
    }

    @Test("a payment that an earlier release has counted does not count again")
    func earlier() throws {
        _ = try till.core.settled("payment.take bank p 70 wallet user:1")
        #expect(try till.callback("bank", "p", 70, "order:none") == "noOrder")
        #expect(try till.callback("bank", "p", 70, "user:2") == "mismatch")
        #expect(try till.callback("bank", "p", 70, "user:1") == "repeat")
        #expect(try till.balances("external:bank", "user:1") == [-70, 70])
    }
}
