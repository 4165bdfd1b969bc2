import Arbiters
import EdgeLedger
import EdgeReconciler
import EdgeServer
import EdgeStores
import EdgeTypes
import Logging

extension StoreProver {
    /// Nil unless the store is a database server.
    static func make(
        _ options: NodeOptions, _ reconciler: Reconciler?, _ parts: ReplicaParts?, _ log: Logger
    ) throws -> StoreProver? {
        guard case .mysql(let address) = try NodeRunner.storeURL(options), let reconciler else {
            return nil
        }
        let source = parts?.storeSource
        let generation = { @Sendable in source?.generation() ?? 0 }
        return StoreProver(address, reconciler, generation: generation) { event in
            switch event {
            case .reconnected:
                log.warning(
                    "new connections to the store's address find other entries than open ones; this node connects again"
                )
            case .leftSilentServer:
                log.warning(
                    "the store's server does not reply, and its address leads to another; this node connects again"
                )
            }
        }
    }
}

extension NodeRunner {
    /// Call it once the node has joined its cluster.
    func startProofs() {
        guard let prover, let reconciler else { return }
        guard let replicas = cluster?.replicas else {
            // Without an arbiter, nodes need not share a store, so each proves its own.
            let alone = StoreProver.Peers(
                own: 0, turn: { (0, 1) }, shards: { [0: reconciler.status.watermarks.shards] },
                send: { _, _ in })
            return prover.start(alone, followAddress: { _ in nil })
        }
        prover.start(replicas.proofPeers) { server in
            replicas.parts.arbiter.followStore(to: server, allNodesRun: replicas.allNodesRun)
        }
    }

    /// The names of `StoreProofStatus.dissenters`.
    package func names(ofProvers numbers: [Int]) -> [String] {
        numbers.map { replicas == nil ? options.name : cluster?.view.name($0) ?? "" }
    }
}
