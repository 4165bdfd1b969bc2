public import EdgeTypes

/// Holds a core's signals until the records before them are committed.
///
/// It is as long as the calls that are in progress, which their senders limit.
public struct SignalQueue: Sendable {
    private struct Held {
        var position: UInt64
        var signal: Signal
    }

    private var held: [Held] = []

    public init() {}

    public var isEmpty: Bool { held.isEmpty }

    /// Takes the signals of a step that has ended at `CommitGate.stepEnd`.
    public mutating func add(_ signals: [Signal], position: UInt64) {
        for signal in signals { held.append(Held(position: position, signal: signal)) }
    }

    /// Marks the pending signals of a shard as lost; with nil, those of all shards.
    public mutating func lose(_ shard: ShardID?) {
        for index in held.indices where held[index].signal.state == .pending {
            if shard == nil || held[index].signal.shard == shard {
                held[index].signal.state = .lost
            }
        }
    }

    /// Passes on what may leave. A shard that waits holds up no other shard.
    public mutating func release(_ gate: CommitGate, to take: (Signal) -> Void) {
        // One bit for each shard.
        var blocked = InlineArray<256, UInt64>(repeating: 0)
        var kept = 0
        for index in held.indices {
            let (shard, state) = (held[index].signal.shard, held[index].signal.state)
            let (word, bit) = (Int(shard) / 64, UInt64(1) << UInt64(shard % 64))
            let mustWait =
                state == .pending && !gate.mayLeave(held[index].position, held[index].signal.stream)
            if mustWait || (state != .refused && blocked[word] & bit != 0) {
                blocked[word] |= bit
                held.swapAt(kept, index)
                kept += 1
            } else {
                if state == .pending { held[index].signal.state = .committed }
                take(held[index].signal)
            }
        }
        held.removeLast(held.count - kept)
    }
}
