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
        case .report(let name, let report):
            guard let tally = wins.tallies.find(name),
                var escrow = escrows.find(name).map({ escrows[$0] })
            else { return }
            wins.tallies.update(tally) { $0.take(report, into: &escrow) }
            change(name) { $0 = escrow }
        }
    }

    /// Follows a repair, after which an escrow may owe something again.
    mutating func noteForEscrow(_ correction: Correction) {
        let name = correction.wallet
        if let tally = wins.tallies.find(name) {
            if correction.reason == .unpostedDebit {
                wins.tallies.update(tally) { $0.wasRestored = true }
            } else if correction.reason == .lostDebit {
                wins.tallies.update(tally) { $0.restFen += correction.balanceFen }
                change(name) { $0.returnedFen += correction.balanceFen }
            } else if let report = correction.report, !wins.tallies[tally].hasLater(than: report) {
                noteForEscrow(.report(escrow: name, report))
            }
            if isPrimary { dueEscrows.append(name) }
        } else if correction.reason == .unpostedDebit, escrows.find(name) == nil {
            repayLossWallet(from: name)
        }
    }

    /// The loss wallet has paid for lost wins. It gets their restored debits unless the funder has.
    private mutating func repayLossWallet(from name: WalletName) {
        escrows.put(Escrow(name: name, funder: .loss, openSlices: 0))
        if isPrimary { dueEscrows.append(name) }
    }

    private mutating func change(_ name: WalletName, _ change: (inout Escrow) -> Void) {
        guard let slot = escrows.find(name) else { return }
        escrows.update(slot, change)
        if isPrimary { dueEscrows.append(name) }
    }

    /// Nil for a rain whose wins this shard books.
    private func restFen(of escrow: Escrow) -> Fen? {
        wins.tallies.find(escrow.name).map { wins.tallies[$0].restFen }
    }

    private func dueFen(_ escrow: Escrow) -> Fen {
        escrow.dueFen(balance: min(accounts.balance(of: escrow.name), restFen(of: escrow) ?? .max))
    }

    private func isOver(_ escrow: Escrow) -> Bool { escrow.isOver && restFen(of: escrow) ?? 0 <= 0 }

    private func owesFunder(_ escrow: Escrow) -> Bool {
        // The shard may have lost this very return. A repair finds that out from its receipt.
        if loss.isSuspended, restFen(of: escrow) != nil { return false }
        return isOver(escrow) || dueFen(escrow) > 0
    }

    /// O(escrows).
    mutating func findDueEscrows() {
        dueEscrows = escrows.slots.filter { owesFunder(escrows[$0]) }.map { escrows[$0].name }
    }

    mutating func returnEscrows(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard let name = dueEscrows.popLast() else { return }
            guard let escrow = escrows.find(name).map({ escrows[$0] }), owesFunder(escrow) else {
                continue
            }
            let returned = EscrowReturn(escrow: name, funder: escrow.funder, fen: dueFen(escrow))
            commit(.escrowReturned, returned, debiting: name, &step)
        }
    }

    mutating func apply(_ returned: EscrowReturn, _ step: ShardStep) -> Bool {
        guard let slot = escrows.find(returned.escrow) else { return false }
        accounts.enter { returned.enter(in: &$0) }
        let tally = wins.tallies.find(returned.escrow)
        if let tally, returned.fen > 0 {
            wins.tallies.update(tally) { $0.restFen -= returned.fen }
            var fields = FieldWriter()
            returned.receipt.write(to: &fields)
            accounts.transit.add(receipt: fields.bytes[...], sequence: step.sequence)
        }
        escrows[slot].returnedFen = 0
        guard isOver(escrows[slot]) else { return true }
        escrows.remove(slot)
        guard let tally else { return true }
        if wins.tallies[tally].wasRestored { repayLossWallet(from: returned.escrow) }
        wins.tallies.remove(tally)
        return true
    }
}
