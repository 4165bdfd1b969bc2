import Arbiters
import Checkpoints
import EdgeBus
import EdgeCluster
import EdgeLedger
import EdgeRecovery
import EdgeReplica
import EdgeServer
import EdgeStores
import EdgeTypes
import StoreDumps

/// Declares nodes gone for good, for `downpour recover`. It may be repeated after any error.
///
/// A region that is only cut off still acknowledges writes. So a node is forgotten only if no peer
/// hears it, it does not reply to a roll call at the arbiter, and the store gets no entries from it.
package struct NodeForgetting {
    package enum Rejection: Error {
        case badRequest(String)
        /// The nodes cannot be forgotten as things stand.
        case conflict(String)
        case storeFailed(String)
    }

    /// What would be lost.
    package struct Preview: Sendable {
        package let names: [String]
        /// Those of them that gossip or a link shows to be running.
        package let heard: [String]
        package let shards: [LostShard]
        /// The copies that each shard will have.
        package let replicas: Int
        /// True if the nodes are forgotten already.
        package let isDone: Bool
        package let pools: [StoredLog.PoolPart]
        /// True if none of the nodes has run since the cluster was restored from a backup.
        package let followsRestore: Bool
        /// The number of shards whose region has too few nodes left for all their copies.
        package var shardsLackingNodes: Int { plan.target.members.count { $0.count < replicas } }
        let plan: ForgetPlan
        /// The lost shards that no node may be rebuilding yet.
        let untouched: [ShardID]
    }

    /// A shard without a copy on another node, and what the store has of it.
    package struct LostShard: Sendable {
        package let shard: ShardID
        package let storeEntries: UInt64
        /// The time of the store's last entry.
        package let storedUntilMs: UnixMs
        package let pools: [String]
        /// False if rows of the store's log are missing.
        package let isRestorable: Bool
    }

    /// Every running node polls the arbiter once a second.
    private static let rollCall = Duration.seconds(3)

    private let cluster: ClusterService
    private let replicas: ReplicaService
    private let gone: Set<UInt16>

    /// - Parameter names: of nodes or regions. A node's name wins over a region's.
    package init(_ names: [String], _ cluster: ClusterService, _ replicas: ReplicaService) throws {
        let plan = cluster.plan
        var gone: Set<UInt16> = []
        for name in names {
            var found = plan.nodes.indices.filter { plan.nodes[$0].name == name }
            if found.isEmpty { found = plan.nodes.indices.filter { plan.nodes[$0].region == name } }
            guard !found.isEmpty else {
                throw Rejection.badRequest(
                    "the cluster has no node or region \(name.debugDescription); "
                        + "`downpour cluster status` lists them")
            }
            gone.formUnion(found.map { UInt16($0) })
        }
        guard !gone.isEmpty else { throw Rejection.badRequest("name at least one node or region") }
        guard !gone.contains(UInt16(plan.own)) else {
            throw Rejection.conflict(
                "\(plan.nodes[plan.own].name) is running: it is the node that this request went to")
        }
        (self.cluster, self.replicas, self.gone) = (cluster, replicas, gone)
    }

    /// - Parameter short: by the name of a node, the shards of which its disk lacks entries.
    package func preview(short: [String: Set<ShardID>] = [:]) async throws -> Preview {
        let target = try await replicas.target()
        let news = try await replicas.withArbiter { try $0.read(after: 0) }
        let (nodes, facts) = (cluster.plan.nodes, news.facts ?? ClusterFacts())
        let running = nodes.indices.filter { cluster.view.state($0) == .alive }.map { UInt16($0) }
        let wallMs = UInt64(clamping: SystemClock.now().wallMs)
        guard
            let plan = ForgetPlan(
                forgetting: gone, nodes: nodes, running: Set(running),
                rows: news.configurations,
                short: { short[nodes[Int($0)].name]?.contains($1) == true },
                target: target, latestBoot: (wallMs << 16) | 0xffff)
        else { throw Rejection.conflict("no running node of the topology would be left") }
        let live = news.configurations.filter { row in
            row.members.contains { gone.contains(UInt16($0.node)) && !facts.isForgotten($0) }
        }
        let isDone =
            live.isEmpty && gone.isSubset(of: target.retired)
            && gone.isSubset(of: facts.forgotten.keys)
        let (shards, pools) = try await describe(plan.lostShards)
        let followsRestore = await Self.haveNotStarted(names(gone), replicas)
        return Preview(
            names: names(gone), heard: isDone ? [] : try await heard(),
            shards: shards, replicas: plan.target.replicas,
            isDone: isDone, pools: pools, followsRestore: followsRestore, plan: plan,
            untouched: Set(plan.lostShards).intersection(live.map(\.shard)).sorted())
    }

    /// - Returns: what was given up.
    package func run() async throws -> Preview {
        let before = try await preview()
        guard !before.isDone else { return before }
        try requireSilent(before.heard, "other nodes hear")
        // The ids of the nodes' own roll calls fit in 32 bits.
        let (id, nodes) = (UInt64.random(in: 1 << 32 ... .max), gone.sorted())
        _ = try await replicas.withArbiter { try $0.record(.call(nodes, id: id)) }
        try await Task.sleep(for: Self.rollCall)
        let after = try await preview()
        try requireSilent(after.heard, "other nodes hear")
        let stored = Dictionary(
            uniqueKeysWithValues: before.shards.map { ($0.shard, $0.storeEntries) })
        let isWritten = after.shards.contains {
            after.untouched.contains($0.shard) && $0.storeEntries > stored[$0.shard] ?? .max
        }
        try requireSilent(isWritten ? after.names : [], "the store still gets entries from one of")
        let boots = after.plan.lastBoots
        let facts = try await replicas.withArbiter { try $0.record(.forget(boots, call: id)) }
        guard boots.allSatisfy({ facts.forgotten[$0.key] ?? 0 >= $0.value }) else {
            let replied = gone.filter { facts.called[$0] ?? 0 <= UInt32.max }
            try requireSilent(names(replied), "the arbiter hears")
            throw Rejection.conflict("another recovery of these nodes is under way")
        }
        var next = after.plan.target
        next.topology.previousFile = next.topology.file
        next.noteChange(
            "forget", after.names.map { "- node \($0)" }, nowMs: SystemClock.now().wallMs)
        guard try await replicas.decide(next) else {
            throw Rejection.conflict("the topology has changed meanwhile; run the command again")
        }
        return after
    }

    /// The forgotten nodes that a new target would give shards although they have not returned.
    package static func absent(
        from next: PlacementTarget, _ cluster: ClusterService, _ replicas: ReplicaService
    ) async throws -> [String] {
        let retired = Set(try await replicas.target().retired).intersection(next.members.joined())
        let down = retired.filter { cluster.view.state(Int($0)) != .alive }
        guard !down.isEmpty else { return [] }
        let facts = try await replicas.withArbiter { try $0.read(after: 0) }.facts
        return down.filter { facts?.forgotten[$0] != nil }.map { cluster.view.name(Int($0)) }
            .sorted()
    }

    /// True if no forgotten node has run since the cluster was restored. Their shards have then
    /// granted nothing since, and the restore has paused their pools.
    package static func followsRestore(_ replicas: ReplicaService) async throws -> Bool {
        let nodes = replicas.parts.cluster.nodes
        let forgotten = try await replicas.withNode { $0.agent.forgotten.keys.map { Int($0) } }
        guard forgotten.allSatisfy({ $0 < nodes.count }) else { return false }
        return await haveNotStarted(forgotten.map { nodes[$0].name }, replicas)
    }

    private static func haveNotStarted(_ names: [String], _ replicas: ReplicaService) async -> Bool
    {
        let result = try? await BackgroundThread.run { [store = replicas.parts.store] in
            let marks = try RestoreMarks(store)
            return try names.allSatisfy { try marks.mark(of: $0)?.hasStarted == false }
        }
        return !names.isEmpty && result == true
    }

    private func names(_ numbers: some Sequence<UInt16>) -> [String] {
        numbers.map { cluster.view.name(Int($0)) }.sorted()
    }

    private func heard() async throws -> [String] {
        let reach = try await cluster.numbers().reach
        return names(gone.filter { cluster.view.state(Int($0)) == .alive || reach[Int($0)] > 0 })
    }

    private func requireSilent(_ heard: [String], _ witness: String) throws {
        guard !heard.isEmpty else { return }
        throw Rejection.conflict(
            "nothing was forgotten: \(witness) \(heard.joined(separator: ", ")). Stop a node before "
                + "you forget it; `downpour topology apply` removes a running one without loss")
    }

    private func describe(_ shards: [ShardID]) async throws -> ([LostShard], [StoredLog.PoolPart]) {
        guard !shards.isEmpty else { return ([], []) }
        do {
            return try await BackgroundThread.run { [store = replicas.parts.store] in
                let log = try StoredLog(store)
                let pools = try log.poolNames(on: shards, limit: ShortShard.mostPools)
                let lost = try shards.map { shard in
                    LostShard(
                        shard: shard, storeEntries: log.ends[shard].sequence,
                        storedUntilMs: log.ends[shard].timeMs, pools: pools[shard] ?? [],
                        isRestorable: try log.canRestore(shard, after: 0))
                }
                return (lost, try log.pools(on: shards, limit: ShortShard.mostPools))
            }
        } catch {
            throw Rejection.storeFailed("shards are rebuilt from the store, which fails: \(error)")
        }
    }
}
