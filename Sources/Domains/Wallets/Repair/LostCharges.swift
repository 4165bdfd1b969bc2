import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Finds the charges that a loss has parted from their end, by comparing the log of the payer's
/// shard with that of the driver.
///
/// Every message from before the cut has arrived or is lost. So if both shards have finished with a
/// charge by then, nothing else will move its money.
struct LostCharges<Store: RepairStore> {
    private let cut: BooksCut
    private let store: Store

    init(_ cut: BooksCut, _ store: Store) { (self.cut, self.store) = (cut, store) }

    private func start(of shard: ShardID, sinceMs: UnixMs) throws -> UInt64 {
        try store.sequence(of: shard, beforeMs: sinceMs - RepairEvidence.skewMs)
    }

    private func isLate(_ header: EntryHeader) -> Bool {
        header.sequence > cut.at[Int(header.shard)].sequence
    }

    // MARK: Orders

    /// The charges whose holds are open for good, each `captured` if its order has it and otherwise
    /// `voided`. Reads the logs of their shards since the oldest open hold.
    func strandedHolds() throws -> [Charge] {
        let oldest = try store.lastingHolds().map { ($0.key.shard(of: cut.at.count), $0.value) }
        let open = try Dictionary(oldest, uniquingKeysWith: min).sorted { $0.key < $1.key }
            .flatMap { try openCharges(on: $0.key, sinceMs: $0.value) }
        return try Dictionary(grouping: open, by: \.driver).sorted { $0.key < $1.key }
            .flatMap { try ends(of: $0.value, on: $0.key) }
    }

    /// The charges that were held before the cut, and have not ended since.
    private func openCharges(on shard: ShardID, sinceMs: UnixMs) throws -> [Charge] {
        var open: [HoldID: Charge] = [:]
        try store.scan(shard, after: start(of: shard, sinceMs: sinceMs)) { record, header in
            let type = WalletRecordType(rawValue: record.type)
            if type == .corrected, let charge = Correction(record)?.charge {
                open[charge.hold.id(on: shard)] = nil
            }
            guard type == .chargeDecided || type == .chargeEnded, let charge = Charge(record),
                charge.kind != .rain, type == .chargeEnded || charge.state == .secured
            else { return }
            open[charge.hold.id(on: shard)] = type == .chargeEnded || isLate(header) ? nil : charge
        }
        return open.sorted { $0.key.description < $1.key.description }.map(\.value)
    }

    /// Leaves out the charges that the driver is still working on.
    private func ends(of charges: [Charge], on driver: ShardID) throws -> [Charge] {
        var history = DriverHistory(subjects: Set(charges.flatMap { [$0.subject, ~$0.subject] }))
        let sinceMs = charges.map(\.hold.createdMs).min() ?? 0
        try store.scanEntries(driver, after: start(of: driver, sinceMs: sinceMs)) {
            history.take($0, isLate: isLate($0.header))
        }
        // A log that was cut after a charge began no longer says what became of it.
        let first = store.start(of: driver)
        let knownMs =
            first == 0
            ? 0 : try store.read(driver, after: first, limit: 1).first?.header.timeMs ?? .max
        return charges.filter { $0.hold.createdMs >= knownMs }.compactMap { history.end(of: $0) }
    }

    /// The payments and refunds of purchases that only one side has: the order, or the payer's shard.
    /// The books add up without them. Reads all logs since the oldest loss.
    func unmatched() throws -> [LostOrder] {
        guard let sinceMs = cut.lostSinceMs else { return [] }
        var (used, captured) = ([Charge](), [Charge]())
        var (entered, decided) = (Set<UInt64>(), Set<UInt64>())
        // By shard: since when its log shows each decision that it has not lost.
        var knownMs: [UnixMs] = []
        for shard in cut.at.indices.map({ ShardID($0) }) {
            let first = try start(of: shard, sinceMs: sinceMs)
            var (history, firstMs) = (DriverHistory(subjects: nil), first == 0 ? 0 : UnixMs.max)
            try store.scanEntries(shard, after: first) { stored in
                firstMs = min(firstMs, stored.header.timeMs)
                history.take(stored, isLate: isLate(stored.header))
                guard let record = stored.walletRecord,
                    let type = WalletRecordType(rawValue: record.type),
                    type == .chargeDecided || type == .chargeEnded, let charge = Charge(record),
                    charge.isCovered, charge.kind != .rain
                else { return }
                decided.insert(charge.hold.request.key)
                if type == .chargeEnded, !isLate(stored.header) { captured.append(charge) }
            }
            used += history.captured.filter { history.end(of: $0) != nil }
            entered.formUnion(history.captured.map(\.hold.request.key))
            knownMs.append(
                cut.at[Int(shard)].loss.period.map { min($0.lowerBound, firstMs) } ?? .max)
        }
        let undebited = used.filter {
            $0.state == .secured && !decided.contains($0.hold.request.key)
                && $0.hold.createdMs >= knownMs[Int($0.hold.from.shard(of: cut.at.count))]
        }
        let unentered = captured.filter {
            !entered.contains($0.hold.request.key) && $0.hold.createdMs >= knownMs[Int($0.driver)]
        }
        return (undebited.map { ($0, LostOrder.Kind.debit) } + unentered.map { ($0, .entry) })
            .flatMap { charge, kind in
                charge.credits.filter { $0.fen > 0 }.map { payee, fen in
                    LostOrder(
                        kind: kind, order: charge.order.text,
                        about: charge.hold.id(on: charge.hold.from.shard(of: cut.at.count))
                            .description,
                        payer: charge.hold.from.description, payee: payee.description, fen: fen)
                }
            }
    }

    // MARK: Rains

    /// What each wallet has sent to a rain's escrow that has neither arrived nor been returned by a
    /// repair, in the order of the wallets' names.
    func lostFundings(
        of escrow: WalletName, by funders: Set<WalletName>
    ) throws -> [(funder: WalletName, fen: Fen)] {
        let home = escrow.shard(of: cut.at.count)
        let sinceMs = cut.at[Int(home)].loss.period?.lowerBound ?? 0
        var sent: [Hold] = []
        func funding(_ record: DomainRecord, _ type: WalletRecordType) -> Hold? {
            guard record.type == type.rawValue, let charge = Charge(record), charge.kind == .rain,
                charge.state == .secured, charge.hold.to == escrow
            else { return nil }
            return charge.hold
        }
        for shard in Set(funders.map { $0.shard(of: cut.at.count) }).sorted() {
            try store.scan(shard, after: start(of: shard, sinceMs: sinceMs)) { record, header in
                if !isLate(header), let hold = funding(record, .chargeDecided) { sent.append(hold) }
            }
        }
        try store.scan(home, after: start(of: home, sinceMs: sinceMs)) { record, header in
            if let hold = funding(record, .chargeAnswered), let place = sent.firstIndex(of: hold) {
                sent.remove(at: place)
            } else if record.type == WalletRecordType.corrected.rawValue,
                let earlier = Correction(record), earlier.wallet == escrow,
                earlier.reason == .lostRain
            {
                sent.removeAll { $0.from == earlier.peer && $0.createdMs < header.timeMs }
            }
        }
        let lostFen = Dictionary(sent.map { ($0.from, $0.fen) }, uniquingKeysWith: +)
        return lostFen.map { (funder: $0.key, fen: $0.value) }
            .sorted { $0.funder.description < $1.funder.description }
    }
}

/// What a driver's log says about the charges of some requests.
private struct DriverHistory {
    /// Nil for all.
    private let subjects: Set<UInt64>?
    /// By subject: the answer whose money the driver has, until it is used or given back.
    private var covered: [UInt64: Charge] = [:]
    private(set) var captured: [Charge] = []
    /// The subjects of which a message may still be on its way.
    private var busy: Set<UInt64> = []

    init(subjects: Set<UInt64>?) { self.subjects = subjects }

    mutating func take(_ stored: StoredEntry, isLate: Bool) {
        switch stored.entry {
        case .orderPaid(let paid): use(.payment, paid.order, fen: nil, isLate: isLate)
        case .orderRefunded(let refund) where refund.settles == nil:
            use(.refund, refund.order, fen: refund.amountFen, isLate: isLate)
        default:
            guard let record = stored.walletRecord,
                let type = WalletRecordType(rawValue: record.type),
                type == .chargeAnswered || type == .chargeAbandoned, let charge = Charge(record),
                case let subject = charge.hold.request.key, subjects?.contains(subject) != false
            else { return }
            if isLate { busy.insert(subject) }
            if type == .chargeAbandoned {
                covered[subject] = nil
                captured.removeAll { $0.hold == charge.hold }
            } else if covered[subject].map({ charge.isSpare(beside: $0) }) != true {
                covered[subject] = charge.isCovered ? charge : nil
            }
        }
    }

    /// The entry may be another request's. This charge is then abandoned in the same step.
    private mutating func use(_ kind: Charge.Kind, _ order: OrderID, fen: Fen?, isLate: Bool) {
        let parts = covered.filter { _, charge in
            charge.order == order && (charge.kind == .feeShare ? .refund : charge.kind) == kind
        }
        for (subject, charge) in parts
        where [nil, charge.hold.fen + (parts[~subject]?.hold.fen ?? 0)].contains(fen) {
            covered[subject] = nil
            captured.append(charge)
            if isLate { busy.insert(subject) }
        }
    }

    /// Nil while the driver has not finished with the charge.
    func end(of charge: Charge) -> Charge? {
        let subject = charge.hold.request.key
        guard covered[subject] == nil, !busy.contains(subject) else { return nil }
        return charge.with(captured.contains { $0.hold == charge.hold } ? .captured : .voided)
    }
}
