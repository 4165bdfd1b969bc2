import Rollout

/// A model of a folder, its machines and their cluster. It records each harm that a step does.
struct Site {
    /// What a node has read, or would read at its start.
    struct Files: Equatable {
        var settings: [String: String]
        var secrets: [String: String]
        var zone: String

        var keys: [Substring] {
            (secrets["secrets/cluster_key"] ?? "").split { $0 == "," || $0.isNewline }
        }
    }

    struct Process {
        var files: Files
        var release: Int
        /// Ticks until it serves.
        var startsIn = 2
    }

    struct Host {
        var node: String?
        var replies = true
        /// The newest protocol of its package.
        var release = 26
        var files: Files?
        var process: Process?
        var data = Machine.Data.nothing
    }

    // The folder.
    /// By node: its host.
    var topology = ["n1": "h1", "n2": "h2", "n3": "h3"]
    var zones: [String: String] = [:]
    var secrets = EnvironmentFile("DOWNPOUR_CLUSTER_KEY=old\nDOWNPOUR_ADMIN_TOKEN=first\n")
    var rotation: [RotationStage] = []
    var restore: Restore?
    var mayFinish = false

    // The machines and the cluster.
    var hosts = Dictionary(uniqueKeysWithValues: (1...6).map { ("h\($0)", Host()) })
    var nginxList: [String: String] = [:]
    var applied: [String: String] = [:]
    /// The nodes that hold shards.
    var holders: Set<String> = []
    var protocolVersion = 26
    var replicas = 2
    var movesIn = 0
    /// Ticks until every shard has its copies again.
    var copiesIn = 0
    var otherProblems: [ClusterState.Problem] = []

    var harms: [String] = []
    /// The nodes that were stopped while they ran, in order.
    var stops: [String] = []

    func wantedFiles(of node: String) -> Files {
        let names = ["DOWNPOUR_CLUSTER_KEY", "DOWNPOUR_ADMIN_TOKEN"]
        let installed = InstalledSettings(shared: secrets, own: EnvironmentFile(), secrets: names)
        return Files(
            settings: installed.readAtStart, secrets: installed.secretFiles,
            zone: zones[node] ?? "a")
    }

    /// By node: the host on which it serves.
    var serving: [String: String] {
        hosts.reduce(into: [:]) { all, entry in
            guard let node = entry.value.node, entry.value.process?.startsIn == 0 else { return }
            all[node] = entry.key
        }
    }

    private var down: [String] { Set(applied.keys).subtracting(serving.keys).sorted() }

    // MARK: What a driver reads

    var situation: Situation {
        let leaving = serving.filter { topology[$0.key] != $0.value }
        let places = topology.sorted { $0.key < $1.key } + leaving.sorted { $0.key < $1.key }
        var situation = Situation(
            machines: places.map { machine(of: $0.key, on: $0.value) },
            cluster: serving.isEmpty ? nil : cluster,
            upgrade: Upgrade(
                newestProtocol: 27, pin: secrets["DOWNPOUR_PROTOCOL"].flatMap { Int($0) },
                mayFinish: mayFinish))
        situation.balancers = [Balancer(host: "nginx", hasList: nginxList == topology)]
        (situation.rotation, situation.restore) = (rotation, restore)
        return situation
    }

    private func machine(of node: String, on name: String) -> Machine {
        let (host, wanted) = (hosts[name] ?? Host(), wantedFiles(of: node))
        var machine = Machine(node: node, host: name, process: .stopped)
        (machine.isWanted, machine.replies) = (topology[node] == name, host.replies)
        (machine.hasFiles, machine.data) = (host.files == wanted, host.data)
        guard let process = host.process else { return machine }
        machine.process = process.startsIn > 0 ? .changing : .running
        machine.needsReload = process.files.secrets != wanted.secrets
        machine.needsRestart =
            process.files.settings != wanted.settings || process.files.zone != wanted.zone
        machine.hasNewExecutable = process.release != host.release
        return machine
    }

    private var cluster: ClusterState {
        var state = ClusterState(
            running: Set(serving.keys), replicas: replicas, protocolVersion: protocolVersion)
        state.misplaced = Set(
            serving.filter { hosts[$0.value]?.process?.files.zone != zones[$0.key] ?? "a" }.keys)
        state.isApplied = applied == topology
        state.removals = Set(applied.keys).subtracting(topology.keys).sorted()
        state.moves = movesIn > 0 ? .moving(movesIn) : .settled
        state.problems = otherProblems
        if !down.isEmpty { state.problems.append(.warning("node_down", down)) }
        if copiesIn > 0 { state.problems.append(.warning("shards_short")) }
        return state
    }

    // MARK: Time

    mutating func tick() {
        for (name, host) in hosts where host.process?.startsIn ?? 0 > 0 {
            hosts[name]?.process?.startsIn -= 1
        }
        if down.isEmpty, copiesIn > 0 {
            copiesIn -= 1
        } else if down.isEmpty, movesIn > 0 {
            movesIn -= 1
            if movesIn == 0 { holders = Set(applied.keys) }
        }
        let spoken = serving.values.compactMap { hosts[$0]?.process }.map { process in
            process.files.settings["DOWNPOUR_PROTOCOL"].flatMap { Int($0) } ?? process.release
        }
        if down.isEmpty, let lowest = spoken.min() {
            protocolVersion = max(protocolVersion, lowest)
        }
        check()
    }

    private mutating func check() {
        let rings = hosts.values.compactMap { $0.process?.files.keys }
        if rings.contains(where: { sender in rings.contains { !$0.contains(sender[0]) } }) {
            harms.append("a node cannot read another's traffic")
        }
        let nodes = hosts.values.filter { $0.process != nil }.map(\.node)
        if Set(nodes).count != nodes.count { harms.append("a node runs twice") }
    }

    // MARK: What a driver does

    typealias Effect = (inout Site) -> Void

    /// A step's parts. A driver may be killed between any two.
    func effects(of step: Step) -> [Effect] {
        func each(_ nodes: [String], _ body: @escaping (inout Site, String, String) -> Void)
            -> [Effect]
        {
            nodes.map { node in { site in body(&site, node, site.topology[node] ?? "") } }
        }
        switch step {
        case .pinProtocol(let version): return [{ $0.secrets["DOWNPOUR_PROTOCOL"] = "\(version)" }]
        case .finishUpgrade: return [{ $0.secrets["DOWNPOUR_PROTOCOL"] = nil }]
        case .copyFiles(let nodes):
            return each(nodes) { site, node, host in
                let files = site.wantedFiles(of: node)
                site.hosts[host]?.files = files
            }
        case .reload(let nodes):
            return each(nodes) { site, _, host in
                let secrets = site.hosts[host]?.files?.secrets ?? [:]
                site.hosts[host]?.process?.files.secrets = secrets
                site.check()
            }
        case .start(let nodes): return each(nodes) { $0.start($1, on: $2) }
        case .restart(let node):
            return each([node]) { $0.stop($1, on: $2) } + each([node]) { $0.start($1, on: $2) }
        case .retire(let node, let host): return [{ $0.retire(node, on: host) }]
        case .applyTopology: return [{ $0.apply() }]
        case .renewLists: return [{ $0.nginxList = $0.topology }]
        case .rotate(let stage):
            return [
                { $0.secrets.rotate(stage, clusterKey: "new") { "second" } },
                { $0.rotation.removeFirst() },
            ]
        case .restoreStore: return [{ $0.restore?.hasStore = true }]
        case .restoreData(let nodes):
            return each(nodes) { site, node, host in
                if site.hosts[host]?.data != .nothing { site.harms.append("\(node) lost its data") }
                site.hosts[host]?.data = .restored
            }
        case .recover(let gone):
            return [
                { site in for node in gone { site.applied[node] = nil } }, { $0.restore = nil },
            ]
        }
    }

    private mutating func start(_ node: String, on name: String) {
        guard var host = hosts[name], let files = host.files, host.process == nil else {
            return harms.append("\(node) cannot start")
        }
        if let restore, !restore.hasStore || restore.nodes.contains(node) && host.data != .restored
        {
            harms.append("\(node) starts before it is restored")
        }
        (host.node, host.process) = (node, Process(files: files, release: host.release))
        if host.data == .nothing { host.data = .other }
        hosts[name] = host
        check()
    }

    private mutating func stop(_ node: String, on host: String) {
        if holders.contains(node) {
            if copiesIn > 0 || !down.isEmpty { harms.append("\(node) stops with the last copies") }
            (copiesIn, movesIn) = (3, 2)
        }
        stops.append(node)
        hosts[host]?.process = nil
    }

    private mutating func retire(_ node: String, on host: String) {
        if topology[node] == nil, holders.contains(node) || nginxList[node] != nil {
            harms.append("\(node) is retired while it is in use")
        }
        stop(node, on: host)
    }

    private mutating func apply() {
        if topology.keys.contains(where: { serving[$0] == nil }) || !cluster.misplaced.isEmpty {
            harms.append("the topology is applied to nodes that do not fit it")
        }
        if nginxList.keys.contains(where: { topology[$0] == nil && applied[$0] != nil }) {
            harms.append("nginx sends users to a node that is being emptied")
        }
        (applied, movesIn) = (topology, 3)
        holders.formUnion(topology.keys)
    }

    mutating func crash(_ host: String) {
        hosts[host]?.process = nil
        hosts[host]?.replies = false
        copiesIn = 3
    }

    /// One run of a driver, which is killed once it has had that many effects.
    ///
    /// - Returns: nil if it was killed; a wait if that does not end.
    @discardableResult
    mutating func install(killedAfter limit: Int = .max, log: (Step) -> Void = { _ in })
        -> Decision?
    {
        var left = limit
        for _ in 0..<300 {
            switch situation.next {
            case .take(let step):
                log(step)
                for effect in effects(of: step) {
                    guard left > 0 else { return nil }
                    left -= 1
                    effect(&self)
                }
            case .wait: tick()
            case .halt, .done: return situation.next
            }
        }
        return situation.next
    }

    /// Three nodes that match the folder.
    static var running: Site {
        var site = Site()
        site.install()
        return site
    }
}

extension ClusterState.Problem {
    static func warning(_ kind: String, _ subjects: [String] = []) -> Self {
        Self(kind: kind, isCritical: false, subjects: subjects, text: kind)
    }
}
