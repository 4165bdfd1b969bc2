import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Debts, and what they stop.
///
/// A debt is the negative balance of a debt wallet, which usually lies on another shard than its
/// debtor. That shard announces each new balance, so the debtor's shard can decide by itself.
extension WalletMachine {
    /// What a wallet of this shard owes. A repayment counts a moment after its credit has arrived.
    @inline(__always)
    func debt(of wallet: WalletName) -> Fen {
        finance.debts.count == 0 ? 0 : notedDebt(in: wallet.debtWallet)
    }

    private func notedDebt(in debtWallet: WalletName) -> Fen {
        finance.debts.find(debtWallet).map { finance.debts[$0].fen } ?? 0
    }

    private func actualDebt(in debtWallet: WalletName) -> Fen {
        max(0, -accounts.balance(of: debtWallet))
    }

    /// Throws if the wallet has a debt.
    @inline(__always)
    func checkDebt(of wallet: WalletName) throws(WalletError) {
        let fen = debt(of: wallet)
        guard fen > 0 else { return }
        throw WalletError(
            .frozen,
            "wallet \(wallet.quoted) owes \(fen) fen; repay that to \(wallet.debtWallet) first")
    }

    /// Lets a new debt count at once, before the debt wallet's shard announces it.
    mutating func noteDebt(_ fen: Fen, of wallet: WalletName, _ step: inout ShardStep) {
        guard fen > 0 else { return }
        commit(.debtNoted, Debt(name: wallet.debtWallet, fen: debt(of: wallet) + fen), &step)
    }

    mutating func announceDebts(_ step: inout ShardStep) {
        guard !accounts.changedDebts.isEmpty, step.monotonicMs >= finance.nextDebtsMs else {
            return
        }
        guard step.maySend else {
            finance.nextDebtsMs = step.monotonicMs + 1_000
            return
        }
        let due = accounts.changedDebts.sorted { $0.key < $1.key }.prefix(Self.workPerTick)
        for name in due {
            returnExcess(in: name, &step)
            commit(.debtAnnounced, Debt(name: name, fen: actualDebt(in: name)), &step)
        }
    }

    /// Undoes a payout's repayment as far as transfers have repaid the same debt.
    private mutating func returnExcess(in debtWallet: WalletName, _ step: inout ShardStep) {
        // After a loss, the balance may lack the debt itself.
        guard case let excessFen = accounts.balance(of: debtWallet), excessFen > 0,
            !loss.isSuspended,
            let slot = trades.rows.find(
                Text64(DebtCollection.id(of: debtWallet, shards: step.shards))),
            case let known = trades.rows[slot].trade, var next = DebtCollection(known),
            next.fen > 0,
            // An erasure renames the debtor.
            WalletName(next.debtor)?.debtWallet == debtWallet
        else { return }
        next.giveBack(excessFen: excessFen)
        next.stored.version += 1
        commit(.tradeChanged, TradeChange(from: known, to: next.trade), &step)
        precondition(accounts.balance(of: debtWallet) >= 0, "a return has made a debt")
    }

    /// A snapshot does not say which changes were announced, so a new primary compares.
    mutating func findUnannouncedDebts(_ step: ShardStep) {
        let own = finance.debts.slots.map { finance.debts[$0].name }
            .filter { $0.shard(of: step.shards) == step.shard }
        for name in own + accounts.loadedDebts
        where notedDebt(in: name) != -accounts.balance(of: name) {
            accounts.changedDebts.insert(name)
        }
        accounts.loadedDebts = []
    }

    mutating func applyDebt(
        _ type: WalletRecordType, _ record: DomainRecord, _ step: inout ShardStep
    ) -> Bool {
        guard let debt = Debt(record), debt.name.isDebtWallet else { return false }
        finance.isUsed = true
        if debt.fen > 0 {
            finance.debts.put(debt)
        } else if let slot = finance.debts.find(debt.name) {
            finance.debts.remove(slot)
        }
        for slot in trades.outgoing.sorted()
        where WalletName(trades.rows[slot].trade.wallet)?.debtWallet == debt.name {
            trades.dueTimes.set(slot, to: step.monotonicMs, nowMs: step.monotonicMs)
        }
        guard type == .debtAnnounced else { return true }
        accounts.changedDebts.remove(debt.name)
        let copy = WalletRecordType.debtNoted.record(debt)
        for shard in debt.debtorShards(of: step.shards) where shard != step.shard {
            step.send(copy, to: shard)
        }
        return true
    }
}
