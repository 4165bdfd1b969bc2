/// What is wrong with a cluster or a single node. `cluster status`, the console and the alerts all
/// show this list.
package struct Verdict: ReplyRecord, Decodable {
    package struct Problem: ReplyRecord, Codable, Equatable {
        /// The name of a `ProblemKind`. A later release may add others.
        package var kind = ""
        /// `critical` or `warning`.
        package var severity = ""
        /// The cause, for a kind that has several.
        package var reason: String?
        package var summary = ""
        /// Errors, and lists of shards.
        package var details: [String] = []
        /// What users notice.
        package var effect = ""
        package var remedy = ""
        /// The nodes, pools or regions that it is about.
        package var subjects: [String] = []
        /// The shards or units that it is about, or the percentage of users.
        package var count: Int64 = 0
    }

    /// The worst comes first. The cluster is healthy only if there is none.
    package var problems: [Problem] = []
}

extension Verdict {
    /// Judges without I/O. Wherever a node has reported first-hand, that replaces the view of the
    /// node which was asked, so the result does not depend on that node.
    ///
    /// - Parameters:
    ///   - cluster: nil for a single node.
    ///   - nodes: the status of each node that has replied, in any order.
    ///   - rejecting: the nodes that have rejected the token with which they were asked.
    package init(cluster: ClusterReply?, nodes: [NodeStatus], rejecting: Set<String> = []) {
        var judge = Judge(cluster: cluster, nodes: nodes.sorted { $0.name < $1.name })
        judge.judgeShards()
        judge.judgeLosses()
        judge.judgeMembers(rejecting: rejecting)
        judge.judgeTopology()
        judge.judgeNodes()
        judge.judgeArbiter()
        judge.judgeStore()
        judge.judgeCertificates()
        problems = ProblemKind.allCases.flatMap { kind in
            judge.problems.filter { $0.kind == kind.rawValue }
        }
    }

    package func problems(of kinds: ProblemKind...) -> [Problem] {
        problems.filter { problem in kinds.contains { $0.rawValue == problem.kind } }
    }
}

/// Collects the problems of a verdict.
struct Judge {
    let cluster: ClusterReply?
    /// Sorted by name.
    let nodes: [NodeStatus]
    private(set) var problems: [Verdict.Problem] = []

    mutating func add(
        _ kind: ProblemKind, _ summary: String, reason: String? = nil, details: [String] = [],
        remedy: String, subjects: [String] = [], count: Int = 0
    ) {
        problems.append(
            .init(
                kind: kind.rawValue, severity: kind.severity, reason: reason, summary: summary,
                details: details, effect: kind.effect, remedy: remedy, subjects: subjects,
                count: Int64(count)))
    }

    /// Adds a problem of some nodes, unless there are none. `summary` gets their names.
    mutating func add(
        _ kind: ProblemKind, of names: [String], reason: String? = nil, details: [String] = [],
        remedy: String, count: Int = 0, summary: (String) -> String
    ) {
        guard !names.isEmpty else { return }
        add(
            kind, summary(names.listed), reason: reason, details: details, remedy: remedy,
            subjects: names, count: count)
    }

    /// The nodes that have a fact, by its value, so that a problem of many nodes is added once.
    func groups(by fact: (NodeStatus) -> String?) -> [(value: String, nodes: [NodeStatus])] {
        var found: [String: [NodeStatus]] = [:]
        for node in nodes {
            if let value = fact(node) { found[value, default: []].append(node) }
        }
        return found.sorted { $0.key < $1.key }.map { ($0.key, $0.value) }
    }

    func names(where isMeant: (NodeStatus) -> Bool) -> [String] {
        nodes.filter(isMeant).map(\.name)
    }
}

extension [String] {
    /// The first 16, and how many more there are.
    var listed: String {
        prefix(16).joined(separator: ", ") + (count > 16 ? " and \(count - 16) more" : "")
    }
}
