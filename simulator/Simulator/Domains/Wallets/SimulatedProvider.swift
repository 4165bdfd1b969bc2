import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// A payment provider that loses calls, replies and notifications, and the clients that use it.
/// It also refunds on its own, and has trades that the cluster has forgotten, as after a restore.
///
/// Whatever the provider moves enters the history that `WalletOracle` compares with the books.
final class SimulatedProvider {
    static let name = "pay"
    private static let external = "external:pay"
    /// The provider makes or drops a payout to this account, and rejects every call about it.
    private static let muteAccount = "mute"

    private unowned let clients: WalletWorkload
    private var driver: DomainDriver { clients.driver }
    private var trades: [String: ProviderResult] = [:]
    private var shop: SimulatedShop?
    private var fees: SimulatedFees?
    private var refundedFen: [String: Fen] = [:]
    /// Nil unless the cluster has acknowledged a pause; then the amounts of the payouts asked for since.
    private var pausedPayouts: Set<Fen>?
    private var isRestoring = false
    private var takenUp: Set<String> = []

    init(_ clients: WalletWorkload) {
        self.clients = clients
        clients.wallets += [Self.external, Trade.suspenseWallet]
        for _ in 0..<2 { clients.later(ms: 500, act) }
        shop = SimulatedShop(clients, provider: self)
        fees = SimulatedFees(clients)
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
        if trade.kind == .payout, call == .start, pausedPayouts?.contains(trade.fen) == true {
            clients.fail("payout \(trade.id) was sent during a pause")
        }
        if trade.kind == .receipt {
            return (trades[String(trade.transaction.dropFirst())] ?? ProviderResult(.absent)).answer
        }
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
        case (.start, nil) where !trade.isOutgoing || isSurplus(trade) || driver.below(5) != 0:
            trades[trade.id] = ProviderResult(.pending, qr: "qr")
        case (.close, .pending): trades[trade.id] = ProviderResult(.failed)
        case (.query, .pending) where trade.isOutgoing: finish(trade)
        default: break
        }
        if driver.below(8) == 0 { return .error(.unknown, "the reply was lost") }
        return (trades[trade.id] ?? ProviderResult(.absent)).answer
    }

    /// A rejected one is sent again a day later, which the cashier's time never reaches.
    private func isSurplus(_ refund: Trade) -> Bool {
        refund.actor.isEmpty && refund.wallet.hasPrefix(OrderAccount.escrowPrefix)
    }

    private func finish(_ trade: Trade) {
        guard isSurplus(trade) || driver.below(4) != 0 else {
            return trades[trade.id] = ProviderResult(.failed)
        }
        trades[trade.id] = ProviderResult(.succeeded, transaction: "t" + trade.id, fen: trade.fen)
        moved(trade.fen, from: trade.wallet, to: Self.external)
        guard trade.kind == .refund else { return }
        refundedFen[trade.reference, default: 0] += trade.fen
        if refundedFen[trade.reference, default: 0] > trade.totalFen {
            clients.fail("the refunds of \(trade.reference) exceed it")
        }
    }

    func moved(_ fen: Fen, from: String, to: String) {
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
        if driver.below(8) == 0, !isRestoring {
            restore(wallet, fen)
        } else if driver.below(4) == 0 {
            pausedPayouts?.insert(fen)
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
        trades[id]?.reference = id
        moved(fen, from: Self.external, to: wallet)
        if fen == askedFen, driver.below(3) == 0 { return refundUnasked(id, fen, from: wallet) }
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

    // MARK: Facts

    /// Staff refund a part in the provider's console. Its reports may overtake those of its payment.
    private func refundUnasked(_ payment: String, _ paidFen: Fen, from wallet: String) {
        let (number, fen) = ("staff-" + payment.suffix(12), paidFen - 1)
        trades[number] = ProviderResult(.succeeded, transaction: "t" + number, fen: fen)
        moved(fen, from: wallet, to: Self.external)
        var fact = ProviderFact(.refund, provider: Self.name, id: number, fen: 0, trust: .known)
        fact.payment = "t" + payment
        let cashier = Self.cashier(driver.world)
        for _ in 0..<driver.below(3) {
            clients.insist(
                DomainCall("notification of \(number)") { [fact] in cashier.notified(fact, of: nil)
                },
                nil, mayGiveUp: true)
        }
        book(["refund", number, "\(fen)", "payment", fact.payment]) { [unowned self] in
            follow(payment) {}
            if driver.below(2) == 0 { recordByHand(number, fen, from: wallet) }
        }
    }

    /// Staff also record a booked refund with a transfer, which must open a case.
    private func recordByHand(_ number: String, _ fen: Fen, from wallet: String) {
        let request = clients.record(
            WalletRequest(
                forgettable: number, of: wallet, first: ["transferred"],
                moves: [.init(from: wallet, to: Self.external, fen: fen)]
            ) { $0.credits("transfer").filter { $0.memo == number }.map(\.timeMs) })
        let words = ["wallet.transfer", wallet, Self.external, "\(fen)", number, "memo", number]
        clients.submit(words, request, finalErrors: [.frozen]) { [unowned self] reply in
            guard reply[0] == .text("transferred") else { return }
            clients.expect("the case about the transfer for \(number)", about: []) { store in
                store.trades.count {
                    $0.text("order_payment") == TradeCase.maybeTwice.rawValue
                        && $0.text("transaction_id") == number
                }
            }
        }
    }

    /// Sends a line of a bill twice at once.
    private func book(_ line: [String], then: @escaping () -> Void = {}) {
        let words = ["payment.book", Self.name] + line
        clients.insist(words, mayGiveUp: true)
        clients.insist(words) { [unowned self] in
            if !["booked", "repeat"].contains($0["outcome"].text) {
                clients.fail("\(line.joined(separator: " ")) was not booked")
            }
            guard let id = $0["id"].text else { return then() }
            follow(id, then: then)
        }
    }

    /// What a restore leaves behind: a top-up and a payout that only the provider has, and a pause.
    private func restore(_ wallet: String, _ fen: Fen) {
        isRestoring = true
        let shard = WalletName(wallet)?.shard(of: driver.world.scenario.shards) ?? 0
        let hash = String((String(repeating: "0", count: 27) + String(fen, radix: 16)).suffix(27))
        let (payment, payout) = (
            Trade.id(.payment, hash: hash, shard: shard),
            Trade.id(.payout, hash: hash, shard: shard)
        )
        for id in [payment, payout] {
            var result = ProviderResult(.succeeded, transaction: "t" + id, fen: fen)
            (result.reference, result.note) = (id, wallet)
            trades[id] = result
        }
        moved(fen, from: Self.external, to: wallet)
        moved(fen, from: wallet, to: Self.external)
        let cashier = Self.cashier(driver.world)
        let account = cashier.account(of: Self.name)
        let pause = DomainCall("restore \(fen)") {
            cashier.pause(account, after: .restore(backup: "\(fen)", atMs: 0))
        }
        clients.insist(pause, nil) { [unowned self] reply in
            pausedPayouts = []
            book(["payment", "t" + payment, "\(fen)"])
            book(["payout", payout, "\(fen)"]) { [unowned self] in
                clients.later(ms: 2_000) { [unowned self] in release(reply["id"].text ?? "") }
            }
        }
    }

    private func release(_ pause: String) {
        pausedPayouts = nil
        clients.insist(["payment.decide", pause, "dismiss", "booked"])
    }

    // MARK: Priced orders

    /// The payer pays for some orders. During a pause the money may go into suspense, from where an
    /// operator gives it to `wallet`.
    ///
    /// - Parameter then: is called once the payment has ended.
    func pay(
        _ id: String, shares: [(order: String, fen: Fen)], or wallet: String,
        then: @escaping () -> Void
    ) {
        guard trades[id]?.state == .pending else { return follow(id, then: then) }
        let fen = shares.reduce(0) { $0 + $1.fen }
        trades[id] = ProviderResult(.succeeded, transaction: "t" + id, fen: fen)
        var report = PaymentReport(provider: Self.name, transaction: "t" + id, fen: fen)
        report.reference = id
        let cashier = Self.cashier(driver.world)
        for _ in 0..<driver.below(3) {
            clients.insist(
                DomainCall("notification of \(id)") { cashier.notified(report) }, nil,
                mayGiveUp: true)
        }
        follow(id) { [unowned self] in
            clients.insist(["payment.info", cashier.receipt(for: report).id]) { [unowned self] in
                if $0["state"] == .text("suspense") {
                    moved(fen, from: Self.external, to: wallet)
                    clients.insist(["payment.settle", id, wallet])
                } else {
                    for (order, fen) in shares {
                        moved(fen, from: Self.external, to: OrderAccount.escrow(of: order))
                    }
                }
                then()
            }
        }
    }

    /// Staff refund a part of an order in the provider's console, and the bill lists that.
    ///
    /// - Parameter then: is called once it is booked.
    func refundUnasked(_ fen: Fen, of order: String, payment: String, then: @escaping () -> Void) {
        let number = "staff-" + order
        trades[number] = ProviderResult(.succeeded, transaction: "t" + number, fen: fen)
        moved(fen, from: OrderAccount.escrow(of: order), to: Self.external)
        book(["refund", number, "\(fen)", "payment", payment], then: then)
    }

    private func send(_ words: [String]) {
        clients.insist(words, finalErrors: [.insufficient, .badArgument, .frozen]) {
            [unowned self] in
            if let id = $0["id"].text { follow(id) {} }
        }
    }

    /// An operator takes up the stuck refunds and open payouts that no client knows, because a second
    /// copy of a rejected request has made them.
    ///
    /// - Returns: true if there were any.
    func followStuckTrades(in store: StoredWallets) -> Bool {
        let open = store.trades.filter {
            $0.text("state") == "stuck"
                || ($0.text("kind"), $0.text("state")) == ("payout", "pending")
        }
        let new = open.map { $0.text("id") }.filter { takenUp.insert($0).inserted }
        for id in new { follow(id) {} }
        return !new.isEmpty
    }

    /// Waits until a trade has ended, which is mostly left to its shard's signals.
    private func follow(_ id: String, then: @escaping () -> Void) {
        clients.insist([driver.below(4) == 0 ? "payment.check" : "payment.info", id]) {
            [unowned self] in
            guard ["pending", "stuck"].contains($0["state"].text) else { return then() }
            // A debt keeps it from being sent again, so the operator has its number closed.
            let isStuck = $0["state"] == .text("stuck")
            let isStopped =
                $0["kind"] == .text("payout") && $0["reason"].text?.hasSuffix("in debt") == true
            if isStopped || (isStuck && $0["reason"] != .null), trades[id] == nil {
                trades[id] = ProviderResult(.failed)
            }
            // An operator looks the trade up at the provider.
            if isStuck || isStopped, let state = trades[id]?.state, state != .pending {
                clients.insist(["payment.resolve", id, state.rawValue], mayGiveUp: true)
            }
            clients.later(ms: 1_500) { [unowned self] in follow(id, then: then) }
        }
    }
}
