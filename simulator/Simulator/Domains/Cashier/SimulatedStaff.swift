import Cashier
import EdgeTypes
import Wallets

/// Finance staff, who read the list of cases and close each as the manual says. A run ends only
/// when all cases and trades have ended, and all bills are booked.
final class SimulatedStaff {
    /// They take at least five minutes.
    private static let mostRounds = 200

    private unowned let clients: WalletWorkload
    private unowned let provider: SimulatedProvider
    private let payers: SimulatedPayers
    private let shop: SimulatedShop
    private let fees: SimulatedFees
    private var rounds = 0
    private var driver: DomainDriver { clients.driver }

    /// Also starts the cashier's other clients.
    init(_ clients: WalletWorkload, _ provider: SimulatedProvider) {
        (self.clients, self.provider) = (clients, provider)
        (payers, shop) = (SimulatedPayers(clients, provider), SimulatedShop(clients, provider))
        fees = SimulatedFees(clients)
        let watch = DomainCall(ofCashier: "bills") { $0.watchBills(of: SimulatedProvider.account) }
        clients.later(ms: 0) { [unowned self] in
            clients.insist(watch, nil) { [unowned self] _ in readCases() }
        }
    }

    /// Takes the work up again if the store shows any, such as a trade that a second copy of a
    /// rejected request has made.
    ///
    /// - Returns: false if there is none.
    func resume(with store: StoredWallets) -> Bool {
        let open = store.trades.filter {
            $0.text("kind") == "bill"
                ? $0.number("paid_at") < SimulatedProvider.yesterday.startMs
                : ["pending", "due", "stuck", "open"].contains($0.text("state"))
        }
        guard !open.isEmpty else { return false }
        rounds += 1
        if rounds > Self.mostRounds {
            let names = open.map { "\($0.text("id")) \($0.text("reason"))" }
            clients.fail("these trades and cases do not end: \(names)")
        }
        // The shards' own signals become rare as a trade ages.
        for row in open where driver.below(row.text("kind") == "bill" ? 2 : 6) == 0 {
            driver.call(["payment.check", row.text("id")]) { _ in }
        }
        readCases()
        return true
    }

    /// What does not hold once all work has ended, or nil.
    func problem(in store: StoredWallets) -> String? {
        shop.refunds.oracle.problem(in: store, isFinal: true)
            ?? ProviderOracle(provider, store).finalProblem
            ?? OrderEventsOracle(
                driver.world.histories[0], store, lost: driver.world.lost,
                defect: driver.world.walletDefect
            ).problem(ofSKUs: [
                SimulatedShop.sku, SimulatedShop.briefSKU, SimulatedFees.sku,
                WalletWorkload.skuPrefix,
            ])
    }

    private func readCases() {
        clients.insist(["payment.cases"]) { [unowned self] page in
            if case .array(let cases) = page[1] { for one in cases { work(on: one) } }
            clients.later(ms: 1_500) { [unowned self] in
                let store = StoredWallets(driver.world.nodes[0].store)
                if let problem = ProviderOracle(provider, store).excess
                    ?? shop.refunds.oracle.problem(in: store, isFinal: false)
                {
                    clients.fail(problem)
                }
                // This step is pending itself.
                if !resume(with: store), clients.pending > 1 { readCases() }
            }
        }
    }

    private func work(on item: Value) {
        let (id, trade) = (item["id"].text ?? "", item["trade"].text ?? "")
        switch TradeCase(rawValue: item["problem"].text ?? "") {
        case .noReply, .waiting, .payee:
            if [.refund, .payout].contains(Trade.kind(ofID: trade)) { return resolve(trade) }
            if item["orders"] != .null { shop.repay(surplus: item) }
        case .rejected: shop.refunds.decide(rejected: item)
        // No client pays a rejected refund in the provider's console.
        case .maybeRecorded where item["orders"] != .null:
            driver.call(["payment.decide", id, "book", "another refund"]) { _ in }
        // A few mute payouts pass for an outage once no other trade is open, and get no case of their own.
        case .account:
            provider.mend(trade)
            driver.call(["payment.decide", id, "dismiss", "checked"]) { _ in }
        // The clients' history has both the transfer and the refund.
        case .maybeTwice:
            driver.call(["payment.decide", id, "dismiss", "checked"]) { _ in }
        // The platform bears the loss, so the clients' own wallets stay as they expect.
        case .lost: driver.call(["payment.decide", id, "dismiss", "checked"]) { _ in }
        // The client of a payment that a loss has taken has given up, so staff take its money.
        case .suspense where isOfLostPayment(item):
            driver.call(["payment.settle", trade, SimulatedShop.wallet]) { _ in }
        // The client that has caused one of these knows what is right, and closes it.
        case .suspense, .paused, .unassigned: break
        case .overdue, .unknownPayment, .noWallet, .maybeRecorded, .conflict, .bill, nil:
            clients.fail("nothing in this run explains the case \(item)")
        }
    }

    private func isOfLostPayment(_ item: Value) -> Bool {
        let store = StoredWallets(driver.world.nodes[0].store)
        let receipt = store.trades.first { $0.text("id") == item["trade"].text }
        // The provider names a transaction after its payment, with one letter before it.
        guard let payment = receipt?.text("transaction_id").dropFirst(), !payment.isEmpty else {
            return false
        }
        return WalletSubject.trade(String(payment)).isDamaged(by: driver.world.lost)
    }

    /// Looks a refund or payout up at the provider, and records the result.
    private func resolve(_ id: String) {
        driver.call(["payment.info", id]) { [unowned self] trade in
            guard let trade, ["pending", "stuck"].contains(trade["state"].text) else { return }
            // The nodes may send it again, unless all their queries about it fail.
            if trade["state"] != .text("stuck") || !provider.isMute(id) { provider.block(id) }
            let state = provider.lookUp(id)
            guard state != .pending else { return }
            record(id, as: state == .succeeded ? "succeeded" : "failed", by: ["fay", "wei"])
        }
    }

    private func record(_ id: String, as outcome: String, by people: ArraySlice<String>) {
        guard let person = people.first else { return }
        let call = DomainCall(["payment.resolve", id, outcome], by: person, driver.world)
        driver.send(call, watcher: nil) { [unowned self] result in
            guard case .error(_, let text)? = result else { return }
            // After a restore, only the provider's own reply can make a payout fail.
            if text.hasSuffix("try again once it does") { provider.mend(id) }
            if text.hasSuffix("must each resolve it as failed") {
                record(id, as: outcome, by: people.dropFirst())
            }
        }
    }
}
