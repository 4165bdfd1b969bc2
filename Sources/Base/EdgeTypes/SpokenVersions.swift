/// The protocol that all nodes of a cluster speak, as far as one node knows.
///
/// A peer's version is the one in its handshake. A silent peer is assumed to speak the version that
/// the cluster last agreed on, which a node learns from its own disk, from any peer's handshake or
/// from the arbiter. Until then the protocol is unknown, and counts as `ProtocolVersion.oldestPeer`.
/// So does any lower one that an earlier release has recorded.
///
/// Once every node has reported that it speaks a protocol, that becomes the `floor`. The protocol
/// rises only with the floor, and never falls below it.
public struct SpokenVersions: Sendable {
    /// By node number: the newest protocol that the node has reported; 0 if it has not reported
    /// yet.
    private var newest: [UInt16]
    private let own: Int
    private var agreed: UInt16?
    private var leftOut: [UInt16] = []
    /// The highest floor that is known to be durable.
    public private(set) var floor = ProtocolVersion.oldest

    /// The newest protocol that a starting node speaks: its `--protocol` (`cap`), but never less
    /// than the floor.
    ///
    /// - Returns: nil if this executable is older than the floor.
    public static func ownProtocol(cap: UInt16, floor: UInt16) -> UInt16? {
        floor <= ProtocolVersion.newest ? max(cap, floor) : nil
    }

    /// - Parameters:
    ///   - own: this node's number.
    ///   - newest: the newest version that this node speaks.
    ///   - remembered: the result of `agree` in an earlier process; 0 if none is known.
    public init(own: Int, newest: UInt16, nodes: Int, remembered: UInt16 = 0) {
        self.newest = Array(repeating: 0, count: nodes)
        self.newest[own] = newest
        self.own = own
        agreed = remembered == 0 ? nil : remembered
    }

    /// Extends the table to this many nodes. It never shrinks, because node numbers are permanent.
    public mutating func grow(nodes: Int) {
        while newest.count < nodes { newest.append(0) }
    }

    /// Records that this node has founded the cluster by making its first configurations. No
    /// earlier release has run in it, so a silent node is assumed to speak this node's protocol.
    public mutating func found() { agreed = newest[own] }

    /// Records the versions in a peer's handshake.
    ///
    /// - Parameter told: the cluster's protocol; nil if the peer does not know or does not say.
    public mutating func hear(_ node: Int, newest version: UInt16, agreed told: UInt16? = nil) {
        if newest.indices.contains(node) { newest[node] = version }
        if agreed == nil { agreed = told }
    }

    /// Adopts the protocol that the arbiter has recorded, unless this node knows a newer one.
    public mutating func adopt(recorded: UInt16) { agreed = max(agreed ?? recorded, recorded) }

    /// Adopts a floor that the arbiter or a disk has persisted.
    ///
    /// - Returns: false, without a change, if this process does not speak that protocol.
    @discardableResult
    public mutating func adopt(floor durable: UInt16) -> Bool {
        guard durable <= newest[own] else { return false }
        guard durable > floor else { return true }
        floor = durable
        adopt(recorded: durable)
        return true
    }

    /// The floor to persist. Only the nodes' own handshakes raise it. O(nodes) during an upgrade.
    public var dueFloor: UInt16 {
        guard floor < newest[own] else { return floor }
        let counted = newest.indices.filter { !leftOut.contains(UInt16($0)) }
        return max(floor, counted.reduce(newest[own]) { min($0, newest[$1]) })
    }

    /// Leaves retired nodes out of the agreement, once no shard's configuration names them.
    ///
    /// - Parameter isMember: by node number, whether some configuration names the node.
    public mutating func retire(_ nodes: [UInt16], isMember: [Bool]) {
        leftOut = nodes.filter { isMember.indices.contains(Int($0)) && !isMember[Int($0)] }
    }

    /// The newest protocol that a node has reported; nil if it has not reported yet.
    public func version(of node: Int) -> UInt16? {
        newest.indices.contains(node) && newest[node] > 0 ? newest[node] : nil
    }

    /// True if every node that is not left out has reported its protocol. O(nodes).
    public var hasHeardAll: Bool {
        newest.indices.allSatisfy { newest[$0] > 0 || leftOut.contains(UInt16($0)) }
    }

    /// The newest protocol that all nodes speak; nil while that is unknown. O(nodes).
    public mutating func agree() -> UInt16? {
        var (common, isKnown) = (min(agreed ?? .max, ProtocolVersion.newest), true)
        for (node, version) in newest.enumerated() where !leftOut.contains(UInt16(node)) {
            if let known = version > 0 ? version : agreed {
                common = min(common, known)
            } else {
                isKnown = false
            }
        }
        guard isKnown || common <= ProtocolVersion.oldestPeer else { return nil }
        agreed = max(common, floor, ProtocolVersion.oldestPeer)
        return agreed
    }
}
