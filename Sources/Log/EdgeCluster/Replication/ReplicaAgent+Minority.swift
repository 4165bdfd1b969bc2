import EdgeTypes

/// A node that reaches only a minority of its region's nodes is the likely fault. It waits before
/// it takes over from its partners or drops them, so that the majority is first at the arbiter.
/// Then it goes on, since the others may really be dead. The wait only delays proposals, so safety
/// does not depend on it.
extension ReplicaAgent {
    static let minorityWaitNs: UInt64 = 3_000_000_000

    /// The nodes to which this node sends heartbeats: its partners, and those that it counts.
    public var heartbeatPeers: [Int] {
        pairs.indices.filter { pairs[$0]?.isPartner == true || pairs[$0]?.isCounted == true }
    }

    /// Sends heartbeats to all nodes of the region while a verdict on a silent partner is due, or
    /// this node is a minority. In a large cluster that opens links, so it takes two silent partners.
    mutating func choosePeersToCount(_ nowNs: UInt64) {
        let summary = summarize()
        let silent = Set((summary.backups + summary.primaries).filter { isSilent($0, nowNs) })
        let least = HeartbeatDemand.applies(toNodes: pairs.count) ? 2 : 1
        for place in pairs.indices { pairs[place]?.isCounted = false }
        guard minoritySinceNs != nil || silent.count >= least else { return }
        for node in summary.regionNodes where node < pairs.count && !leaving[node] {
            pairs[node]?.isCounted = true
        }
    }

    /// The peers that grant a lease, and those that should be running and grant none. O(nodes).
    private func count(_ nowNs: UInt64) -> (heard: [Int], silent: [Int]) {
        // After a partition, one partner's grace period can end just before another's lease does.
        let soonNs = nowNs + times.beaconNs / 2
        var (heard, silent) = ([Int](), [Int]())
        for node in heartbeatPeers {
            if pairs[node]?.lease.holdsLease(nowNs: soonNs) == true {
                heard.append(node)
            } else if pairs[node]?.probedNs == 0 || pairs[node]?.isCounted == true, !leaving[node] {
                silent.append(node)
            }
        }
        return (heard, silent)
    }

    /// True while this node must wait as a minority. The count includes this node, and exactly half
    /// is not a minority, so one node of two does not wait.
    mutating func waitsAsMinority(_ nowNs: UInt64) -> Bool {
        if arbiterHealth == .away { arbiterAwayNs = nowNs }
        let (heard, silent) = count(nowNs)
        minoritySinceNs = heard.count + 1 < silent.count ? minoritySinceNs ?? nowNs : nil
        guard let sinceNs = minoritySinceNs else { return false }
        // The majority can act first only while the arbiter works, so the wait also requires two
        // reads. One read lets at most 1.25 intervals of the wait pass.
        let hasReadTwice = lastReadNs >= sinceNs + Self.readNs * 7 / 4
        return nowNs < max(sinceNs, arbiterAwayNs) + Self.minorityWaitNs || !hasReadTwice
    }

    /// The nodes that this node does not reach, if it has been a minority for some time.
    public func unreachedMajority(nowNs: UInt64) -> [Int] {
        guard let minoritySinceNs, nowNs >= minoritySinceNs + times.graceNs else { return [] }
        return count(nowNs).silent
    }

    /// True if this node has had its turn as a minority, and its side leads fewer shards than the
    /// unreached nodes that are known to run. O(shards) while there are such nodes.
    public func isOutnumbered(by running: Set<Int>, nowNs: UInt64) -> Bool {
        guard let minoritySinceNs, !running.isEmpty,
            nowNs >= minoritySinceNs + Self.minorityWaitNs + times.graceNs
        else { return false }
        let (heard, silent) = count(nowNs)
        func led(by nodes: Set<Int>) -> Int {
            rows.count { $0.map { nodes.contains(Int($0.primary.node)) } ?? false }
        }
        return led(by: running.intersection(silent)) > led(by: Set(heard + [Int(me.node)]))
    }

    /// True if this process has had no link yet, in a cluster where that makes it a minority.
    private var hasMetNoPeer: Bool { pairs.count > 2 && pairs.allSatisfy { $0 == nil } }

    /// A node without any link creates shards only after the next candidates have had their turn.
    /// The wait begins again whenever the arbiter shows that other nodes are at work.
    func waitsToFound(_ nowNs: UInt64) -> Bool {
        guard hasMetNoPeer else { return false }
        let foreign = rows.indices.filter { rows[$0].map { $0.primary.node != me.node } ?? false }
        return nowNs < (foreign.map { changedNs[$0] }.max() ?? beganNs) + 2 * Self.substituteNs
    }

    /// True if this node reaches none of several partners, and is no shard's only member. The last
    /// survivor of a region is thus isolated only until it has taken over.
    public func isIsolated(nowNs: UInt64) -> Bool {
        let isCutOff =
            if let minoritySinceNs {
                nowNs >= minoritySinceNs + times.graceNs && count(nowNs).heard.isEmpty
            } else {
                hasMetNoPeer && nowNs >= beganNs + Self.minorityWaitNs
                    && rows.contains { $0?.members.contains { $0.node != me.node } == true }
            }
        return isCutOff
            && !rows.contains { $0?.primary == me && $0?.members.count == 1 }
    }
}
