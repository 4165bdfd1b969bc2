import CLIShared
import EdgeAdmin
import EdgeCluster
import TopologyFiles

/// What `topology apply` and `install` both do to apply a file.
extension RunningCluster {
    static let usualShardsAtOnce = 8

    func decision(for source: TopologyFile, _ plan: ShardMapPlan) throws -> TopologyDecision {
        let names = plan.target.nodes
        let members =
            try isHeaded(to: source.topology)
            ? wanted
            : plan.target.owners.map { owner in ([owner.primary] + owner.backups).map { names[$0] }
            }
        var decision = TopologyDecision(version: version, members: members)
        decision.nodes = source.topology.regions.flatMap(\.nodes).map(\.name)
        (decision.shardsAtOnce, decision.file) = (Self.usualShardsAtOnce, source.storedText)
        return decision
    }

    /// A shard moves only while a node that holds it runs.
    func requireMovable(to topology: Topology) async throws {
        let staying = Set(topology.regions.flatMap(\.nodes).map(\.name))
        let stranded = try await client.cluster().stranded
        guard let advice = stranded.advice, !staying.isSuperset(of: stranded.nodes) else { return }
        Console.note("downpour topology: the plan is stored, but \(advice)")
        throw Exit.failed
    }
}

extension ClusterSurvey {
    /// Stores the plan to this file, and does not wait for the moves.
    package func apply(_ source: TopologyFile) async throws {
        let cluster = try await RunningCluster(client)
        try cluster.compare(with: source.topology, isStrict: true)
        let plan = try ShardMapPlanner.plan(from: cluster.map, to: source.topology)
        _ = try await client.require(AdminAPI.applyTopology, cluster.decision(for: source, plan))
        try await cluster.requireMovable(to: source.topology)
    }

    /// The lines of `topology plan` that begin with `!`.
    package func warnings(for source: TopologyFile) async throws -> [String] {
        let cluster = try await RunningCluster(client, withPools: true)
        let plan = try ShardMapPlanner.plan(from: cluster.map, to: source.topology)
        var report = TopologyReport(plan: plan, cost: nil, file: source, cluster: cluster)
        await report.checkMemory(of: cluster)
        return report.warnings + report.unusedNotes
    }
}
