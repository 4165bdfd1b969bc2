public import EdgeCluster
public import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Who the cluster's nodes are, and who should hold what.
extension MySQLArbiter {
    public func register(
        _ own: ClusterNode, founding: ClusterFounding, kept: ArbiterRecord?
    ) throws(StoreError) -> [ClusterNode] {
        try use { session in try session.register(own, founding, kept) }
    }

    public func attend(_ own: ClusterNode, kept: ArbiterRecord?) throws(StoreError) -> ArbiterCopy?
    {
        try use { session in try session.attend(own, kept: kept) }
    }

    public func target(after version: Int64) throws(StoreError) -> PlacementTarget? {
        try use { session in try session.target(after: version) }
    }

    public func decide(_ next: PlacementTarget) throws(StoreError) -> Bool {
        try use { session in
            let version = try session.target(after: 0)?.version ?? 0
            var write = try session.beginDecision(raisesRevision: false)
            guard version == next.version else { return false }
            write.require(targetVersion: version)
            try write.put(next, version: version + 1)
            try session.commit(write)
            session.memory.known.remember(next.decided)
            return true
        }
    }
}

extension MySQLArbiter.Session {
    mutating func register(
        _ own: ClusterNode, _ founding: ClusterFounding, _ kept: ArbiterRecord?
    ) throws -> [ClusterNode] {
        var held = try currentSnapshot(withConfigurations: false)
        if held.state.hasUnreportedNodes { held = try currentSnapshot() }
        var next = held.content
        if let cluster = held.cluster {
            try founding.requireSame(name: cluster.name, shards: cluster.shards)
        } else {
            // The first node to register defines the cluster.
            if next.record.nodes.isEmpty { next.record.nodes = founding.nodes }
            next.record.target = next.record.target ?? founding.target.decided
        }
        let number = try next.register(own, kept: kept)
        var write = try held.write(next, own: number)
        write.requireNoRestart(of: own)
        if held.cluster == nil {
            write.require("NOT EXISTS (SELECT 1 FROM arbiter_cluster c WHERE c.id = 1)")
            write.insert(
                into: "arbiter_cluster",
                [.integer(1), .text(founding.cluster), .integer(Int64(founding.shards))])
        }
        try commit(write)
        memory.own = own
        memory.known.nodes = next.record.nodes
        memory.known.remember(next.record.target)
        return next.record.nodes
    }

    mutating func attend(_ own: ClusterNode, kept: ArbiterRecord?) throws -> ArbiterCopy? {
        let held = try snapshot(withConfigurations: false)
        guard let copy = try ArbiterCopy(held.content.record, for: own, kept: kept) else {
            return nil
        }
        memory.attend(own, kept: kept, generation: held.state.generation)
        return copy
    }

    static func queueNodes(
        after revision: Int64, _ engine: MySQLEngine,
        _ take: @escaping (UInt16, ClusterNode) -> Void
    ) throws {
        try engine.queueRead(
            """
            SELECT number, name, region, zone, host, http, resp, bus, admin
            FROM arbiter_nodes WHERE revision > ?
            """, [.integer(revision)]
        ) { row in
            guard let number = UInt16(exactly: row.integer(0)), number < Limits.nodes else {
                throw StoreError.badRow("a node: \(row.text(1))")
            }
            let node = ClusterNode(
                name: row.text(1), region: row.text(2), zone: row.text(3), host: row.text(4),
                http: Int(row.integer(5)), resp: Int(row.integer(6)), bus: Int(row.integer(7)),
                admin: Int(row.integer(8)))
            take(number, node)
        }
    }

    // MARK: Targets

    fileprivate mutating func target(after version: Int64) throws -> PlacementTarget? {
        let engine = engine
        var target: PlacementTarget?
        _ = try ask {
            target = nil
            try Self.queueTarget(after: version, engine) { target = $0 }
        }
        memory.known.remember(target)
        return target
    }

    static func queueTarget(
        after version: Int64, _ engine: MySQLEngine, _ take: @escaping (PlacementTarget) -> Void
    ) throws {
        try engine.queueRead(
            """
            SELECT version, paused, shards_at_once, bytes_per_second, members, previous, retired,
                (SELECT t.members FROM arbiter_targets t WHERE t.version = \(topologyRow))
            FROM arbiter_targets WHERE version > ?
            """, [.integer(version)]
        ) { row in
            guard let members = PlacementTarget.members(row.text(4)),
                let previous = PlacementTarget.members(row.text(5)),
                let retired = PlacementTarget.numbers(row.text(6))
            else { throw StoreError.badRow("a target: version \(row.integer(0))") }
            var held = PlacementTarget(members: members, previous: previous)
            held.version = row.integer(0)
            held.isPaused = row.integer(1) != 0
            held.shardsAtOnce = Int(row.integer(2))
            held.bytesPerSecond = row.integer(3)
            held.storedRetired = retired
            held.topology = ArbiterText.topology(row.textOrNil(7) ?? "")
            take(held)
        }
    }

    /// The row of this version has the `AppliedTopology`. Earlier releases overlook it, and delete
    /// it when they decide. With a new column they could not back the arbiter up.
    fileprivate static let topologyRow: Int64 = -1
}

extension MySQLArbiterWrite {
    /// Each start of a node writes its row. A packet of the previous process that the network has
    /// delayed until then changes nothing.
    mutating func requireNoRestart(of node: ClusterNode) {
        require(
            "NOT EXISTS (SELECT 1 FROM arbiter_nodes n WHERE n.name = ? AND n.revision > ?)",
            [.text(node.name), .integer(state.revision)])
    }

    mutating func require(nodeCount: Int) {
        require("(SELECT count(*) FROM arbiter_nodes) = \(nodeCount)")
    }

    /// - Parameter targetVersion: 0 if there is no target.
    mutating func require(targetVersion: Int64) {
        require(
            "(SELECT coalesce(max(version), 0) FROM arbiter_targets WHERE version > 0) = ?",
            [.integer(targetVersion)])
    }

    mutating func put(nodes numbers: [UInt16], of content: ArbiterContent) {
        let rows = numbers.map { number -> [SQLValue] in
            let node = content.record.nodes[Int(number)]
            let generation = content.unreported.contains(number) ? 0 : state.generation
            var row: [SQLValue] = [.integer(Int64(number)), .integer(generation)]
            for text in [node.name, node.region, node.zone, node.host] { row.append(.text(text)) }
            for port in [node.http, node.resp, node.bus, node.admin] {
                row.append(.integer(Int64(port)))
            }
            return row
        }
        let columns = [
            "number", "generation", "name", "region", "zone", "host", "http", "resp", "bus",
            "admin",
        ]
        put(into: "arbiter_nodes", columns, rows)
    }

    mutating func put(_ next: PlacementTarget, version: Int64) throws {
        let topologyRow = MySQLArbiter.Session.topologyRow
        change("DELETE FROM arbiter_targets", where: "version >= \(topologyRow)")
        insert(
            into: "arbiter_targets",
            [
                .integer(topologyRow), .integer(0), .integer(0), .integer(0),
                .text(try ArbiterText.text(next.topology)), .text(""), .text(""),
            ])
        insert(
            into: "arbiter_targets",
            [
                .integer(version), .integer(next.isPaused ? 1 : 0),
                .integer(Int64(next.shardsAtOnce)),
                .integer(next.bytesPerSecond), .text(PlacementTarget.text(next.members)),
                .text(PlacementTarget.text(next.previous)),
                .text(PlacementTarget.text(next.storedRetired)),
            ])
    }
}
