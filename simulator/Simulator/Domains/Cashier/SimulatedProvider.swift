import Cashier
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// A payment provider that loses and delays calls, loses replies, rejects trades and makes bills.
///
/// Its `movements` are the truth for `ProviderOracle`. The first bills are of days that are over when
/// a run begins, so that the cashier takes each as soon as the provider has made it.
final class SimulatedProvider {
    static let name = "pay"
    static let external = "external:pay"
    /// The provider makes or drops a payout to this account, and rejects every call about it.
    static let muteAccount = "mute"
    static let quietMs: Int64 = 3_000
    static let firstDay = BillDay(atMs: World.startMs).adding(-5)
    /// A run begins at 08:00 in Beijing, two hours before the bill of this day is due.
    static let yesterday = BillDay(atMs: World.startMs).adding(-1)
    private static let billIntervalMs: UInt64 = 4_000

    private unowned let clients: WalletWorkload
    private var driver: DomainDriver { clients.driver }
    /// By the merchant's id.
    private var trades: [String: ProviderResult] = [:]
    /// All money that has moved, as lines of bills.
    private(set) var movements: [ProviderFact] = []
    /// The part of `movements` that each day has, from `firstDay` on.
    private var bills: [Range<Int>] = []
    /// By the provider's id of a payment.
    private var refundedFen: [String: Fen] = [:]
    /// The latest time that any cashier has had.
    private var latestMs: UnixMs = 0
    /// When staff have last found nothing under an id, by `latestMs`.
    private var missedMs: [String: UnixMs] = [:]
    /// The payouts to `muteAccount`.
    private var mute: Set<String> = []
    /// Those of them about which it replies again.
    private var mended: Set<String> = []
    /// The top-ups that a client has asked to close.
    var closing: Set<String> = []
    /// Nil unless the cluster has acknowledged a pause; then the amounts of the payouts asked for since.
    var pausedPayouts: Set<Fen>?

    private let limits: SimulatedLimits
    let moods: SimulatedMoods?

    init(_ clients: WalletWorkload) {
        self.clients = clients
        limits = SimulatedLimits(clients)
        moods = clients.scenario.hasProviderMoods == true ? SimulatedMoods(clients) : nil
        clients.wallets += [Self.external, Trade.suspenseWallet, Trade.feesWallet]
        clients.later(ms: Self.billIntervalMs) { [unowned self] in closeDay() }
    }

    static var account: ProviderAccount {
        var account = ProviderAccount(key: name, names: [name])
        (account.hasBills, account.exclusiveSince) = (true, firstDay)
        (account.payoutsWait, account.refundGapMs) = (true, SimulatedMoods.refundGapMs)
        return account
    }

    /// A coordinator has read its node's clock.
    func noteTime(_ nowMs: UnixMs) { latestMs = max(latestMs, nowMs) }

    /// True if some cashier may have concluded that this attempt can no longer arrive.
    func isQuiet(_ attempt: Trade) -> Bool { attempt.sentMs + Self.quietMs <= latestMs }

    // MARK: The cashier's calls

    /// A delayed call arrives even if its node has died, or has stopped waiting for it.
    func receive(
        _ call: ProviderCall, _ trade: Trade, from node: Int, reply: @escaping (CoreAnswer) -> Void
    ) {
        checkIsAllowed(call, trade)
        if trade.account == Self.muteAccount { mute.insert(trade.id) }
        let isIntercepted = moods?.intercept(
            call, trade, from: node, isNew: trades[trade.id] == nil,
            perform: { [unowned self] in _ = perform(call, trade) }, reply: reply)
        if isIntercepted == true { return }
        guard trade.account != SimulatedLimits.crowdAccount else {
            return reply(perform(call, trade))
        }
        switch driver.below(16) {
        case 0: reply(.error(.unknown, "the call was lost"))
        case 1:
            _ = perform(call, trade)
            reply(.error(.unknown, "the reply was lost"))
        case 2...3:
            clients.later(ms: driver.below(2_500)) { [unowned self] in _ = perform(call, trade) }
            reply(.error(.unknown, "the call has timed out"))
        case 4:
            let answer = perform(call, trade)
            driver.after(ms: driver.below(1_500)) { reply(answer) }
        default: reply(perform(call, trade))
        }
    }

    private func checkIsAllowed(_ call: ProviderCall, _ trade: Trade) {
        if trade.kind == .payout, call == .start, pausedPayouts?.contains(trade.fen) == true {
            clients.fail("payout \(trade.id) was sent during a pause")
        }
        if trade.kind == .payment, call == .close, trade.order.isEmpty, latestMs < trade.expiresMs,
            !closing.contains(trade.id)
        {
            clients.fail("top-up \(trade.id) was closed before it expired")
        }
    }

    private func perform(_ call: ProviderCall, _ trade: Trade) -> CoreAnswer {
        if trade.kind == .receipt {
            return (trades[String(trade.transaction.dropFirst())] ?? ProviderResult(.absent)).answer
        }
        if trade.account == Self.muteAccount, !mended.contains(trade.id) {
            // The cashier may assume that no call is under way for longer than the quiet period.
            let isStale = trade.sentMs + Self.quietMs <= missedMs[trade.id] ?? 0
            if call == .start, trades[trade.id] == nil, !isStale { finish(trade) }
            return .error(.unknown, "the call was rejected")
        }
        if let rejection = limits.rejection(of: call, trade, isNew: trades[trade.id] == nil) {
            return rejection
        }
        switch (call, trades[trade.id]?.state) {
        case (.start, nil) where trade.kind != .payment && driver.below(5) == 0:
            var result = ProviderResult(.absent, reason: "REJECTED")
            let isOfAccount = driver.below(3) == 0
            // The account's fault passes, so the trade can be sent again.
            if isOfAccount { result.blame = .account } else { trades[trade.id] = result }
            return result.answer
        case (.start, nil) where trade.kind == .payment && latestMs >= trade.expiresMs: break
        case (.start, nil) where trade.account == SimulatedLimits.crowdAccount:
            trades[trade.id] = ProviderResult(.pending, parameters: "confirm")
            clients.later(ms: driver.below(4_000)) { [unowned self] in
                if state(of: trade.id) == .pending { finish(trade) }
            }
        case (.start, nil): trades[trade.id] = ProviderResult(.pending, qr: "qr")
        case (.close, .pending): trades[trade.id] = ProviderResult(.failed)
        case (.query, .pending) where trade.kind != .payment: finish(trade)
        default: break
        }
        return (trades[trade.id] ?? ProviderResult(.absent)).answer
    }

    private func finish(_ trade: Trade) {
        guard driver.below(4) != 0 else {
            trades[trade.id] = ProviderResult(.failed)
            return notify(about: trade) { [id = trade.id] in $0.notified(ofChange: id) }
        }
        var line =
            trade.kind == .refund
            ? refund(trade.fen, of: trade.reference, as: trade.id)
            : move(.payout, trade.id, trade.fen)
        clients.moved(trade.fen, from: trade.wallet, to: Self.external)
        (line.transaction, line.isConfirmed) = ("t" + trade.id, true)
        notify(about: trade) { [line] in $0.notified(line, of: nil) }
    }

    private func notify(about trade: Trade, _ take: @escaping (Cashier) -> CashierProcedure) {
        guard trade.account != Self.muteAccount else { return }
        let notice = DomainCall(ofCashier: "notification of \(trade.id)") { take($0) }
        for _ in 0..<driver.below(3) { clients.insist(notice, nil, mayGiveUp: true) }
    }

    // MARK: Money

    /// Makes a trade succeed, and returns its line of the bill.
    @discardableResult
    func move(
        _ kind: ProviderFact.Kind, _ id: String, _ fen: Fen, note: String = "",
        of payment: String = ""
    ) -> ProviderFact {
        precondition(state(of: id) != .succeeded, "a trade moves its money once")
        var result = ProviderResult(.succeeded, transaction: "t" + id, fen: fen)
        (result.reference, result.note) = (id, note)
        trades[id] = result
        var line = ProviderFact(
            kind, provider: Self.name, id: kind == .payment ? result.transaction : id, fen: fen,
            trust: .unknown)
        line.payment = payment
        movements.append(line)
        return line
    }

    /// - Parameter payment: the provider's id.
    @discardableResult
    func refund(_ fen: Fen, of payment: String, as number: String) -> ProviderFact {
        refundedFen[payment, default: 0] += fen
        if refunded(of: payment) > trades[String(payment.dropFirst())]?.fen ?? 0 {
            clients.fail("the refunds of \(payment) exceed it")
        }
        return move(.refund, number, fen, of: payment)
    }

    func refunded(of payment: String) -> Fen { refundedFen[payment] ?? 0 }

    // MARK: The provider's console

    func state(of id: String) -> ProviderResult.State { trades[id]?.state ?? .absent }

    func isMute(_ id: String) -> Bool { mute.contains(id) && !mended.contains(id) }

    /// Staff ask the provider's support to make its queries about a payout work.
    func mend(_ id: String) {
        guard isMute(id) else { return }
        block(id)
        mended.insert(id)
    }

    /// What staff see of a refund or payout.
    func lookUp(_ id: String) -> ProviderResult.State {
        if state(of: id) == .absent { missedMs[id] = latestMs }
        return state(of: id)
    }

    /// Makes sure that no later call can use an id that is still unused.
    func block(_ id: String) {
        if state(of: id) == .absent { trades[id] = ProviderResult(.failed) }
    }

    // MARK: Bills

    /// True if money that moves now will be on a bill of this run.
    var hasBillsToCome: Bool { Self.firstDay.adding(bills.count) < Self.yesterday }

    private func closeDay() {
        let (day, feeFen) = (Self.firstDay.adding(bills.count), Fen(1 + driver.below(9)))
        move(.fee, "\(day):payment", feeFen)
        clients.moved(feeFen, from: Trade.feesWallet, to: Self.external)
        bills.append((bills.last?.upperBound ?? 0)..<movements.count)
        if hasBillsToCome {
            clients.later(ms: Self.billIntervalMs) { [unowned self] in closeDay() }
        }
    }

    /// Nil until the provider has made it.
    func bill(of day: BillDay) -> ArraySlice<ProviderFact>? {
        if day >= Self.yesterday {
            clients.fail("the bill of \(day) was fetched before it was due")
        }
        let place = day.number - Self.firstDay.number
        return bills.indices.contains(place) ? movements[bills[place]] : nil
    }
}
