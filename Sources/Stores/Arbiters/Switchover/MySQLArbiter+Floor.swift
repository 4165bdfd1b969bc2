import EdgeCluster
public import EdgeReconciler
import EdgeTypes

/// Keeps a process from a server that the nodes have renounced.
extension MySQLArbiter {
    /// Makes this and every later call fail on a server of an earlier generation.
    public func require(generation: Int64) throws(StoreError) {
        try use { session in try session.raiseFloor(to: generation, at: session.readState()) }
    }

    /// True if the running nodes have left the server that replies for a later generation.
    public func isRenounced() throws(StoreError) -> Bool {
        try use { session in
            let held = try session.snapshot(withConfigurations: false)
            let floor = PeerGenerations.floor(of: held.state.identity, at: held.content.record)
            // A node that meets such a server revokes its pin, which also raises its generation.
            let isRevoked = held.state.pinned?.identifiesServer == false
            return held.state.generation < floor || (isRevoked && floor > 0)
        }
    }

    /// Like `require(generation:)`, with the generation that the running nodes announce.
    public func requirePeersGeneration() throws(StoreError) {
        try use { session in
            let held = try session.snapshot(withConfigurations: false)
            let floor = PeerGenerations.floor(of: held.state.identity, at: held.content.record)
            try session.raiseFloor(to: floor, at: held.state)
        }
    }
}

extension Arbiter {
    /// Binds a starting node to its promises, or to those of its peers if its disk has none. Call it
    /// before any other method. It does nothing unless the arbiter is in MySQL.
    public func follow(_ voter: SwitchoverVoter) throws(StoreError) {
        let inStore: (any Arbiter)? = (self as? MovingArbiter)?.inStore ?? self
        guard let arbiter = inStore as? MySQLArbiter else { return }
        if voter.rule == nil { try arbiter.requirePeersGeneration() }
        try arbiter.use { session in
            session.voter = voter
            session.forgetChecks()
        }
    }
}

extension MySQLArbiter.Session {
    /// The earliest generation that this process may use.
    var floor: Int64 { max(requiredGeneration, voter?.floor ?? 0) }

    fileprivate mutating func raiseFloor(to generation: Int64, at state: ArbiterState) throws {
        requiredGeneration = max(requiredGeneration, generation)
        forgetChecks()
        guard state.generation < generation else { return }
        throw StoreError.arbiter(
            .otherServer,
            "the nodes have renounced generation \(state.generation) of the arbiter, which "
                + "\(state.place) has, for generation \(generation). Wait for the switchover to end, "
                + "or make DOWNPOUR_STORE_URL lead to the current primary")
    }
}
