import EdgeTypes

/// Finds out through the arbiter whether nodes that this one does not reach are running. No I/O.
///
/// A node replies to a call in the `ClusterFacts` after its next poll. A dead node's call stays
/// open, and costs no further write.
struct RollCall {
    /// A node that has replied is called again after this time.
    private static let intervalNs: UInt64 = 2_000_000_000
    /// A reply shows for this long that its node runs.
    private static let validNs: UInt64 = 7_000_000_000

    /// By node number.
    private var repliedNs: [UInt16: UInt64] = [:]

    func running(nowNs: UInt64) -> Set<Int> {
        Set(repliedNs.filter { nowNs < $0.value + Self.validNs }.keys.map { Int($0) })
    }

    /// The call that is due for these nodes; nil if none is.
    func call(_ nodes: [Int], _ facts: ClusterFacts, nowNs: UInt64) -> ClusterFacts.Change? {
        let due = nodes.map { UInt16($0) }.filter { node in
            facts.called[node] == nil
                && repliedNs[node].map { nowNs >= $0 + Self.intervalNs } ?? true
        }
        return due.isEmpty ? nil : .ask(due, id: UInt32(truncatingIfNeeded: nowNs / 1_000))
    }

    /// A call that has gone was replied to, and so was one that another node has made anew. An
    /// operator's call, whose id is larger, replaces an open one, and ends with the node forgotten.
    mutating func noteReplies(from before: ClusterFacts, to after: ClusterFacts, nowNs: UInt64) {
        for (node, id) in before.called
        where after.called[node] != id && after.called[node] ?? 0 <= UInt32.max
            && after.forgotten[node] == before.forgotten[node]
        {
            repliedNs[node] = nowNs
        }
    }
}
