public import EdgeTypes

/// Lets a restarted node continue its own log instead of receiving a copy.
///
/// A member's journal has every entry that the store lacks, because retention removes no other.
/// That stays true if the node is sent the entries that it missed, so it is admitted without the
/// store.
extension ShardReplica {
    /// A process whose log is a prefix of this primary's, and has every entry that the store lacks.
    struct Prefix: Sendable {
        var id: ReplicaID
        /// A lower bound on the last entry of its log.
        var least: UInt64
        /// False if it was never sent entries by this primary, so that its log ends at `least`.
        var hasFollowed: Bool
    }

    // MARK: At the primary

    /// Records which members' logs are prefixes, before `next` replaces the configuration and
    /// followers.
    mutating func notePrefixes(before next: ShardConfiguration) {
        // The recorded prefixes stay valid only while this process leads without a break.
        if !isPrimary || next.primary != me { prefixes = [] }
        guard hasStore, next.primary == me, let configuration else { return }
        if role == .backup, next.handsOver(configuration) {
            // The old primary gave the shard up only when all members held its entire log.
            note(Prefix(id: configuration.primary, least: last, hasFollowed: false))
        }
        for follower in followers where follower.isMember {
            guard let position = follower.position else { continue }
            note(Prefix(id: follower.id, least: max(position, openingAt), hasFollowed: true))
        }
    }

    private mutating func note(_ prefix: Prefix) {
        withdrawVouch(for: prefix.id)
        if prefixes.count == Limits.replicas { prefixes.removeFirst() }
        prefixes.append(prefix)
    }

    /// Stops vouching for a node's log, for example because a copy is about to replace it.
    mutating func withdrawVouch(for other: ReplicaID) {
        prefixes.removeAll { $0.id.node == other.node }
    }

    /// The statement in a learner's handshake about the log of its node's earlier process; nil if
    /// none.
    func vouch(for follower: Follower) -> LogVouch? {
        guard !follower.isMember,
            let prefix = prefixes.first(where: { $0.id.node == follower.id.node }),
            prefix.id.boot < follower.id.boot
        else { return nil }
        return LogVouch(
            boot: prefix.id.boot, least: prefix.least,
            most: prefix.hasFollowed ? last : prefix.least)
    }

    /// Handles a learner's reply that it continues its own log.
    ///
    /// - Returns: false if its node was sent a copy meanwhile, which may yet replace that log.
    mutating func acceptKeptLog(of index: Int, at position: UInt64) -> Bool {
        let id = followers[index].id
        guard !followers[index].isMember, position <= last,
            prefixes.contains(where: { $0.id.node == id.node && $0.id.boot <= id.boot })
        else { return false }
        note(Prefix(id: id, least: position, hasFollowed: true))
        followers[index].base = 0
        return true
    }

    /// True if `other` is a learner that continues its own log, and no proposal names it yet.
    func learnsOnKeptLog(_ other: ReplicaID) -> Bool {
        proposal?.next.has(other) != true && prefixes.contains { $0.id == other }
            && followers.contains { $0.id == other && !$0.isMember && $0.position != nil }
    }

    // MARK: At the node that was restarted

    /// Records the log that the core holds from before its start; nil if it no longer holds one.
    public mutating func keep(_ log: KeptLog?) {
        keptLog = role == .absent && incarnation == 0 ? log : nil
    }

    /// Continues the log from before the start, if it is the one that the primary vouches for.
    mutating func continueKeptLog(
        _ vouch: LogVouch, _ told: ShardConfiguration, _ effects: inout [ReplicaEffect]
    ) {
        precondition(role == .learner, "a member has its log already")
        guard let log = keptLog, log.boot == vouch.boot, last == 0, isBased,
            vouch.least <= log.last, log.last <= vouch.most,
            // A primary that was deposed cannot know what the node has received since.
            log.logEpoch <= told.epoch, !told.members.contains(where: { $0.node == me.node })
        else { return }
        keptLog = nil
        continuesKeptLog = true
        last = log.last
        flushed = log.last
        effects.append(.kept(born: log.born))
    }
}
