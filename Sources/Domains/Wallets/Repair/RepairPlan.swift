import EdgeMachine
import EdgeMemory
import EdgeTypes
import RoomTypes

/// The corrections that make the books add up as of a cut.
///
/// The postings are the record of what was paid, so a wallet that lacks a posted credit gets it. A
/// credit without a posting belongs to a lost debit. If its receipt has survived, the payer is debited
/// again, or the credit is taken back where a retry has paid it a second time. The loss wallet pays for
/// all others, and for what wallets have spent of money that they did not have.
public struct RepairPlan: Sendable {
    /// By wallet, and then the slices' lost reports. Each shard journals its own in this order.
    public let corrections: [Correction]
    /// The shards with a loss that no repair has followed.
    public let shards: [ShardID]
    /// No correction covers these. Each gets its case before the plan is journaled, since no later plan
    /// finds them.
    public let orders: [LostOrder]
    private let versions: [Int64]

    /// Reads the postings since the last closing, and the logs since the oldest loss that was not repaired.
    ///
    /// - Throws: `RepairError`, and the errors of the store.
    public init(_ cut: BooksCut, _ store: some RepairStore) throws {
        let (evidence, lost) = (try RepairEvidence(cut, store), LostCharges(cut, store))
        let wins = try LostWins(cut, store).differences(in: evidence.missingFen)
        let reports = try LostReports(cut, store).corrections
        let list = try Self.corrections(
            evidence, ending: lost.strandedHolds(), wins: wins, balance: store.balance(of:))
        let debits = list.filter { $0.reason == .lostDebit }.map { ($0.wallet, -$0.balanceFen) }
        let debitedFen = Dictionary(debits, uniquingKeysWith: +)
        corrections =
            try list.flatMap {
                try Self.returningLostRain($0, lessFen: debitedFen[$0.wallet] ?? 0, store, lost)
            } + reports
        orders = try LostOrders(cut, store).all(with: lost.unmatched(), corrections)
        shards = cut.at.indices.filter { cut.at[$0].loss.period != nil }.map { ShardID($0) }
        versions = cut.at.map(\.loss.version)
    }

    public var isEmpty: Bool { corrections.isEmpty && shards.isEmpty }

    /// What the loss wallet pays in all.
    public var lossFen: Fen { corrections.reduce(0) { $0 &+ $1.lossFen } }

    /// The same for two plans that journal the same, whenever they were made.
    public var id: String {
        var fields = FieldWriter()
        for correction in corrections { correction.write(to: &fields) }
        for order in orders {
            fields.put(blob: Array("\(order.order) \(order.about) \(order.fen)".utf8))
        }
        for shard in shards { fields.put(Int64(shard)) }
        for version in versions { fields.put(version) }
        return sortableID((fields.bytes.withUnsafeBytes { Hash64.bytes($0, salt: 0) }, 16))
    }

    /// What a wallet has to give up because of receipts, and the charges whose holds end.
    private struct Dues {
        var charges: [Charge] = []
        var debits: [Receipt] = []
        var doubles: [Receipt] = []
        /// What an escrow lacks because of its wins' debits.
        var winsFen: Fen = 0
    }

    private static func corrections(
        _ evidence: RepairEvidence, ending charges: [Charge], wins: [WalletName: Fen],
        balance: (WalletName) throws -> Fen
    ) rethrows -> [Correction] {
        var missingFen = evidence.missingFen
        var dues: [WalletName: Dues] = [:]
        for (escrow, fen) in wins {
            dues[escrow, default: Dues()].winsFen = fen
            missingFen[escrow, default: 0] -= fen
        }
        for charge in charges {
            dues[charge.hold.from, default: Dues()].charges.append(charge)
            guard charge.state == .captured else { continue }
            for (wallet, fen) in charge.credits { missingFen[wallet, default: 0] += fen }
        }
        for surplus in evidence.surpluses {
            let receipt = surplus.receipt
            for number in surplus.debits..<surplus.credits {
                if number == 0 {
                    dues[receipt.from, default: Dues()].debits.append(receipt)
                } else {
                    dues[receipt.to, default: Dues()].doubles.append(receipt)
                }
                missingFen[receipt.to, default: 0] += receipt.fen
            }
        }
        let wallets = Set(missingFen.keys).union(dues.keys).union(evidence.unheldFen.keys)
            .union(evidence.overdrawn)
        let named = wallets.map { (wallet: $0, name: Array($0.description.utf8)) }
        return try named.sorted { $0.name.lexicographicallyPrecedes($1.name) }.flatMap { item in
            corrections(
                of: item.wallet, balanceFen: try balance(item.wallet),
                missingFen: missingFen[item.wallet] ?? 0,
                unheldFen: evidence.unheldFen[item.wallet] ?? 0, dues[item.wallet] ?? Dues())
        }
    }

    /// Credits come first, so that no step overdraws the wallet.
    private static func corrections(
        of wallet: WalletName, balanceFen: Fen, missingFen: Fen, unheldFen: Fen, _ dues: Dues
    ) -> [Correction] {
        let mayOwe = wallet.kind == .external
        var list = dues.charges.map { Correction(ending: $0) }
        var leftFen = list.reduce(balanceFen) { $0 + $1.balanceFen }
        func add(
            _ reason: Correction.Reason, _ fen: Fen, heldFen: Fen = 0, lossFen: Fen = 0,
            _ receipt: Receipt? = nil
        ) {
            leftFen += fen
            list.append(
                Correction(
                    reason: reason, wallet: wallet, balanceFen: fen, heldFen: heldFen,
                    lossFen: lossFen, receipt: receipt))
        }
        // A provider's side of a top-up is a negative credit.
        if missingFen > 0 || (missingFen < 0 && mayOwe) {
            add(.missingCredit, missingFen)
        } else if missingFen < 0 {
            add(.unbackedCredit, 0, lossFen: -missingFen)
        }
        if unheldFen < 0 { add(.heldAmount, -unheldFen, heldFen: unheldFen) }
        if dues.winsFen > 0 { add(.unpostedDebit, dues.winsFen) }
        let takenFen = max(0, unheldFen) + max(0, -dues.winsFen)
        let shortFen = dues.debits.reduce(takenFen) { $0 + $1.fen } - leftFen
        if shortFen > 0, !mayOwe { add(.overdrawn, shortFen, lossFen: shortFen) }
        if unheldFen > 0 { add(.heldAmount, -unheldFen, heldFen: unheldFen) }
        if dues.winsFen < 0 { add(.missingDebit, dues.winsFen) }
        for receipt in dues.debits { add(.lostDebit, -receipt.fen, receipt) }
        for receipt in dues.doubles {
            let takenFen = mayOwe ? receipt.fen : min(receipt.fen, leftFen)
            add(.doubledCredit, -takenFen, lossFen: receipt.fen - takenFen, receipt)
        }
        return list
    }

    /// Only its funding credits an escrow, and a rain is created after that on the same shard. So an
    /// escrow that lacks a credit has lost its rain, and nothing else would return the money.
    ///
    /// - Parameter lessFen: what the escrow had returned before the loss.
    private static func returningLostRain<Store: RepairStore>(
        _ credit: Correction, lessFen: Fen, _ store: Store, _ lost: LostCharges<Store>
    ) throws -> [Correction] {
        let escrow = credit.wallet
        guard credit.reason == .missingCredit, escrow.kind == .escrow else { return [credit] }
        let funders = try Set(store.fundings(of: escrow).keys)
        var leftFen = credit.balanceFen + min(0, try store.balance(of: escrow) - lessFen)
        var keptFen = credit.balanceFen - leftFen
        let fundings: [(funder: WalletName, fen: Fen)] =
            funders.count > 1
            ? try lost.lostFundings(of: escrow, by: funders) : funders.map { ($0, leftFen) }
        var returns: [Correction] = []
        for (funder, lostFen) in fundings where leftFen > 0 {
            let fen = funder == fundings.last?.funder ? leftFen : min(lostFen, leftFen)
            let request = RequestMark(key: 0, values: 0)
            returns.append(
                Correction(
                    reason: .lostRain, wallet: escrow, balanceFen: keptFen,
                    receipt: Receipt(request: request, from: escrow, to: funder, fen: fen)))
            (leftFen, keptFen) = (leftFen - fen, 0)
        }
        return returns.isEmpty ? [credit] : returns
    }

    /// The commands that journal the plan.
    public var journal: RepairJournal {
        let byShard = Dictionary(grouping: corrections) { $0.wallet.shard(of: versions.count) }
        var steps: [(shard: ShardID, corrections: [Correction])] = []
        for (shard, list) in byShard.sorted(by: { $0.key < $1.key }) {
            for start in stride(from: 0, to: list.count, by: RepairCall.correctionLimit) {
                steps.append((shard, Array(list[start...].prefix(RepairCall.correctionLimit))))
            }
        }
        // Debits go on, and the periods are forgotten, only once every correction is durable.
        for shard in shards { steps.append((shard, [])) }
        return RepairJournal(steps: steps[...], versions: versions)
    }
}

/// Journals a plan, one command at a time.
///
/// A shard takes a command only at the version that the plan has seen. So of two runs at once, each
/// correction is made by one. After any failure the run ends, and a new plan has what is left.
public struct RepairJournal: Sendable {
    fileprivate var steps: ArraySlice<(shard: ShardID, corrections: [Correction])>
    fileprivate var versions: [Int64]

    /// Nil once the plan is journaled.
    public var next: RepairCall? {
        steps.first.map { .repair($0.shard, version: versions[Int($0.shard)], $0.corrections) }
    }

    /// Takes the reply to `next`.
    public mutating func advance(_ reply: Value) {
        guard let step = steps.popFirst(), case .integer(let version) = reply else { return }
        versions[Int(step.shard)] = version
    }
}
