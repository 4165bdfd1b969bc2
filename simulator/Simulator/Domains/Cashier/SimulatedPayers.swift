import Cashier
import EdgeTypes
import Wallets

/// Users who top their wallets up, get refunds and withdraw. The provider also refunds on its own,
/// and has trades that the cluster has forgotten, as after a restore.
final class SimulatedPayers {
    private static let external = SimulatedProvider.external

    private unowned let clients: WalletWorkload
    private unowned let provider: SimulatedProvider
    private var driver: DomainDriver { clients.driver }
    private var hasRestored = false

    init(_ clients: WalletWorkload, _ provider: SimulatedProvider) {
        (self.clients, self.provider) = (clients, provider)
        for _ in 0..<2 { clients.later(ms: 500, act) }
        // It makes a run last a minute.
        if driver.below(8) == 0 { clients.later(ms: 500, abandon) }
    }

    private func act() {
        guard driver.isBusy else { return }
        let (wallet, fen) = (clients.pick(clients.userWallets), clients.nextAmount() + 1)
        let words = [SimulatedProvider.name, "request-\(fen)", "\(fen)", "wallet", wallet]
        if driver.below(8) == 0, !hasRestored {
            restore(wallet, fen)
        } else if driver.below(4) == 0 {
            provider.pausedPayouts?.insert(fen)
            send(
                ["payout.create"] + words + [
                    "account", clients.pick(["a", SimulatedProvider.muteAccount]),
                ])
        } else {
            clients.insist(["payment.create"] + words) { [unowned self] in
                let id = $0["id"].text ?? ""
                if driver.below(3) == 0 {
                    provider.closing.insert(id)
                    clients.insist(["payment.close", id])
                }
                clients.later(ms: driver.below(100)) { [unowned self] in pay(id, fen, into: wallet)
                }
            }
        }
        clients.later(ms: driver.below(2_500), act)
    }

    private func send(_ words: [String]) {
        clients.insist(words, finalErrors: [.insufficient, .badArgument, .frozen]) {
            [unowned self] in
            if let id = $0["id"].text { clients.follow(id) }
        }
    }

    /// A top-up that is never paid must be closed when it expires, also at the provider.
    private func abandon() {
        let words = [
            SimulatedProvider.name, "abandoned", "1", "wallet", clients.userWallets[0], "ttl", "60",
        ]
        clients.insist(["payment.create"] + words) { [unowned self] in
            let id = $0["id"].text ?? ""
            clients.follow(id) { [unowned self] in
                guard $0["state"] != .text("closed") || provider.state(of: id) == .pending else {
                    return
                }
                clients.fail("top-up \(id) has expired, and is not closed: \($0)")
            }
        }
    }

    private func pay(_ id: String, _ askedFen: Fen, into wallet: String) {
        guard provider.state(of: id) == .pending else { return }
        let fen = askedFen - (driver.below(4) == 0 ? 1 : 0)
        let line = provider.move(.payment, id, fen)
        clients.moved(fen, from: Self.external, to: wallet)
        if fen == askedFen, driver.below(3) == 0 { return refundUnasked(line, from: wallet) }
        clients.notify(line)
        clients.follow(id) { [unowned self] _ in
            guard fen == askedFen else { return clients.insist(["payment.settle", id, wallet]) }
            // Only one of the two fits.
            for request in ["a", "b"] { send(["payment.refund", id, request, "\(fen / 2 + 1)"]) }
        }
    }

    /// Staff refund a part in the provider's console. Its reports may overtake those of its payment.
    private func refundUnasked(_ payment: ProviderFact, from wallet: String) {
        let line = provider.refund(
            payment.fen - 1, of: payment.id, as: "staff-" + payment.id.suffix(12))
        clients.moved(line.fen, from: wallet, to: Self.external)
        // Only the bill reports some.
        if provider.hasBillsToCome, driver.below(3) == 0 { return }
        clients.notify(line)
        clients.book(line) { [unowned self] in
            if driver.below(2) == 0 { recordByHand(line.id, line.fen, from: wallet) }
        }
    }

    /// Staff also record a booked refund with a transfer, which must open a case.
    private func recordByHand(_ number: String, _ fen: Fen, from wallet: String) {
        let request = clients.record(
            WalletRequest(
                forgettable: number, first: ["transferred"],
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

    /// What a restore leaves behind: a top-up and a payout that only the provider has, and a pause
    /// that has all bills reconciled again.
    private func restore(_ wallet: String, _ fen: Fen) {
        hasRestored = true
        let shard = WalletName(wallet)?.shard(of: driver.world.scenario.shards) ?? 0
        let hash = String((String(repeating: "0", count: 27) + String(fen, radix: 16)).suffix(27))
        let payment = provider.move(
            .payment, Trade.id(.payment, hash: hash, shard: shard), fen, note: wallet)
        let payout = provider.move(
            .payout, Trade.id(.payout, hash: hash, shard: shard), fen, note: wallet)
        clients.moved(fen, from: Self.external, to: wallet)
        clients.moved(fen, from: wallet, to: Self.external)
        let gap = HistoryGap.restore(backup: "\(fen)", atMs: SimulatedProvider.firstDay.startMs)
        let pause = DomainCall(ofCashier: "restore \(fen)") {
            $0.pause(SimulatedProvider.account, after: gap)
        }
        clients.insist(pause, nil) { [unowned self] reply in
            provider.pausedPayouts = []
            clients.book(payment)
            clients.book(payout) { [unowned self] in
                resolveForgottenAttempt(from: wallet) { [unowned self] in
                    clients.later(ms: 2_000) { [unowned self] in release(reply["id"].text ?? "") }
                }
            }
        }
    }

    /// A payout was queued in the backup, and paid afterwards. Staff try to cancel it, at first while
    /// the provider fails.
    private func resolveForgottenAttempt(from wallet: String, then: @escaping () -> Void) {
        guard let moods = provider.moods else { return then() }
        let fen = clients.nextAmount() + 1
        let words = [
            "payout.create", SimulatedProvider.name, "queued", "\(fen)", "wallet", wallet,
            "account", "a",
        ]
        clients.insist(words, finalErrors: [.insufficient, .badArgument, .frozen]) {
            [unowned self] in
            // Under the rule `rejectedPayouts`, the retry of a rejected payout finds it failed.
            guard let id = $0["id"].text, $0["state"] != .text("failed"),
                provider.state(of: id) == .absent
            else { return then() }
            moods.begin(.failing, forMs: 2_000 + driver.below(4_000))
            provider.move(.payout, id, fen, note: wallet)
            clients.moved(fen, from: wallet, to: Self.external)
            for _ in 0..<3 {
                clients.later(ms: driver.below(6_000)) { [unowned self] in
                    driver.call(["payment.resolve", id, "failed"]) { _ in }
                }
            }
            clients.follow(id) { [unowned self] in
                if $0["state"] != .text("succeeded") {
                    clients.fail("payout \(id) was paid before the restore, and has failed")
                }
                then()
            }
        }
    }

    /// The bills may end the pause before staff do.
    private func release(_ pause: String) {
        provider.pausedPayouts = nil
        clients.insist(["payment.decide", pause, "book", "live"]) { [unowned self] _ in
            clients.later(ms: driver.below(5_000)) { [unowned self] in
                clients.insist(["payment.decide", pause, "dismiss", "booked"])
            }
        }
    }
}
