import EdgeMachine
import EdgeTypes

/// Returning what is left of a rain to its funder.
extension WalletMachine {
    /// Follows a rain's slices.
    mutating func noteForEscrow(_ parcel: Parcel) {
        switch parcel {
        case .credit, .payout: break
        case .sealed(let escrow, let quarantinedFen):
            change(escrow) {
                $0.openSlices -= 1
                $0.quarantinedFen += quarantinedFen
            }
        case .returned(let escrow, let fen, let isSealed):
            change(escrow) {
                if isSealed { $0.quarantinedFen -= fen } else { $0.returnedFen += fen }
            }
        }
    }

    private mutating func change(_ name: WalletName, _ change: (inout Escrow) -> Void) {
        guard let slot = escrows.find(name) else { return }
        escrows.update(slot, change)
        if isPrimary { dueEscrows.append(name) }
    }

    func owesFunder(_ escrow: Escrow) -> Bool {
        escrow.isOver || escrow.dueFen(balance: accounts.balance(of: escrow.name)) > 0
    }

    mutating func returnEscrows(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard let name = dueEscrows.popLast() else { return }
            guard let escrow = escrows.find(name).map({ escrows[$0] }), owesFunder(escrow) else {
                continue
            }
            let fen = escrow.dueFen(balance: accounts.balance(of: name))
            commit(
                .escrowReturned, EscrowReturn(escrow: name, funder: escrow.funder, fen: fen), &step)
        }
    }

    mutating func apply(_ returned: EscrowReturn) -> Bool {
        guard let slot = escrows.find(returned.escrow) else { return false }
        accounts.enter { returned.enter(in: &$0) }
        if escrows[slot].isOver { escrows.remove(slot) } else { escrows[slot].returnedFen = 0 }
        return true
    }
}
