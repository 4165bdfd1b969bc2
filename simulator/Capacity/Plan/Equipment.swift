import EdgeReconciler

/// What an advised cluster needs besides its number of nodes, from its run with a loss.
public struct Equipment: Codable, Sendable, Hashable {
    /// Machines like the nodes that run the nginx of `downpour init`. Their CPU is not simulated.
    public struct Balancers: Codable, Sendable, Hashable {
        /// The largest of the next three, and a spare for each region.
        public var count: Int
        public var forPorts: Int
        public var forWorkers: Int
        /// Nil if the scenario names no `bandwidth`.
        public var forBandwidth: Int?
        /// Of one balancer while the spares are down, as is the next.
        public var memoryBytes: Int
        public var bitsPerSecond: Int
    }

    /// A MariaDB that keeps up with the room, and has the pools' rows within `catchUpSeconds`.
    public struct Database: Codable, Sendable, Hashable {
        /// With a reserve of two thirds.
        public var cores: Int
        public var connections: Int
        public var rowsPerSecond: Int
        public var catchUpSeconds: Double
        public var poolsBytes: Int
        /// Of chat and gifts.
        public var bytesPerHour: Int
    }

    /// The event loops of all nodes, for `downpour init --peak-cores`.
    public var peakCores: Int
    /// The scenario's shards, if they are fewer than `peakCores`.
    public var tooFewShards: Int?
    /// Of the node that needs most, as is the next.
    public var memoryBytes: Int
    public var bitsPerSecond: Int
    /// The busy part of the loop of the room's home; nil without a show.
    public var homeUtilisation: Double?
    /// Until the last phone of a lost node has joined again; nil if none had to.
    public var returnMs: Double?
    /// Nil unless phones hold WebSockets.
    public var balancers: Balancers?
    public var database: Database

    /// - Parameter written: the scenario whose plan made the run.
    init(_ run: CapacityDiagnosis, of written: CapacityScenario) {
        let (scenario, result) = (run.scenario, run.result)
        let nodes = result.machines.nodesAfterLoss ?? result.machines.nodes
        peakCores = scenario.loops
        tooFewShards = written.shards < scenario.loops ? written.shards : nil
        memoryBytes = nodes.map(\.memoryBytes).max() ?? 0
        bitsPerSecond = result.machines.mostBitsPerSecond
        homeUtilisation = result.show?.homeUtilisation
        returnMs = result.admission.displacedPhones > 0 ? result.admission.joinMaxMs : nil
        balancers = scenario.entrance.hasStandingPhones ? Balancers(nodes, written) : nil
        database = Database(scenario, result)
    }

    var lines: [CapacityReport.Entry] {
        let home = homeUtilisation.map {
            "its event loop is \(Text.percent($0)) busy; all chat and gifts pass through it"
        }
        // A stopping node closes its phones' sockets in the first four fifths of that time.
        let drain = returnMs.map {
            "; a lost node's phones return within \(Text.duration(ms: $0)), so keep `--drain` "
                + "above \(Text.duration(ms: 1.25 * $0))"
        }
        let shards = tooFewShards.map {
            "the scenario's \(Text.grouped(Int64($0))) are too few, and cannot change: write a new "
                + "folder with `downpour init --peak-cores \(peakCores)` or more"
        }
        let lines: [(String, String?)] = [
            ("room's home", home),
            (
                "each node",
                "up to \(Text.metric(memoryBytes, "B")) of memory for its process, and "
                    + Text.metric(bitsPerSecond, "bit/s") + (drain ?? "")
            ),
            ("shards", shards ?? "enough; `--peak-cores` should be at least \(peakCores)"),
            ("balancers", balancers?.text), ("database", database.text),
        ]
        return lines.compactMap { name, value in value.map { .init(name: name, value: $0) } }
    }
}

extension Equipment.Balancers {
    /// What the exported nginx sends to one port of a node. A test compares these with its files.
    static let viewersPerPort = 19_000
    static let viewersPerWorker = 32_000
    private static let viewerBytes = 83_000

    init(_ nodes: [MachineSizes.Node], _ scenario: CapacityScenario) {
        func machines(_ need: Int, each: Int) -> Int { max(1, (need + each - 1) / each) }
        let viewers = nodes.reduce(0) { $0 + $1.connections }
        let bits = nodes.reduce(0) { $0 + $1.bitsPerSecond }
        let regions = max(1, scenario.regions.count)
        let ports = scenario.hasLoopPorts ? scenario.cores : 1
        // A balancer serves only the nodes of its region.
        forPorts =
            regions
            * machines(nodes.map(\.connections).max() ?? 0, each: Self.viewersPerPort * ports)
        forWorkers = machines(viewers, each: Self.viewersPerWorker * scenario.cores)
        forBandwidth = scenario.bandwidth.map { machines(bits, each: $0) }
        let working = max(forPorts, forWorkers, forBandwidth ?? 0)
        count = working + regions
        (memoryBytes, bitsPerSecond) = (viewers / working * Self.viewerBytes, bits / working)
    }

    var text: String {
        let bandwidth = forBandwidth.map { ", bandwidth \($0)" } ?? ""
        let spares = count - max(forPorts, forWorkers, forBandwidth ?? 0)
        return "\(count) like the nodes: nginx's workers need \(forWorkers), its ports \(forPorts)"
            + "\(bandwidth), and \(spares) may fail; each takes \(Text.metric(memoryBytes, "B")) of "
            + "memory and \(Text.metric(bitsPerSecond, "bit/s"))"
    }
}

extension Equipment.Database {
    /// MariaDB's CPU time and the store's bytes for one operation, as the manual's measurements
    /// and its page on data give them.
    private typealias Cost = (seconds: Double, bytes: Double)
    private static let chat: Cost = (15e-6, 129)
    private static let gift: Cost = (68e-6, 671)
    private static let win: Cost = (27e-6, 267)
    private static let order: Cost = (37e-6, 1_088)

    init(_ scenario: CapacityScenario, _ result: CapacityResult) {
        func served(_ call: Audience.Call) -> Double {
            Double(result.show?.requests[call.rawValue]?.served ?? 0)
        }
        let showSeconds = Double(scenario.audience?.durationNs ?? 1) / 1e9
        let (chats, gifts) = (served(.chat), served(.gift))
        var pools: Cost = (0, 0)
        for (pool, run) in zip(scenario.pools, result.pools) {
            let cost = pool.isSale ? Self.order : Self.win
            pools.seconds += Double(run.granted) * cost.seconds
            pools.bytes += Double(run.granted) * cost.bytes
        }
        let windowSeconds =
            scenario.mostSettlingNs[.store].map { max(1, Double($0) / 1e9) }
            ?? Settlement.Destination.store.longSeconds
        let roomSeconds = chats * Self.chat.seconds + gifts * Self.gift.seconds
        let busy = roomSeconds / showSeconds + pools.seconds / windowSeconds
        let roomRows = chats + 3 * gifts
        let poolRows = max(0, Double(result.store.rows) - roomRows)
        cores = max(1, Int((busy * 5 / 3).rounded(.up)))
        connections = StoreConnections.needed(nodes: scenario.nodes)
        rowsPerSecond = Int((roomRows / showSeconds + poolRows / windowSeconds).rounded(.up))
        (catchUpSeconds, poolsBytes) = (windowSeconds, Int(pools.bytes))
        bytesPerHour = Int(
            (chats * Self.chat.bytes + gifts * Self.gift.bytes) / showSeconds * 3_600)
    }

    var text: String {
        let room =
            bytesPerHour > 0 ? ", and chat and gifts \(Text.metric(bytesPerHour, "B")) an hour" : ""
        return
            "at least \(Text.count(cores, "core")), \(Text.count(connections, "connection")) and "
            + "\(Text.count(rowsPerSecond, "row")) a second, to catch up within "
            + "\(Text.duration(ms: catchUpSeconds * 1_000)); the pools add "
            + Text.metric(poolsBytes, "B") + room
    }
}
