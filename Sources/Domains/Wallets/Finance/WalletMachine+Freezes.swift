import EdgeMachine
import EdgeTypes

/// Freezes stop new debits, and the sending of payouts and refunds. Credits, reversals and the ends
/// of earlier holds go on.
extension WalletMachine {
    mutating func freeze(_ command: Command, isFrozen: Bool, _ step: inout ShardStep) throws {
        let given = command.arguments
        let freeze = Freeze(
            wallet: try Freeze.wallet(given), isFrozen: isFrozen,
            reason: try given.text(at: 1, "REASON", mostBytes: WalletLimits.memoBytes),
            actor: given.actor)
        // It is sent to all shards again even if nothing changes, since one may have lost it.
        if freeze.wallet == nil, !step.maySend {
            throw WalletError(.tryAgain, "too many records wait for another node; try again")
        }
        if freeze.wallet != nil, isFrozen, !step.mayAddItems { try checkRoom(step) }
        commit(.freezeChanged, freeze, &step)
        step.reply(whenDelivered: Reply(ticket: command.ticket, shape: .ok))
    }

    @inline(__always)
    func checkFreeze(of wallet: WalletName) throws(WalletError) {
        guard finance.isFrozen(wallet) else { return }
        let what = finance.isAllFrozen ? "all wallets are" : "wallet \(wallet.quoted) is"
        throw WalletError(.frozen, "\(what) frozen; nothing was paid")
    }

    mutating func applyFreeze(_ record: DomainRecord, _ step: inout ShardStep) -> Bool {
        guard let freeze = Freeze(record) else { return false }
        finance.isUsed = true
        wakeOutgoingTrades(of: freeze.wallet, step)
        guard let wallet = freeze.wallet else {
            finance.isAllFrozen = freeze.isFrozen
            let copy = WalletRecordType.freezeChanged.record(freeze)
            for shard in 0..<step.shards where record.origin == nil && shard != Int(step.shard) {
                step.send(copy, to: ShardID(shard))
            }
            return true
        }
        if freeze.isFrozen {
            finance.frozen.put(.init(name: wallet))
        } else if let slot = finance.frozen.find(wallet) {
            finance.frozen.remove(slot)
        }
        return true
    }
}
