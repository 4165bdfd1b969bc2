/// A node's report to every other node about its data links.
public struct LinkReport: Hashable, Sendable {
    /// How many nodes the sender knows. The report says nothing about nodes with higher numbers.
    public var nodes: UInt16
    /// The nodes from which the sender receives no data, in ascending order and below `nodes`.
    public var unreached: [UInt16]
    /// False while the sender starts, is short of CPU or applies backpressure. Silence on its links
    /// then says nothing about the network.
    public var isSteady: Bool
    /// True while the sender should lead no shard, because it is unfit or was unfit a moment ago.
    public var isSidelined: Bool

    public init(nodes: UInt16, unreached: [UInt16], isSteady: Bool, isSidelined: Bool) {
        self.nodes = nodes
        self.unreached = unreached
        self.isSteady = isSteady
        self.isSidelined = isSidelined
    }

    /// Whether the sender receives data from a node. O(unreached nodes).
    public func reaches(_ node: Int) -> Bool {
        node < Int(nodes) && !unreached.contains(UInt16(node))
    }
}
