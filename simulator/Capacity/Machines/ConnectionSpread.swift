/// How a scenario's client connections divide among its nodes.
struct ConnectionSpread {
    /// The default of a node's `--max-connections`. A test compares the two.
    static let defaultLimit = 100_000

    /// By node: the phones that it has on average.
    private(set) var phones: [Double]
    private let zones: [Range<Int>]
    private let shared: Int
    private let spares: SparePlan?

    /// - Parameters:
    ///   - cluster: gives routed users their nodes; without it they spread evenly.
    ///   - passing: connections that are open for one request, at their peak.
    init(_ scenario: CapacityScenario, _ cluster: ClusterPlan?, passing: Int = 0) {
        let plan = ZonePlan(scenario.zones, nodes: scenario.nodes, fewest: scenario.fewestInZone)
        let everywhere = 0..<scenario.nodes
        zones = scenario.zones.indices.map {
            scenario.entry == .nearest ? plan.nodes(in: $0) : everywhere
        }
        let hasWebSockets = scenario.entrance.via == .websocket || !scenario.rooms.isEmpty
        spares = hasWebSockets ? SparePlan(scenario) : nil
        shared = scenario.connectionsPerNode ?? 0
        phones = Array(repeating: 0, count: scenario.nodes)
        let routed = cluster?.layout == nil ? 0 : scenario.entrance.routedShare
        let others = Double(scenario.rooms.reduce(passing) { $0 + $1.viewers })
        for (zone, nodes) in zones.enumerated() {
            let users = scenario.phones(inZone: zone)
            let unrouted = users * (1 - routed) + others * scenario.zones[zone].users
            for node in nodes { phones[node] += unrouted / Double(nodes.count) }
            guard let cluster, routed > 0 else { continue }
            for node in scenario.regions.isEmpty ? everywhere : plan.nodes(in: zone) {
                let shards = cluster.userShards[(node * scenario.cores)...].prefix(scenario.cores)
                phones[node] +=
                    users * routed * Double(shards.joined().count) / Double(scenario.shards)
            }
        }
    }

    /// By node. A lost node's phones go to their spares. Without one, they go to the others of its zone
    /// or region, or else to all others.
    ///
    /// Phones choose at random, so each count has three standard deviations on top.
    func connections(without lost: Set<Int> = []) -> [Int] {
        var phones = phones
        let all = max(1, phones.reduce(0, +))
        for node in lost.sorted() {
            var heirs = spares?.of(node).filter { !lost.contains($0) } ?? []
            if heirs.isEmpty {
                heirs = zones.first { $0.contains(node) }?.filter { !lost.contains($0) } ?? []
            }
            if heirs.isEmpty { heirs = phones.indices.filter { !lost.contains($0) } }
            for heir in heirs { phones[heir] += phones[node] / Double(heirs.count) }
        }
        return phones.enumerated().map { node, mean in
            let deviation = max(0, mean * (1 - mean / all)).squareRoot()
            return lost.contains(node) ? 0 : shared + Int((mean + 3 * deviation).rounded())
        }
    }

    /// The most on one node if so many more nodes are lost, all in the zone where that is worst.
    fileprivate func most(without lost: Set<Int>, andAny count: Int) -> Int {
        guard lost.count + count < phones.count else { return .max }
        return zones.map { nodes in
            let order = Array(nodes.reversed()) + phones.indices.filter { !nodes.contains($0) }
            let more = order.filter { !lost.contains($0) }.prefix(count)
            return connections(without: lost.union(more)).max() ?? 0
        }.max() ?? 0
    }
}

extension CapacityScenario {
    var connectionLimit: Int { maxConnections ?? ConnectionSpread.defaultLimit }

    func fewestNodes(losing lost: Int) -> Int {
        max(lost + 1, zones.count * fewestInZone, replicas)
    }

    /// The users of a zone who keep a connection. In a show, the same viewers tap on all pools.
    fileprivate func phones(inZone zone: Int) -> Double {
        guard entrance.isKeptOpen else { return 0 }
        let crowds = pools.map { pool -> Double in
            let part = pool.region.map { $0 == zone ? 1.0 : 0 } ?? zones[zone].users
            return part * Double(pool.users) / Double(pool.tapsPerViewer)
        }
        guard let audience else { return crowds.reduce(0, +) }
        return crowds.reduce(Double(audience.viewers) * zones[zone].users, max)
    }

    /// The fewest nodes that hold all connections, both after the scenario's own losses and after
    /// losing any `lost` nodes. Nil if 10,000 do not.
    ///
    /// - Parameter limit: the connections of one node, instead of `connectionLimit`.
    func nodesForConnections(losing lost: Int, limit: Int? = nil) -> Int? {
        let limit = limit ?? connectionLimit
        var search = NodeSearch(min(fewestNodes(losing: lost), 10_000)...10_000)
        var estimate = 1
        while let nodes = search.next(estimate: estimate) {
            let other = resized(nodes: nodes)
            let isPlanned = entrance.routedShare > 0 && other.loops <= other.shards
            let spread = ConnectionSpread(other, isPlanned ? ClusterPlan(other) : nil)
            var (inZones, anywhere) = (Set<Int>(), 0)
            for loss in losses {
                if case .zone(let zone, let region) = loss.target {
                    inZones.formUnion(other.nodes(inZone: zone, region: region))
                } else {
                    anywhere += loss.nodes
                }
            }
            let most = max(
                spread.most(without: [], andAny: lost),
                spread.most(without: inZones, andAny: anywhere))
            search.record(nodes, isEnough: most <= limit)
            estimate = Int(Double(nodes) * min(4, Double(most) / Double(limit)))
        }
        return search.enough
    }
}
