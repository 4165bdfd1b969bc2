/// The running cluster, compared with the wanted topology.
package struct ClusterState: Equatable, Sendable {
    package enum Moves: Equatable, Sendable {
        case settled
        /// With the number of shards that are not in their place.
        case moving(Int)
        case paused
    }

    /// A problem of the verdict.
    package struct Problem: Equatable, Sendable {
        package var kind: String
        package var isCritical: Bool
        package var subjects: [String]
        /// Its summary and its remedy.
        package var text: String

        package init(kind: String, isCritical: Bool, subjects: [String], text: String) {
            (self.kind, self.isCritical) = (kind, isCritical)
            (self.subjects, self.text) = (subjects, text)
        }
    }

    /// The nodes that the cluster sees running.
    package var running: Set<String>
    /// Nodes that run in another region or zone than the wanted one.
    package var misplaced: Set<String> = []
    /// True if the wanted topology is the applied one.
    package var isApplied = true
    /// The nodes that applying it would remove.
    package var removals: [String] = []
    package var moves = Moves.settled
    /// The copies of each shard.
    package var replicas: Int
    /// The protocol that the nodes speak.
    package var protocolVersion: Int
    package var problems: [Problem] = []

    package init(running: Set<String>, replicas: Int, protocolVersion: Int) {
        (self.running, self.replicas, self.protocolVersion) = (running, replicas, protocolVersion)
    }
}

extension ClusterState {
    /// The warnings under which a node that stops may take the last copy of a shard with it. Others,
    /// such as a certificate that ends soon, are often what a restart is for.
    package static let riskyWarnings = troublesOfOneNode.union([
        "node_rejected", "node_down", "link_broken", "shards_short", "store_down", "stop_prepared",
    ])

    /// These do not forbid stopping the very node that they are about.
    private static let troublesOfOneNode: Set = [
        "node_unfit", "node_not_ready", "node_unasked", "token_rejected",
    ]

    /// The problems that forbid stopping this node; with nil, those that forbid stopping any.
    package func obstacles(toStopping node: String? = nil) -> [Problem] {
        problems.filter { problem in
            if let node, problem.subjects == [node], Self.troublesOfOneNode.contains(problem.kind) {
                return false
            }
            return problem.isCritical || Self.riskyWarnings.contains(problem.kind)
        }
    }
}
