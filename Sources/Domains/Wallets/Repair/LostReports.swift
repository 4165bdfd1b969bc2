import EdgeMachine
import EdgeTypes

/// The reports of slices that a loss has kept from their escrows, which would wait for them for good.
struct LostReports {
    private struct Slice: Hashable {
        let escrow: WalletName
        let number: UInt32
    }

    /// By slice: its last report, unless that is after the cut; and the reports that its escrow has.
    private var sent: [Slice: SliceMoney] = [:]
    private var arrived: [Slice: [SliceMoney]] = [:]

    /// Reads the logs since the oldest loss that was not repaired.
    init(_ cut: BooksCut, _ store: some RepairStore) throws {
        guard let sinceMs = cut.lostSinceMs else { return }
        for shard in cut.at.indices.map({ ShardID($0) }) {
            let start = try store.sequence(of: shard, beforeMs: sinceMs - RepairEvidence.skewMs)
            try store.scan(shard, after: start) { take($0, $1, cut) }
        }
    }

    private mutating func take(_ record: DomainRecord, _ header: EntryHeader, _ cut: BooksCut) {
        let type = WalletRecordType(rawValue: record.type)
        if type == .winsBooked {
            let own = cut.at[Int(header.shard)]
            for case .report(let escrow, let report) in BookedWins(record)?.items ?? [] {
                let home = cut.at[Int(escrow.shard(of: cut.at.count))]
                guard own.loss.period != nil || home.loss.period != nil else { continue }
                sent[Slice(escrow: escrow, number: report.slice)] =
                    header.sequence > own.sequence ? nil : report
            }
        } else if type == .parcels {
            for case .report(let escrow, let report) in Parcels(record)?.items ?? [] {
                arrived[Slice(escrow: escrow, number: report.slice), default: []].append(report)
            }
        } else if type == .corrected, let earlier = Correction(record), let report = earlier.report
        {
            arrived[Slice(escrow: earlier.wallet, number: report.slice), default: []].append(report)
        }
    }

    /// The corrections that deliver the reports, in the order of the escrows' names.
    var corrections: [Correction] {
        sent.filter { arrived[$0.key]?.contains($0.value) != true }
            .sorted { ("\($0.key.escrow)", $0.key.number) < ("\($1.key.escrow)", $1.key.number) }
            .map { Correction(reason: .lostReport, wallet: $0.key.escrow, report: $0.value) }
    }
}
