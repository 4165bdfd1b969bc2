/// What an arbiter has decided lately.
public struct ArbiterNews: Hashable, Sendable {
    public var configurations: [ShardConfiguration]
    /// Nodes that came, or moved to another address, by number.
    public var nodes: [UInt16: ClusterNode]
    /// Nil only if they have not changed.
    public var facts: ClusterFacts?
    public var revision: UInt64

    public init(
        configurations: [ShardConfiguration], nodes: [UInt16: ClusterNode] = [:],
        facts: ClusterFacts? = nil, revision: UInt64
    ) {
        self.configurations = configurations
        self.nodes = nodes
        self.facts = facts
        self.revision = revision
    }
}
