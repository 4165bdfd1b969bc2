import EdgeCluster
import EdgeTypes
import Synchronization
import TopologyFiles

/// Compares the applied topology with the nodes that run.
struct TopologyDrift {
    private static let parsed = Mutex<(text: String, file: TopologyFile?)>(("", nil))

    /// Parses a text only when it has changed, since each verdict needs it.
    static func file(_ text: String) -> TopologyFile? {
        parsed.withLock {
            if $0.text != text { $0 = (text, try? TopologyFile.read(text, file: "applied")) }
            return $0.file
        }
    }

    private let nodes: [ClusterNode]
    private let hosts: [String: String]
    /// By node: the copies of shards that it should hold.
    private var copies: [Int]
    /// The nodes whose weights explain it if they hold no shard.
    private var light: Set<String>

    /// - Parameter members: by shard, the numbers of the nodes that should hold it.
    init(_ file: TopologyFile, members: [[UInt16]], nodes: [ClusterNode]) {
        self.nodes = nodes
        hosts = Dictionary(file.addresses.map { ($0.node, $0.host) }) { first, _ in first }
        copies = nodes.map { _ in 0 }
        for number in members.joined() where number < nodes.count { copies[Int(number)] += 1 }
        light = file.topology.drainedNodes
        for region in file.topology.regions {
            let held = zip(nodes, copies).reduce(0) { $0 + ($1.0.region == region.name ? $1.1 : 0) }
            let weight = region.nodes.reduce(0) { $0 + $1.weightMilli }
            // A share of less than two copies may be rounded to none.
            light.formUnion(region.nodes.filter { held * $0.weightMilli < 2 * weight }.map(\.name))
        }
    }

    /// True if the node should hold no shard, and the file does not ask for that.
    func isUnplaced(_ number: Int) -> Bool {
        copies[number] == 0 && !light.contains(nodes[number].name)
    }

    /// The node's host in the file, if it runs on another.
    ///
    /// - Parameter overridden: the host in the node's own file, if `--advertise` replaces it.
    func otherHost(of number: Int, overridden: String?) -> String? {
        guard let host = hosts[nodes[number].name] else { return nil }
        return host == nodes[number].host || host == overridden ? nil : host
    }
}
