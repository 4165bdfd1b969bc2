/// The protocol that all nodes of a cluster speak, as far as one of them knows.
///
/// A peer counts as it has said. A silent peer counts as speaking what the cluster last agreed on,
/// which a node learns from its own disk, from any peer's handshake or from the arbiter. Until then
/// the protocol is unknown.
///
/// Once every node has said that it speaks a protocol, that becomes the `floor`. The protocol rises
/// only with the floor, and never falls below it.
public struct SpokenVersions: Sendable {
    /// By node number: the newest protocol that it has said to know; 0 if it has not been heard.
    private var newest: [UInt16]
    private let own: Int
    private var agreed: UInt16?
    private var leftOut: [UInt16] = []
    /// The highest floor that is known to be durable.
    public private(set) var floor = ProtocolVersion.oldest

    /// The newest protocol of a starting node. Its `--protocol` counts only down to the floor.
    ///
    /// - Returns: nil if this executable is older than the floor.
    public static func ownProtocol(cap: UInt16, floor: UInt16) -> UInt16? {
        floor <= ProtocolVersion.newest ? max(cap, floor) : nil
    }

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

    /// Takes a floor that the arbiter or a disk has persisted.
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
        var (common, isKnown) = (min(agreed ?? .max, ProtocolVersion.newest), true)
        for (node, version) in newest.enumerated() where !leftOut.contains(UInt16(node)) {
            if let known = version > 0 ? version : agreed {
                common = min(common, known)
            } else {
                isKnown = false
            }
        }
        // No node speaks less than the oldest protocol.
        guard isKnown || common == ProtocolVersion.oldest else { return nil }
        agreed = max(common, floor)
        return agreed
    }
}
