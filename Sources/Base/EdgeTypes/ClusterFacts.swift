/// The facts that every node of a cluster must know, even while other nodes are down. The arbiter
/// stores them.
public struct ClusterFacts: Hashable, Sendable {
    /// The protocol that all nodes speak; nil if no node has recorded it.
    public var agreedProtocol: UInt16?
    /// See `SpokenVersions.floor`. An earlier release drops this field when it writes the facts,
    /// and newer nodes then add it again.
    public var protocolFloor = ProtocolVersion.oldest
    /// The regional names that the ids of pools, rooms and wallets may carry.
    public var homes: Set<HomeRegion> = []
    /// By node number: the processes up to this `ReplicaID.boot` are gone for good, with their
    /// data.
    public var forgotten: [UInt16: UInt64] = [:]
    /// By node number: the id of a roll call that the node has not replied to.
    public var called: [UInt16: UInt64] = [:]

    /// A change of the facts. The arbiter applies it atomically, and it is safe to repeat.
    public enum Change: Hashable, Sendable {
        case agree(UInt16)
        case raiseFloor(UInt16)
        /// Merges in the facts that a node knows, for example after the arbiter was restored from a
        /// copy.
        case add(homes: Set<HomeRegion>, forgotten: [UInt16: UInt64])
        /// Starts a roll call, which asks these nodes to show that they are running.
        case call([UInt16], id: UInt64)
        /// A node's own roll call. It leaves the calls that are open, which may be an operator's.
        case ask([UInt16], id: UInt32)
        case reply(UInt16)
        /// Declares the nodes' processes gone. It has no effect if any of these nodes has replied
        /// to the roll call.
        case forget([UInt16: UInt64], call: UInt64)
    }

    public init() {}

    public mutating func apply(_ change: Change) {
        switch change {
        case .agree(let version): agreedProtocol = max(version, protocolFloor)
        case .raiseFloor(let version):
            protocolFloor = max(protocolFloor, version)
            agreedProtocol = max(agreedProtocol ?? 0, protocolFloor)
        case .add(let names, let lives):
            homes.formUnion(names)
            forgotten.merge(lives, uniquingKeysWith: max)
        case .call(let nodes, let id): for node in nodes { called[node] = id }
        case .ask(let nodes, let id):
            for node in nodes where called[node] == nil { called[node] = UInt64(id) }
        case .reply(let node): called[node] = nil
        case .forget(let lives, let id):
            guard lives.keys.allSatisfy({ called[$0] == id }) else { return }
            forgotten.merge(lives, uniquingKeysWith: max)
            for node in lives.keys { called[node] = nil }
        }
    }

    /// True if the process was declared gone.
    public func isForgotten(_ process: ReplicaID) -> Bool {
        UInt16(exactly: process.node).flatMap { forgotten[$0] }.map { process.boot <= $0 } ?? false
    }

    /// True if a data directory of the node was in use before the node was forgotten.
    public func fences(_ lives: DirectoryLives, of node: UInt64) -> Bool {
        lives.first.map { isForgotten(ReplicaID(node: node, boot: $0)) } ?? false
    }
}

/// The stored form: `protocol=20;homes=east west;forgotten=3:81 4:95;called=;floor=20`.
extension ClusterFacts {
    public var text: String {
        func pairs(_ values: [UInt16: UInt64]) -> String {
            values.sorted { $0.key < $1.key }.map { "\($0.key):\($0.value)" }.joined(separator: " ")
        }
        let names = homes.map(\.description).sorted().joined(separator: " ")
        return "protocol=\(agreedProtocol.map { String($0) } ?? "");homes=\(names);"
            + "forgotten=\(pairs(forgotten));called=\(pairs(called))"
            + (protocolFloor > ProtocolVersion.oldest ? ";floor=\(protocolFloor)" : "")
    }

    /// Nil if the text is damaged. Keys of later releases are skipped.
    public init?(text: String) {
        self.init()
        for field in text.split(separator: ";") {
            guard let equals = field.firstIndex(of: "=") else { return nil }
            let key = field[..<equals]
            for word in field[field.index(after: equals)...].split(separator: " ") {
                guard take(word, of: key) else { return nil }
            }
        }
    }

    private mutating func take(_ word: Substring, of key: Substring) -> Bool {
        switch key {
        case "protocol", "floor":
            guard let version = UInt16(word), version >= ProtocolVersion.oldest else {
                return false
            }
            if key == "floor" { protocolFloor = version } else { agreedProtocol = version }
        case "homes":
            guard let home = HomeRegion(word.utf8) else { return false }
            homes.insert(home)
        case "forgotten", "called":
            let parts = word.split(separator: ":")
            guard parts.count == 2, let node = UInt16(parts[0]), let value = UInt64(parts[1]) else {
                return false
            }
            if key == "called" { called[node] = value } else { forgotten[node] = value }
        default: break
        }
        return true
    }
}
