import Cashier
import EdgeCluster
import EdgeCore
import EdgeReconciler
import EdgeRecovery
import EdgeReplica
import EdgeServer
import EdgeStores
import EdgeTypes
import EventDelivery
import Hummingbird
import NodeRuntime
import Pools
import RedisStore
import RedisSync
import Sinks
import StoreQueries
import Synchronization

/// The status of this node, and of the cluster as it sees it.
enum AdminStatus {
    static func add(to routes: AdminRoutes, _ runner: NodeRunner) {
        routes.serve(AdminAPI.status) { _, _ in
            try await status(runner)
        }
        routes.serve(AdminAPI.cluster) { request, _ in
            let probes = request.uri.queryParameters["probe"] == "true"
            if probes { await runner.reconciler?.countConnections(within: .seconds(1)) }
            guard let cluster = runner.cluster else {
                throw AdminProblem(
                    status: .notFound, code: "no-cluster",
                    detail: "this node is not part of a cluster")
            }
            if probes { await cluster.replicas?.proveFailover(within: .seconds(2)) }
            return try await status(cluster, loops: runner.loops.count)
        }
        routes.serve(AdminAPI.shards) { _, _ in
            let copies =
                runner.cluster.map { cluster in
                    cluster.view.copies.map { $0.map(cluster.view.name) }
                } ?? Array(repeating: [runner.options.name], count: runner.options.shards)
            return ShardHolders(shards: copies.enumerated().map { .init(shard: $0, nodes: $1) })
        }
    }

    static func status(_ runner: NodeRunner) async throws -> NodeStatus {
        var status = NodeStatus(
            name: runner.options.name, ready: runner.shared.isReadyNow, cores: runner.loops.count,
            connections: runner.shared.connectionCount,
            replayedEntries: Int64(runner.replayedEntries),
            shardsWaiting: runner.losses.counts.waiting,
            shardsPossiblyLost: runner.losses.counts.reported)
        for loop in runner.loops {
            let counters = try await loop.readCounters().get()
            status.granted += counters.grabs[Int(Outcome.granted.rawValue)]
            status.entries += counters.entries
            status.archivedSlices += counters.archivedSlices
            status.archivedClaims += counters.archivedClaims
            status.archivedOrders += counters.archivedOrders
            let outdated = try await loop.readOutdatedLayouts().get()
            if !outdated.pools.isEmpty {
                status.outdatedPools = (status.outdatedPools ?? []) + outdated.pools
            }
            if !outdated.groups.isEmpty {
                status.outdatedGroups = (status.outdatedGroups ?? []) + outdated.groups
            }
        }
        if runner.isCopy.load(ordering: .relaxed) { status.isCopy = true }
        status.memoryBytes = ProcessMemory.usedBytes
        status.memoryLimitBytes = runner.options.maxMemoryBytes
        status.sharedSettings = runner.options.sharedSettings.sorted { $0.key < $1.key }.map {
            .init(variable: $0.key, value: $0.value)
        }
        status.installation = runner.installation.agreed.map {
            .init(id: $0.name, source: $0.source, drawnMs: $0.drawnMs)
        }
        let quarantined = try await quarantinedUnits(runner)
        if quarantined.count > 0 {
            status.quarantined = .init(units: quarantined.count, pools: quarantined.pools)
        }
        if !quarantined.leftOut.isEmpty { status.leftOut = Tally.list(quarantined.leftOut) }
        if runner.shared.isAccessListStale { status.revocationsStale = true }
        status.unfit = unfit(runner)
        if case let readings = runner.certificateWatch.readings(runner), !readings.isEmpty {
            status.certificates = readings.map {
                .init(use: $0.use.rawValue, name: $0.name, endsMs: $0.endsMs, error: $0.error)
            }
        }
        let books = try await BooksRepair(runner).standing()
        (status.shardsUnrepaired, status.hasWallets) = (books.unrepaired, books.hasWallets)
        if let cluster = runner.cluster {
            status.stopped = try await StoppedShards.own(cluster)
            status.firstHand = try await StoppedShards.firstHand(cluster, loops: runner.loops.count)
        }
        let startedMs = runner.shared.settings.profile.startedMs
        if runner.isDiskReplaced, runner.shared.settings.clock().wallMs < startedMs + 86_400_000 {
            status.diskReplacedMs = startedMs
        }
        if let replicas = runner.cluster?.replicas {
            status.shardsAwaitingStore = try await replicas.shardsAwaitingStore()
            status.failover = runner.cluster.map { failover(replicas, $0.view) }
        }
        runner.prover?.refreshStatus()
        if let store = runner.reconciler?.status {
            status.store = store.state.rawValue
            (status.lagEntries, status.lagMs) = (Int64(clamping: runner.unreconciled), store.lagMs)
            status.applied = Int64(store.appliedEntries)
            status.storeError = .some(store.currentError)
            status.storeBlocked = .some(blockage(store, runner))
            status.storeProof = store.proof.map {
                .init(
                    ageMs: $0.ageMs, old: $0.isOld,
                    dissenters: runner.names(ofProvers: $0.dissenters),
                    error: runner.prover?.lastError, arbiterProblem: runner.prover?.arbiterProblem)
            }
            if let connections = store.connections {
                status.storeWarning = .some(
                    connections.warning(nodes: runner.cluster?.nodeCount ?? 1))
            }
        }
        if let sample = try await runner.sampleViewers() {
            (status.viewers, status.viewersHopping) = (sample.all, sample.hopping)
        }
        if let reads = runner.history?.counters {
            status.readsByStore = Int64(reads.byPrimary)
            status.readsByReplicas = Int64(reads.byReplicas)
            status.readsTooStale = Int64(reads.stale)
        }
        if case let lines = runner.providerRejections, !lines.isEmpty {
            status.providerRejections = lines
        }
        if case let waiting = runner.payoutBacklogs.filter({ $1.count > 0 }), !waiting.isEmpty {
            status.payouts = waiting.map {
                .init(provider: $0, waiting: $1.count, fen: $1.fen, doneInMs: $1.doneInMs)
            }
        }
        if let redis = runner.follower?.status {
            (status.redis, status.redisConnected) = (redis.state.rawValue, redis.connected)
            status.redisLagEntries = Int64(clamping: redis.lagEntries)
            (status.redisLagMs, status.deadLetters) = (redis.lagMs, redis.deadLetters)
            status.redisError = .some(redis.currentError)
        }
        status.breakers = await runner.breakers().map(breaker)
        status.consumerGroups = await runner.groupWatch?.groups()?.map { NodeStatus.Group($0) }
        let unwritten = (status.consumerGroups ?? []).compactMap {
            EventFilter(unchecked: $0.types).problem(
                of: "group \($0.name)", runner.options.extraEvents)
        }
        if case let all = unwritten + (runner.reconciler?.status.replicationWarnings ?? []),
            !all.isEmpty
        {
            status.warnings = all
        }
        status.clock = AdminClock.reply(try await runner.clockReport(), runner)
        return status
    }

    private static func unfit(_ runner: NodeRunner) -> NodeStatus.Unfit? {
        let verdict = runner.cluster?.links.verdict
        let lack: Unfitness? =
            runner.writers.contains { $0.isFull }
            ? .diskFull : runner.shared.isMemoryFull.load(ordering: .relaxed) ? .memoryFull : nil
        guard let reason = verdict?.unfitness ?? lack else { return nil }
        var reply = NodeStatus.Unfit(
            reason: reason.rawValue, cause: reason.text, remedy: reason.remedy)
        if reason.isLag, let obstacle = verdict?.obstacle {
            reply.obstacle = obstacle.rawValue
            reply.cause += "; it keeps its shards, because \(obstacle.text)"
        }
        return reply
    }

    static func quarantinedUnits(_ runner: NodeRunner) async throws -> QuarantinedUnits {
        var found = QuarantinedUnits()
        for loop in runner.loops { found.add(try await loop.readQuarantinedUnits().get()) }
        return found
    }

    private static func breaker(_ breaker: BreakerStatus) -> NodeStatus.Breaker {
        var reply = NodeStatus.Breaker(
            target: breaker.target, state: breaker.state.rawValue, failures: breaker.failures,
            error: breaker.error, lagMs: breaker.lagMs)
        guard let sink = breaker.sink else { return reply }
        (reply.sender, reply.senders) = (.some(sink.sender), sink.senders)
        (reply.retrying, reply.deadLetters) = (sink.retrying, sink.deadLetters)
        return reply
    }

    private static func blockage(_ store: ReconcilerStatus, _ runner: NodeRunner) -> NodeStatus
        .Blockage?
    {
        guard store.lastingError != nil || !store.incompleteShards.isEmpty else { return nil }
        let removed = runner.cluster.map { cluster in
            cluster.plan.nodes.indices.filter(cluster.view.isRetired).map(cluster.view.name)
        }
        return .init(
            error: store.lastingError, shards: store.incompleteShards.sorted(),
            removedNodes: removed ?? [])
    }

    private static func failover(_ replicas: ReplicaService, _ view: ClusterView) -> FailoverStatus
    {
        let (probe, nowNs) = replicas.failover.withProbe { ($0, $1) }
        let failure = probe.failure(nowNs: nowNs)
        let ageMs = probe.provedNs.map { Int64((nowNs - $0) / 1_000_000) }
        let absent = view.absentNodes
        let state = failure != nil ? "suspended" : ageMs == nil ? "unknown" : "works"
        return FailoverStatus(
            state: state, probeAgeMs: ageMs, reason: failure?.reason.rawValue,
            remedy: failure?.remedy(absent: absent),
            lastError: failure.map { completeAdvice(in: $0.error, absent: absent) }
                ?? probe.lastError)
    }

    /// The arbiter's errors advise an acceptance without knowing which nodes it would wait for.
    static func completeAdvice(in error: String, absent: [String]) -> String {
        guard error.hasSuffix("downpour cluster arbiter accept") else { return error }
        return error + absent.map { " --without " + $0 }.joined()
    }

    static func status(_ cluster: ClusterService, loops: Int) async throws -> ClusterReply {
        let (view, reach) = (cluster.view, try await cluster.numbers().reach)
        let held = view.copies
        // After the holders, so that it names all of them.
        let plan = cluster.plan
        let agent = try await cluster.replicas?.withNode { $0.agent }
        let (rows, unserved) = (agent?.rows, cluster.unservedShards(reach: reach))
        let (links, wanted) = (cluster.links.verdict, view.wantedCopies)
        var members = plan.nodes.enumerated().map { number, node in
            ClusterReply.Member(
                name: node.name, protocol: cluster.newestProtocol(of: number),
                state: view.state(number).rawValue, region: node.region, zone: node.zone,
                http: node.address(node.http), resp: node.address(node.resp),
                bus: node.address(node.bus), admin: node.address(node.admin),
                linked: number == plan.own || reach[number] == loops,
                sidelined: links.sidelined.contains(number))
        }
        for (shard, holders) in held.enumerated() {
            for holder in holders where holder < members.count { members[holder].copies += 1 }
            guard let owner = holders.first, owner < members.count else { continue }
            members[owner].shards += 1
            if let rows {
                members[owner].epoch = max(members[owner].epoch ?? 0, rows[shard]?.epoch ?? 0)
            }
        }
        let target = try await cluster.replicas?.withNode { $0.target }
        if let target, let file = TopologyDrift.file(target.topology.file ?? plan.fileText) {
            let drift = TopologyDrift(file, members: target.members, nodes: plan.nodes)
            for number in members.indices where !view.isRetired(number) {
                if drift.isUnplaced(number) { members[number].unplaced = true }
                let overridden =
                    number == plan.own ? plan.overridden : view.overriddenValues(of: number)
                members[number].appliedHost = overridden.flatMap {
                    drift.otherHost(of: number, overridden: $0["host"])
                }
            }
        }
        let findings = StoppedShards(view: view, agent: agent)
        var reply = ClusterReply(
            cluster: plan.name, node: plan.nodes[plan.own].name, shards: plan.shards,
            replicas: wanted, short: held.count { $0.count < wanted },
            shardsLackingNodes: Tally.list(view.shardsLackingNodes), unserved: unserved.count,
            stopped: findings.explain(unserved) { $0 < members.count && members[$0].linked },
            stranded: findings.stranded,
            protocol: Int(view.spoken), protocolKnown: view.agreedProtocol != nil,
            protocolFloor: Int(view.protocolFloor),
            stopPrepared: agent?.isClusterStopping ?? false,
            failover: cluster.replicas.map { failover($0, view) })
        for (number, member) in members.enumerated() {
            let isRemoved = view.isRetired(number)
            if isRemoved {
                reply.removed.append(.init(name: member.name, host: plan.nodes[number].host))
            }
            // A removed node is listed for as long as it runs or holds a shard.
            if !isRemoved || member.copies > 0 || view.state(number) == .alive {
                reply.nodes.append(member)
            }
        }
        reply.undumpedRemovalMs = target?.undumpedRemovalMs
        let global = held[Topology.globalShard].map { plan.nodes[$0] }
        reply.globalShard = ClusterReply.Place(
            region: global.first?.region, nodes: global.map(\.name))
        reply.brokenLinks = links.broken.map { [view.name($0.low), view.name($0.high)] }
        return reply
    }
}

extension NodeStatus.Group {
    package init(_ group: QueueStanding) {
        self.init(
            name: group.name, waiting: group.waiting, leased: group.leased,
            retrying: group.retrying, deadLetters: group.deadLetters, lagMs: group.lagMs,
            types: group.types, attempts: group.attemptLimit ?? 0,
            after: group.isEarly ? "commit" : "store")
    }
}
