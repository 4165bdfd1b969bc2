import CapacitySimulator
import EdgeCluster
import EdgeTypes
import StrictYAML
import TopologyFiles

/// A pool of a pool file, with its values as a scenario would write them.
public struct DeclaredPool: Sendable {
    let name: String
    let values: [String: String]

    /// - Parameter values: by the keys of a scenario's pool. They include `kind`.
    public init(name: String, values: [String: String]) {
        (self.name, self.values) = (name, values)
    }
}

/// The topology file and the pool file that a scenario names. They give it its defaults.
struct ClusterFiles {
    private(set) var topology: Topology?
    private var topologyPath = ""
    private var hasLoopPorts = false
    private var pools: [DeclaredPool] = []
    private var poolPath: String?

    init(
        _ map: inout StrictMap, load: (String) throws -> String?,
        loadPools: (String) throws -> [DeclaredPool]
    ) throws(StrictYAMLError) {
        if let value = map.optional("topology") {
            let path = try value.text()
            let text: String?
            do { text = try load(path) } catch { throw value.error("\(error)") }
            guard let text else { throw value.error("cannot read \(path)") }
            let file = try TopologyFile.read(text, file: path)
            (topology, topologyPath) = (file.topology, path)
            hasLoopPorts = file.addresses.allSatisfy { !$0.loopPorts.isEmpty }
        }
        if let value = map.optional("pool-file") {
            let path = try value.text()
            do { pools = try loadPools(path) } catch { throw value.error("\(error)") }
            poolPath = path
        }
    }

    /// Simulated nodes are alike, so each gets the cores of the smallest, as far as the shards allow.
    func apply(to scenario: inout CapacityScenario) {
        guard let topology else { return }
        (scenario.topology, scenario.replicas) = (topology, topology.replicas)
        let cores = topology.regions.flatMap(\.nodes).compactMap(\.cores).min() ?? 1
        scenario.cores = max(1, min(cores, scenario.shards / scenario.nodes))
        scenario.hasLoopPorts = hasLoopPorts
    }

    /// True if the scenario describes a real cluster, whose pools have a node's defaults.
    var areNamed: Bool { topology != nil || poolPath != nil }

    /// The topology's regions, with users in proportion to their weights; nil for one region.
    var regions: [(name: String, zone: CapacityScenario.Zone)]? {
        guard let topology, topology.regions.count > 1 else { return nil }
        let weight = Double(topology.regions.reduce(0) { $0 + $1.weightMilli })
        return topology.regions.map {
            let nodes = Double($0.nodes.count) / Double(topology.nodeCount)
            return ($0.name, .init(users: Double($0.weightMilli) / weight, nodes: nodes))
        }
    }

    /// A scenario's pool with those values of the pool file that it does not give itself.
    func completing(_ pool: StrictValue) throws(StrictYAMLError) -> StrictValue {
        guard let poolPath, case .map(let fields) = pool.content else { return pool }
        func text(_ key: String) -> String? { try? fields.first { $0.key == key }?.value.text() }
        guard let name = text("name") else { return pool }
        let found = pools.filter {
            $0.name == name
                && (text("kind")?.lowercased() ?? $0.values["kind"]) == $0.values["kind"]
        }
        guard found.count < 2 else {
            throw pool.error("\(poolPath) has more than one \(name); add kind: rain or kind: sale")
        }
        guard let declared = found.first else {
            if text("kind") != nil { return pool }
            throw pool.error("\(poolPath) has no \(name); check the name, or add kind and terms")
        }
        var pool = pool
        for (key, value) in declared.values.sorted(by: { $0.key < $1.key })
        where !fields.contains(where: { $0.key == key }) {
            pool = try pool.replacing(key, by: value)
        }
        return pool
    }

    /// How the scenario differs from the cluster, in sentences for the report.
    func differences(of scenario: CapacityScenario) -> [String] {
        func copies(_ count: Int) -> String { count == 1 ? "1 copy" : "\(count) copies" }
        var found: [String] = []
        if let topology {
            if scenario.replicas != topology.replicas {
                found.append(
                    "This run has \(copies(scenario.replicas)) of each shard, but \(topologyPath) "
                        + "has \(copies(topology.replicas)).")
            }
            if scenario.nodes != topology.nodeCount {
                found.append(
                    "This run has `nodes: \(scenario.nodes)`, but \(topologyPath) has "
                        + "\(topology.nodeCount).")
            }
            let nodes = topology.regions.flatMap(\.nodes)
            if let node = nodes.first(where: { ($0.cores ?? scenario.cores) != scenario.cores }),
                let cores = node.cores
            {
                found.append(
                    "This run has `cores: \(scenario.cores)`, but \(topologyPath) gives "
                        + "\(node.name) \(cores).")
            }
        } else if scenario.replicas == 1, scenario.nodes > 1 {
            found.append(
                "This run has 1 copy of each shard, and names no `topology` to compare that with. "
                    + "A cluster with more copies is slower.")
        }
        let other = scenario.pools.filter { pool in
            let kind = pool.isSale ? "sale" : "rain"
            let declared = pools.first { $0.name == pool.name && $0.values["kind"] == kind }
            let real = declared?.values["durability"]?.lowercased() ?? "journal"
            return areNamed ? "\(pool.durability)" != real : pool.durability == .memory
        }
        if let first = other.first {
            let more = other.count > 1 ? " (and \(other.count - 1) more)" : ""
            let declared = pools.first { $0.name == first.name }?.values["durability"]
            let real =
                declared.map { "\(poolPath ?? "") has \($0)" } ?? "a node's default is journal"
            found.append(
                "In this run \(first.name)\(more) has the durability \(first.durability), "
                    + "but \(real).")
        }
        return found
    }
}
