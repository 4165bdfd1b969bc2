import Cashier
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Testing
import Wallets

@testable import CoreTestSupport

/// A `Till` whose calls go through a node's `ProviderQueue`, on a virtual clock. Its provider has
/// WeChat Pay's limits, and replies after 100 ms.
final class PacedTill {
    enum Mood: CaseIterable { case refusing, rejectingKeys, failing, hanging }

    let till = Till(retentionMs: 86_400_000)
    var mood: Mood?
    /// The refunds and payouts of this amount are rejected in this way.
    var rejected: (fen: Fen, answer: CoreAnswer)?
    /// Gives the provider's reply to a payout that is sent, or nil for the usual one.
    var intercept: (Trade) -> CoreAnswer? = { _ in nil }
    /// The money in the merchant's account.
    var fundsFen = Fen.max
    /// The refunds and payouts that the provider has made, in order.
    private(set) var sent: [(id: String, atMs: Int64)] = []
    private(set) var startCount = 0
    private var queue = ProviderQueue<Int, (Bool) throws -> Void>()
    private var events: [(atMs: Int64, run: () throws -> Void)] = []
    private var refundedMs: [String: Int64] = [:]

    var nowMs: Int64 { till.core.now.wallMs }
    var backlog: PayoutBacklog { queue.backlog(nowMs: nowMs) }

    init() {
        var account = ProviderAccount(key: "wx", names: ["wx"])
        account.refundGapMs = 60_000
        till.accounts = ["wx": account, "wx2": account]
        queue.configure(
            [
                .payout: CallLimit(callsPerSecond: 100),
                .payoutQuery: CallLimit(callsPerSecond: 100),
                .refund: CallLimit(callsPerSecond: 80, failuresPerSecond: 6),
            ], share: 1)
    }

    /// Puts payouts into the line, each from a wallet of its own, and returns their ids.
    ///
    /// - Parameter payee: by default, each has its own.
    /// - Parameter shared: one wallet for all of them.
    func queuePayouts(
        _ amounts: [Fen], to payee: String? = nil, at name: String = "wx",
        from shared: String? = nil
    ) throws -> [String] {
        till.hasTurns = false
        defer { till.hasTurns = true }
        return try amounts.map { fen in
            till.core.pass(ms: 1)
            let wallet = shared ?? "user:\(nowMs)"
            let request = shared == nil ? "p" : "p\(nowMs)"
            let account = payee ?? "a\(nowMs)"
            _ = try till.core.settled("wallet.transfer external:bank \(wallet) \(fen) t\(nowMs)")
            return try #require(
                try till.run(
                    .payout, "\(name) \(request) \(fen) wallet \(wallet) account \(account)")["id"])
        }
    }

    func probePayouts() -> Bool { queue.probePayouts(nowMs: nowMs) }

    /// Returns the id of a paid top-up. A refund from a platform's wallet needs no search of the
    /// postings, for which `DomainCore` reads its whole journal.
    func topUp(_ number: Int) throws -> String {
        let id = try till.paid("wx \(number) 100 wallet platform:\(number)")
        try till.run(.check, id)
        return id
    }

    /// Begins a client's request, which goes on as time passes.
    func begin(_ command: TradeCommand, _ line: String) throws {
        let words = line.split(separator: " ").map { Array($0.utf8) }
        let flow = try till.cashier.run(
            command, CommandArguments(command.declared.spec, words: words))
        try perform(flow.start(), of: flow) {}
    }

    func pass(ms: Int64, strideMs: Int64 = 20, until isDone: () -> Bool = { false }) throws {
        for _ in 0..<ms / strideMs where !isDone() {
            till.core.pass(ms: strideMs, strideMs: strideMs)
            if !till.core.messages.isEmpty { deliver() }
            for signal in till.core.signals {
                if let due = signal.body as? TradeDue { queue.add(due, from: 0) }
                if let line = signal.body as? WaitingPayouts {
                    queue.add(line, from: 0, nowMs: nowMs)
                }
            }
            till.core.signals = []
            let due = events.filter { $0.atMs <= nowMs }
            events.removeAll { $0.atMs <= nowMs }
            for event in due { try event.run() }
            while case let actions = queue.advance(nowMs: nowMs), !actions.isEmpty {
                for action in actions { try carryOut(action) }
            }
        }
    }

    private func deliver() {
        let frames = till.core.messages
        till.core.messages = []
        till.core.step { $0.frames = frames }
    }

    /// Unlike `Till`, this lets no time pass for a step of a procedure.
    private func answer(_ number: UInt32) throws -> CoreAnswer {
        for _ in 0..<20 where till.core.answers[number] == nil { deliver() }
        return try till.core.answers[number] ?? till.answer(number)
    }

    private func carryOut(_ action: ProviderQueue<Int, (Bool) throws -> Void>.Action) throws {
        switch action {
        case .proceed(let waiter): try waiter(true)
        case .reject(let waiter): try waiter(false)
        // The queue advances after each stride.
        case .setTimer: break
        case .check(let id, let lane, _):
            let flow = till.cashier.check(id)
            try perform(flow.start(), of: flow) { [unowned self] in
                queue.checkEnded(id, in: lane, nowMs: nowMs)
            }
        }
    }

    private func perform(
        _ step: ProcedureStep, of flow: CashierProcedure, then: @escaping () -> Void
    )
        throws
    {
        func resume(_ given: CoreAnswer, then: @escaping () -> Void) throws {
            var next = flow
            let step = next.resume(with: given)
            try perform(step, of: next, then: then)
        }
        switch step {
        case .reply, .room: then()
        case .command(let command, let given):
            let (request, payload) = try command.request(given, .unassigned)
            try resume(answer(till.core.send(request, .command(payload))), then: then)
        case .pools(let request, let payload):
            try resume(answer(till.core.send(request, payload)), then: then)
        case .read(let query, let reply): try resume(reply(till.core.walletRows(query)), then: then)
        case .turn(let trade):
            func proceed(hasTurn: Bool) throws {
                try resume(hasTurn ? .ok : ProviderResult.noTurn) { [self] in
                    if hasTurn { queue.returnTurn(of: trade, nowMs: nowMs) }
                    then()
                }
            }
            queue.requestTurn(for: trade, from: 0, proceed, nowMs: nowMs)
        case .provider(let call, let trade):
            func proceed(hasTurn: Bool) throws {
                guard hasTurn else { return try resume(ProviderResult.noTurn, then: then) }
                let (answer, policy) = (reply(to: call, trade), till.cashier.policy(for: trade))
                func end() throws {
                    try resume(
                        queue.callEnded(call, trade, with: answer, policy, nowMs: nowMs),
                        then: then
                    )
                }
                events.append((nowMs + (mood == .hanging ? 10_000 : 100), end))
            }
            queue.requestCall(call, trade, from: 0, proceed, nowMs: nowMs)
        }
    }

    private func reply(to call: ProviderCall, _ trade: Trade) -> CoreAnswer {
        func rejection(_ blame: ProviderResult.Blame) -> CoreAnswer {
            var result = ProviderResult(.absent, reason: "no")
            result.blame = blame
            return result.answer
        }
        if call == .start { startCount += 1 }
        if call == .start, let answer = intercept(trade) { return answer }
        switch mood {
        case .refusing: if call == .start { return rejection(.account) }
        case .rejectingKeys: return .error(ProviderResult.accountError, "401")
        case .failing, .hanging: return .error(.unknown, "502")
        case nil: break
        }
        if call == .start, trade.isOutgoing, till.remote[trade.id] == nil {
            if let rejected, rejected.fen == trade.fen { return rejected.answer }
            if trade.kind == .refund {
                guard nowMs - refundedMs[trade.reference, default: 0] >= 60_000 else {
                    return .error(ProviderResult.busyError, "429")
                }
                refundedMs[trade.reference] = nowMs
            }
            guard trade.fen <= fundsFen else { return rejection(.funds) }
            fundsFen -= trade.fen
            sent.append((trade.id, nowMs))
        }
        return till.perform(call, trade).answer
    }
}
