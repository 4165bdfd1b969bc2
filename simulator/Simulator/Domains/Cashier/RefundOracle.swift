import EdgeTypes
import Wallets

/// Each refund that a buyer was granted leaves its order's escrow once, unless staff have waived it.
///
/// It reads only the postings. No other movement of an order has the amount of one of these refunds.
struct RefundOracle {
    private struct Debt: Hashable {
        let order: String
        let fen: Fen
    }

    private var granted: [Debt] = []
    /// The cases that staff have tried to dismiss.
    private var dismissed: [Debt: Set<String>] = [:]
    /// The wallets that replies have said to be paid.
    private var confirmed: [Debt: [String]] = [:]

    mutating func grant(_ fen: Fen, of order: String) {
        granted.append(Debt(order: order, fen: fen))
    }

    mutating func confirm(_ fen: Fen, of order: String, to wallet: String) {
        confirmed[Debt(order: order, fen: fen), default: []].append(wallet)
    }

    mutating func dismiss(_ id: String, _ fen: Fen, of order: String) {
        dismissed[Debt(order: order, fen: fen), default: []].insert(id)
    }

    /// What does not hold, or nil. A refund may be unpaid until all work has ended.
    func problem(in store: StoredWallets, isFinal: Bool) -> String? {
        let credits = store.credits("refund") + store.credits("provider_refund")
        for debt in granted {
            let moved = credits.filter {
                $0.peer == OrderAccount.escrow(of: debt.order) && $0.fen == debt.fen
            }
            let (owed, paid) = (
                granted.count { $0 == debt }, moved.count { $0.wallet != Trade.writeOffWallet }
            )
            let name = "a refund of \(debt.fen) fen of order \(debt.order)"
            if moved.count > owed { return "\(name) was paid twice" }
            if isFinal, paid + dismissed[debt, default: []].count < owed {
                return "\(name) was neither paid nor waived"
            }
            let wallets = isFinal ? confirmed[debt, default: []] : []
            for wallet in wallets
            where moved.count(where: { $0.wallet == wallet })
                < wallets.count(where: { $0 == wallet })
            {
                return "\(name) has succeeded, and \(wallet) has nothing"
            }
        }
        return nil
    }
}
