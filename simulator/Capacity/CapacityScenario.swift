public import EdgeCluster
public import EdgeTypes
import Rooms
public import Simulator

/// A crowd, a cluster and the SLO that the cluster should keep.
///
/// The cluster's event loops are the cores of one `EdgeNode` placement, so requests and the frames
/// between a pool's home and its slices take the routes that they take in a real cluster.
public struct CapacityScenario: Sendable, Hashable {
    public var name: String
    public var nodes: Int
    /// Event loops of each node.
    public var cores = 1
    /// CPUs that all event loops share; nil gives each loop its own.
    public var cpus: Int?
    /// Copies of each shard.
    public var replicas = 1
    /// Gives the nodes their zones and weights.
    public var topology: Topology?
    public var entrance = Entrance()
    /// True if a routed user's connection starts on the user's loop, as with `loop-ports`.
    public var hasLoopPorts = false
    public var rooms: [Room] = []
    /// Nil if users only tap on pools.
    public var audience: Audience?
    /// A power of two, at least as many as event loops.
    public var shards: Int
    public var seed: UInt64 = 1
    public var replications = 1
    /// Most messages that an event loop handles between two polls; nil: as many as a real node.
    public var batchLimit: Int?
    /// The nodes' `--max-wait`.
    public var maxWaitNs: UInt64 = 2_000_000_000
    /// The nodes' `--max-connections`. The SLO includes it only if the scenario names it.
    public var maxConnections: Int?
    /// The bits a second that one machine can send. The SLO includes it if the scenario names it.
    public var bandwidth: Int?
    /// The nodes' `--room-viewer-bytes`; nil for no limit.
    public var viewerBytes: Int? = RoomSettings().viewerBytesPerSecond
    public var entry = Entry.random
    /// Where users and nodes are. One zone: all in one place.
    public var zones: [Zone] = [Zone(users: 1, nodes: 1)]
    /// The names of the zones if they are regions; otherwise empty.
    public var regions: [String] = []
    public var links = Links()
    public var pools: [Pool]
    public var sync = Sync.calibrated
    /// Rows a second that the store takes from all nodes together.
    public var storeRows: UInt64 = 100_000
    /// A node's CPU time for writing one row to the store; nil: as calibrated.
    public var storeRowNs: UInt64?
    /// Rows a second that one node's writer gets into the store. In `bench/sustained`, MariaDB takes
    /// 30 µs for a transfer's three rows.
    public var writerRows: UInt64 = 100_000
    /// Events a second that the slowest consumer takes; nil without consumers.
    public var consumerEvents: UInt64?
    public enum EventHorizon: String, Sendable, CaseIterable { case store, commit }
    /// What an event waits for before the consumers get it.
    public var consumersAfter = EventHorizon.store
    /// The longest time from the last grant or payment until a destination has everything.
    public var mostSettlingNs: [Settlement.Destination: UInt64] = [:]
    public var objectives: [Objective] = []
    /// Most users, as a part of those that units were there for, who go without.
    public var mostUnserved: Double?
    /// From the last grant until 99 % of the nodes refuse at their doors.
    public var mostDoorsNs: UInt64?
    public var losses: [Loss] = []
    /// How it differs from the cluster that it is about. The report shows them with its verdict.
    public var differences: [String] = []

    public init(name: String, nodes: Int, shards: Int, pools: [Pool]) {
        self.name = name
        self.nodes = nodes
        self.shards = shards
        self.pools = pools
    }

    public var users: UInt64 { pools.reduce(0) { $0 + $1.users } }
    public var loops: Int { nodes * cores }
    /// False if all requests come over the shared connections of back ends or proxies.
    var hasPhones: Bool { entrance.connections == .each || !rooms.isEmpty }
    /// Ends a report's first line, so that no reader takes its figures for an audience's.
    public var phonesCaveat: String {
        hasPhones ? "" : " This scenario has no phones; for an audience, give it a `show`."
    }
    var lostNodes: Int { losses.reduce(0) { $0 + size(of: $1) } }
    /// A region holds all copies of its shards.
    var fewestInZone: Int { regions.isEmpty ? 1 : replicas }

    /// The shared connections to one node; nil if each user has a connection.
    public var connectionsPerNode: Int? {
        switch entrance.connections {
        case .standard: max(1, Entrance.standardConnections / nodes)
        case .perNode(let count): count
        case .each: nil
        }
    }

    /// Which node a client talks to. It is the owner only by chance.
    public enum Entry: String, Sendable, Hashable, CaseIterable {
        /// Any node of the cluster.
        case random
        /// Any node of the client's zone.
        case nearest
    }

    /// A part of the users and of the nodes.
    public struct Zone: Sendable, Hashable {
        public var users: Double
        public var nodes: Double

        public init(users: Double, nodes: Double) {
            self.users = users
            self.nodes = nodes
        }
    }

    /// One-way delays.
    public struct Links: Sendable, Hashable {
        public var client = Distribution.logNormal(medianNs: 20_000_000, sigma: 0.5)
        public var node = Distribution.logNormal(medianNs: 250_000, sigma: 0.3)
        /// On top of either where it crosses zones.
        public var far = Distribution.constant(ns: 0)
        /// From a node to the arbiter; nil: as to a node of another zone or region.
        public var arbiter: Distribution?

        public init() {}
    }

    public enum Sync: Sendable, Hashable {
        case calibrated
        case distributed(Distribution)
    }

    /// A live room whose events go to all viewers while the crowd arrives.
    public struct Room: Sendable, Hashable {
        public var name: String
        public var viewers: Int
        public var eventsPerSecond: Int

        public init(name: String, viewers: Int, eventsPerSecond: Int) {
            self.name = name
            self.viewers = viewers
            self.eventsPerSecond = eventsPerSecond
        }
    }

    /// The payments that a back end reports over RESP for a sale's orders.
    public struct Payments: Sendable, Hashable {
        /// The part of the orders that are paid, 0 to 1.
        public var share = 1.0
        /// The time from a reservation's reply to its payment.
        public var afterNs: UInt64 = 1_000_000_000

        public init() {}

        /// True if this user pays. The simulator and the load generator choose the same users.
        public func covers(_ user: UserID) -> Bool {
            RandomSource.unit(RandomSource(seed: 0).word(.users, user)) < share
        }
    }

    /// A rain, or a sale in which each user reserves one unit.
    public struct Pool: Sendable, Hashable {
        public var name: String
        public var kind: PoolKind = .spread
        public var users: UInt64
        /// A rain's packets, or a sale's units.
        public var packets: Int64
        /// A rain's total, or a sale's price.
        public var amountFen: Fen
        public var payments = Payments()
        public var isSale: Bool { kind == .stock }
        public var durability: Durability = .memory
        public var slices: UInt32
        /// True if the file names no count of slices, so that a live cluster may choose its own.
        public var hasAutomaticSlices = false
        /// The index of the region that has all its users and slices; nil: all regions.
        public var region: Int?
        /// Its `REGIONS`, which is empty for `all`. With nil, it ignores its users' regions.
        public var regionShares: [RegionShare]? = []
        public var limit: UInt32 = 1
        /// A show's file counts each of a viewer's taps as a user.
        public var tapsPerViewer = 1
        /// Only the pools of a show open later than 0.
        public var opensNs: UInt64 = 0
        /// After the opening; nil: no end.
        public var closesAfterNs: UInt64?
        /// True for a rain that pays into its winners' wallets.
        public var isFunded = false
        /// Nil: users are served in order of arrival.
        public var draw: DrawRule?
        public var arrivals: Arrivals

        public init(
            name: String, users: UInt64, packets: Int64, amountFen: Fen, slices: UInt32,
            arrivals: Arrivals
        ) {
            self.name = name
            self.users = users
            self.packets = packets
            self.amountFen = amountFen
            self.slices = slices
            self.arrivals = arrivals
        }

        /// When the last round is drawn; 0 without a draw.
        var lastDrawNs: UInt64 {
            draw.map { opensNs + UInt64($0.lastDrawMs(startMs: 0)) * 1_000_000 } ?? 0
        }

        /// Why a node would reject its funding or its draw; nil if it would not.
        public func problem() -> String? {
            if isFunded, durability != .journal {
                return "a funded rain has the durability journal"
            }
            guard let draw else { return nil }
            if let problem = draw.problem(units: packets, durability: durability) {
                return problem.text
            }
            guard closesAfterNs ?? .max >= lastDrawNs else {
                return "it closes before its last draw; close later, or shorten draw or rounds"
            }
            guard packets / draw.rounds / Int64(slices) < DrawRule.mostUnitsPerSlice else {
                return "a slice draws fewer than \(DrawRule.mostUnitsPerSlice) units in a round; "
                    + "use more slices or rounds"
            }
            return nil
        }
    }

    /// When users send, counted from the run's start. Open loop: nobody waits for others.
    public enum Arrivals: Sendable, Hashable {
        /// The notification reaches the phone; then the human reacts.
        case notified(Distribution, reaction: Distribution)
        case recorded(ArrivalHistogram)
    }

    public struct Objective: Sendable, Hashable {
        /// In percent, above 0 and up to 100 (the longest of all).
        public var percentile: Double
        public var atMostNs: UInt64

        public init(percentile: Double, atMostNs: UInt64) {
            self.percentile = percentile
            self.atMostNs = atMostNs
        }
    }

    /// Nodes that die together and stay away. What is queued there is lost with them; a batch
    /// that has begun is finished.
    public struct Loss: Sendable, Hashable {
        public enum Target: Sendable, Hashable {
            case random
            /// The nodes whose slices serve the most users.
            case busiest
            /// The home of the pool with the most users, and then the busiest nodes.
            case home
            /// All nodes of an availability zone, in one region or in all. `nodes` is ignored.
            case zone(String, region: Int?)
        }

        public var target = Target.random
        public var nodes: Int
        public var atNs: UInt64
        /// How long after that everybody knows: balancers send nobody there any more, and nodes
        /// answer `lost` for its slices. Nil leaves it to `failoverNs`.
        public var detectedAfterNs: UInt64?
        /// When a client without a reply tries another node.
        public var retryAfterNs: UInt64 = 1_000_000_000
        /// A WebSocket that has ended dials again between half of this time and all of it. Nil leaves
        /// that to its `RetryPolicy`.
        public var redialNs: UInt64?
        /// True if the nodes close no socket, as without power or network.
        public var isSilent = false

        public init(nodes: Int, atNs: UInt64) {
            self.nodes = nodes
            self.atNs = atNs
        }
    }

    /// The time from a loss until its shards are served again, or are known to be lost.
    ///
    /// With backups, it is what `bench/zone-failover` measures at that distance from the arbiter.
    func failoverNs(_ loss: Loss) -> UInt64 {
        if let givenNs = loss.detectedAfterNs { return givenNs }
        guard replicas > 1 else { return 2_000_000_000 }
        let farNs = links.node.quantileNs(0.5) + (zones.count > 1 ? links.far.quantileNs(0.5) : 0)
        let roundTripNs = 2 * (links.arbiter?.quantileNs(0.5) ?? farNs)
        return Self.nearFailoverNs + Self.arbiterRoundTrips * roundTripNs
    }

    private static let nearFailoverNs: UInt64 = 1_250_000_000
    private static let arbiterRoundTrips: UInt64 = 2

    /// What is wrong with it; nil where nothing is.
    public var problem: String? {
        guard nodes >= 1, nodes <= 10_000 else { return "nodes must be 1 to 10000" }
        guard shards >= 1, shards <= Limits.shards, shards & (shards - 1) == 0 else {
            return "shards must be a power of two up to \(Limits.shards)"
        }
        guard shards >= nodes else {
            return
                "there are more nodes than shards; raise shards above \(shards), or use fewer nodes"
        }
        guard cores >= 1, shards >= loops else {
            return "\(nodes) nodes with \(cores) cores need at least \(loops) shards"
        }
        guard replicas >= 1, replicas <= min(3, nodes) else {
            return "replicas must be 1 to 3, and at most the number of nodes"
        }
        guard (1...loops).contains(cpus ?? 1) else { return "cpus must be 1 to nodes × cores" }
        if replicas == 1, let pool = pools.first(where: { $0.durability == .replicated }) {
            return "\(pool.name) is replicated, which needs replicas: 2 or 3"
        }
        guard rooms.count <= 1_000 else { return "rooms must be at most 1000" }
        guard Set(rooms.map(\.name)).count == rooms.count else {
            return "two rooms have the same name"
        }
        if let problem = entrance.problem { return problem }
        guard (1_000_000...60_000_000_000).contains(maxWaitNs) else {
            return "max-wait must be 1ms to 1m"
        }
        if let audience {
            guard entrance.hasStandingPhones else {
                return
                    "a show's viewers hold WebSockets; use via: websocket, without connected: false"
            }
            guard audience.work <= Double(Self.usersLimit) else {
                return "the show has more than \(Self.usersLimit) requests; shorten its duration"
            }
        }
        guard bandwidth == nil || entrance.hasStandingPhones else {
            return "bandwidth is judged only for phones on WebSockets; add a show, or remove it"
        }
        guard !pools.isEmpty || audience != nil, pools.count <= 1_000 else {
            return "pools must be 1 to 1000"
        }
        guard Set(pools.map(\.name)).count == pools.count else {
            return "two pools have the same name"
        }
        for pool in pools {
            if let problem = pool.problem() {
                return "\(pool.name): \(problem)"
            }
            let named = (pool.regionShares ?? []).map(\.name.description)
            // A pool of one region serves everybody there.
            if regions.count > 1, named.count > 1 || !Set(named).isSubset(of: regions),
                Set(named) != Set(regions)
            {
                return "\(pool.name) would reject some users; give it one or all of the regions "
                    + regions.joined(separator: ", ")
            }
        }
        guard users <= Self.usersLimit else { return "more than \(Self.usersLimit) users" }
        if mostSettlingNs[.wallets] != nil, !pools.contains(where: \.isFunded) {
            return "the SLO limits wallets, but no rain is funded"
        }
        if mostSettlingNs[.consumers] != nil, consumerEvents == nil {
            return "the SLO limits consumers; add consumers: {events: N} with their events a second"
        }
        guard losses.allSatisfy({ $0.retryAfterNs > 0 }) else {
            return "clients must wait before they try again"
        }
        guard regions.count <= Limits.regions, Set(regions).count == regions.count else {
            return "regions must be at most \(Limits.regions), with different names"
        }
        guard regions.count * replicas <= nodes else {
            return
                "each region holds all copies of its shards, so use at least \(regions.count * replicas) nodes"
        }
        guard zones.count <= nodes, !zones.isEmpty else { return "more zones than nodes" }
        guard abs(zones.reduce(0) { $0 + $1.users } - 1) < 1e-9,
            abs(zones.reduce(0) { $0 + $1.nodes } - 1) < 1e-9
        else {
            return
                "the \(regions.isEmpty ? "zones" : "regions")' users, and their nodes, must add up to 100%"
        }
        for loss in losses {
            guard case .zone(let zone, _) = loss.target, size(of: loss) == 0 else { continue }
            let known = Set(topologyNodes.map(\.zone)).sorted().joined(separator: ", ")
            return "the lost zone \(zone) has no node; the zones are \(known)"
        }
        return lostNodes < nodes ? nil : "after the losses, no node would be left"
    }

    /// What the event queue's 2^32 sequences and the report's counters are good for.
    public static let usersLimit: UInt64 = 400_000_000
}
