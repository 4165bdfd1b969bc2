import CLIShared
import EdgeAdmin

/// What the nodes of a cluster, or a single node, say about their losses.
struct LossSurvey {
    struct Node {
        let client: AdminClient
        let answer: Answer<LossReport>
        let losses: LossReport

        var name: String { losses.node }

        init(_ client: AdminClient) async throws {
            self.client = client
            answer = try await client.require(AdminAPI.losses)
            losses = try answer.read()
        }

        /// True if the running node can continue some of its waiting shards.
        var canAccept: Bool {
            losses.process != nil && losses.waiting.count > losses.needsRestart.count
        }
    }

    /// Nil for a single node.
    let cluster: ClusterReply?
    private(set) var nodes: [Node]
    /// The members that are down, or do not reply.
    private(set) var absent: [String] = []

    init(_ client: AdminClient) async throws {
        nodes = [try await Node(client)]
        let cluster = try await client.clusterIfAny()
        self.cluster = cluster
        let others = (cluster?.nodes ?? []).filter { $0.name != cluster?.node }
        try client.checkTokenPath(to: others.map(client.peer))
        for member in others {
            let peer = client.peer(member)
            if member.state == "alive", try await peer.replies(withinSeconds: 5) {
                nodes.append(try await Node(peer))
            } else {
                absent.append(member.name)
            }
        }
    }

    private var awaiting: [ClusterReply.Stopped] {
        (cluster?.stopped ?? []).filter { $0.reason == "awaits_node" }
    }

    /// The nodes that are down, and without which some shards cannot serve.
    var missedNodes: Set<String> {
        Set((cluster?.stranded.nodes ?? []) + awaiting.flatMap(\.nodes))
            .subtracting(nodes.map(\.name))
    }

    /// True if one of the missed nodes runs, as it does between its start and the gossip about it.
    func missesRunningNode(_ client: AdminClient) async -> Bool {
        let missed = missedNodes
        for member in cluster?.nodes ?? [] where missed.contains(member.name) {
            if (try? await client.peer(member).replies(withinSeconds: 1)) == true { return true }
        }
        return false
    }

    /// The running nodes whose shards wait, or will once the missed nodes are given up.
    var shortNodes: [Node] {
        let shards = Set(awaiting.flatMap(\.shards))
        return nodes.filter { node in
            node.canAccept || node.losses.shortLogs.contains { shards.contains(Int($0)) }
        }
    }

    /// The copies that the running nodes have lost, although the arbiter still counts them.
    var shortCopies: ShortCopies {
        var copies = ShortCopies()
        for node in nodes where !(node.losses.shortLogs.isEmpty && node.losses.waiting.isEmpty) {
            copies.shards[node.name] = Set(node.losses.shortLogs + node.losses.waiting.map(\.shard))
        }
        return copies
    }

    /// Replaces the names of regions by those of their nodes. A node's name wins over a region's.
    func expand(_ names: [String]) -> Set<String> {
        let members = cluster?.nodes ?? []
        return Set(
            names.flatMap { name -> [String] in
                let inRegion = members.filter { $0.region == name }.map(\.name)
                return inRegion.isEmpty || members.contains { $0.name == name } ? [name] : inRegion
            })
    }
}
