import EdgeLedger
import EdgeTypes

@testable import EdgeRecovery

/// In these tests, entry `n` of the right history is of epoch 1 and has the time `100 * n`.
func entry(_ shard: ShardID, _ sequence: UInt64) -> EntryHeader {
    EntryHeader(shard: shard, epoch: 1, sequence: sequence, timeMs: 100 * UnixMs(sequence))
}

func watermarks(_ sequences: [UInt64], epoch: UInt32 = 1) -> WatermarkTable {
    var marks = WatermarkTable()
    for (shard, sequence) in sequences.enumerated() where sequence > 0 {
        marks[ShardID(shard)] = Watermark(
            epoch: epoch, sequence: sequence, timeMs: 100 * UnixMs(sequence))
    }
    return marks
}

/// - Parameter store: nil if the store is down.
func facts(
    logs: [UInt64], store: [UInt64]?, role: LogSetup.Role = .single, acceptsLoss: Bool = false
) -> LogFacts {
    LogFacts(
        setup: LogSetup(shards: logs.count, role: role, hasStore: true, acceptsLoss: acceptsLoss),
        ends: logs.enumerated().map { entry(ShardID($0.offset), $0.element) },
        marks: store.map { watermarks($0) })
}

/// A running node: its state, the file that it has saved, and the logs that it serves.
final class RunningNode: LossKeeper, ServedLogs {
    var state = ShortLogState(LossFile())
    var saved = LossFile()
    var logs: [ShardID: UInt64] = [:]

    func update<Result: Sendable>(_ body: (inout ShortLogState) -> Result) -> Result {
        body(&state)
    }

    func save() { saved = state.takeUnsaved() ?? saved }

    func note(_ event: ShortLogEvent) {}

    func served() -> [(shard: ShardID, sequence: UInt64)] {
        logs.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    func epoch(of shard: ShardID) -> UInt32 { 1 }

    func fence(_ shard: ShardID) -> (sequence: UInt64, pools: [String])? {
        logs.removeValue(forKey: shard).map { ($0, ["rain"]) }
    }

    func storeReplies(_ marks: WatermarkTable, isReplicated: Bool) {
        LogWatch(self, self, isReplicated: isReplicated).inspect(marks)
    }
}
