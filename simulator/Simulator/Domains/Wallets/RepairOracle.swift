import EdgeCore
import EdgeLedger
import EdgeMachine
import EdgeTypes
import Wallets

/// After a repair the books add up, and a transfer of which any log has a trace has taken effect once.
///
/// It holds after any loss, also for the sums that `WalletOracle` then leaves out. Only the claim about single transfers
/// needs a loss that was noticed. Each check returns what does not hold, or nil.
struct RepairOracle {
    static let name = "repairs"

    private let world: World

    init(_ world: World) { self.world = world }

    /// - Parameter isLast: true if every reported loss has had its repair.
    func problem(with plan: RepairPlan, isLast: Bool) -> String? {
        // Charges and rains that were under way at the loss can end badly after its repair.
        let late: [Correction.Reason] = [.overdrawn, .heldAmount, .lostCharge]
        let unexpected = plan.corrections.first {
            !world.hasLostMoney
                || (isLast && !world.lost.isUnnoticed && !late.contains($0.reason))
        }
        if !world.hasLostMoney, let lost = plan.orders.first {
            return "a plan finds \(lost) without a cause"
        }
        return unexpected.map { "a plan corrects \($0.wallet) (\($0.reason.name)) without a cause" }
    }

    /// Judges the store, which must have all entries, while no money moves.
    var problem: String? {
        let store = StoredWallets(world.nodes[0].store)
        let totals = store.totals.sorted { $0.key.description < $1.key.description }
        if let (wallet, row) = totals.first(where: { !$0.value.addsUp($0.key) }) {
            return "\(wallet) does not add up after a repair: \(row)"
        }
        let sum = totals.reduce(0) { $0 + $1.value.balanceFen + $1.value.heldFen }
        guard sum == 0 else { return "the balances and holds add up to \(sum) after a repair" }
        // The cashier's trades hold money for external wallets, and the clients' orders for others.
        if let hold = store.lastingHolds.first(where: { !$0.text("payee").hasPrefix("external") }) {
            return "the hold \(hold.text("hold")) of an order is still open after a repair"
        }
        for node in world.nodes where node.isRunning {
            guard let shard = node.cores.flatMap({ $0.node.suspendedShards }).first else {
                continue
            }
            return "the debits of shard \(shard) still wait after a repair"
        }
        return world.lost.isUnnoticed ? nil : transferProblem(store) ?? winsProblem(store)
    }

    /// Wins are in the same log as their claims, so no loss parts them. And whatever an escrow's shard
    /// has lost, the funder does not get the winners' money.
    private func winsProblem(_ store: StoredWallets) -> String? {
        for rain in store.fundedRains where rain.definition.hasLocalWins {
            let escrow = "escrow:\(rain.definition.name)"
            let grantedFen = store.fold.slices.filter { $0.pool == rain.key }
                .reduce(0) { $0 + $1.books.grantedFen }
            let paidFen = store.creditedFen("rain_payout") { $0.peer == escrow }
            guard paidFen == grantedFen else {
                return "\(escrow) paid \(paidFen) fen for grants of \(grantedFen)"
            }
            let fundedFen = store.creditedFen("rain_funding") { $0.wallet == escrow }
            let returnedFen = store.creditedFen("rain_return") { $0.peer == escrow }
            // The funder's debit may be lost, and a lost rain may be funded again.
            if returnedFen + paidFen > max(fundedFen, rain.definition.amountFen) {
                return "\(escrow) returned \(returnedFen) fen, although \(paidFen) were won"
            }
        }
        return nil
    }

    /// Amounts identify transfers. Each one's credits, less those taken back, must be its postings.
    private func transferProblem(_ store: StoredWallets) -> String? {
        var (credits, returns) = ([Fen: Int](), [Fen: Int]())
        for stored in world.nodes[0].store.log.shards.joined() {
            guard case .record(let record) = stored.entry else { continue }
            for receipt in SentReceipts(record)?.items ?? [] {
                if receipt.isOfEscrow {
                    returns[receipt.fen, default: 0] += 1
                } else {
                    credits[receipt.fen, default: 0] += 1
                }
            }
        }
        for posting in store.credits("loss") where posting.memo == "doubled_credit" {
            credits[posting.fen, default: 0] -= 1
            returns[posting.fen, default: 0] -= 1
        }
        for posting in store.credits("rain_return") { returns[posting.fen, default: 0] -= 1 }
        if let fen = returns.filter({ $0.value > 0 }).keys.min() {
            return "a funder has got a rain's rest of \(fen) fen without a posting"
        }
        let posted = Dictionary(grouping: store.credits("transfer"), by: \.fen)
        for fen in Set(credits.keys).union(posted.keys).sorted() {
            let count = posted[fen]?.count ?? 0
            // Where the scenario archives, request ids are forgotten and a late retry pays again.
            guard count < credits[fen] ?? 0 || (count > 1 && !world.scenario.isArchiving) else {
                continue
            }
            return
                "the transfer of \(fen) fen has \(count) postings and \(credits[fen] ?? 0) credits"
        }
        return nil
    }
}
