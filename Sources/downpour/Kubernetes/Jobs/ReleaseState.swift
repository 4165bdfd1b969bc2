import CLIShared
import CLITopology
import EdgeTypes
import Rollout
import TopologyFiles

/// One reading of a release's StatefulSets and pods, and of the cluster that runs in them.
struct ReleaseState {
    let sets: [StatefulSetObject]
    let pods: [PodObject]
    var cluster: ClusterState?
    /// The pod that has told of the cluster.
    var informant: PodObject?

    /// What the planner needs to know.
    ///
    /// - Parameter isEarly: true before Helm has changed the StatefulSets. No pod is out of date
    ///   then, and those that are to go do not matter, since Helm stops them afterwards.
    func situation(for wanted: [String], isEarly: Bool) -> Situation {
        var machines = wanted.map { name in
            guard let pod = pods.first(where: { $0.name == name }), !pod.isStopping,
                let revision = sets.first(where: { $0.metadata.name == pod.setName })?.revision
            else { return Machine(node: name, host: name, process: .changing) }
            let isOutdated = !isEarly && pod.revision != revision
            // An old pod that cannot start would be waited for in vain, and serves no shard.
            let idle: Machine.Process = isOutdated ? .stopped : .changing
            var machine = Machine(node: name, host: name, process: pod.runs ? .running : idle)
            machine.needsRestart = isOutdated
            return machine
        }
        for pod in pods where !isEarly && !wanted.contains(pod.name) {
            machines.append(Machine(node: pod.name, host: pod.name, process: .changing))
            machines[machines.count - 1].isWanted = false
        }
        // The values pin the protocol and finish an upgrade, so the planner does neither.
        return Situation(
            machines: machines, cluster: cluster,
            upgrade: Upgrade(newestProtocol: Int(ProtocolVersion.newest)))
    }

    /// True if Helm is about to remove pods, unless the cluster says that they hold nothing.
    func mayLoseShards(keeping wanted: [String]) -> Bool {
        let present = sets.flatMap { set in
            (0..<set.spec.replicas).map { "\(set.metadata.name)-\($0)" }
        }
        guard !Set(present).isSubset(of: wanted) else { return false }
        return cluster.map { !$0.removals.isEmpty || $0.moves != .settled } ?? true
    }

    /// While TLS is turned on or off, nodes with it and nodes without it cannot query each other.
    /// Each side's verdict then counts for its own nodes.
    static func problems(ofSides sides: [(nodes: [String], problems: [ClusterState.Problem])])
        -> [ClusterState.Problem]
    {
        var all: [ClusterState.Problem] = []
        for side in sides {
            let others = Set(sides.flatMap(\.nodes)).subtracting(side.nodes)
            all += side.problems.filter { problem in
                !all.contains(problem)
                    && !(problem.kind == "node_unasked" && others.isSuperset(of: problem.subjects))
            }
        }
        return all
    }
}

extension ReleaseState {
    init(_ release: String, _ api: KubernetesAPI, wanted: TopologyFile) async throws {
        sets = try await api.list(.statefulsets).filter {
            $0.spec.serviceName == release + "-nodes"
        }
        let names = sets.map(\.metadata.name)
        pods = try await api.list(.pods, app: release).filter { names.contains($0.setName) }
        let running = pods.filter { $0.runs && !$0.isStopping }
        var sides: [(nodes: [String], problems: [ClusterState.Problem])] = []
        for side in Dictionary(grouping: running, by: \.hasTLS).values {
            // A node that is being removed may not learn of everything.
            let stays = { (pod: PodObject) in wanted.nodeNames.contains(pod.name) }
            let clients = (side.filter(stays) + side.filter { !stays($0) }).compactMap(\.admin)
            guard let survey = try await ClusterSurvey(clients: clients, for: wanted) else {
                (cluster, informant) = (nil, nil)
                return
            }
            cluster = survey.state
            informant = side.first { $0.admin?.base == survey.client.base }
            sides.append((side.map(\.name), survey.state.problems))
        }
        cluster?.problems = Self.problems(ofSides: sides)
    }
}
