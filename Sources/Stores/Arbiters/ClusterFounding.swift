import EdgeReconciler
public import EdgeTypes

/// What a cluster is when its first node begins.
public struct ClusterFounding: Hashable, Sendable {
    public var cluster: String
    /// For good.
    public var shards: Int
    /// By number.
    public var nodes: [ClusterNode]
    /// Who should hold each shard.
    public var target: PlacementTarget

    public init(cluster: String, shards: Int, nodes: [ClusterNode], target: PlacementTarget) {
        self.cluster = cluster
        self.shards = shards
        self.nodes = nodes
        self.target = target
    }

    /// Requires that the cluster of a store's arbiter is this one.
    func requireSame(name: String, shards held: Int) throws(StoreError) {
        guard name == cluster, held == shards else {
            throw .notForThis(
                "the arbiter serves cluster \(name) of \(held) shards, not \(cluster) of \(shards); "
                    + "correct the topology file or DOWNPOUR_STORE_URL")
        }
    }
}
