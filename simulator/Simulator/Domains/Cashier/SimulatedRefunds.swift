import EdgeTypes
import Wallets

/// Back ends that ask for buyers' refunds and retry them, and staff who decide the rejected ones.
/// Neither waits for the other.
final class SimulatedRefunds {
    private unowned let clients: WalletWorkload
    private unowned let provider: SimulatedProvider
    private let buyerWallet: String
    /// The provider's id of each order's payment.
    private var payments: [String: String] = [:]
    /// By payment, the amounts that replies have said to be back with the payer.
    private var returned: [String: [Fen]] = [:]
    private var driver: DomainDriver { clients.driver }
    private(set) var oracle = RefundOracle()

    init(_ clients: WalletWorkload, _ provider: SimulatedProvider, buyerWallet: String) {
        (self.clients, self.provider, self.buyerWallet) = (clients, provider, buyerWallet)
    }

    /// Calls `then` once the back end has stopped asking.
    func grant(_ fen: Fen, of order: String, payment: String, then: @escaping () -> Void) {
        payments[order] = payment
        oracle.grant(fen, of: order)
        ask(fen, of: order, request: "refund-\(clients.nextSerial())", then: then)
    }

    private func ask(_ fen: Fen, of order: String, request: String, then: @escaping () -> Void) {
        let words = ["refund.create", order, request, "\(fen)"]
        // The buyer's second tap races with the first.
        clients.insist(words, finalErrors: [.frozen, .insufficient, .badArgument], mayGiveUp: true)
        clients.repeating(
            words, until: { [unowned self] in shown($0)["state"] != .text("pending") }
        ) { [unowned self] in
            let reply = shown($0)
            if reply["state"] == .text("succeeded") { checkPayer(has: fen, of: order, reply) }
            guard reply["state"] == .text("failed"), driver.below(3) != 0 else { return then() }
            clients.later(ms: driver.below(4_000)) { [unowned self] in
                ask(fen, of: order, request: reply["id"].text ?? "", then: then)
            }
        }
    }

    /// The provider must have sent the money by now. The store shows other payments only later.
    private func checkPayer(has fen: Fen, of order: String, _ reply: Value) {
        guard reply["way"] == .text("cashier") else {
            let wallet = reply["way"] == .text("wallet") ? buyerWallet : Trade.byHandWallet
            return oracle.confirm(fen, of: order, to: wallet)
        }
        let payment = payments[order] ?? ""
        returned[payment, default: []].append(fen)
        let sent = provider.movements.count {
            ($0.payment, $0.fen) == (payment, fen) && Trade.kind(ofID: $0.id) == .refund
        }
        if sent < returned[payment, default: []].count(where: { $0 == fen }) {
            clients.fail("a refund of order \(order) has succeeded, and its payer has nothing")
        }
    }

    /// One or two people decide at once.
    func decide(rejected item: Value) {
        let id = item["id"].text ?? ""
        let dismissal = ["dismiss", "waived"]
        for _ in 0...driver.below(2) {
            let words = clients.pick([
                ["book", "wallet", "wallet", buyerWallet],
                ["book", "bank", "transaction", "bank-" + id], ["retry", "again"], dismissal,
            ])
            if words == dismissal {
                oracle.dismiss(id, item["fen"].number ?? 0, of: item["orders"].text ?? "")
            }
            let isDropped = driver.world.mutant == .owedRefundDropped
            driver.call(["payment.decide", id] + (isDropped ? dismissal : words)) { _ in }
        }
    }

    /// Adds what an order's refunds have moved without the provider to the clients' history.
    func record(_ details: Value) {
        guard case .array(let refunds) = details["refunds"] else { return }
        for refund in refunds
        where refund["state"] != .text("failed") && refund["way"] != .text("cashier") {
            let outside =
                refund["state"] == .text("waived") ? Trade.writeOffWallet : Trade.byHandWallet
            clients.moved(
                refund["fen"].number ?? 0,
                from: OrderAccount.escrow(of: details["order"].text ?? ""),
                to: refund["way"] == .text("wallet") ? buyerWallet : outside)
        }
    }

    /// The reply as a cashier with the mutant `owedRefundFails` gives it.
    private func shown(_ reply: Value) -> Value {
        guard driver.world.mutant == .owedRefundFails, reply["state"] == .text("pending"),
            reply["reason"] != .null
        else { return reply }
        return .map([
            .init("state", .text("failed")), .init("id", .text("failed-\(reply["id"].text ?? "")")),
        ])
    }
}
