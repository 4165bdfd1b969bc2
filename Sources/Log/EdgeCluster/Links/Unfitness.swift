/// Why a running node should lead no shard. If several reasons apply, the first is reported.
///
/// The raw values appear in status and metrics.
public enum Unfitness: String, CaseIterable, Sendable {
    case diskFull = "disk_full"
    case diskStalled = "disk_stalled"
    case linkBroken = "link_broken"
    case isolated
    case outnumbered
    case memoryFull = "memory_full"
    case slow
    case unsteady

    /// True if the node rejects new work, but still replicates, forwards and serves reads.
    public var isLackOfRoom: Bool { self == .diskFull || self == .memoryFull }

    /// True if the node does all its work, but late.
    public var isLag: Bool { self == .slow || self == .unsteady }

    public var text: String {
        switch self {
        case .diskFull: "its disk is full"
        case .diskStalled: "its disk is stalled"
        case .linkBroken: "a link to another node is broken"
        case .isolated: "it reaches none of the nodes with which it shares shards"
        case .outnumbered: "it is cut off from most nodes of its region, which run without it"
        case .memoryFull: "it has reached --max-memory"
        case .slow:
            "its disk is slow: syncs take over 100 ms, and five times as long as on its peers"
        case .unsteady:
            "it is unsteady: its leases lapsed twice in a minute, and its partners' did not"
        }
    }

    public var remedy: String {
        switch self {
        case .diskFull:
            "free or add space on the data directory's disk; if the store is behind, fix that first"
        case .diskStalled: "check the data directory's disk, or stop the node"
        case .linkBroken: "check firewalls, routes and the MTU"
        case .isolated: "start those nodes, or check firewalls and routes to their bus ports"
        case .outnumbered: "check firewalls and routes between the nodes' bus ports"
        case .slow:
            "check the data directory's disk, its limits of IOPS and throughput, and what else uses it"
        case .unsteady: "check the machine for CPU limits, stolen time, swapping and lost packets"
        case .memoryFull:
            "close pools, add nodes or raise --max-memory; if the store is behind, fix that first"
        }
    }
}
