import EdgeMachine
import EdgeTypes

/// What the store proves about the wallets as of a cut.
struct RepairEvidence {
    /// A transfer that was credited more often than it was debited.
    struct Surplus {
        let receipt: Receipt
        /// The debit of the first credit that counts is not before this entry of the payer's log.
        let firstSequence: UInt64
        /// When the period began that the payer's shard has lost.
        let sinceMs: UnixMs
        var credits = 0
        var debits = 0

        /// True for the debit of an earlier transfer with the same request id, which had expired.
        /// Its credit does not count either.
        func isEarlier(_ header: EntryHeader) -> Bool {
            header.sequence < firstSequence && header.timeMs < sinceMs
        }
    }

    /// How far the times of two shards may be apart.
    static let skewMs: Int64 = 600_000

    /// By wallet: its postings less its balance and held amount. Positive if credits are missing.
    private(set) var missingFen: [WalletName: Fen] = [:]
    /// By wallet: its open holds less its held amount.
    private(set) var unheldFen: [WalletName: Fen] = [:]
    private(set) var overdrawn: [WalletName] = []
    /// In the order of the logs.
    private(set) var surpluses: [Surplus] = []

    init(_ cut: BooksCut, _ store: some RepairStore) throws {
        if let shard = cut.lagging(stored: store.end(of:)) {
            throw RepairError("the store has not caught up with shard \(shard)")
        }
        for (wallet, row) in try store.differingWallets() {
            missingFen[wallet] = row.postedFen &- row.balanceFen &- row.heldFen
            if row.heldFen != row.openHoldsFen {
                unheldFen[wallet] = row.openHoldsFen &- row.heldFen
            }
            if row.balanceFen < 0, wallet.kind != .external { overdrawn.append(wallet) }
        }
        for place in cut.at.indices {
            try store.scan(ShardID(place), after: cut.before[place].sequence) {
                leaveOut($0, $1, cut)
            }
        }
        missingFen = missingFen.filter { $0.value != 0 }
        surpluses = try Self.surpluses(cut, store)
    }

    /// Undoes what an entry after the cut has sent, and what has arrived from such an entry.
    private mutating func leaveOut(_ record: DomainRecord, _ header: EntryHeader, _ cut: BooksCut) {
        let isLate = header.sequence > cut.at[Int(header.shard)].sequence
        let hasArrivedLate = record.origin.map { cut.isLate($0, on: header.shard) } ?? false
        // A record's rows are what it sends less what arrives with it.
        if isLate {
            for row in Projection.wallets.project(record, header)?.rows ?? [] {
                guard let wallet = row.key.first?.text.flatMap({ WalletName($0) }),
                    let cells = row.cells?.map({ $0.number ?? 0 })
                else { continue }
                if row.table == "wallets" { missingFen[wallet, default: 0] &+= cells[0] + cells[1] }
                if row.table == "postings" { missingFen[wallet, default: 0] &-= cells[1] }
            }
        }
        guard isLate != hasArrivedLate else { return }
        for (wallet, fen) in Self.arrivals(record) {
            missingFen[wallet, default: 0] &+= isLate ? -fen : fen
        }
    }

    /// The money that a record brings from another shard.
    static func arrivals(_ record: DomainRecord) -> [(WalletName, Fen)] {
        let type = WalletRecordType(rawValue: record.type)
        if type == .chargeAnswered, let charge = Charge(record) {
            return [(charge.hold.to, charge.arrivingFen(.chargeAnswered))]
        }
        guard type == .parcels, let parcels = Parcels(record) else { return [] }
        return parcels.items.map { ($0.addressee, $0.arrivingFen) }
    }

    // MARK: Receipts

    /// Counts the credits and debits of each transfer that a shard sent in a period that it has lost.
    private static func surpluses(_ cut: BooksCut, _ store: some RepairStore) throws -> [Surplus] {
        guard let sinceMs = cut.lostSinceMs else { return [] }
        var found: [Surplus] = []
        var places: [Receipt: Int] = [:]
        var starts = try cut.at.indices.map {
            try store.sequence(of: ShardID($0), beforeMs: sinceMs - skewMs)
        }
        for shard in cut.at.indices {
            try store.scan(ShardID(shard), after: starts[shard]) { record, header in
                guard let origin = record.origin,
                    let period = cut.at[Int(origin.shard)].loss.period,
                    let sent = SentReceipts(record)
                else { return }
                // A sender forgets the numbers of the records that it loses. What had arrived
                // before any shard was cut is not late, whatever its number.
                let mayBeLate = header.sequence > cut.before[shard].sequence
                if mayBeLate, cut.isLate(origin, on: header.shard) { return }
                // A log is cut only behind debits whose credits were sent without a loss.
                if max(1, sent.firstSequence) <= store.start(of: origin.shard) { return }
                let isSuspect = period.contains(sent.sentMs)
                if isSuspect {
                    let sender = Int(origin.shard)
                    starts[sender] = min(starts[sender], max(1, sent.firstSequence) - 1)
                }
                for receipt in sent.items {
                    if isSuspect, places[receipt] == nil {
                        places[receipt] = found.count
                        found.append(
                            Surplus(
                                receipt: receipt, firstSequence: sent.firstSequence,
                                sinceMs: period.lowerBound))
                    }
                    if let place = places[receipt] { found[place].credits += 1 }
                }
            }
        }
        guard !found.isEmpty else { return [] }
        for shard in cut.at.indices {
            try store.scan(ShardID(shard), after: starts[shard]) { record, header in
                guard header.sequence <= cut.at[shard].sequence,
                    let (receipt, isDebit) = settlement(record), let place = places[receipt]
                else { return }
                if !isDebit {
                    found[place].credits -= 1
                } else if !found[place].isEarlier(header) {
                    found[place].debits += 1
                }
            }
        }
        return found.filter { $0.credits > $0.debits }
    }

    /// The transfer that a record debits, or of which it takes a second credit back.
    private static func settlement(_ record: DomainRecord) -> (Receipt, isDebit: Bool)? {
        let type = WalletRecordType(rawValue: record.type)
        if type == .transferredWithReceipt || type == .transferredWithID,
            let transfer = Transfer(record)
        {
            return (transfer.receipt, true)
        }
        if type == .escrowReturned { return EscrowReturn(record).map { ($0.receipt, true) } }
        guard type == .corrected, let correction = Correction(record),
            correction.reason != .lostRain, let receipt = correction.receipt
        else { return nil }
        return (receipt, correction.reason == .lostDebit)
    }
}
