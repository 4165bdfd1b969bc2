/// The protocol that all nodes of a cluster speak, as far as one of them knows.
///
/// A peer counts as it has said. A silent peer counts as speaking what the cluster last agreed on,
/// which a node learns from its own disk, from any peer's handshake or from the arbiter. Until then
/// the protocol is unknown.
public struct SpokenVersions: Sendable {
    /// By node number: the newest protocol that it has said to know; 0 if it has not been heard.
    private var newest: [UInt16]
    private let own: Int
    private var agreed: UInt16?
    private var leftOut: [UInt16] = []

    /// - Parameters:
    ///   - own: this node's number, and the newest version that it speaks.
    ///   - remembered: what `agree` gave to an earlier process; 0: nothing is known.
    public init(own: Int, newest: UInt16, nodes: Int, remembered: UInt16 = 0) {
        self.newest = Array(repeating: 0, count: nodes)
        self.newest[own] = newest
        self.own = own
        agreed = remembered == 0 ? nil : remembered
    }

    /// There are so many nodes now: numbers are never given up.
    public mutating func grow(nodes: Int) {
        while newest.count < nodes { newest.append(0) }
    }

    /// This node has made the cluster's first configurations. No earlier release has been there, so
    /// a silent node is taken to speak what this one does.
    public mutating func found() { agreed = newest[own] }

    /// Takes a peer's handshake.
    ///
    /// - Parameter told: the cluster's protocol; nil if the peer does not know or does not say.
    public mutating func hear(_ node: Int, newest version: UInt16, agreed told: UInt16? = nil) {
        if newest.indices.contains(node) { newest[node] = version }
        if agreed == nil { agreed = told }
    }

    /// Takes the arbiter's record, which may be older than what this node knows.
    public mutating func adopt(recorded: UInt16) { agreed = max(agreed ?? recorded, recorded) }

    /// A retired node stops counting once no shard's configuration names it.
    ///
    /// - Parameter isMember: by node number.
    public mutating func retire(_ nodes: [UInt16], isMember: [Bool]) {
        leftOut = nodes.filter { isMember.indices.contains(Int($0)) && !isMember[Int($0)] }
    }

    /// What a node has said; nil: nothing yet.
    public func version(of node: Int) -> UInt16? {
        newest.indices.contains(node) && newest[node] > 0 ? newest[node] : nil
    }

    /// True if every node that counts has said what it speaks. O(nodes).
    public var hasHeardAll: Bool {
        newest.indices.allSatisfy { newest[$0] > 0 || leftOut.contains(UInt16($0)) }
    }

    /// The newest protocol that all nodes speak; nil while that is unknown. O(nodes).
    public mutating func agree() -> UInt16? {
        var (common, isKnown) = (ProtocolVersion.newest, true)
        for (node, version) in newest.enumerated() where !leftOut.contains(UInt16(node)) {
            if let known = version > 0 ? version : agreed {
                common = min(common, known)
            } else {
                isKnown = false
            }
        }
        // No node speaks less than the oldest protocol.
        guard isKnown || common == ProtocolVersion.oldest else { return nil }
        agreed = common
        return common
    }
}
