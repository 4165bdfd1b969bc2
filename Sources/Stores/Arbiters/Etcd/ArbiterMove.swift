import EdgeCluster
import EdgeReconciler
import EdgeStores
import EdgeTypes

/// Hands the right to decide from a store's arbiter to etcd, so that the two never both have it.
///
/// With the store's arbiter locked, its content is staged in etcd, and the same transaction fences
/// the store. Only then is etcd activated, which any process may do that finds the fence. A new or
/// restored cluster takes the same steps from an empty arbiter. All calls block.
public struct ArbiterMove: Sendable {
    let store: StoreURL
    let etcd: EtcdArbiter

    public init(from store: StoreURL, to address: EtcdAddress) {
        self.store = store
        etcd = EtcdArbiter(address)
    }

    /// The arbiter of a node whose topology says `arbiter: etcd`. Once etcd has the arbiter, this
    /// does not need the store. Until an operator has moved an existing cluster, its store decides.
    public func open() throws(StoreError) -> any Arbiter {
        do {
            if try etcd.exists() {
                try rejectOtherStore()
                return etcd
            }
            if try hand({ _, cluster in cluster == nil ? EtcdContent() : nil }) { return etcd }
            return MovingArbiter(try store.openArbiter(mustBeAccepted: false), self)
        } catch {
            let problem = StoreError.of(error)
            // Another process may have fenced the store while this one opened it.
            if !problem.isOutage, (try? finish()) == true { return etcd }
            throw problem
        }
    }

    /// Keeps out a node of another installation, which would take the place of its namesake.
    /// A store that fails passes, because a node must start while its database is down.
    private func rejectOtherStore() throws {
        do {
            if try hand({ _, _ in nil }) { return }
        } catch {
            switch error as? StoreError {
            case .notForThis?, .arbiter?: throw error
            default: return
            }
        }
        throw StoreError.notForThis(
            "the arbiter in etcd belongs to another store; correct DOWNPOUR_STORE_URL, or give each "
                + "cluster its own name= in DOWNPOUR_ETCD_URLS. If this database replaces the "
                + "cluster's store, run: downpour cluster arbiter attach")
    }

    /// Fences a store that replaces the cluster's own, so that nodes start with it. It may be repeated.
    public func attach() throws {
        let identity = try etcd.use { try $0.activeState().identity }
        if try hand({ _, _ in nil }) { return }
        let fence = try StoreArbiterFence(store)
        try fence.locked { try fence.close(successor: identity) }
    }

    /// Moves a cluster's arbiter. It may be repeated, also after an interruption.
    ///
    /// - Parameter absent: nodes that need not be ready, because they are stopped.
    /// - Parameter asksPeers: true if the nodes may have renounced the server that replies.
    public func run(without absent: [String], asksPeers: Bool = false) throws {
        // Connects before the store is locked.
        _ = try etcd.exists()
        try hand { old, cluster in
            if asksPeers { try (old as? MySQLArbiter)?.requirePeersGeneration() }
            guard let cluster, let target = try old.target(after: 0) else {
                throw StoreError.notForThis("the store has no cluster; check DOWNPOUR_STORE_URL")
            }
            guard try (old as? any ServerArbiter)?.standing().awaited.isEmpty ?? true else {
                throw StoreError.notForThis(
                    "the arbiter waits for nodes to report; see `downpour cluster arbiter status`")
            }
            let news = try old.read(after: 0)
            try requireReady(news.nodes, retired: target.retired, absent: absent)
            var record = ArbiterRecord(target: target)
            record.remember(news)
            var content = EtcdContent(keys: try EtcdRecords.keys(of: record, news.facts))
            content.keys[EtcdKey.cluster] = cluster
            return content
        }
    }

    /// Gives a store that was just restored its arbiter. That gets a new identity, so a node of
    /// the original cluster that still runs cannot use it.
    public func restore(_ content: EtcdContent) throws {
        try hand { _, _ in EtcdContent(keys: content.keys) }
    }

    /// Activates etcd if the store is fenced.
    ///
    /// - Returns: false if it is not.
    func finish() throws -> Bool {
        let fence = try StoreArbiterFence(store)
        guard let identity = try fence.committedSuccessor() else { return false }
        try etcd.activate(identity)
        return true
    }

    /// - Parameter content: gets the locked arbiter and its cluster, and returns nil to leave it.
    /// - Returns: true if etcd has the arbiter now.
    @discardableResult
    private func hand(_ content: (any Arbiter, String?) throws -> EtcdContent?) throws -> Bool {
        let old: any Arbiter
        do { old = try store.openArbiter(mustBeAccepted: false) } catch {
            guard error.isArbiterMoved else { throw error }
            return try finish()
        }
        let fence = try StoreArbiterFence(store)
        let successor = try fence.locked { () throws -> String? in
            if let known = try fence.successor() { return known }
            guard let content = try content(old, try fence.cluster()) else { return nil }
            try etcd.stage(content)
            try fence.close(successor: content.identity)
            return content.identity
        }
        if let successor { try etcd.activate(successor) }
        return successor != nil
    }

    /// A node that cannot follow the move would be left without an arbiter.
    private func requireReady(
        _ nodes: [UInt16: ClusterNode], retired: [UInt16], absent: [String]
    ) throws {
        if let name = Set(absent).subtracting(nodes.values.map(\.name)).min() {
            throw StoreError.notForThis("--without \(name): the cluster has no node of that name")
        }
        let keys = try etcd.use { $0.mirror.entries }
        let missing = nodes.filter { !retired.contains($0.key) }.map(\.value.name)
            .filter { keys[EtcdKey.ready($0)] == nil && !absent.contains($0) }
        guard missing.isEmpty else {
            throw StoreError.notForThis(
                "nothing was moved: restart these nodes with `arbiter: etcd` and the same "
                    + "DOWNPOUR_ETCD_URLS, or name stopped ones with --without: "
                    + missing.sorted().joined(separator: ", "))
        }
    }
}
