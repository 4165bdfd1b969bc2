import EdgeCluster
import EdgeCore
import EdgeTypes

/// While a link fails by half and nothing else is wrong, the cluster serves.
///
/// From 5 s after the fault begins until it ends, every shard commits, every node
/// names a broken link, and some node is ready. From 10 s on, every node that is ready reaches every
/// primary. A node that passes only small messages holds no shard, and is the only one not ready.
final class ProgressOracle {
    static let name = "progress"
    static let servesNs: UInt64 = 5_000_000_000
    /// A shard that has a single copy on the sidelined node has to be copied first.
    static let movedNs: UInt64 = 10_000_000_000
    /// A change of configuration pauses a shard, so a finding counts only if the next look repeats it.
    private static let stepNs: UInt64 = 250_000_000

    private unowned let world: World
    private var findings: Set<String> = []
    /// By shard: the primary's last entry at the look before.
    private var lasts: [ShardID: UInt64] = [:]

    init(_ world: World) { self.world = world }

    func start() {
        for fault in world.plan.faults where fault.kind.isHalfFailure {
            let end = min(fault.endNs, firstOtherFaultNs)
            for atNs in stride(
                from: fault.startNs + Self.servesNs - Self.stepNs, to: end, by: Int(Self.stepNs))
            {
                let turn: () -> Void = { [unowned self] in look(fault) }
                world.schedule(atNs, .links(node: fault.node, turn))
            }
        }
    }

    /// Faults of clients leave the nodes alone. After any other, only safety is checked.
    private var firstOtherFaultNs: UInt64 {
        world.plan.faults.filter {
            !$0.kind.isHalfFailure && $0.kind != .duplication && $0.kind != .retryStorm
        }.map(\.startNs).min() ?? .max
    }

    private func look(_ fault: Fault) {
        guard let checks = world.linkChecks else { return }
        let rows = world.arbiter.rows.compactMap(\.self)
        var found = rows.compactMap { problem(of: $0, fault, checks) }
        let primaries = rows.map { Int($0.primary.node) }
        let ready = world.nodes.indices.filter {
            checks.health(of: $0)?.isReady(primaries: primaries) == true
        }
        if ready.isEmpty { found.append("no node is ready") }
        if fault.kind == .busSmallOnly, ready != world.nodes.indices.filter({ $0 != fault.node }) {
            found.append("nodes \(ready) are ready")
        }
        for node in world.nodes.indices where checks.health(of: node)?.verdict.broken == [] {
            found.append("node \(node) names no broken link")
        }
        for node in ready where world.nowNs >= fault.startNs + Self.movedNs - Self.stepNs {
            for primary in primaries where primary != node && !checks.works(node, primary) {
                found.append("node \(node) is ready, and does not reach primary \(primary)")
            }
        }
        if let repeated = found.first(where: findings.contains) {
            world.fail(Self.name, "\(repeated), during \(fault)", kind: .liveness)
        }
        findings = Set(found)
    }

    private func problem(of row: ShardConfiguration, _ fault: Fault, _ checks: LinkChecks)
        -> String?
    {
        let node = world.nodes[Int(row.primary.node)]
        let core = node.cores[Int(row.shard) % node.coreCount]
        guard let replica = core.node.replica(of: row.shard), replica.takesRequests else {
            return "shard \(row.shard) takes no requests"
        }
        let before = lasts.updateValue(replica.last, forKey: row.shard) ?? 0
        if replica.committed < min(before, replica.last) {
            return "shard \(row.shard) does not commit"
        }
        for other in replica.others.map({ Int($0.node) }) where !checks.works(node.index, other) {
            return "shard \(row.shard) waits for node \(other)"
        }
        if fault.kind == .busSmallOnly, row.members.contains(where: { Int($0.node) == fault.node })
        {
            return "node \(fault.node) still holds shard \(row.shard)"
        }
        return nil
    }
}
