import EdgeCluster
import EdgeCore
import EdgeReplica
import EdgeTypes

/// While a shard's members run and reach each other, no state of the arbiter stops it, except for
/// a proposal whose outcome is unknown.
///
/// It also checks what makes a withdrawal safe: no proposal is withdrawn that the arbiter applies,
/// and a node grants no lease to a primary from which one of its cores is taking over.
final class SickArbiterOracle {
    static let name = "sick-arbiter"
    static let safetyName = "withdrawal"
    /// Heartbeats, a withdrawal and a handshake take less.
    private static let limitNs: UInt64 = 2_000_000_000
    /// A test write would have found a fault of this age, so it excuses no new doubt.
    private static let recklessNs: UInt64 = 5_000_000_000

    /// What one process has sent to the arbiter without learning that it certainly failed.
    private struct Attempts {
        var running: [ConfigurationChange] = []
        var unknown: [ConfigurationChange] = []
    }

    private unowned let world: World
    private var attempts: [ReplicaID: Attempts] = [:]
    /// By shard: the last change that the arbiter has applied.
    private var changes: [ShardID: ConfigurationChange] = [:]
    private var stoppedSinceNs: [ShardID: UInt64] = [:]
    /// By shard: the primary's last entry at the look before.
    private var lasts: [ShardID: UInt64] = [:]

    /// Nil unless the scenario allows a sick arbiter.
    init?(_ world: World) {
        guard FaultKind.sickArbiters.contains(where: world.scenario.allows) else { return nil }
        self.world = world
        for atNs in stride(from: 0, to: world.scenario.faultsEndNs, by: Int(World.lookNs)) {
            world.schedule(atNs, .sweep { [unowned self] in look() })
        }
    }

    func asked(_ query: ArbiterQuery, by node: SimulatedNode) {
        guard case .compareAndSet(let changes) = query else { return }
        let blocking: [FaultKind] = [.arbiterLocked, .arbiterFull, .arbiterDenied, .arbiterHangs]
        let isReckless = blocking.compactMap(world.activeFault).contains {
            world.nowNs >= $0.startNs + Self.recklessNs
        }
        attempts[node.replicaID, default: Attempts()].running = isReckless ? [] : changes
    }

    func replied(_ reply: ArbiterReply, to node: SimulatedNode) {
        guard case .decided(let changes, let outcomes) = reply else { return }
        let excused = attempts[node.replicaID]?.running ?? []
        attempts[node.replicaID]?.running = []
        for (change, outcome) in zip(changes, outcomes)
        where outcome == .unknown && excused.contains(change) {
            attempts[node.replicaID]?.unknown.append(change)
        }
    }

    func applied(_ change: ConfigurationChange) {
        changes[change.next.shard] = change
        checkStillOpen(change)
    }

    func grantsLease(_ node: SimulatedNode, to peer: ReplicaID) {
        for core in node.cores {
            // The node may hear before its core that a third one has taken the shard over.
            let open = core.node.shards { $0.isTakingOver(from: peer) }.first { shard in
                [peer, node.replicaID].contains(world.arbiter.rows[Int(shard)]?.primary)
                    && replica(node.replicaID, shard)?.configuration?.has(node.replicaID) == true
            }
            guard let shard = open else { continue }
            world.fail(
                Self.safetyName,
                "node \(node.index) grants node \(peer.node) a lease while it takes over shard \(shard)"
            )
        }
    }

    /// Nil unless the process runs.
    private func replica(_ process: ReplicaID, _ shard: ShardID) -> ShardReplica? {
        let node = world.nodes[Int(process.node)]
        guard node.isRunning, !node.isHalted, node.replicaID == process else { return nil }
        return node.cores[Int(shard) % node.coreCount].node.replica(of: shard)
    }

    /// The author of a change of the members is its new primary.
    private func checkStillOpen(_ change: ConfigurationChange) {
        guard change.expected.members != change.next.members,
            let author = replica(change.next.primary, change.next.shard),
            author.configuration == change.expected, change.expected.has(author.me),
            author.proposal == nil
        else { return }
        world.fail(
            Self.safetyName, "node \(author.me.node) has withdrawn \(change.next), which is applied"
        )
    }

    private func look() {
        for case let row? in world.arbiter.rows {
            if let change = changes[row.shard] { checkStillOpen(change) }
            guard let problem = problem(of: row) else {
                stoppedSinceNs[row.shard] = nil
                continue
            }
            let sinceNs = stoppedSinceNs[row.shard] ?? world.nowNs
            stoppedSinceNs[row.shard] = sinceNs
            guard world.nowNs >= sinceNs + Self.limitNs else { continue }
            world.fail(
                Self.name, "shard \(row.shard) \(problem), although all its members run",
                kind: .liveness)
        }
    }

    /// Leases are between nodes, so a doubt about one shard can stop the others of its author.
    private func isInDoubt(_ process: ReplicaID) -> Bool {
        guard let sent = attempts[process] else { return false }
        return (sent.running + sent.unknown).contains { change in
            replica(process, change.next.shard)?.configuration?.epoch ?? 0 < change.next.epoch
        }
    }

    /// Nil if the shard serves, or need not.
    private func problem(of row: ShardConfiguration) -> String? {
        let members = row.members.compactMap { replica($0, row.shard) }
        let nodes = row.members.map { Int($0.node) }
        let areLinked = nodes.allSatisfy { one in
            nodes.allSatisfy { other in
                one == other
                    || (world.bus.isUp(one, other) && world.bus.passes(one, other)
                        && !world.bus.isDoomed(one, other))
            }
        }
        guard members.count == row.members.count, areLinked,
            !row.members.contains(where: isInDoubt),
            let primary = members.first(where: { $0.me == row.primary }),
            // A member with more entries than its new primary has to be dropped first.
            members.allSatisfy({ $0.last <= primary.last })
        else { return nil }
        guard primary.takesRequests, primary.mayAnswer else { return "takes no requests" }
        let before = lasts.updateValue(primary.last, forKey: row.shard) ?? 0
        if primary.committed < min(before, primary.last) { return "does not commit" }
        let node = world.nodes[Int(row.primary.node)]
        let served = node.cores[Int(row.shard) % node.coreCount].node.served(
            atNs: node.now.monotonicNs)
        return served.contains { $0.shard == row.shard } ? nil : "has no lease"
    }
}
