import EdgeTypes

/// Decides when to go on without a silent peer.
///
/// The proposal stops its shard until the arbiter decides, even if the peer is back a second later.
/// So it needs a test write that began after the peer fell silent. That write runs during the grace
/// period, and delays no failover.
extension ReplicaAgent {
    /// A test write counts for this long.
    private static let testWriteNs: UInt64 = 1_500_000_000

    /// Reports silent backups as lost, and the end of the grace period of silent primaries.
    mutating func watch(_ nowNs: UInt64, _ outputs: inout [AgentOutput]) {
        let summary = summarize()
        var (led, leading) = (summary.backups, summary.primaries)
        if isClusterStopping {
            // Once it has left gossip, this node cannot tell a peer's stop from a crash, so it
            // assumes a stop.
            let hasLeft = isListening || isLeaving(me.node)
            led = led.filter { !hasLeft && !isLeaving($0.node) }
            leading = leading.filter {
                (!hasLeft && !isLeaving($0.node)) || pairs[Int($0.node)]?.isTaking == true
            }
        } else if isLeaving(me.node), !hasHeirs(nowNs: nowNs) {
            // All nodes are stopping together. They stay members, so that the first one to restart
            // can continue the shard.
            led = led.filter { !isLeaving($0.node) }
            leading = leading.filter { !isLeaving($0.node) }
        }
        let waits = waitsAsMinority(nowNs) || !arbiterHealth.mayDecide
        for other in led where isLost(other, nowNs) && !waits && isTested(other, nowNs) {
            if isCurrent(other) { pairs[Int(other.node)]?.isDropping = true }
            outputs.append(.lost(other))
        }
        for place in pairs.indices where pairs[place]?.isTaking == true {
            if let id = pairs[place]?.id, !leading.contains(id) { pairs[place]?.isTaking = false }
        }
        // A shard may be handed to a new node before this one has read of that node.
        for other in leading where Int(other.node) < pairs.count {
            let place = Int(other.node)
            // A takeover goes on until it is withdrawn, and the old primary gets no lease meanwhile.
            let goesOn =
                isCurrent(other) && pairs[place]?.isTaking == true
                && pairs[place]?.withdrawal == nil
            guard goesOn || (isGraceOver(other, nowNs) && !waits && isTested(other, nowNs))
            else { continue }
            if isCurrent(other) {
                pairs[place]?.isTaking = true
                pairs[place]?.withdrawal = nil
            }
            outputs.append(.graceIsOver(other))
        }
        wantsTestWrite = (led + leading).contains { isSilent($0, nowNs) && !isTested($0, nowNs) }
    }

    /// True if this is the latest known process of its node.
    func isCurrent(_ other: ReplicaID) -> Bool {
        Int(other.node) < pairs.count && pairs[Int(other.node)]?.id == other
    }

    /// True if a process that may still run has missed a heartbeat.
    func isSilent(_ other: ReplicaID, _ nowNs: UInt64) -> Bool {
        isCurrent(other) && nowNs >= pairs[Int(other.node)]?.lease.silentFromNs ?? .max
    }

    /// True if a recent write to the arbiter began after the peer fell silent. A process that has
    /// been replaced needs none, because it will not be back.
    private func isTested(_ other: ReplicaID, _ nowNs: UInt64) -> Bool {
        guard isCurrent(other), let lease = pairs[Int(other.node)]?.lease else { return true }
        return lastWriteNs.lowerBound >= lease.silentFromNs
            && nowNs - min(nowNs, lastWriteNs.upperBound) < Self.testWriteNs
    }

    private mutating func lease(of other: ReplicaID, _ nowNs: UInt64) -> PairLease? {
        let place = Int(other.node)
        guard place < pairs.count else { return nil }
        // This process of the peer is known only from a configuration. Its silence counts from this
        // agent's start, or from now if an earlier process of the peer was known.
        let known = pairs[place]?.id.boot
        if known.map({ $0 < other.boot }) ?? true {
            _ = know(other, known == nil ? beganNs : nowNs)
            pairs[place]?.isPartner = true
        }
        guard let pair = pairs[place], pair.id == other else { return nil }
        return pair.lease
    }

    private mutating func isGraceOver(_ other: ReplicaID, _ nowNs: UInt64) -> Bool {
        if let lease = lease(of: other, nowNs) { return lease.isGraceOver(nowNs: nowNs) }
        guard Int(other.node) < pairs.count, let later = pairs[Int(other.node)],
            later.id.boot > other.boot
        else { return false }
        return nowNs >= later.sinceNs + times.graceNs
    }

    private mutating func isLost(_ other: ReplicaID, _ nowNs: UInt64) -> Bool {
        if let lease = lease(of: other, nowNs) { return lease.isLost(nowNs: nowNs) }
        guard Int(other.node) < pairs.count, let known = pairs[Int(other.node)] else { return true }
        return known.id.boot > other.boot
    }
}
