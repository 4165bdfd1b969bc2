import CLIShared
import EdgeAdmin
import EdgeCluster
import Rollout
import TopologyFiles

/// One reading of a running cluster, compared with a topology file, for the planner of rollouts.
package struct ClusterSurvey {
    /// The node that has replied.
    package let client: AdminClient
    package private(set) var state: ClusterState
    /// The admin APIs of the running nodes.
    package let admins: [String]
    /// The names of the running nodes, by the addresses of their admin APIs.
    package let nodesByAdmin: [String: String]
    /// By name: the host of each node that runs, or is only suspected of having failed.
    package private(set) var hosts: [String: String] = [:]
    /// What applying the file would change, and what would still be left to do after that.
    package private(set) var changes: [String] = []
    package private(set) var followUps: [String] = []
    /// Both are nil without an arbiter.
    private(set) var applied: (placement: Answer<TopologyReply>, document: TopologyDocument)?

    private static let timeoutSeconds = 8.0

    /// Prefers a node that sees most of the others, because one that is cut off blames the rest.
    ///
    /// - Parameter admins: the admin APIs to try, in this order.
    /// - Returns: nil, and prints nothing, if none gives all replies.
    /// - Throws: an exit code, after printing the reason, if the file cannot be this cluster's.
    package init?(asking admins: [String], for file: TopologyFile) async throws {
        try await self.init(clients: admins.map(AdminClient.init), for: file)
    }

    package init?(clients: [AdminClient], for file: TopologyFile) async throws {
        var best: (client: AdminClient, reply: ClusterReply, count: Int)?
        for client in clients {
            guard let reply = try await client.ask(AdminAPI.cluster, timeoutSeconds: 3)?.read()
            else { continue }
            let count = reply.nodes.count { $0.state == "alive" }
            if count > best?.count ?? 0 { best = (client, reply, count) }
            if 2 * count > reply.nodes.count { break }
        }
        guard let (client, reply, _) = best else { return nil }
        let topology = file.topology
        guard reply.cluster == topology.cluster, reply.shards == topology.shards else {
            Console.note(
                "downpour: the topology is for the cluster \(topology.cluster) with "
                    + "\(topology.shards) shards, but \(client.base) belongs to \(reply.cluster) "
                    + "with \(reply.shards); neither can change")
            throw Exit.badInput
        }
        guard let verdict = await client.ask(AdminAPI.verdict, timeoutSeconds: Self.timeoutSeconds)
        else { return nil }
        self.client = client
        let running = reply.nodes.filter { $0.state == "alive" }
        self.admins = running.map(\.admin)
        nodesByAdmin = Dictionary(running.map { ($0.admin, $0.name) }) { first, _ in first }
        state = ClusterState(
            running: Set(running.map(\.name)), replicas: reply.replicas,
            protocolVersion: reply.protocol)
        state.problems = try verdict.read().problems.map {
            .init(
                kind: $0.kind, isCritical: $0.severity == "critical", subjects: $0.subjects,
                text: "\($0.summary) (\($0.remedy))")
        }
        for region in topology.regions {
            for node in region.nodes {
                guard let member = running.first(where: { $0.name == node.name }),
                    (member.region, member.zone) != (region.name, node.zone)
                else { continue }
                state.misplaced.insert(node.name)
            }
        }
        guard topology.arbiter != .none else { return }
        guard
            let placement = await client.ask(
                AdminAPI.topology, timeoutSeconds: Self.timeoutSeconds),
            let document = try await client.ask(
                AdminAPI.topologyDocument, timeoutSeconds: Self.timeoutSeconds)?.read(),
            try compare(file, with: placement.read(), document)
        else { return nil }
        applied = (placement, document)
    }

    /// - Returns: false while a new cluster has not placed all its shards.
    private mutating func compare(
        _ file: TopologyFile, with placement: TopologyReply, _ document: TopologyDocument
    ) -> Bool {
        guard placement.shards.allSatisfy({ !$0.nodes.isEmpty && !$0.wanted.isEmpty })
        else { return false }
        let living = placement.nodes.filter { ["alive", "suspect"].contains($0.state) }.map(\.name)
        for node in document.nodes where living.contains(node.name) {
            hosts[node.name] = node.running["host"]
        }
        let changes = try? document.outline().changes(to: TopologyOutline(file))
        (self.changes, followUps) = (changes ?? [], document.followUps(for: file))
        state.removals = document.removals(by: file)
        // Without a record, the node has compared the file with the one that it started with.
        state.isApplied = document.isRecorded && changes == [] && state.removals.isEmpty
        if placement.state != "settled" {
            state.moves =
                placement.paused ? .paused : .moving(placement.shards.count - placement.settled)
        }
        return true
    }
}
