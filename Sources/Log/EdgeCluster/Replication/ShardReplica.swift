public import EdgeTypes

/// One replica of one shard: primary, backup or learner. It follows PacificA (Lin et al., 2008),
/// with the arbiter's compare-and-set as the configuration manager.
///
/// It tracks log positions, not entries. The owner of the log (a core or a test's model) reports
/// how far the log reaches, and carries out the effects. Safety depends on these invariants:
///
/// - An entry is acknowledged once every member of the configuration holds it. With a single
///   member, it must be on that member's disk.
/// - While a proposal is open, the primary acknowledges only entries that the members of both
///   configurations hold, and none if it would be the only member. A proposal without a reply is
///   repeated, and never assumed to have failed. It is withdrawn only if every attempt certainly
///   did not commit.
/// - No member adopts a leadership transfer until the old primary has stopped taking requests, has
///   seen all members hold its log, and has announced the transfer. If the old primary dies first,
///   the others take over from the decided configuration.
/// - Only members propose. A backup proposes itself as primary when its primary's grace period is
///   over. The primary admits a learner that holds all committed entries, drops silent members, and
///   transfers leadership, which takes effect once its last entry is committed.
/// - Of any two members' logs in one configuration, one is a prefix of the other. A new primary
///   serves once all members hold its initial log. A member with a longer log is dropped, and
///   rejoins as a learner.
///
/// Every method is O(members).
public struct ShardReplica: Sendable {
    public enum Role: Hashable, Sendable {
        /// Holds no copy of the shard.
        case absent
        /// Receives a copy and the entries after it, but does not count towards commits.
        case learner
        case backup
        /// A new primary that does not serve yet, because not all members hold its initial log.
        case opening
        case primary
        /// A primary that takes no new requests. Once all entries are committed, `to` takes over.
        case handingOver(to: ReplicaID)
    }

    /// A backup or learner to which the primary sends entries.
    struct Follower: Sendable {
        var id: ReplicaID
        var isMember: Bool
        /// The last entry that it is known to hold; nil until it has replied to the handshake.
        var position: UInt64?
        var greeting: UInt32 = 0
        /// The last entry covered by the copy that it was sent. It lacks the single entries up to
        /// there.
        var base: UInt64?
        /// True once it has replied after being sent a copy, or if it needs no copy.
        var hasCopy = false
    }

    public let shard: ShardID
    public let me: ReplicaID
    public internal(set) var role = Role.absent
    /// The latest configuration that this replica has adopted.
    public internal(set) var configuration: ShardConfiguration?
    /// The sequence of the last entry in the log, which has no gaps.
    public internal(set) var last: UInt64 = 0
    /// The last entry that may be acknowledged.
    public internal(set) var committed: UInt64 = 0
    /// The last entry that the store has. A new member must hold every later entry, because it may
    /// have to ship them to the store.
    public internal(set) var stored: UInt64 = 0
    /// True if there is a store. It must have all entries of a learner's copy before the admission.
    let hasStore: Bool
    /// The last entry that is durable here.
    public internal(set) var flushed: UInt64 = 0
    /// The last entry of a new primary's initial log. All members must hold it before the shard
    /// serves.
    var openingAt: UInt64 = 0
    /// The epoch of the last handshake received. A follower takes no entries of any other epoch.
    var greetedEpoch: UInt32 = 0
    /// The sender of the last handshake received, and that handshake's number.
    var leader: ReplicaID?
    var greeting: UInt32 = 0
    var greetings: UInt32 = 0
    /// False while a received copy is not on the disk yet. A learner reports no position until
    /// then, so a new member's disk never contradicts its log.
    public internal(set) var isBased = true
    /// Counts the discarded logs, so that a flush requested for one of them is ignored.
    public internal(set) var incarnation: UInt32 = 0
    var followers: [Follower] = []
    /// This replica's open proposal. It limits what a primary acknowledges; see `acknowledges`.
    public internal(set) var proposal: ConfigurationChange?
    /// True while the proposal waits for a write to the disk before it goes to the arbiter.
    var proposalWaits = false
    /// True once an attempt of the open proposal has ended without an outcome.
    var hasUnknownAttempt = false
    var attempts = ProposalAttempts()
    /// True from the withdrawal of a takeover until the primary's next handshake.
    var needsHandshake = false
    /// The decided configuration of a leadership transfer, held back until all entries are
    /// committed.
    var successor: ShardConfiguration?
    /// At a primary: the logs that it can vouch for, one for each node, the oldest first.
    var prefixes: [Prefix] = []
    /// The log from before the start, while the core holds it and it is not in use.
    public internal(set) var keptLog: KeptLog?
    /// True if the log continues the one from before the start.
    var continuesKeptLog = false

    public init(shard: ShardID, me: ReplicaID, hasStore: Bool = false) {
        self.shard = shard
        self.hasStore = hasStore
        self.me = me
    }

    // MARK: State

    public var isPrimary: Bool {
        switch role {
        case .opening, .primary, .handingOver: true
        case .absent, .learner, .backup: false
        }
    }

    /// True if `committed` can be relied on: this primary serves, or is transferring leadership.
    public var mayCommit: Bool {
        switch role {
        case .primary, .handingOver: true
        case .absent, .learner, .backup, .opening: false
        }
    }

    /// Whether new requests may be applied.
    public var takesRequests: Bool { role == .primary }

    /// True if replies may be sent that read only committed state. A reply that reports its own
    /// entry needs nothing more. Any other also needs a lease from all `grantors`
    /// (`PairLease.holdsLease`).
    public var mayAnswer: Bool { mayCommit && acknowledges }

    /// False while an open proposal forbids acknowledgements: one that leaves a single member, or
    /// any proposal of a replica that is not a serving primary.
    private var acknowledges: Bool {
        guard let proposal else { return true }
        return role == .primary && proposal.next.members.count > 1
    }

    /// True if commits wait for the follower: it is a member, or the open proposal may have made it
    /// one.
    private func counts(_ follower: Follower) -> Bool {
        follower.isMember || proposal?.next.has(follower.id) == true
    }

    /// The members other than this replica.
    public var others: [ReplicaID] { configuration?.members.filter { $0 != me } ?? [] }

    /// The processes whose leases are needed: the other members, and any that the open proposal
    /// would add. The arbiter may already have admitted such a process, which may even have taken
    /// over, before this one learns of it.
    public var grantors: [ReplicaID] {
        guard let proposal else { return others }
        return others + proposal.next.members.filter { $0 != me && !others.contains($0) }
    }

    /// True while this replica proposes to take the shard from `primary`, which must get no lease.
    public func isTakingOver(from primary: ReplicaID) -> Bool {
        proposal != nil && !isPrimary && configuration?.primary == primary
    }

    /// False if `remind` has nothing to do.
    public var needsReminder: Bool {
        proposal != nil || (role == .primary && learners > 0)
            || (role == .backup && (needsHandshake || greetedEpoch < configuration?.epoch ?? 0))
    }

    /// The followers that are sent each new entry at once.
    public var streaming: [ReplicaID] {
        followers.filter { $0.position != nil }.map(\.id)
    }

    /// Members and learners of this primary.
    public var following: [ReplicaID] { followers.map(\.id) }

    /// The number of followers that were invited and are not members yet.
    public var learners: Int { followers.reduce(0) { $0 + ($1.isMember ? 0 : 1) } }

    /// Adopts the shard's very first configuration, in which all logs are empty.
    public mutating func found(
        _ configuration: ShardConfiguration, into effects: inout [ReplicaEffect]
    ) {
        precondition(role == .absent && self.configuration == nil && configuration.epoch == 1)
        guard configuration.has(me) else { return }
        role = .backup
        adopt(configuration, into: &effects)
    }

    // MARK: Entries at the primary

    /// Records that the primary has applied one more entry.
    ///
    /// - Returns: the entry's sequence.
    public mutating func append(into effects: inout [ReplicaEffect]) -> UInt64 {
        precondition(takesRequests)
        last += 1
        advance(into: &effects)
        return last
    }

    /// Records that the primary has applied all entries up to `sequence`.
    public mutating func appended(upTo sequence: UInt64, into effects: inout [ReplicaEffect]) {
        precondition(takesRequests && sequence >= last)
        last = sequence
        advance(into: &effects)
    }

    /// Records that all entries up to `sequence` are on this node's disk.
    public mutating func flushed(
        _ sequence: UInt64, incarnation: UInt32, into effects: inout [ReplicaEffect]
    ) {
        guard incarnation == self.incarnation, sequence > flushed else { return }
        precondition(sequence <= last)
        flushed = sequence
        if isPrimary { advance(into: &effects) }
        // A proposal that leaves a single member also waits for its record; see `secured`.
        guard proposalWaits, let proposal, proposal.next.members.count > 1 else { return }
        // The flush may have been requested before the last entries arrived.
        guard flushed == last else { return effects.append(.flush) }
        proposalWaits = false
        attempt(proposal, &effects)
    }

    /// Records that the disk has all entries up to `sequence`, and the record that this process is
    /// the only member from `epoch` on.
    public mutating func secured(
        epoch: UInt32, _ sequence: UInt64, incarnation: UInt32,
        into effects: inout [ReplicaEffect]
    ) {
        guard incarnation == self.incarnation else { return }
        flushed(sequence, incarnation: incarnation, into: &effects)
        guard proposalWaits, let proposal, proposal.next.epoch == epoch else { return }
        proposalWaits = false
        attempt(proposal, &effects)
    }

    /// Advances `committed`, and then finishes an opening or a leadership transfer that waited for
    /// it.
    mutating func advance(into effects: inout [ReplicaEffect]) {
        checkInvariants()
        guard isPrimary, acknowledges else { return }
        var least = last
        for follower in followers where counts(follower) {
            least = min(least, follower.position ?? committed)
        }
        if followers.allSatisfy({ !$0.isMember }) {
            least = min(least, flushed)
            if flushed < last { effects.append(.flush) }
        }
        committed = max(committed, least)
        switch role {
        case .opening where hasOpened && flushed < openingAt:
            // The store must never have entries that the primary's disk lacks.
            effects.append(.flush)
        case .opening where hasOpened:
            role = .primary
            effects.append(.serve)
        case .handingOver(let to) where committed == last && proposal == nil:
            guard let configuration else { preconditionFailure("a primary has one") }
            if let successor { return take(successor, into: &effects) }
            propose(configuration.next(primary: to, members: configuration.members), &effects)
        case .absent, .learner, .backup, .opening, .primary, .handingOver: break
        }
    }

    /// True once all members hold the initial log and have reported their positions in this epoch.
    /// A member that has not reported may hold further entries, which new ones would contradict.
    private var hasOpened: Bool {
        committed >= openingAt && followers.allSatisfy { !$0.isMember || $0.position != nil }
    }

    // MARK: Proposals

    /// - Parameter expected: the configuration that the arbiter holds; nil for this replica's own.
    mutating func propose(
        _ next: ShardConfiguration, instead expected: ShardConfiguration? = nil,
        _ effects: inout [ReplicaEffect]
    ) {
        guard let configuration else { preconditionFailure("nothing to change") }
        precondition(proposal == nil, "one proposal is open at a time")
        precondition(next.has(me), "a replica does not propose its own removal")
        let change = ConfigurationChange(expected: expected ?? configuration, next: next)
        precondition(next.epoch == change.expected.epoch + 1, "a change raises the epoch by one")
        proposal = change
        hasUnknownAttempt = false
        attempts = ProposalAttempts()
        let isShrinking = configuration.members.contains { !next.has($0) }
        if next.members.count == 1 {
            // A single member resumes from its own disk after a restart, so the disk must be
            // current.
            proposalWaits = true
            effects.append(.secure(epoch: next.epoch))
        } else if isShrinking, !mayCommit, flushed < last {
            // The dropped member may have the only disk with some acknowledged entries, and
            // recovery will no longer consult that disk. A serving primary has them on its own disk
            // already.
            proposalWaits = true
            effects.append(.flush)
        } else {
            attempt(change, &effects)
        }
    }

    private mutating func attempt(_ change: ConfigurationChange, _ effects: inout [ReplicaEffect]) {
        attempts.unsettled += 1
        effects.append(.propose(change))
    }

    private mutating func retry(into effects: inout [ReplicaEffect]) {
        guard let proposal, !mayCallOffHandOver else { return }
        attempts.reminders += 1
        if !proposalWaits {
            if !attempts.isUnwanted || hasUnknownAttempt { attempt(proposal, &effects) }
        } else if proposal.next.members.count > 1 {
            effects.append(.flush)
        }
    }

    /// Called periodically. Repeats an open proposal, or admits a learner that is ready. A backup
    /// without a handshake in this epoch sends the configuration to its primary, which may not know
    /// yet that leadership was transferred to it.
    public mutating func remind(into effects: inout [ReplicaEffect]) {
        if proposal != nil { return retry(into: &effects) }
        if role == .primary { return admit(into: &effects) }
        guard role == .backup, let configuration else { return }
        if needsHandshake { askForHandshake(&effects) }
        guard greetedEpoch < configuration.epoch else { return }
        effects.append(.send(.stale(configuration), to: configuration.primary))
    }

    /// Takes the arbiter's decision on `change`.
    public mutating func decided(
        _ change: ConfigurationChange, _ outcome: ConfigurationOutcome,
        into effects: inout [ReplicaEffect]
    ) {
        defer { checkInvariants() }
        switch outcome {
        case .applied: adopt(change.next, into: &effects)
        case .refused(let current):
            if !isPrimary, change == proposal, current.handsOver(change.expected), current.has(me) {
                // The old primary died before it announced the transfer.
                proposal = nil
                return takeOver(from: current, without: change.expected.primary, &effects)
            }
            adopt(current, into: &effects)
            // An arbiter that was restored can reply with an earlier configuration.
            if change == proposal, change.next.primary == me { hasUnknownAttempt = true }
        case .unknown: if change == proposal { hasUnknownAttempt = true }
        case .notCommitted:
            guard change == proposal else { return }
            attempts.unsettled -= 1
            if mayCallOffHandOver { callOffHandOver(&effects) } else { finishWithdrawal(&effects) }
        }
    }

    /// Drops a follower that has been silent for too long.
    public mutating func lost(_ member: ReplicaID, into effects: inout [ReplicaEffect]) {
        // A learner that the open proposal names is kept: it may be a member already, and take
        // over.
        followers.removeAll {
            $0.id == member && !$0.isMember && proposal?.next.has(member) != true
        }
        guard isPrimary, proposal == nil, let configuration, member != me,
            configuration.has(member)
        else { return }
        // A leadership transfer that was decided but cannot finish is reversed.
        let current = successor ?? configuration
        let next = current.next(primary: me, members: current.members.filter { $0 != member })
        propose(next, instead: current, &effects)
    }

    /// Handles a follower that needs entries which the primary no longer keeps. A learner is sent a
    /// new copy. A member is dropped, and rejoins as a learner once it sees the new configuration.
    public mutating func outran(_ follower: ReplicaID, into effects: inout [ReplicaEffect]) {
        guard isPrimary,
            let index = followers.firstIndex(where: { $0.id == follower && !$0.isMember })
        else { return lost(follower, into: &effects) }
        sendCopy(index, &effects)
    }

    /// Handles a copy that could not be completed. If the learner still needs one, it is sent
    /// another.
    public mutating func copyBroke(
        epoch: UInt32, _ learner: ReplicaID, into effects: inout [ReplicaEffect]
    ) {
        // A learner with a newer handshake reports its needs itself, and a proposed one needs no
        // copy.
        guard isPrimary, epoch == configuration?.epoch, proposal?.next.has(learner) != true,
            let index = followers.firstIndex(where: { $0.id == learner && !$0.isMember }),
            followers[index].position != nil
        else { return }
        sendCopy(index, &effects)
    }

    /// Sends a learner a copy. Its journal will begin after `last`, so the store must reach that
    /// entry before the learner is admitted.
    mutating func sendCopy(_ index: Int, _ effects: inout [ReplicaEffect]) {
        precondition(!followers[index].isMember, "a copy would replace a member's log")
        withdrawVouch(for: followers[index].id)
        followers[index].base = last
        followers[index].hasCopy = false
        effects.append(.copy(to: followers[index].id))
    }

    /// Makes a backup propose itself as primary, now that the primary's lease has certainly
    /// expired.
    public mutating func graceIsOver(
        of primary: ReplicaID, into effects: inout [ReplicaEffect]
    ) {
        guard role == .backup, proposal == nil, let configuration, configuration.primary == primary
        else { return }
        takeOver(from: configuration, without: primary, &effects)
    }

    private mutating func takeOver(
        from current: ShardConfiguration, without primary: ReplicaID,
        _ effects: inout [ReplicaEffect]
    ) {
        precondition(role == .backup, "only a backup takes over")
        let left = current.members.filter { $0 != primary }
        propose(current.next(primary: me, members: left), instead: current, &effects)
    }

    /// Begins a leadership transfer to `member`. Does nothing if `member` is not another member.
    ///
    /// - Parameter restsFirst: if true, the shard stops taking requests before the arbiter is
    ///   asked. Otherwise it pauses only for one round trip to the members, however long the
    ///   arbiter takes.
    public mutating func handOver(
        to member: ReplicaID, restsFirst: Bool, into effects: inout [ReplicaEffect]
    ) {
        // All members must know this configuration, or they would not recognize the next as a
        // transfer.
        guard role == .primary, proposal == nil, member != me, let configuration,
            configuration.has(member),
            followers.allSatisfy({ !$0.isMember || $0.position != nil })
        else { return }
        guard restsFirst else {
            return propose(
                configuration.next(primary: member, members: configuration.members), &effects)
        }
        role = .handingOver(to: member)
        effects.append(.rest)
        advance(into: &effects)
    }

    /// Continues a shard after a restart, if this node's previous process was its only member. This
    /// disk then has every entry that the process acknowledged.
    ///
    /// - Parameters:
    ///   - boot, epoch: the process and the epoch in the disk's last sole-member record.
    ///   - last: the last entry of the log on the disk.
    /// - Returns: true if the replica continues that log. Otherwise it stays empty, as on a new
    ///   node.
    public mutating func resume(
        _ configuration: ShardConfiguration, boot: UInt64, epoch: UInt32, last: UInt64,
        into effects: inout [ReplicaEffect]
    ) -> Bool {
        precondition(role == .absent && self.configuration == nil)
        let sole = ReplicaID(node: me.node, boot: boot)
        let isSole = configuration.members == [sole] && configuration.epoch == epoch
        guard isSole else { return false }
        self.configuration = configuration
        role = .backup
        self.last = last
        flushed = last
        propose(
            configuration.next(
                primary: me, members: [me], isSealed: configuration.isSealed), &effects)
        return true
    }

    /// Records that a snapshot of the received copy is on the disk.
    public mutating func based(into effects: inout [ReplicaEffect]) {
        guard !isBased else { return }
        isBased = true
        if role == .learner, leader != nil { answer(&effects) }
    }

    /// True while this replica continues a recovered log, and is not a member yet.
    var isReopening: Bool { role == .backup && configuration?.has(me) == false }

    /// True if no primary has sent this replica anything, so that the core has only recovered
    /// state.
    public var wasSentNothing: Bool { role == .absent || (role == .learner && last == 0) }

    /// Continues a shard after all its members have restarted. This disk must have the best log.
    ///
    /// - Parameters:
    ///   - configuration: the last configuration of the stopped members.
    ///   - last: the last entry of the log on the disk.
    ///   - isSealed: true if acknowledged entries may be missing.
    public mutating func reopen(
        _ configuration: ShardConfiguration, last: UInt64, isSealed: Bool,
        into effects: inout [ReplicaEffect]
    ) {
        // A former member may continue a shard whose only member has lost its disk.
        guard wasSentNothing, !configuration.has(me),
            configuration.members.count == 1
                || configuration.members.contains(where: { $0.node == me.node && $0.boot < me.boot }
                )
        else { return }
        takeAlone(configuration, last: last, isSealed: isSealed, &effects)
    }

    /// False once the replica has taken a role, or knows a later configuration.
    public func mayOpenRebuilt(_ told: ShardConfiguration) -> Bool {
        role == .absent && !told.has(me) && told.epoch >= configuration?.epoch ?? 0
    }

    /// All members were forgotten, and the core has rebuilt the log from the store. Like a copy, it
    /// is on the disk only once `based` is called.
    public mutating func openRebuilt(
        _ told: ShardConfiguration, last: UInt64, into effects: inout [ReplicaEffect]
    ) {
        precondition(mayOpenRebuilt(told))
        isBased = false
        takeAlone(told, last: last, isSealed: true, &effects)
    }

    /// Discards the received or recovered log, unless this process is a member.
    public mutating func abandon(into effects: inout [ReplicaEffect]) {
        if configuration?.has(me) != true { forget(&effects) }
    }

    private mutating func takeAlone(
        _ configuration: ShardConfiguration, last: UInt64, isSealed: Bool,
        _ effects: inout [ReplicaEffect]
    ) {
        self.configuration = configuration
        role = .backup
        leader = nil
        self.last = last
        flushed = last
        propose(configuration.next(primary: me, members: [me], isSealed: isSealed), &effects)
    }

    /// Adds a learner, which is sent a copy and the entries after it in order to become a member.
    public mutating func invite(_ learner: ReplicaID, into effects: inout [ReplicaEffect]) {
        guard isPrimary, let configuration, learner != me, !configuration.has(learner),
            !followers.contains(where: { $0.id == learner }),
            configuration.members.count < Limits.replicas
        else { return }
        // Earlier processes of that node are dead. One that the open proposal names is kept,
        // because it may be a member already.
        followers.removeAll {
            !$0.isMember && $0.id.node == learner.node && $0.id.boot < learner.boot
                && proposal?.next.has($0.id) != true
        }
        followers.append(Follower(id: learner, isMember: false, position: nil))
        greet(followers.count - 1, &effects)
    }

    /// Records that the store has all entries up to `sequence`. That can fall if the store is
    /// restored.
    public mutating func stored(upTo sequence: UInt64, into effects: inout [ReplicaEffect]) {
        let isMore = sequence > stored
        stored = sequence
        if isPrimary, isMore { admit(into: &effects) }
    }

    /// True if a learner has its copy, and the store lacks entries that are in it.
    public func awaitsStore(toAdmit learner: ReplicaID) -> Bool {
        hasStore
            && followers.contains {
                $0.id == learner && !$0.isMember && $0.hasCopy && $0.base ?? 0 > stored
            }
    }

    /// Proposes to admit a learner that holds all committed entries, one learner at a time.
    mutating func admit(into effects: inout [ReplicaEffect]) {
        guard role == .primary, proposal == nil, let configuration else { return }
        let ready = followers.first { follower in
            guard !follower.isMember, let position = follower.position else { return false }
            guard !hasStore || follower.hasCopy else { return false }
            guard !hasStore || follower.base ?? 0 <= stored else { return false }
            return position >= committed
        }
        guard let ready else { return }
        propose(
            configuration.next(primary: me, members: configuration.members + [ready.id]),
            &effects)
    }
}
