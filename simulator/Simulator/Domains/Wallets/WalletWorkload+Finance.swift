import EdgeTypes
import Wallets

/// The finance department's clients: they look transfers up and reverse them, and freeze wallets.
extension WalletWorkload {
    /// Looks up an acknowledged transfer, and has two clerks race to reverse it.
    func reverse(request id: String, from: String, to: String, fen: Fen) {
        insist(["wallet.find", from, id], mayGiveUp: true) { [unowned self] found in
            // A lost transfer is not found.
            guard let transfer = found["transfer"].text, let payee = WalletName(to) else { return }
            guard found["to"].text == to, found["fen"].number == fen else {
                return fail("\(id) moved \(fen) fen to \(to), but WALLET.FIND says \(found)")
            }
            let debts = payee.debtWallet.description
            if !wallets.contains(debts) { wallets.append(debts) }
            if fen % 8 == 4, fen > 8 {
                return reverseParts(of: transfer, from: from, to: to, fen: fen)
            }
            let request = record(
                WalletRequest(
                    "reversal of \(id)", first: ["reversed"], repeated: ["repeat", "already"],
                    moves: [.init(from: to, to: from, fen: fen)]
                ) { $0.credits("reversal").count { $0.memo == transfer } })
            for clerk in ["a", "b"] {
                submit(["wallet.reverse", transfer, clerk], request, finalErrors: [.noTransfer])
            }
        }
    }

    /// Three clerks race to reverse parts that add up to more than the transfer.
    private func reverseParts(of transfer: String, from: String, to: String, fen: Fen) {
        for partFen in [fen / 2 - 1, fen / 2, fen / 2 + 1] {
            let request = record(
                WalletRequest(
                    "reversal of \(partFen) fen of \(transfer)", first: ["reversed"],
                    moves: [.init(from: to, to: from, fen: partFen)]
                ) { $0.credits("reversal").count { $0.memo == transfer && $0.fen == partFen } })
            submit(
                ["wallet.reverse", transfer, "part-\(partFen)", "fen", "\(partFen)"], request,
                finalErrors: [.noTransfer, .badArgument])
        }
        partlyReversed.append((transfer, fen))
    }

    /// Repays the debt for which a wallet may not spend, so that its clients can go on.
    ///
    /// - Returns: false if the error is about no debt, or if nothing in the run explains it.
    func repaysDebt(namedBy error: String) -> Bool {
        let debtors = wallets.compactMap { WalletName($0) }.filter {
            error.hasSuffix("repay that to \($0.debtWallet) first")
        }
        guard let debtor = debtors.first else { return false }
        let (wallet, debts) = (debtor.description, debtor.debtWallet.description)
        // Only a reversal and a provider's own refund make a debt.
        guard wallets.contains(debts) || scenario.hasCashier == true else { return false }
        guard driver.isBusy, repaying.insert(wallet).inserted else { return true }
        if !wallets.contains(debts) { wallets.append(debts) }
        insist(["wallet.info", wallet]) { [unowned self] info in
            guard let fen = info["debt"].number, fen > 0 else {
                repaying.remove(wallet)
                return
            }
            let (from, id) = ("external:\(Self.provider)", "repayment-\(nextSerial())")
            let request = record(
                WalletRequest(
                    forgettable: id, first: ["transferred"],
                    moves: [.init(from: from, to: debts, fen: fen)]
                ) { $0.credits("transfer").filter { $0.memo == id }.map(\.timeMs) })
            insist(["wallet.transfer", from, debts, "\(fen)", id, "memo", id], request) {
                [unowned self] _ in
                // The debtor's shard learns of the repayment a moment later.
                later(ms: 1_000) { [unowned self] in repaying.remove(wallet) }
            }
        }
        return true
    }

    /// Nil if no transfer was reversed beyond its amount, and each debtor's shard knows the debt.
    func financeProblem(in store: StoredWallets, memory: [(wallet: String, info: Value)]) -> String?
    {
        for (transfer, fen) in partlyReversed
        where store.creditedFen("reversal", where: { $0.memo == transfer }) > fen {
            return "more than the \(fen) fen of transfer \(transfer) were reversed"
        }
        // A counted request proves that the cluster's version announces debts.
        guard !staff.isEmpty, driver.world.lost.lastNs == nil else { return nil }
        for (wallet, info) in memory {
            let debts = WalletName(wallet)?.debtWallet.description
            guard let balance = memory.first(where: { $0.wallet == debts })?.info["balance"].number,
                info["debt"].number ?? 0 != max(0, -balance)
            else { continue }
            return
                "\(wallet) shows the debt \(info["debt"]), and its debt wallet has \(balance) fen"
        }
        return nil
    }

    /// Freezes a wallet that no other client uses, and checks that it then pays nothing. It is
    /// unfrozen only after that check, since a delayed copy of a command may arrive at any time.
    func freeze() {
        let (fen, payee) = (nextAmount(), scenario.wallet(Self.hotWallet))
        let (wallet, id) = ("external:frozen-\(fen)", "frozen-\(fen)")
        wallets.append(wallet)
        let request = record(
            WalletRequest(
                forgettable: id, first: ["transferred"],
                moves: [.init(from: wallet, to: payee, fen: fen)]
            ) { $0.credits("transfer").filter { $0.memo == id }.map(\.timeMs) })
        let transfer = ["wallet.transfer", wallet, payee, "\(fen)", id, "memo", id]
        insist(["wallet.freeze", wallet], mayGiveUp: true) { [unowned self] _ in
            insist(transfer, request, finalErrors: [.frozen]) { [unowned self] reply in
                if reply != .null, !driver.world.hasLostMoney {
                    fail("\(wallet) has paid while frozen")
                }
                insist(["wallet.unfreeze", wallet], mayGiveUp: true)
            }
        }
    }
}
