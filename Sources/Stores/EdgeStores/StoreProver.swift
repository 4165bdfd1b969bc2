import EdgeJournal
package import EdgeLedger
package import EdgeReconciler
package import EdgeTypes
import Foundation
import Synchronization

/// Runs a node's `StoreProofRule` against a MySQL store, with a thread of its own for the proofs.
package final class StoreProver: Sendable {
    /// The nodes that share proofs. Its closures are called from any thread.
    package struct Peers: Sendable {
        package var own: Int
        package var turn: @Sendable () -> (place: Int, count: Int)
        /// By node: the shards of which it has a copy. Every running node must be a key.
        package var shards: @Sendable () -> [Int: [ShardID]]
        /// The message may be lost.
        package var send: @Sendable (StoreProofMessage, _ node: Int) -> Void

        package init(
            own: Int, turn: @escaping @Sendable () -> (place: Int, count: Int),
            shards: @escaping @Sendable () -> [Int: [ShardID]],
            send: @escaping @Sendable (StoreProofMessage, Int) -> Void
        ) {
            (self.own, self.turn, self.shards, self.send) = (own, turn, shards, send)
        }
    }

    package enum Event: Sendable {
        case reconnected, leftSilentServer
    }

    private struct State {
        /// Nil while some node is of a release without proofs.
        var rule: StoreProofRule?
        var peers: Peers?
        /// The server of the last proof, until the thread has passed it to `followAddress`.
        var server: UInt64?
        var lastError: String?
        var arbiterProblem: String?
        var isStopped = false
    }

    private static let timeoutSeconds = 5

    private let address: MySQLAddress
    private let reconciler: Reconciler
    private let generation: @Sendable () -> Int64
    private let report: @Sendable (Event) -> Void
    private let state = Mutex(State())
    private let wake = MonotonicSemaphore()

    /// - Parameter generation: the earliest generation of the arbiter that the store may have.
    package init(
        _ address: MySQLAddress, _ reconciler: Reconciler,
        generation: @escaping @Sendable () -> Int64, report: @escaping @Sendable (Event) -> Void
    ) {
        (self.address, self.reconciler) = (address, reconciler)
        (self.generation, self.report) = (generation, report)
    }

    /// Why this node's last proof has failed; nil if it has not.
    package var lastError: String? { state.withLock { $0.lastError } }
    /// Why the arbiter's connection stays at a server to which the address no longer leads.
    package var arbiterProblem: String? { state.withLock { $0.arbiterProblem } }

    /// - Parameter followAddress: is given the server of an undisputed proof, and returns
    ///   `arbiterProblem`. It may block.
    package func start(_ peers: Peers, followAddress: @escaping @Sendable (UInt64) -> String?) {
        state.withLock { $0.peers = peers }
        Thread { [self] in
            ThreadName.set("store-proof")
            while !state.withLock({ $0.isStopped }) {
                step(peers)
                if let server = state.withLock({ $0.server.take() }) {
                    let problem = followAddress(server)
                    state.withLock { $0.arbiterProblem = problem }
                }
                _ = wake.wait(timeout: .now() + .nanoseconds(Int(StoreProofRule.tickNs)))
            }
        }.start()
    }

    package func stop() {
        state.withLock { ($0.isStopped, $0.peers) = (true, nil) }
        wake.signal()
    }

    /// See `StoreProofRule.hurry`. It does not block.
    package func hurry() {
        state.withLock { $0.rule?.hurry() }
        wake.signal()
    }

    /// Brings the proof in the reconciler's status up to date. It does not block.
    package func refreshStatus() {
        let writer = reconciler.status
        if writer.proof != nil { withRule { $0.observe(writer: writer, nowNs: $1) } }
    }

    /// Reads the watermarks through a new connection. Blocks.
    ///
    /// - Parameter shards: nil for all.
    /// - Throws: `StoreError`, also at a server that this node has renounced.
    package func read(_ shards: [ShardID]? = nil) throws -> (server: UInt64, marks: WatermarkTable)
    {
        var options = MySQLOptions()
        options.timeoutSeconds = min(address.timeoutSeconds, Self.timeoutSeconds)
        // Among several hosts, a read-only one is not where the rows should go.
        options.needsWriting = address.endpoints.count > 1
        (options.allowsBulk, options.choosesHost, options.followsAddress) = (false, false, false)
        let engine = try MySQLEngine(address, options)
        defer { engine.close() }
        engine.pipelines = true
        var isRenounced = false
        try StoreFence.check(generation: generation(), engine) { isRenounced = true }
        let reader = LedgerReader(engine: engine)
        let marks = try shards.map(reader.watermarks(of:)) ?? reader.watermarks()
        guard !isRenounced else {
            MySQLHosts.reconsider(address)
            throw StoreError.renouncedServer
        }
        return (engine.serverKey ?? 0, marks)
    }

    private func step(_ peers: Peers) {
        let (writer, turn) = (reconciler.status, peers.turn)
        let audience = withRule { rule, nowNs in
            let wallMs = Int64(Date().timeIntervalSince1970 * 1_000)
            return rule.tick(writer: writer, nowNs: nowNs, wallMs: wallMs, turn: turn)
        }
        guard let audience else { return }
        let held = peers.shards().filter { audience == .allNodes || $0.key == peers.own }
        do {
            let (server, marks) = try read(audience == .allNodes ? nil : held[peers.own] ?? [])
            state.withLock { $0.lastError = nil }
            for (node, shards) in held {
                let proof = StoreProofMessage.proof(StoreProof(server: server, marks, of: shards))
                if node == peers.own { receive(proof, from: node) } else { peers.send(proof, node) }
            }
        } catch {
            state.withLock { $0.lastError = "\(error)" }
        }
    }

    /// Takes a message of a node. It does not block.
    package func receive(_ message: StoreProofMessage, from node: Int) {
        guard let peers = state.withLock({ $0.rule == nil ? nil : $0.peers }) else { return }
        let writer = reconciler.status
        let actions = withRule { $0.receive(message, from: node, writer: writer, nowNs: $1) }
        if case .proof(let proof) = message, actions.isEmpty {
            state.withLock { $0.server = proof.server }
        }
        for action in actions {
            switch action {
            case .askAgain(let prover) where prover == peers.own: receive(.again, from: prover)
            case .askAgain(let prover): peers.send(.again, prover)
            case .warnOthers:
                for other in peers.shards().keys where other != peers.own {
                    peers.send(.reconnect, other)
                }
            case .reconnect:
                StoreLinks.of(address).retireAll()
                reconciler.restart()
                report(.reconnected)
            case .leaveSilentServer(let server):
                if StoreLinks.of(address).leaveWritersServer(unlessItIs: server) {
                    report(.leftSilentServer)
                }
            }
        }
    }

    /// Reads the time under the lock, so that it never goes back, and publishes the rule's status.
    private func withRule<Result: Sendable>(_ body: (inout StoreProofRule, UInt64) -> Result)
        -> Result
    {
        state.withLock { state in
            let nowNs = DispatchTime.now().uptimeNanoseconds
            var rule = state.rule.take() ?? StoreProofRule(nowNs: nowNs)
            let result = body(&rule, nowNs)
            reconciler.note(rule.status(nowNs: nowNs))
            state.rule = rule
            return result
        }
    }
}
