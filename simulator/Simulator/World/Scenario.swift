import EdgeCluster
import EdgeMachine
import EdgeTypes
import Pools

/// What a run simulates: sizes, times and which faults may come. Everything else follows from it
/// and the seed.
public struct Scenario: Sendable, Hashable, Codable {
    public var name = "faults"
    /// Nodes: each on its own, with its pools and its store; or one cluster, whose pools are
    /// spread over all, and which has one store.
    public var nodes = 1
    public var isCluster = false
    /// Copies of each shard of a cluster. Above 1 there is an arbiter.
    public var replicas = 1
    /// True if the nodes run `Membership`. Otherwise they hear of a goodbye after a random delay.
    public var hasGossip: Bool?
    /// The nodes that a changing cluster begins with; the others are spare. Nil if it does not change.
    public var founders: Int?
    /// Most event loops of a node; each seed and node draws its own.
    public var mostCores = 3
    public var shards = 16
    /// Users, of which each takes part in some of the pools.
    public var users = 60
    /// Rains and SKUs a node has; each seed draws their terms.
    public var poolsPerNode = 4
    /// When pools open to users, when faults begin and end, and when the run settles.
    public var opensNs: UInt64 = 1_000_000_000
    public var faultsStartNs: UInt64 = 1_000_000
    public var faultsEndNs: UInt64 = 20_000_000_000
    /// Users act between opening and here.
    public var crowdEndNs: UInt64 = 18_000_000_000
    /// After faults have ended: without progress for so long, the run is not live.
    public var patienceNs: UInt64 = 120_000_000_000
    public var mostFaultsPerKind: UInt64 = 3
    /// Empty: all kinds.
    public var faults: [FaultKind] = []
    /// Kinds that are left out whatever `faults` says.
    public var without: [FaultKind] = []
    /// Between snapshots of a node's shards.
    public var maintenanceNs: UInt64 = 2_500_000_000
    /// For so long closed rains stay in memory once the store has them; 0: for good.
    public var archiveAfterNs: UInt64 = 0
    /// For so long one node is away while nothing else happens; 0: it is not. Of replicas only.
    public var absenceNs: UInt64 = 0
    /// Likewise closed SKUs.
    public var archiveOrdersAfterNs: UInt64 = 0
    /// How long each of two half-failures of links lasts; nil if there are none. Of replicas only.
    public var halfFailureNs: UInt64?
    /// How long one node has a fault that the others must outlast; nil if none has. Of replicas only.
    public var lastingFaultNs: UInt64?
    /// How long one node, or every node, has a slow disk or keeps pausing; nil if none does.
    public var slowNodeNs: UInt64?
    var checksLinks: Bool { halfFailureNs != nil || lastingFaultNs != nil || slowNodeNs != nil }
    /// Most rains have one slice and are packed after every step.
    public var retiresRains = false
    var isArchiving: Bool { archiveAfterNs > 0 || archiveOrdersAfterNs > 0 }
    /// Entries that each core keeps for replicas which miss a few, in bytes.
    public var recentBytes = 4 << 20
    /// Each node begins as an executable that knows only the previous protocol; every start after
    /// its first is that of today's.
    public var isUpgraded = false
    /// The newest protocol that a node knows at its first start.
    var firstProtocol: UInt16 { isUpgraded ? ProtocolVersion.oldestPeer : ProtocolVersion.newest }
    /// How long the orders that fell due in an outage stay open after it. Most workloads have holds
    /// of a few seconds, and a grace in proportion to them.
    var outageGraceMs: Int64 { has(.saleBooks) ? 30_000 : 2_000 }
    /// Regions that the nodes of a cluster are in by turns, named as pools name theirs; 0: they know
    /// of none.
    public var regions = 0
    /// Nil if no name carries a region.
    public var regionalNames: RegionalNames?
    /// True if the wallets' clients also use a payment provider.
    public var hasCashier: Bool?
    /// True if that provider also refuses, fails and hangs for a while.
    public var hasProviderMoods: Bool?
    /// True if the wallets' clients mostly fund and grab rains.
    public var hasManyRains: Bool?
    /// True if the wallets' clients also replace scheduled pools.
    public var hasReplacements: Bool?
    /// True if they retry every transfer and hold after its request id has left memory.
    public var hasLateRetries: Bool?
    /// Bytes of a journal segment; 0: each node draws its own.
    public var segmentBytes = 0
    /// Whether each store has a Redis behind it, with consumers of its events.
    public var hasRedis = false
    /// Primaries write checkpoints, and the store deletes its log behind them.
    public var hasCheckpoints = false
    /// Most transactions that a store takes one batch in.
    public var storeWriters = 1
    /// How far clients are from nodes; nil: all of it is drawn.
    public var links: ScenarioLinks?
    /// Where the nodes of a cluster stand and who should hold which shard; nil: all is alike.
    public var topology: ScenarioTopology?
    /// What clients send besides their usual requests.
    public var extras: [Extra]?
    /// Nodes reply to every request of the pools' clients within this time; nil: they have no limit.
    public var requestTimeoutMs: Int64?
    var requestTimeout: RequestTimeout? { requestTimeoutMs.map { RequestTimeout(ms: $0) } }
    /// For so long the arbiter and one node are both down; nil: there is no such outage.
    public var outageNs: UInt64?
    /// For so long the store is down while the nodes restart in turn; nil: there is no such outage.
    public var storeOutageNs: UInt64?
    /// Gives the store two servers and an address that moves, and says where the arbiter is.
    public var switchover: ArbiterPlace?
    /// Nil if the run has no rooms.
    public var rooms: RoomWorkload?
    /// The domains whose workloads run beside the pools: see `DomainWorkloads`.
    public var domains: [String]?
    /// Nil if the run has no wrong clocks beyond small steps and drift.
    public var clocks: WrongClocks?
    var hasWallets: Bool { domains?.contains(WalletWorkload.name) ?? false }

    public enum ArbiterPlace: String, Sendable, Codable {
        case store, etcd
    }

    public init() {}

    /// Whether faults of a kind may come.
    public func allows(_ kind: FaultKind) -> Bool {
        if kind.isHalfFailure || kind == .storeHangs || kind == .storeSwitchover { return false }
        if kind == .staleAddress, switchover == nil { return false }
        if kind.isBetweenNodes || kind == .blackout, !isCluster { return false }
        if kind.isOfArbiter || kind == .shardPowerLoss, replicas == 1 { return false }
        if kind.isWrongDisk, replicas == 1 { return false }
        if kind == .nodeAdded || kind == .nodeRemoved, founders == nil { return false }
        if kind.forgetsNodes, replicas == 1 || nodes < 3 || topology != nil { return false }
        if kind.isOfRedis, !hasRedis { return false }
        if kind.isWrongClock, clocks == nil { return false }
        // These steps are never corrected, so the run could not be judged by the true time.
        if kind == .clockForward || kind == .clockBack, clocks != nil { return false }
        // What a node cannot recover from by itself would end the whole cluster's run.
        if kind.isFatalAlone, isCluster { return false }
        let isAllowed = faults.isEmpty ? !kind.isNamed : faults.contains(kind)
        return isAllowed && !without.contains(kind)
    }

    /// By shard of a cluster with replicas: the nodes that should hold it, the primary first.
    var members: [[UInt16]] {
        if let topology { return topology.members }
        if let founders { return members(on: Array(0..<UInt16(founders))) }
        return (0..<shards).map { shard in
            // A shard stays in its region.
            let first = firstNode(of: shard)
            let peers = (0..<nodes).filter { $0 % max(1, regions) == first % max(1, regions) }
            // From the node whose turn it is, one way round or the other.
            let step = shard / nodes % 2 == 0 ? 1 : peers.count - 1
            let place = peers.firstIndex(of: first) ?? 0
            return peers.indices.prefix(replicas).map {
                UInt16(peers[(place + $0 * step) % peers.count])
            }
        }
    }

    /// The nodes as the arbiter has them. Without a topology, each is a zone of its own.
    var clusterNodes: [ClusterNode] {
        (0..<nodes).map { node in
            ClusterNode(
                name: "n\(node)",
                region: topology?.nodes[node].region ?? "r\(node % max(1, regions))",
                zone: topology?.nodes[node].zone ?? "z\(node)", host: "", http: 0, resp: 0, bus: 0,
                admin: 0)
        }
    }

    /// Where the nodes are, as their cores are told.
    var clusterRegions: ClusterRegions? {
        guard regions > 0 else { return nil }
        return ClusterRegions(
            names: (0..<regions).map { Text64("r\($0)") },
            ofNode: (0..<nodes).map { UInt16($0 % regions) })
    }

    /// Who has a shard.
    func owner(of shard: ShardID) -> Int {
        if let topology { return Int(topology.members[Int(shard)][0]) }
        return isCluster ? firstNode(of: Int(shard)) : 0
    }
}

extension Scenario {
    var smallRains: SmallRainSettings {
        var settings = SmallRainSettings()
        if retiresRains { settings.unpacked = 0 }
        settings.hotRefusals = 8
        return settings
    }
}
