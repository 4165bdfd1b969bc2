import EdgeReconciler

/// What a cluster asks of its database and of the links between its nodes.
///
/// Rows and requests are counted in a run. Connections and sockets follow from the cluster's size.
public struct CapacityDemands: Codable, Sendable {
    /// What the database's `max_connections` should be at least.
    public var databaseConnections: Int
    /// One for each grant, reservation, payment and event, and three for each payout.
    public var databaseRows: UInt64
    /// The mean from the first row to the last.
    public var databaseRowsPerSecond: UInt64
    /// Each event loop dials every other node, and is dialed by it. Heartbeat links come on top.
    public var dataSocketsPerNode: Int
    public var dataConnections: Int
    /// Nil without regions, as is the next.
    public var dataConnectionsBetweenRegions: Int?
    public var requestsBetweenRegions: UInt64?

    init(_ scenario: CapacityScenario, _ result: CapacityResult) {
        databaseConnections = StoreConnections.needed(nodes: scenario.nodes)
        databaseRows = result.store.rows
        databaseRowsPerSecond = UInt64(result.store.utilisation * Double(scenario.storeRows))
        dataSocketsPerNode = 2 * scenario.cores * (scenario.nodes - 1)
        dataConnections = scenario.nodes * dataSocketsPerNode / 2
        guard scenario.regions.count > 1 else { return }
        let zones = ZonePlan(scenario.zones, nodes: scenario.nodes, fewest: scenario.fewestInZone)
        let sizes = scenario.regions.indices.map { zones.nodes(in: $0).count }
        let pairs: Int = sizes.reduce(0) { $0 + $1 * (scenario.nodes - $1) }
        dataConnectionsBetweenRegions = scenario.cores * pairs
        requestsBetweenRegions = result.forwardsBetweenRegions
    }

    var sentences: [String] {
        var sentences = [
            "The database gets \(Text.count(databaseRows, "row")), on average "
                + "\(Text.grouped(databaseRowsPerSecond)) a second, and must allow "
                + "\(Text.count(databaseConnections, "connection"))."
        ]
        guard dataConnections > 0 else { return sentences }
        sentences.append(
            "Each node has \(Text.count(dataSocketsPerNode, "socket")) for data, and up to 2 "
                + "more for each node that it exchanges heartbeats with. The mesh has "
                + "\(Text.count(dataConnections, "data connection")).")
        if let connections = dataConnectionsBetweenRegions, let requests = requestsBetweenRegions {
            sentences.append(
                "Between regions there are \(Text.count(connections, "data connection")), and "
                    + "\(Text.count(requests, "request")) crossed.")
        }
        return sentences
    }
}
