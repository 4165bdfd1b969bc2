import EdgeMachine
import EdgeTypes
import Wallets

/// Keeps a payee from withdrawing the money of an order that an open case may take back.
///
/// Each check of a case renews its hold. A hold counts only while its case is open.
extension Clerk {
    private func holdsID(of wallet: String) -> String {
        cashier.id(.claim, ["payout holds", wallet], payer: wallet)
    }

    func holdPayouts(of wallet: String, fen: Fen, for id: String) throws {
        guard fen > 0, !wallet.isEmpty else { return }
        try once {
            var known = try add(PayoutHolds(id: holdsID(of: wallet), state: .closed))
            if known.isFull, !known.holds.contains(where: { $0.caseID == id }) {
                known = try withoutEnded(known)
            }
            try change(known) { $0.hold(fen, for: id) }
        }
    }

    /// The open cases that may take money from a wallet.
    func cases(holding wallet: String) throws -> [CashierCase] {
        guard !wallet.isEmpty else { return [] }
        return try once {
            let holds = try load(PayoutHolds.self, holdsID(of: wallet))?.holds ?? []
            return try holds.map(\.caseID).compactMap(openCase)
        }
    }

    /// What a new payout must leave in its wallet.
    func heldFen(before payout: Outgoing) throws -> Fen {
        try once {
            guard let known = try load(PayoutHolds.self, holdsID(of: payout.wallet)) else {
                return 0
            }
            let open = try withoutEnded(known)
            return open.isFull
                ? try max(open.heldFen, wallet(payout.wallet).balanceFen) : open.heldFen
        }
    }

    private func withoutEnded(_ known: PayoutHolds) throws -> PayoutHolds {
        try once {
            let ended = try known.holds.map(\.caseID).filter { try openCase($0) == nil }
            return try change(known) { $0.endHolds(for: ended) }
        }
    }
}
