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
        try use { session in
            let engine = session.engine
            var target: PlacementTarget?
            _ = try session.ask {
                target = nil
                try Session.queueTarget(after: version, engine) { target = $0 }
            }
            session.known.remember(target)
            return target
        }
    }

    public func decide(_ next: PlacementTarget) throws(StoreError) -> Bool {
        try use { session in
            let isHeld = try session.change(needsAll: true) { _, session in
                guard try session.target(after: -1)?.version ?? 0 == next.version else {
                    return false
                }
                try session.write(next, version: next.version + 1)
                return true
            }
            if isHeld { session.known.remember(next.decided) }
            return isHeld
        }
    }
}

extension MySQLArbiter.Session {
    mutating func register(
        _ own: ClusterNode, _ founding: ClusterFounding, _ kept: ArbiterRecord?
    ) throws -> [ClusterNode] {
        let held = try change(needsAll: false) { state, session in
            let revision = try session.nextRevision(&state)
            try session.found(founding, revision, state.generation)
            return try session.update(&state, withConfigurations: state.hasUnreportedNodes) {
                try $0.register(own, kept: kept)
            }.record
        }
        self.own = own
        known.nodes = held.nodes
        known.remember(held.target)
        return held.nodes
    }

    mutating func attend(_ own: ClusterNode, kept: ArbiterRecord?) throws -> ArbiterCopy? {
        let engine = engine
        let (state, held) = try engine.transaction(.snapshot) {
            let state = try self.state("")
            return (state, try content(state, withConfigurations: false).content.record)
        }
        guard let copy = try ArbiterCopy(held, for: own, kept: kept) else { return nil }
        if let kept { known = kept }
        // What is accepted next is later than this: then the node tells that it is there.
        generation = state.generation
        self.own = own
        return copy
    }

    /// Whoever comes first says what the cluster is.
    private func found(
        _ founding: ClusterFounding, _ revision: Int64, _ generation: Int64
    ) throws {
        var held: (name: String, shards: Int64)?
        try engine.read("SELECT name, shards FROM arbiter_cluster WHERE id = 1", []) { row in
            held = (row.text(0), row.integer(1))
        }
        if let held {
            guard held.name == founding.cluster, held.shards == founding.shards else {
                throw StoreError.notForThis(
                    "the arbiter serves cluster \(held.name) of \(held.shards) shards, "
                        + "not \(founding.cluster) of \(founding.shards); correct the topology file or DOWNPOUR_STORE_URL"
                )
            }
            return
        }
        try engine.queue(
            "INSERT INTO arbiter_cluster (id, name, shards) VALUES (1, ?, ?)",
            [.text(founding.cluster), .integer(Int64(founding.shards))])
        try write(Array(founding.nodes.enumerated()), revision, generation)
        if try target(after: -1) == nil {
            try write(founding.target, version: founding.target.version + 1)
        }
    }

    func write(
        _ nodes: [(offset: Int, element: ClusterNode)], _ revision: Int64, _ generation: Int64
    ) throws {
        try engine.write(MySQLArbiterTables.nodes, rows: nodes.count) { index, sink in
            let (number, node) = nodes[index]
            sink.put(Int64(number))
            for text in [node.name, node.region, node.zone, node.host] { sink.put(text) }
            for port in [node.http, node.resp, node.bus, node.admin] { sink.put(Int64(port)) }
            sink.put(revision)
            sink.put(generation)
        }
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

    func target(after version: Int64) throws -> PlacementTarget? {
        try Self.target(after: version, engine)
    }

    static func target(after version: Int64, _ engine: MySQLEngine) throws -> PlacementTarget? {
        var target: PlacementTarget?
        try queueTarget(after: version, engine) { target = $0 }
        try engine.flush()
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
    private static let topologyRow = -1

    func write(_ next: PlacementTarget, version: Int64) throws {
        try engine.queue(
            "DELETE FROM arbiter_targets WHERE version >= \(Self.topologyRow) LIMIT 2", [])
        try engine.queue(
            "INSERT INTO arbiter_targets VALUES (\(Self.topologyRow), 0, 0, 0, ?, '', '')",
            [.text(try ArbiterText.text(next.topology))])
        try engine.write(MySQLArbiterTables.targets, rows: 1) { _, sink in
            sink.put(version)
            sink.put(next.isPaused ? 1 : 0)
            sink.put(Int64(next.shardsAtOnce))
            sink.put(next.bytesPerSecond)
            sink.put(PlacementTarget.text(next.members))
            sink.put(PlacementTarget.text(next.previous))
            sink.put(PlacementTarget.text(next.storedRetired))
        }
    }
}
