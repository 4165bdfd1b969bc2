import EdgeTypes
import Wallets

/// The finance department's clients: they look transfers up and reverse them, and freeze wallets.
extension WalletWorkload {
    /// Looks up an acknowledged transfer, and has two clerks race to reverse it.
    func reverse(request id: String, from: String, to: String, fen: Fen) {
        insist(["wallet.find", from, id], mayGiveUp: true) { [unowned self] found in
            // A transfer from before an upgrade has no id, and a lost one is not found.
            guard let transfer = found["transfer"].text, let payee = WalletName(to) else { return }
            guard found["to"].text == to, found["fen"].number == fen else {
                return fail("\(id) moved \(fen) fen to \(to), but WALLET.FIND says \(found)")
            }
            let debts = payee.debtWallet.description
            if !wallets.contains(debts) { wallets.append(debts) }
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

    /// Freezes a wallet that no other client uses, and checks that it then pays nothing. It is
    /// unfrozen only after that check, since a delayed copy of a command may arrive at any time.
    func freeze() {
        let (fen, payee) = (nextAmount(), scenario.wallet(Self.hotWallet))
        let (wallet, id) = ("external:frozen-\(fen)", "frozen-\(fen)")
        wallets.append(wallet)
        let request = record(
            WalletRequest(
                forgettable: id, of: wallet, first: ["transferred"],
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
