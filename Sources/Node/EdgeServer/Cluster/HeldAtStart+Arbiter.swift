import EdgeCluster
import EdgeRecovery
import EdgeTypes
import Logging

/// A node ends itself if its disk and the arbiter contradict each other.
extension HeldAtStart {
    /// Why the node ends.
    struct Refusal: Error {
        var problem: Logger.Message
        var facts: Logger.Metadata
    }

    /// - Parameter rows: what the arbiter knows of all shards.
    /// - Returns: shards that are opened without what they held, and why.
    func check(_ rows: [ShardConfiguration], node: UInt64) throws(Refusal) -> [Logger.Metadata] {
        try checkEpochs(rows)
        var given: [Logger.Metadata] = []
        // Nobody can give it back: going on without it would drop it for good.
        for row in rows where row.members.allSatisfy({ $0.node == node }) {
            guard let reason = lost[row.shard] else { continue }
            let facts: Logger.Metadata = ["shard": "\(row.shard)", "error": "\(reason)"]
            guard acceptsLoss else {
                throw Refusal(
                    problem:
                        "the only copy of a shard cannot be read: bring its files back, or start once with --accept-loss",
                    facts: facts)
            }
            given.append(facts)
        }
        return given
    }

    /// Entries come after the first configuration: an arbiter without it is not the one that was.
    private func checkEpochs(_ rows: [ShardConfiguration]) throws(Refusal) {
        var epochs = Array(repeating: UInt32(0), count: logs.count)
        for row in rows where Int(row.shard) < epochs.count { epochs[Int(row.shard)] = row.epoch }
        for (shard, log) in logs.enumerated() {
            guard let log, log.last > 0 else { continue }
            guard epochs[shard] > 0 else {
                throw Refusal(
                    problem:
                        "the arbiter knows nothing of a shard that this disk holds: it was lost or replaced",
                    facts: ["shard": "\(shard)"])
            }
            // Whoever leads by that row may lack what was acknowledged at the later epoch.
            guard epochs[shard] >= log.logEpoch else {
                throw Refusal(
                    problem:
                        "the arbiter is older than this disk: it has lost configurations of a shard",
                    facts: [
                        "shard": "\(shard)", "epoch": "\(epochs[shard])",
                        "disk": "\(log.logEpoch)",
                    ])
            }
        }
    }
}
