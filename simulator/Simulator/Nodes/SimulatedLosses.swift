import EdgeRecovery
import EdgeTypes

/// Keeps the `ShortLogState` of a simulated process. Its file is a value of the node's `Volume`, and its
/// log lines are probes.
final class SimulatedLosses: LossKeeper {
    private unowned let node: SimulatedNode
    private(set) var state: ShortLogState

    init(_ node: SimulatedNode) {
        self.node = node
        state = ShortLogState(node.notes.losses)
    }

    func update<Result: Sendable>(_ body: (inout ShortLogState) -> Result) -> Result {
        let result = body(&state)
        for event in state.takeEvents() { note(event) }
        return result
    }

    func save() {
        if let file = state.takeUnsaved() { node.notes.losses = file }
    }

    func note(_ event: ShortLogEvent) {
        let world = node.world
        world.note("node \(node.index): \(event)")
        switch event {
        case .waiting(let shards):
            world.probe(.shardWaited)
            for one in shards { world.shortLogs.waits(world, node, one.shard) }
        case .reported(let report):
            world.probe(report.isAccepted ? .lossAccepted : .lossReported)
            world.shortLogs.reported(world, node, report)
            world.domains?.books?.reported(report, by: node)
        case .dropped: world.probe(.logDropped)
        case .fileCut: world.probe(.journalCut)
        case .acceptsLoss, .damageRejected, .setAside, .notSaved: break
        }
    }
}
