import EdgeCluster
import EdgeCore
import EdgeJournal
import EdgeMemory
import EdgeReconciler
import EdgeRecovery
import EdgeReplica
import EdgeStores
import EdgeTypes
import Logging

/// What a node with replicas has from its start on, beside its cores and their journal.
struct ReplicaParts: Sendable {
    private(set) var start: ReplicaStart
    let arbiter: any Arbiter
    let store: StoreURL
    let disk: DiskThread
    let shipping: ShippingTable
    /// With the numbers that the arbiter has given.
    let cluster: ClusterPlan
    /// Who it registers as once an operator has accepted the server that answers; nil: it has.
    let registers: Registration?

    struct Registration: Sendable {
        var own: ClusterNode
        var founding: ClusterFounding
    }

    /// nil: a node on its own, or of a cluster without an arbiter. Waits for an arbiter that cannot be
    /// reached: machines come back from a loss of power in any order.
    ///
    /// - Throws: where the arbiter refuses this node, or the disk's records cannot be read.
    init?(_ options: NodeOptions, _ directory: JournalDirectory, _ log: Logger) async throws {
        guard var cluster = options.cluster, let plan = cluster.replicas else { return nil }
        guard let store = try NodeRunner.storeURL(options) else {
            throw ClusterError(
                description: "the arbiter is with the store, and DOWNPOUR_STORE_URL says none")
        }
        let (sole, lives) = try Self.identity(of: directory, log)
        let own = cluster.nodes[cluster.own]
        let founding = cluster.founding(plan)
        let (asked, known, isCopy) = try await Self.reach(store, own, founding, options, log)
        arbiter = asked
        cluster.nodes = known.nodes
        let target = known.target
        registers = isCopy ? Registration(own: own, founding: founding) : nil
        guard let number = cluster.nodes.firstIndex(where: { $0.name == own.name }) else {
            preconditionFailure("an arbiter that forgets")
        }
        cluster.own = number
        // Later than any before, and no other node's. A new disk knows of none, and an earlier one
        // may have been numbered by a clock that was ahead, so the arbiter's rows count too.
        let news = try? asked.read(after: 0)
        guard news?.facts?.fences(lives, of: UInt64(number)) != true else {
            throw ClusterError(description: ReplicaEvent.Reason.forgotten.text)
        }
        let members = news?.configurations.flatMap(\.members) ?? []
        let forgotten = news?.facts?.forgotten[UInt16(number)] ?? 0
        let lastLife = members.filter { $0.node == UInt64(number) }.map(\.boot).max() ?? 0
        let wallMs = UInt64(clamping: SystemClock.now().wallMs)
        let lifeMs = max(wallMs, (max(lastLife, sole.boot, forgotten) >> 16) + 1)
        let life = (lifeMs << 16) | UInt64.random(in: 0..<1 << 16)
        self.cluster = cluster
        self.store = store
        disk = DiskThread(directory, sole, log)
        shipping = ShippingTable(shards: plan.shards)
        start = ReplicaStart(
            me: ReplicaID(node: UInt64(number), boot: life), target: target,
            records: sole.records, held: [], lost: [:],
            acceptsLoss: options.acceptsLoss, lives: lives,
            cleanBoot: sole.cleanBoot == sole.boot && sole.boot > 0 ? sole.boot : nil)
    }

    /// This node's data directory, as the store's fences know it.
    var storeSource: StoreFence.Writer {
        StoreFence.Writer(
            node: cluster.nodes[cluster.own].name, firstBoot: start.lives.first ?? start.me.boot)
    }

    private static func identity(
        of directory: JournalDirectory, _ log: Logger
    ) throws -> (SoleRecords, DirectoryLives) {
        do throws(JournalError) {
            let sole = try directory.openSoleRecords()
            return (sole, try directory.lives(lastBoot: sole.boot))
        } catch {
            NodeStart.logRemedy(forIdentity: error, log)
            throw error
        }
    }

    /// Between two tries to reach the arbiter.
    private static let retries = Duration.seconds(1)

    private static func reach(
        _ store: StoreURL, _ own: ClusterNode, _ founding: ClusterFounding,
        _ options: NodeOptions, _ log: Logger
    ) async throws -> (arbiter: any Arbiter, known: ArbiterCopy, isCopy: Bool) {
        var told: StoreError?
        while true {
            do {
                let arbiter =
                    try options.etcd.map { try ArbiterMove(from: store, to: $0).open() }
                    ?? store.openArbiter(mustBeAccepted: false)
                // Where its name lived last: registering would lead all others here.
                if let last = try lastPlace(of: own.name, arbiter),
                    (last.host, last.bus) != (own.host, own.bus)
                {
                    try await NameCheck.run(options, at: last)
                }
                return try join(arbiter, own, founding, log)
            } catch let error as StoreError {
                if error.isArbiterMoved { throw StoreError.arbiterMoved }
                guard store.isTransient(error) else { throw error }
                if error != told {
                    log.warning(
                        "this node waits for the arbiter, and serves nothing until it replies",
                        metadata: ["error": "\(error)"])
                }
                told = error
                try await Task.sleep(for: retries)
            }
        }
    }

    /// nil: the arbiter does not know the name, or nobody has accepted its server yet.
    private static func lastPlace(
        of name: String, _ arbiter: any Arbiter
    ) throws(StoreError) -> ClusterNode? {
        do throws(StoreError) {
            return try arbiter.read(after: 0).nodes.values.first { $0.name == name }
        } catch {
            guard case .otherIdentity = error else { throw error }
            return nil
        }
    }

    /// Registers with the arbiter; where that is a server that nobody has accepted, only reads.
    private static func join(
        _ arbiter: any Arbiter, _ own: ClusterNode, _ founding: ClusterFounding, _ log: Logger
    ) throws(StoreError) -> (arbiter: any Arbiter, known: ArbiterCopy, isCopy: Bool) {
        do throws(StoreError) {
            let nodes = try arbiter.register(own, founding: founding)
            guard let target = try arbiter.target(after: 0) else {
                preconditionFailure("an arbiter that forgets")
            }
            return (arbiter, ArbiterCopy(nodes: nodes, target: target), false)
        } catch {
            guard case .otherIdentity = error else { throw error }
            guard let copy = try arbiter.attend(own) else { throw error }
            log.warning(
                "this node serves nothing until an operator has accepted the arbiter's server",
                metadata: ["error": "\(error)"])
            return (arbiter, copy, true)
        }
    }

    /// What the disk holds is known.
    mutating func recovered(_ recovery: NodeRecovery, _ report: RecoveryReport) {
        start.lost = recovery.lost
        start.held = recovery.held
        // An empty journal says nothing of how it ended.
        if !report.wasClean || report.lanes == 0 { start.cleanBoot = nil }
    }

    /// This life is durable before anybody hears of it.
    func begin(_ directory: JournalDirectory) throws {
        try directory.addLife(start.me.boot, to: start.lives)
        try disk.begin(boot: start.me.boot)
    }

    /// Whether every shard that this node is a member of has a member on another node.
    func othersHoldEveryShard() throws -> Bool {
        try !arbiter.read(after: 0).configurations.contains { row in
            row.members.allSatisfy { $0.node == start.me.node }
        }
    }

    /// The journal and the directory's identity were set aside. Call it before `begin`.
    mutating func forgetDisk(_ directory: JournalDirectory) throws {
        disk.replace(try directory.openSoleRecords())
        start.records = []
        start.cleanBoot = nil
        start.lives = DirectoryLives()
    }
}

/// What a node's process was told at its start about replicas.
struct ReplicaStart: Sendable {
    var me: ReplicaID
    /// What operators have decided last.
    var target: PlacementTarget
    /// Of the processes before.
    var records: [SoleRecord]
    /// What the disk holds of each shard.
    var held: [ReplicaAgent.Held?]
    /// Shards whose log on the disk makes no sense, and why.
    var lost: [ShardID: String]
    /// Whether it goes on without those that nobody else has.
    var acceptsLoss: Bool
    /// The processes that have run on the data directory before this one.
    var lives: DirectoryLives
    /// The life of the process before, where that ended in good order.
    var cleanBoot: UInt64?
}
