import Arbiters
public import EdgeCluster
import EdgeMemory
public import EdgeTypes

/// A cluster as a node is told of it at its start: who its nodes are, where they are, and which of
/// them has each shard.
public struct ClusterPlan: Sendable, Hashable {
    public typealias Node = ClusterNode

    public var name: String
    /// A node's number is its place here: the same on all nodes. Where there is an arbiter, it gives
    /// the numbers, and nodes may come.
    public var nodes: [Node]
    /// By shard: the number of the node that has it, for good; empty where the arbiter says.
    public var owners: [UInt16]
    /// Who should hold each shard, where there is an arbiter.
    public var replicas: ReplicaPlan?
    /// True if the topology says `arbiter: etcd`.
    public var usesEtcd = false
    /// This node's number.
    public var own: Int
    /// Where phones reach this node; nil if they are not to be told.
    public var publicURL: String?
    /// The HTTP ports of this node's event loops; empty without `loop-ports`.
    public var loopPorts = 0..<0
    /// This node's `cores` in its topology file, if the file gives them.
    public var plannedCores: Int?
    /// The values in this node's topology file that it does not run with, by key. Its own settings or
    /// its CPUs override them.
    public var overridden: [String: String] = [:]
    /// The `homes` of all regions in this node's topology file.
    public var homes: [HomeRegion]
    /// This node's topology file.
    public var fileText = ""

    public var shards: Int { replicas?.shards ?? owners.count }

    /// A cluster whose arbiter says who has each shard, of which there may be several copies.
    ///
    /// - Precondition: 1 to `Limits.nodes` nodes, of which `own` is one.
    public init(
        name: String, nodes: [Node], replicas: ReplicaPlan, own: Int, homes: [HomeRegion] = []
    ) {
        self.init(name: name, nodes: nodes, owners: [], own: own, homes: homes)
        self.replicas = replicas
    }

    /// A cluster without an arbiter: one copy of each shard, on the same node for good.
    ///
    /// - Precondition: 1 to `Limits.nodes` nodes; each owner is one of them, and so is `own`.
    public init(name: String, nodes: [Node], owners: [UInt16], own: Int, homes: [HomeRegion] = []) {
        precondition(nodes.indices.contains(own) && nodes.count <= Limits.nodes)
        precondition(owners.allSatisfy { Int($0) < nodes.count })
        self.name = name
        self.nodes = nodes
        self.owners = owners
        self.own = own
        self.homes = homes
    }

    /// Where the nodes are, for their cores.
    var regions: ClusterRegions {
        var names: [String] = []
        let ofNode = nodes.map { node -> UInt16 in
            if let known = names.firstIndex(of: node.region) { return UInt16(known) }
            names.append(node.region)
            return UInt16(names.count - 1)
        }
        return ClusterRegions(names: names.map { Text64($0) }, ofNode: ofNode, homes: homes)
    }

    public func number(of name: Text64?) -> Int? {
        guard let name else { return nil }
        return nodes.firstIndex { Text64($0.name) == name }
    }

    /// Names the node's journal: another's is refused.
    package var nodeKey: UInt64 { Hash64.text(Text64(nodes[own].name)) | 1 }

    /// Names the cluster, and which of its nodes has each shard for good. A journal that was written under
    /// other owners is refused, and so are nodes that have been told of others: a shard that
    /// changed hands without its state would grant everything anew. Where the arbiter says who has
    /// what, it only names the cluster.
    package var ownersKey: UInt64 {
        var hash = Hash64.text(Text64(name))
        if replicas != nil { return Hash64.mix(hash, UInt64(shards)) | 1 }
        for node in nodes { hash = Hash64.mix(hash, Hash64.text(Text64(node.name))) }
        for owner in owners { hash = Hash64.mix(hash, UInt64(owner)) }
        return hash | 1
    }

    /// What the cluster begins with, where its arbiter knows of nothing yet.
    ///
    /// - Parameter kept: the data directory's record, whose numbers must stay.
    package func founding(_ replicas: ReplicaPlan, kept: ArbiterRecord?, nowMs: UnixMs)
        -> ClusterFounding
    {
        if let kept, var target = kept.target {
            target.version -= 1
            return ClusterFounding(cluster: name, shards: shards, nodes: kept.nodes, target: target)
        }
        let first = (0..<replicas.shards).map { Array(replicas.wanted(ShardID($0))) }
        var target = PlacementTarget(members: first, previous: first)
        target.topology.file = fileText
        target.topology.previousFile = target.topology.file
        target.noteChange("found", nodes.map { "+ node \($0.name)" }, nowMs: nowMs)
        return ClusterFounding(cluster: name, shards: shards, nodes: nodes, target: target)
    }
}

extension ClusterNode {
    /// `host:port`.
    package func address(_ port: Int) -> String {
        host.contains(":") ? "[\(host)]:\(port)" : "\(host):\(port)"
    }
}
