import EdgeCluster
import EdgeReconciler
import EdgeStores
import Synchronization

/// Moves the arbiter's connection when the address has moved, and the previous server still works.
///
/// A node that restarts can only reach the new server, and would wait there for the others' votes.
extension MySQLArbiter {
    struct Following {
        var nextLook = ContinuousClock.now
        var problem: String?
    }

    /// Blocks for one new connection at most.
    ///
    /// - Parameters:
    ///   - server: where a proof of the store has just been made.
    ///   - allNodesRun: false if some node could not vote for another server now.
    /// - Returns: why the connection stays at the previous server; nil if it does not.
    fileprivate func followAddress(to server: UInt64, allNodesRun: Bool) -> String? {
        // A session that is busy may be waiting for a server that hangs, and then reconnects itself.
        guard
            let isElsewhere = session.withLockIfAvailable({
                $0.engine.serverKey ?? server != server
            })
        else { return following.withLock { $0.problem } }
        var next = following.withLock { $0 }
        if !isElsewhere {
            next = Following()
        } else if .now >= next.nextLook, let found = try? look(allNodesRun: allNodesRun) {
            next = found
        }
        following.withLock { [next] in $0 = next }
        return next.problem
    }

    /// Goes through the address again after a server could not be used, at most once in 3 s. The
    /// address may have moved on, and the other nodes may be waiting there. If no new connection can
    /// be made, the old one stays.
    func leaveRejectedServer() {
        guard nextReconnect.withLock({ .now >= $0 }) else { return }
        nextReconnect.withLock { $0 = .now + .seconds(3) }
        session.withLock { session in
            guard let engine = try? connectAgain() else { return }
            session.engine.takeConnection(of: engine)
            session.forgetChecks()
        }
    }

    private func connectAgain() throws(StoreError) -> MySQLEngine {
        var options = Self.options(address)
        options.choosesHost = false
        return try MySQLEngine(address, options)
    }

    private func look(allNodesRun: Bool) throws -> Following? {
        // SAFETY: only this thread uses the engine, and under the lock it gives its connection away.
        nonisolated(unsafe) let engine = try connectAgain()
        engine.pipelines = true
        let found = try Session(engine: engine).readState()
        return session.withLockIfAvailable { session in
            if let used = session.admitted {
                // A proxy can give one server several names.
                guard !used.current.matches(found.current) else {
                    return Following(nextLook: .now + .seconds(60))
                }
                let follows = SwitchoverRule.follows(
                    isAcceptedLater: found.found == found.accepted
                        && found.generation > used.generation,
                    canAgree: allNodesRun && session.voter?.votes == true,
                    lacksDecisions: found.identity != used.identity
                        || session.memory.isAhead(of: found.position))
                guard follows else {
                    return Following(
                        nextLook: .now + .seconds(5),
                        problem: "the address leads to \(found.place), but the arbiter is still on "
                            + used.place)
                }
            }
            session.engine.takeConnection(of: engine)
            session.forgetChecks()
            return Following(nextLook: .now + .seconds(5))
        }
    }
}

extension Arbiter {
    /// See `MySQLArbiter.followAddress`. It does nothing unless the arbiter is in MySQL.
    public func followStore(to server: UInt64, allNodesRun: Bool) -> String? {
        (self as? MySQLArbiter)?.followAddress(to: server, allNodesRun: allNodesRun)
    }
}
