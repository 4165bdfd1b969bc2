/// The order of steps, for hosts and for pods.
extension Situation {
    /// At most one node stops at a time, and only while the verdict allows it.
    package var next: Decision {
        let silent = wanted.filter { !$0.replies }.map(\.host)
        let hosts = silent + balancers.filter { !$0.replies }.map(\.host)
        guard hosts.isEmpty else { return .halt(.silent(hosts: hosts)) }
        if let decision = fillMachines() ?? checkAddresses() ?? deliverFiles() ?? startNodes() {
            return decision
        }
        guard let cluster else { return .wait(.reply) }
        return gatherNodes(cluster) ?? placeShards(cluster) ?? renewProcesses(cluster)
            ?? conclude(cluster)
    }

    private var wanted: [Machine] { machines.filter(\.isWanted) }

    private func names(where isMeant: (Machine) -> Bool) -> [String] {
        wanted.filter(isMeant).map(\.node)
    }

    /// The machines that are not wanted, and may still run a node.
    private var leaving: [Machine] {
        machines.filter { !$0.isWanted && (!$0.replies || $0.process != .stopped) }
    }

    // MARK: Steps that stop no node

    private func fillMachines() -> Decision? {
        guard let restore else { return nil }
        let empty = names { restore.nodes.contains($0.node) && $0.data != .restored }
        guard !empty.isEmpty || !restore.hasStore else { return nil }
        let used = names { $0.data == .other || $0.process != .stopped } + leaving.map(\.node)
        guard used.isEmpty else { return .halt(.notEmpty(used)) }
        return .take(restore.hasStore ? .restoreData(empty) : .restoreStore)
    }

    private func checkAddresses() -> Decision? {
        for machine in wanted {
            if let other = machine.occupant {
                return .halt(.occupied(node: machine.node, by: other))
            }
        }
        return nil
    }

    /// These need no verdict, since a new secret or certificate may be what the cluster lacks.
    private func deliverFiles() -> Decision? {
        if upgrade.pin == nil, let spoken = cluster?.protocolVersion,
            spoken < upgrade.newestProtocol, wanted.contains(where: \.hasNewExecutable)
        {
            return .take(.pinProtocol(spoken))
        }
        let lacking = names { !$0.hasFiles }
        guard lacking.isEmpty else { return .take(.copyFiles(lacking)) }
        let unaware = names { $0.process == .running && $0.needsReload }
        return unaware.isEmpty ? nil : .take(.reload(unaware))
    }

    private func startNodes() -> Decision? {
        // Only the cluster knows whether a node still runs on another machine.
        if cluster == nil, machines.contains(where: { $0.process == .running }) { return nil }
        let elsewhere = leaving.map(\.node)
        let stopped = names { $0.process == .stopped && !elsewhere.contains($0.node) }
        guard stopped.isEmpty else { return .take(.start(stopped)) }
        let changing = machines.filter { $0.replies && $0.process == .changing }.map(\.node)
        return changing.isEmpty ? nil : .wait(.processes(changing))
    }

    // MARK: Steps that need the cluster

    /// Brings each wanted node into the cluster, on its machine and in its zone.
    private func gatherNodes(_ cluster: ClusterState) -> Decision? {
        if let old = leaving.first(where: { old in wanted.contains { $0.node == old.node } }) {
            return cluster.replicas > 1 ? retire(old, cluster) : .halt(.onlyCopies(node: old.node))
        }
        let absent = wanted.filter { !cluster.running.contains($0.node) }
        // Most nodes do without it already, and its old settings may be what keeps it out.
        if let outcast = absent.first(where: \.isOutdated), 2 * absent.count < wanted.count {
            return .take(.restart(outcast.node))
        }
        guard absent.isEmpty else { return .wait(.joining(absent.map(\.node))) }
        if let restore {
            return .take(.recover(gone: restore.nodes.filter { !cluster.running.contains($0) }))
        }
        // A topology is applied only to nodes that are in its zones. And shards do not settle while
        // a node is unfit, which its new settings may cure.
        let troubled = cluster.obstacles().flatMap(\.subjects)
        for machine in wanted where machine.isOutdated {
            let node = machine.node
            if cluster.misplaced.contains(node) { return whenSafe(.restart(node), node, cluster) }
            if troubled.contains(node), cluster.obstacles(toStopping: node).isEmpty {
                return .take(.restart(node))
            }
        }
        return nil
    }

    /// Balancers drop a node before it loses its shards, and learn the new places once those hold.
    private func placeShards(_ cluster: ClusterState) -> Decision? {
        let stale = balancers.filter { !$0.hasList }.map(\.host)
        let renewal: Decision? =
            hasLists && stale.isEmpty ? nil : .take(.renewLists(balancers: stale))
        guard cluster.isApplied else {
            return (cluster.removals.isEmpty ? nil : renewal) ?? .take(.applyTopology)
        }
        switch cluster.moves {
        case .settled: return renewal
        case .moving(let shards): return .wait(.moves(shards: shards))
        case .paused: return .halt(.movesPaused)
        }
    }

    private func renewProcesses(_ cluster: ClusterState) -> Decision? {
        if let emptied = leaving.first { return retire(emptied, cluster) }
        return wanted.first(where: \.isOutdated).map {
            whenSafe(.restart($0.node), $0.node, cluster)
        }
    }

    /// The machines match. What follows changes what is wanted.
    private func conclude(_ cluster: ClusterState) -> Decision {
        if let stage = rotation.first { return .take(.rotate(stage)) }
        let problems = cluster.obstacles()
        guard problems.isEmpty else { return .wait(.health(problems)) }
        return upgrade.pin != nil && upgrade.mayFinish ? .take(.finishUpgrade) : .done
    }

    private func retire(_ machine: Machine, _ cluster: ClusterState) -> Decision {
        guard machine.replies else { return .halt(.silent(hosts: [machine.host])) }
        return whenSafe(.retire(node: machine.node, host: machine.host), machine.node, cluster)
    }

    private func whenSafe(_ step: Step, _ node: String, _ cluster: ClusterState) -> Decision {
        let problems = cluster.obstacles(toStopping: node)
        return problems.isEmpty ? .take(step) : .wait(.verdict(problems))
    }
}
