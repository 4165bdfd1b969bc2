/// Why a running node should lead no shard. If several reasons apply, the first is reported.
///
/// The raw values appear in status and metrics.
public enum Unfitness: String, CaseIterable, Sendable {
    case diskFull = "disk_full"
    case diskStalled = "disk_stalled"
    case linkBroken = "link_broken"
    case isolated
    case memoryFull = "memory_full"

    /// True if the node rejects new work, but still replicates, forwards and serves reads.
    public var isLackOfRoom: Bool { self == .diskFull || self == .memoryFull }

    public var text: String {
        switch self {
        case .diskFull: "its disk is full"
        case .diskStalled: "its disk is stalled"
        case .linkBroken: "a link to another node is broken"
        case .isolated: "it reaches none of the nodes with which it shares shards"
        case .memoryFull: "it has reached --max-memory"
        }
    }

    public var remedy: String {
        switch self {
        case .diskFull:
            "free or add space on the data directory's disk; if the store is behind, fix that first"
        case .diskStalled: "check the data directory's disk, or stop the node"
        case .linkBroken: "check firewalls, routes and the MTU"
        case .isolated: "start those nodes, or check firewalls and routes to their bus ports"
        case .memoryFull:
            "close pools, add nodes or raise --max-memory; if the store is behind, fix that first"
        }
    }
}
