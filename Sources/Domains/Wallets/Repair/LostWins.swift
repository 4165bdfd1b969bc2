import EdgeMachine
import EdgeTypes

/// Splits what a loss has done to a rain's escrow into its funding and the debits of its wins.
///
/// An escrow has too much if debits were lost on their way, or if its funder's debit was lost. It has
/// too little if a slice has lost wins whose debits had arrived, or if its funding was lost.
struct LostWins<Store: RepairStore> {
    /// What the log of an escrow's shard shows since the oldest loss.
    private struct Arrivals {
        var fundingFen: Fen = 0
        /// The part of it that an earlier repair has found without a debit.
        var unbackedFen: Fen = 0
        /// The debits from other shards that may have lost entries.
        var suspectFen: Fen = 0
    }

    private let cut: BooksCut
    private let store: Store
    /// Nil if no shard has noticed a loss.
    private let sinceMs: UnixMs?

    init(_ cut: BooksCut, _ store: Store) {
        (self.cut, self.store) = (cut, store)
        sinceMs = cut.lostSinceMs
    }

    /// By escrow: the part of `missingFen` that is due to debits. Reads each escrow's shard once.
    func differences(in missingFen: [WalletName: Fen]) throws -> [WalletName: Fen] {
        let escrows = missingFen.filter {
            $0.key.kind == .escrow && !$0.key.description.hasPrefix(OrderAccount.escrowPrefix)
        }
        var found: [WalletName: Fen] = [:]
        let byHome = Dictionary(grouping: escrows) { $0.key.shard(of: cut.at.count) }
        for (home, escrows) in byHome.sorted(by: { $0.key < $1.key }) {
            let arrived = try arrivals(at: escrows.map(\.key), on: home)
            for (escrow, fen) in escrows {
                let seen = arrived[escrow] ?? Arrivals()
                found.add(try difference(of: escrow, on: home, missingFen: fen, seen), to: escrow)
            }
        }
        return found
    }

    private func mayHaveLost(_ shard: ShardID) -> Bool {
        sinceMs == nil || cut.at[Int(shard)].loss.period != nil
    }

    private func difference(
        of escrow: WalletName, on home: ShardID, missingFen: Fen, _ arrived: Arrivals
    ) throws -> Fen {
        let fundings = try store.fundings(of: escrow)
        let unbackedFen = arrived.fundingFen - arrived.unbackedFen - fundings.values.reduce(0, +)
        let fen = missingFen + max(0, unbackedFen)
        guard fen > 0, arrived.suspectFen > 0 else { return min(0, fen) }
        // Debits have come to an escrow that was never funded. `lost_rain` allows for them.
        if mayHaveLost(home), arrived.fundingFen == 0, try store.balance(of: escrow) < 0 {
            return 0
        }
        // A retry may have created a lost rain again, with a second funding.
        let lost =
            arrived.fundingFen == 0
            ? [] : try LostCharges(cut, store).lostFundings(of: escrow, by: Set(fundings.keys))
        let lostFen = min(lost.reduce(0) { $0 + $1.fen }, fen, max(0, -unbackedFen))
        return min(fen - lostFen, arrived.suspectFen)
    }

    private func arrivals(
        at escrows: [WalletName], on home: ShardID
    ) throws -> [WalletName: Arrivals] {
        var found = Dictionary(uniqueKeysWithValues: escrows.map { ($0, Arrivals()) })
        let start = try store.sequence(of: home, beforeMs: (sinceMs ?? 0) - RepairEvidence.skewMs)
        try store.scan(home, after: start) { record, header in
            if record.type == WalletRecordType.corrected.rawValue,
                let earlier = Correction(record), earlier.reason == .unbackedCredit
            {
                found[earlier.wallet]?.unbackedFen += earlier.lossFen
            }
            guard let origin = record.origin,
                header.sequence <= cut.before[Int(home)].sequence || !cut.isLate(origin, on: home)
            else { return }
            for (wallet, fen) in RepairEvidence.arrivals(record) {
                if fen > 0 {
                    found[wallet]?.fundingFen += fen
                } else if mayHaveLost(origin.shard), origin.shard != home {
                    found[wallet]?.suspectFen -= fen
                }
            }
        }
        return found
    }
}
