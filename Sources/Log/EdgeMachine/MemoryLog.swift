import EdgeCluster
import EdgeMemory
public import EdgeTypes

/// Runs domains on all shards without a journal or replicas: a record is committed at once.
///
/// Capacity runs, fuzzers and unit tests use it where a node's log is not what they look at.
public final class MemoryLog {
    private var log: ShardLog
    private var host: DomainHost
    private var effects = EffectBuffer(capacity: 16)

    public init(_ domains: [Domain], shards: Int) {
        let placement = Placement(shards: shards, cores: 1)
        log = ShardLog(placement: placement, core: 0, node: 0, nodes: 1, isReplicated: false)
        host = DomainHost(domains, shards: shards)
    }

    public var counters: [DomainCounters] { host.counters }

    public var isDiskFull: Bool {
        get { log.isStorageFull }
        set { log.isStorageFull = newValue }
    }

    /// Runs the calls, the work that is due, and what shards send to each other because of them.
    public func step(_ calls: [LocalCall], now: Instant) -> [Signal] {
        log.now = now
        for call in calls { host.serve(call, &log, into: &effects) }
        host.tick(&log, into: &effects)
        while !effects.frames.isEmpty {
            let frames = effects.frames
            effects.frames = []
            for case .outbox(let batch) in frames.map(\.frame) {
                host.receive(batch, &log, into: &effects)
            }
            host.tick(&log, into: &effects)
        }
        var signals = effects.signals
        for index in signals.indices where signals[index].state == .pending {
            signals[index].state = .committed
        }
        effects.removeAll()
        effects.journal.removeAll()
        return signals
    }
}
