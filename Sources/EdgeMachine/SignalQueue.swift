public import EdgeTypes

/// Holds a core's signals until the records before them are committed.
///
/// It is as long as the calls that are in progress, which their senders limit.
public struct SignalQueue: Sendable {
    private var held: [(position: UInt64, signal: Signal)] = []

    public init() {}

    public var isEmpty: Bool { held.isEmpty }

    /// Takes the signals of a step that has ended at `CommitGate.stepEnd`.
    public mutating func add(_ signals: [Signal], position: UInt64) {
        for signal in signals { held.append((position, signal)) }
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
        var blocked: Set<ShardID> = []
        var kept = 0
        for index in held.indices {
            var signal = held[index].signal
            let position = held[index].position
            let mustWait = signal.state == .pending && !gate.mayLeave(position, signal.stream)
            if mustWait || (signal.state != .refused && blocked.contains(signal.shard)) {
                blocked.insert(signal.shard)
                held.swapAt(kept, index)
                kept += 1
            } else {
                if signal.state == .pending { signal.state = .committed }
                take(signal)
            }
        }
        held.removeLast(held.count - kept)
    }
}
