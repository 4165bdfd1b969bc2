import EdgeCore
import EdgeMemory
import EdgeTypes
import Wallets

/// A payment provider that loses calls, replies and notifications, and the clients that use it.
///
/// Whatever the provider moves enters the history that `WalletOracle` compares with the books.
final class SimulatedProvider {
    private static let name = "pay"
    private static let external = "external:pay"
    /// The provider makes or drops a payout to this account, and rejects every call about it.
    private static let muteAccount = "mute"

    private unowned let clients: WalletWorkload
    private var driver: DomainDriver { clients.driver }
    private var trades: [String: ProviderResult] = [:]
    private var refundedFen: [String: Fen] = [:]

    init(_ clients: WalletWorkload) {
        self.clients = clients
        clients.wallets += [Self.external, Trade.suspenseWallet]
        for _ in 0..<2 { clients.later(ms: 500, act) }
    }

    /// Its time stands still, so that only `PAYMENT.CLOSE` closes a payment. Any failed query makes a
    /// refund or payout stuck.
    static func cashier(_ world: World) -> Cashier {
        Cashier(
            shards: world.scenario.shards, nowMs: 0, providers: [name], booksOrders: true,
            quietMs: 0
        ) {
            bytes in
            (0..<16).map { salt in
                UInt8(truncatingIfNeeded: bytes.withUnsafeBytes { Hash64.bytes($0, salt: salt) })
            }
        }
    }

    // MARK: The provider

    func perform(_ call: ProviderCall, _ trade: Trade) -> CoreAnswer {
        if trade.account == Self.muteAccount {
            if trades[trade.id] == nil {
                // A first call that is overtaken by a query is dropped.
                if call == .start {
                    finish(trade)
                } else {
                    trades[trade.id] = ProviderResult(.failed)
                }
                // The operator also sees a payout whose client has never learnt its id.
                clients.later(ms: 0) { [unowned self] in follow(trade.id) {} }
            }
            return .error(.unknown, "the call was rejected")
        }
        if driver.below(8) == 0 { return .error(.unknown, "the call was lost") }
        switch (call, trades[trade.id]?.state) {
        case (.start, nil) where !trade.isOutgoing || driver.below(5) != 0:
            trades[trade.id] = ProviderResult(.pending, qr: "qr")
        case (.close, .pending): trades[trade.id] = ProviderResult(.failed)
        case (.query, .pending) where trade.isOutgoing: finish(trade)
        default: break
        }
        if driver.below(8) == 0 { return .error(.unknown, "the reply was lost") }
        return (trades[trade.id] ?? ProviderResult(.absent)).answer
    }

    private func finish(_ trade: Trade) {
        guard driver.below(4) != 0 else { return trades[trade.id] = ProviderResult(.failed) }
        trades[trade.id] = ProviderResult(.succeeded, transaction: "t" + trade.id, fen: trade.fen)
        moved(trade.fen, from: trade.wallet, to: Self.external)
        guard trade.kind == .refund else { return }
        refundedFen[trade.reference, default: 0] += trade.fen
        if refundedFen[trade.reference, default: 0] > trade.totalFen {
            clients.fail("the refunds of \(trade.reference) exceed it")
        }
    }

    private func moved(_ fen: Fen, from: String, to: String) {
        let request = WalletRequest(
            "\(fen) fen from \(from) to \(to)", first: [],
            moves: [.init(from: from, to: to, fen: fen)]
        ) { _ in 1 }
        clients.record(request).delivered()
    }

    // MARK: Clients

    private func act() {
        guard driver.isBusy else { return }
        let (wallet, fen) = (clients.pick(clients.userWallets), clients.nextAmount() + 1)
        let words = [Self.name, "request-\(fen)", "\(fen)", "wallet", wallet]
        if driver.below(4) == 0 {
            send(["payout.create"] + words + ["account", clients.pick(["a", Self.muteAccount])])
        } else {
            clients.insist(["payment.create"] + words) { [unowned self] in
                let id = $0["id"].text ?? ""
                if driver.below(3) == 0 { clients.insist(["payment.close", id]) }
                clients.later(ms: driver.below(100)) { [unowned self] in pay(id, fen, into: wallet)
                }
            }
        }
        clients.later(ms: driver.below(2_500), act)
    }

    private func pay(_ id: String, _ askedFen: Fen, into wallet: String) {
        guard trades[id]?.state == .pending else { return }
        let fen = askedFen - (driver.below(4) == 0 ? 1 : 0)
        trades[id] = ProviderResult(.succeeded, transaction: "t" + id, fen: fen)
        moved(fen, from: Self.external, to: wallet)
        var report = PaymentReport(provider: Self.name, transaction: "t" + id, fen: fen)
        report.reference = id
        let cashier = Self.cashier(driver.world)
        for _ in 0..<driver.below(3) {
            clients.insist(
                DomainCall("notification of \(id)") { cashier.notified(report) }, nil,
                mayGiveUp: true)
        }
        follow(id) { [unowned self] in
            guard fen == askedFen else { return clients.insist(["payment.settle", id, wallet]) }
            // Only one of the two fits.
            for request in ["a", "b"] { send(["payment.refund", id, request, "\(fen / 2 + 1)"]) }
        }
    }

    private func send(_ words: [String]) {
        clients.insist(words, finalErrors: [.insufficient, .badArgument, .frozen]) {
            [unowned self] in
            if let id = $0["id"].text { follow(id) {} }
        }
    }

    /// Waits until a trade has ended, which is mostly left to its shard's signals.
    private func follow(_ id: String, then: @escaping () -> Void) {
        clients.insist([driver.below(4) == 0 ? "payment.check" : "payment.info", id]) {
            [unowned self] in
            guard ["pending", "stuck"].contains($0["state"].text) else { return then() }
            // An operator looks the trade up at the provider.
            if $0["state"] == .text("stuck"), let state = trades[id]?.state, state != .pending {
                clients.insist(["payment.resolve", id, state.rawValue], mayGiveUp: true)
            }
            clients.later(ms: 1_500) { [unowned self] in follow(id, then: then) }
        }
    }
}
