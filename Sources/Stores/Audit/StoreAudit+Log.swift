import Checkpoints
import EdgeLedger
import EdgeTypes

extension AuditPass {
    /// Checks that every shard could be rebuilt from the store. O(checkpoints + log after the cuts).
    func checkLog() throws {
        let log = try StoredLog(borrowing: engine)
        // These findings explain a hole better.
        let isExplained = [FindingKind.claimMissing, .claimDiffers].contains { report[$0] != nil }
        let checkpoints = try StoredCheckpoint.all(engine)
        for shard in marks.shards where log.mustBeComplete(shard) {
            let checkpoint = checkpoints[shard]
            let gap = report.gaps.last { $0.shard == shard }
            let cut = max(log.start(of: shard), gap?.sequences.upperBound ?? 0)
            if try checkpoint?.header.sequence ?? 0 < cut || checkpoint?.isIntact(engine) == false {
                report.add(
                    .logMissing, "shard \(shard)", "checkpoint", expected: "all its rows",
                    found: "missing or damaged rows")
            }
            guard !isExplained, let last = try log.firstHole(in: shard, after: cut) else {
                continue
            }
            report.add(
                .logMissing, "shard \(shard)", "entry at sequence \(last + 1)",
                expected: "in log_batches or claims", found: "none")
        }
    }
}
