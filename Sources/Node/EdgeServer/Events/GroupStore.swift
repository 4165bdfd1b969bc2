import EdgeMachine
import EdgeReconciler
import EdgeStores
import EdgeTypes
import EventDelivery
import EventQueues
import EventRuntime
import NodeBasics
import Strictness
import Synchronization

/// The store and the node's settings, as both kinds of `GroupBackend` use them.
final class GroupStore: Sendable {
    private let time: NodeTime
    private let written: ExtraEvents
    private let rules: Rules
    let connections: EventConnections
    /// Commands fail at once while the reconciler's breaker is open.
    let node = Mutex<(reconciler: Reconciler?, spoken: @Sendable () -> UInt16)>((nil, { 0 }))

    init(_ store: StoreURL, deadLimit: Int, time: NodeTime, written: ExtraEvents, rules: Rules) {
        (self.time, self.written, self.rules) = (time, written, rules)
        // SQLite has one writer at a time.
        let threads = if case .sqlite = store { 1 } else { 8 }
        connections = EventConnections(store, deadLimit: deadLimit, threads: threads)
    }

    func run<Result: Sendable>(
        isInMemory: Bool,
        _ body: @escaping @Sendable (EventGroups, _ nowMs: UnixMs) throws -> Result
    ) async throws -> Result {
        let (reconciler, spoken) = node.withLock { $0 }
        try reconciler?.checkBreaker()
        return try await connections.run { [time] in
            $0.isUpgraded = spoken() >= ProtocolVersion.eventPartitions
            $0.isInMemory = isInMemory
            return try body($0, time.now().wallMs)
        }
    }

    /// Rejects or reports types that a group would wait for in vain.
    func check(_ filter: EventFilter?, of group: String, isEarly: Bool) throws {
        guard let problem = filter?.problem(of: "group \(group)", written, isEarly: isEarly) else {
            return
        }
        if rules.rejects(.unwrittenEvents, problem) { throw ArgumentError(problem) }
    }
}
