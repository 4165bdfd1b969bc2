/// How far the machines and the cluster are from what the operator wants.
///
/// A driver reads all of it anew before each step. So nothing records which steps were taken, and a
/// run that was killed goes on from wherever it was.
package struct Situation: Equatable, Sendable {
    /// One for each wanted node, and one for each other process that the cluster sees running.
    package var machines: [Machine]
    /// Nil if no node replies.
    package var cluster: ClusterState?
    /// Those that the driver looks after.
    package var balancers: [Balancer] = []
    /// False if the lists of nodes that the driver keeps, such as Prometheus's, are out of date.
    package var hasLists = true
    package var upgrade: Upgrade
    /// The stages that a rotation still has to take.
    package var rotation: [RotationStage] = []
    /// Nil unless a restore is under way.
    package var restore: Restore?

    package init(machines: [Machine], cluster: ClusterState?, upgrade: Upgrade) {
        (self.machines, self.cluster, self.upgrade) = (machines, cluster, upgrade)
    }
}

/// A host or a pod, as the home of one node.
package struct Machine: Equatable, Sendable {
    package enum Process: Equatable, Sendable {
        case stopped
        /// It is starting or stopping.
        case changing
        case running
    }

    /// What the node's data directory holds. Only a restore looks at it.
    package enum Data: Equatable, Sendable {
        case nothing
        /// All that the present restore has for it.
        case restored
        case other
    }

    package var node: String
    package var host: String
    /// False if the node is to be removed, or to run on another machine.
    package var isWanted = true
    /// False if the driver cannot reach it. The fields below then mean nothing.
    package var replies = true
    /// False if the next start would not use the wanted settings, secrets and pin.
    package var hasFiles = true
    package var process: Process
    /// Another node that runs at this one's address.
    package var occupant: String?
    /// The process has not read its present secrets and certificates.
    package var needsReload = false
    /// The process has other settings than the wanted ones, or another pin.
    package var needsRestart = false
    /// A restart would run another executable or image.
    package var hasNewExecutable = false
    package var data = Data.other

    package init(node: String, host: String, process: Process) {
        (self.node, self.host, self.process) = (node, host, process)
    }

    var isOutdated: Bool { isWanted && process == .running && (needsRestart || hasNewExecutable) }
}

package struct Balancer: Equatable, Sendable {
    package var host: String
    package var replies = true
    /// It runs with the wanted configuration, and with the list of nodes that fits the cluster now.
    package var hasList: Bool

    package init(host: String, hasList: Bool) { (self.host, self.hasList) = (host, hasList) }
}

package struct Upgrade: Equatable, Sendable {
    /// The newest protocol of the release that the driver belongs to.
    package var newestProtocol: Int
    /// The protocol to which the wanted settings hold the nodes, so that the way back stays open.
    package var pin: Int?
    /// True if the operator wants that pin removed, once all else is done.
    package var mayFinish: Bool

    package init(newestProtocol: Int, pin: Int? = nil, mayFinish: Bool = false) {
        (self.newestProtocol, self.pin, self.mayFinish) = (newestProtocol, pin, mayFinish)
    }
}

package struct Restore: Equatable, Sendable {
    /// The nodes whose data the backup has.
    package var nodes: [String]
    package var hasStore: Bool

    /// - Parameter hasStore: true once the store is restored, or if there is none to restore.
    package init(nodes: [String], hasStore: Bool) {
        (self.nodes, self.hasStore) = (nodes, hasStore)
    }
}
