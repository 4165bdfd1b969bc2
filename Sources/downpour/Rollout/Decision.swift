/// What a driver does next. After a step or a pause, it reads the situation again.
package enum Decision: Equatable, Sendable {
    case take(Step)
    /// The driver gives up if the same wait lasts too long.
    case wait(Wait)
    /// Only the operator can help.
    case halt(Halt)
    case done
}

/// Each step may be interrupted, and taken again. Lists name nodes unless they say otherwise.
package enum Step: Equatable, Sendable {
    /// Adds `DOWNPOUR_PROTOCOL` to the wanted settings, and keeps that for later runs.
    case pinProtocol(Int)
    case copyFiles([String])
    case reload([String])
    /// They start together, or the first of a new cluster would create all shards.
    case start([String])
    case restart(String)
    /// Stops a machine that is not wanted, for good. Its data stays.
    case retire(node: String, host: String)
    /// `topology apply`, without waiting for the moves.
    case applyTopology
    /// Renews the driver's own lists of nodes, and those of the balancers at these hosts.
    case renewLists(balancers: [String])
    case rotate(RotationStage)
    /// Removes the pin from the wanted settings. The restarts that follow close the way back.
    case finishUpgrade
    case restoreStore
    case restoreData([String])
    /// `downpour recover`, which ends a restore. The backup has the gone nodes, and no machine does.
    case recover(gone: [String])
}

package enum Wait: Equatable, Sendable {
    case processes([String])
    case reply
    case joining([String])
    case moves(shards: Int)
    /// The verdict does not allow a node to stop.
    case verdict([ClusterState.Problem])
    /// No step is left, but the cluster is not healthy yet.
    case health([ClusterState.Problem])
}

package enum Halt: Equatable, Sendable {
    case silent(hosts: [String])
    case movesPaused
    /// A node cannot start, because another one runs at its address.
    case occupied(node: String, by: String)
    /// A node would leave the only copies of its shards on its old machine.
    case onlyCopies(node: String)
    /// A restore has found these nodes running, or with data.
    case notEmpty([String])
}
