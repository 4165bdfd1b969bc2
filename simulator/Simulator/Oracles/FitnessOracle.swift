import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeTypes

/// While one node has a lasting fault and nothing else is wrong, every shard serves and every draw
/// ends. No other node calls itself unfit, and a node that is full or cut off says so.
///
/// A disk's fault shows only at some later write, so the oracle limits how long each problem lasts.
final class FitnessOracle {
    static let name = "fitness"
    /// The slowest case is a stalled disk: 3 s to notice it, and a failover.
    private static let limitNs: UInt64 = 6_000_000_000
    /// `DrawWorkload` closes its pools after about 8 s. Its calls to a sick node then time out.
    private static let drawsEndNs: UInt64 = 30_000_000_000

    private unowned let world: World
    private let fault: Fault
    /// By subject: when its present problem was first seen.
    private var sinceNs: [String: UInt64] = [:]
    /// By shard: the primary's last entry at the look before.
    private var lasts: [ShardID: UInt64] = [:]

    private init(_ world: World, _ fault: Fault) {
        self.world = world
        self.fault = fault
    }

    /// Looks until the lasting fault ends, or another one strikes the nodes.
    static func watch(_ world: World) {
        let faults = world.plan.faults
        guard let fault = faults.first(where: { $0.id == FaultPlan.lastingID }) else { return }
        let others = faults.filter {
            $0 != fault && $0.kind != .duplication && $0.kind != .retryStorm
        }
        let endNs = others.map(\.startNs).reduce(fault.endNs, min)
        let oracle = FitnessOracle(world, fault)
        for atNs in stride(from: fault.startNs, to: endNs, by: Int(World.lookNs)) {
            world.schedule(atNs, .sweep { oracle.look() })
        }
    }

    private func look() {
        guard let checks = world.linkChecks else { return }
        for case let row? in world.arbiter.rows {
            note("shard \(row.shard)", problem(of: row, checks))
        }
        for node in world.nodes where node.isRunning {
            let found = checks.health(of: node.index)?.verdict.unfitness
            let isRight = allowedVerdicts(of: node).contains(found)
            note("node \(node.index)", isRight ? nil : "calls itself \(found?.rawValue ?? "fit")")
        }
        let isDrawing = world.domains?.workloads.contains { $0 is DrawWorkload && !$0.isFinished }
        if isDrawing == true, world.nowNs >= Self.drawsEndNs { fail("a draw has not ended") }
    }

    private func note(_ subject: String, _ problem: String?) {
        guard let problem else { return sinceNs[subject] = nil }
        let firstNs = sinceNs[subject] ?? world.nowNs
        sinceNs[subject] = firstNs
        if world.nowNs >= firstNs + Self.limitNs { fail("\(subject) \(problem)") }
    }

    private func fail(_ text: String) {
        world.fail(Self.name, "\(text), during \(fault)", kind: .liveness)
    }

    private func allowedVerdicts(of node: SimulatedNode) -> [Unfitness?] {
        // Either end of that link may be blamed.
        if fault.kind == .busOneWay, [fault.node, Int(fault.magnitude)].contains(node.index) {
            return [nil, .linkBroken]
        }
        guard node.index == fault.node else { return [nil] }
        switch fault.kind {
        case .busCut: return [.isolated]
        case .busSmallOnly: return [.linkBroken]
        case .memoryFull: return [.memoryFull]
        case .diskFull: return node.cores.contains { $0.writer.isFull } ? [.diskFull] : [nil]
        case .diskStuck: return [nil, .diskStalled]
        default: return [nil]
        }
    }

    private func problem(of row: ShardConfiguration, _ checks: LinkChecks) -> String? {
        let node = world.nodes[Int(row.primary.node)]
        guard node.isRunning, node.replicaID == row.primary else { return "has no running primary" }
        let core = node.cores[Int(row.shard) % node.coreCount]
        guard let replica = core.node.replica(of: row.shard), replica.takesRequests,
            replica.mayAnswer
        else { return "takes no requests" }
        let before = lasts.updateValue(replica.last, forKey: row.shard) ?? 0
        if replica.committed < min(before, replica.last) { return "does not commit" }
        if core.writer.isFull || node.isMemoryFull { return "is led by a full node" }
        if core.diskStallNs(nowNs: world.nowNs) >= World.lookNs { return "waits for a disk" }
        let reached = world.nodes.indices.filter {
            $0 != node.index && world.nodes[$0].isRunning && world.bus.passes(node.index, $0)
                && checks.works(node.index, $0)
        }
        if reached.isEmpty { return "is led by a node that no other reaches" }
        return replica.others.first { !reached.contains(Int($0.node)) }.map {
            "waits for node \($0.node)"
        }
    }
}
