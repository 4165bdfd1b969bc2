public import EdgeTypes

/// Adopts new configurations, and handles the messages between replicas.
extension ShardReplica {
    /// Adopts a configuration that the arbiter has decided, if it is newer than the current one.
    ///
    /// - Parameter sender: the process that reported it; nil if it came from the arbiter.
    public mutating func adopt(
        _ next: ShardConfiguration, from sender: ReplicaID? = nil,
        into effects: inout [ReplicaEffect]
    ) {
        precondition(next.shard == shard)
        let isNews = next.epoch > (configuration?.epoch ?? 0)
        guard isNews, !waits(for: next, sender, &effects) else { return }
        take(next, into: &effects)
    }

    /// True if `next` is a leadership transfer that cannot be adopted yet. The old primary waits
    /// until all members hold its log. A backup waits until the old or the new primary announces
    /// the transfer.
    private mutating func waits(
        for next: ShardConfiguration, _ sender: ReplicaID?, _ effects: inout [ReplicaEffect]
    ) -> Bool {
        guard let configuration, next.handsOver(configuration), !isReopening else { return false }
        // This replica has already proposed a configuration that follows `next`.
        if proposal?.expected == next { return true }
        if isPrimary {
            if role == .primary { effects.append(.rest) }
            role = .handingOver(to: next.primary)
            successor = next
            proposal = nil
            proposalWaits = false
            advance(into: &effects)
            return true
        }
        guard role == .backup, sender != configuration.primary, sender != next.primary else {
            return false
        }
        // The old primary may not know of the decision yet.
        effects.append(.send(.stale(next), to: configuration.primary))
        return true
    }

    mutating func take(_ next: ShardConfiguration, into effects: inout [ReplicaEffect]) {
        precondition(next.epoch > configuration?.epoch ?? 0, "epochs only grow")
        defer { checkInvariants() }
        let before = role
        let wasReopening = isReopening
        let deposed = configuration?.primary
        if let configuration, next.handsOver(configuration) {
            if isPrimary {
                for other in others { effects.append(.send(.stale(next), to: other)) }
            }
            effects.append(.handedOver(next))
        }
        notePrefixes(before: next)
        configuration = next
        // A later epoch exists, so the open proposal has been either applied or rejected.
        proposal = nil
        proposalWaits = false
        successor = nil
        needsHandshake = false
        if next.primary == me {
            lead(next, before, deposed, &effects)
        } else if next.has(me), role != .absent {
            follow(before, &effects)
        } else if wasReopening {
            // The agent decides whether the core keeps its recovered log.
            if !isBased { return forget(&effects) }
            role = .absent
            last = 0
            committed = 0
            flushed = 0
        } else if !next.has(me) {
            leave(before, &effects)
        }
    }

    private mutating func lead(
        _ next: ShardConfiguration, _ before: Role, _ deposed: ReplicaID?,
        _ effects: inout [ReplicaEffect]
    ) {
        let wasPrimary = isPrimary
        // A primary that transferred leadership is still a member and has stopped serving, so it
        // need not be deposed.
        if let deposed, deposed != me, !next.has(deposed) { effects.append(.depose(deposed)) }
        if !wasPrimary || before == .opening {
            // This includes a learner that becomes primary before it has learned of its admission.
            role = .opening
            openingAt = last
        } else {
            // The primary keeps serving, or serves again if its leadership transfer came to
            // nothing.
            role = .primary
        }
        let learners = wasPrimary ? followers.filter { !next.has($0.id) && !$0.isMember } : []
        followers = next.members.filter { $0 != me }.map {
            Follower(id: $0, isMember: true, position: nil)
        }
        for learner in learners {
            followers.append(Follower(id: learner.id, isMember: false, position: nil))
        }
        for index in followers.indices { greet(index, &effects) }
        switch before {
        case .primary, .handingOver: effects.append(.serve)
        case .absent, .learner, .backup, .opening: break
        }
        advance(into: &effects)
    }

    private mutating func follow(_ before: Role, _ effects: inout [ReplicaEffect]) {
        switch before {
        case .opening, .primary, .handingOver: effects.append(.stop)
        case .absent, .learner, .backup: break
        }
        role = .backup
        followers = []
    }

    private mutating func leave(_ before: Role, _ effects: inout [ReplicaEffect]) {
        switch before {
        case .absent: return
        case .opening, .primary, .handingOver: effects.append(.stop)
        case .learner, .backup: break
        }
        forget(&effects)
    }

    mutating func forget(_ effects: inout [ReplicaEffect]) {
        role = .absent
        followers = []
        proposal = nil
        proposalWaits = false
        leader = nil
        dropLog(into: &effects)
    }

    /// Discards the log, for example to make room for a copy.
    public mutating func dropLog(into effects: inout [ReplicaEffect]) {
        last = 0
        committed = 0
        flushed = 0
        stored = 0
        isBased = true
        keptLog = nil
        continuesKeptLog = false
        incarnation += 1
        effects.append(.discard)
    }

    mutating func greet(_ index: Int, _ effects: inout [ReplicaEffect]) {
        guard let configuration else { preconditionFailure("a primary has one") }
        precondition(isPrimary, "only a primary starts a handshake")
        greetings += 1
        followers[index].position = nil
        followers[index].greeting = greetings
        let follower = followers[index]
        effects.append(
            .send(
                .begin(
                    configuration, last: last, asLearner: !follower.isMember,
                    greeting: greetings, vouch: vouch(for: follower)),
                to: follower.id))
    }

    /// Repeats the handshake with a follower after its connection was opened anew.
    public mutating func connected(_ other: ReplicaID, into effects: inout [ReplicaEffect]) {
        guard isPrimary, let index = followers.firstIndex(where: { $0.id == other }) else {
            return
        }
        // A learner that may be a member already must not be told to discard its log.
        if proposal?.next.has(other) == true, !followers[index].isMember { return }
        greet(index, &effects)
    }

    // MARK: Messages

    public mutating func receive(
        _ message: ReplicaMessage, from sender: ReplicaID, into effects: inout [ReplicaEffect]
    ) {
        defer { checkInvariants() }
        switch message {
        case .begin(let configuration, let last, let asLearner, let greeting, let vouch):
            if asLearner {
                learn(configuration, greeting, vouch, sender, &effects)
            } else {
                begin(configuration, last, greeting, sender, &effects)
            }
        case .copy(let epoch, let last): copied(epoch, last, sender, &effects)
        case .entries(let epoch, let first, let count):
            take(epoch, first, count, sender, &effects)
        case .position(let epoch, let last, let greeting):
            positioned(epoch, last, greeting, sender, &effects)
        case .kept(let epoch, let last, let greeting):
            positioned(epoch, last, greeting, sender, &effects, isKept: true)
        case .diverged(let epoch):
            guard epoch == configuration?.epoch else { return }
            // If the learner were dropped and invited again, it would offer the same log.
            if learnsOnKeptLog(sender) { return outran(sender, into: &effects) }
            lost(sender, into: &effects)
        case .resumed(let epoch):
            if epoch == configuration?.epoch { connected(sender, into: &effects) }
        case .stale(let configuration):
            adopt(configuration, from: sender, into: &effects)
            effects.append(.send(.noted(epoch: configuration.epoch), to: sender))
        case .noted: break
        // The agent handles these.
        case .holding, .seekCopy, .takeOver: break
        }
    }

    private mutating func begin(
        _ told: ShardConfiguration, _ first: UInt64, _ greeting: UInt32, _ sender: ReplicaID,
        _ effects: inout [ReplicaEffect]
    ) {
        guard isCurrent(told, sender, &effects), !isOvertaken(told, greeting, sender) else {
            return
        }
        adopt(told, from: sender, into: &effects)
        guard role == .backup, proposal == nil, told.primary == sender else { return }
        if last > first {
            effects.append(.send(.diverged(epoch: told.epoch), to: sender))
            return
        }
        greeted(told, greeting, sender)
        answer(&effects)
    }

    /// Handles a handshake that invites this replica as a learner. Entries from the same primary
    /// stay valid, because a primary's log only grows. Any other log is discarded.
    private mutating func learn(
        _ told: ShardConfiguration, _ greeting: UInt32, _ vouch: LogVouch?, _ sender: ReplicaID,
        _ effects: inout [ReplicaEffect]
    ) {
        guard isCurrent(told, sender, &effects), !isOvertaken(told, greeting, sender),
            !told.has(me), told.primary == sender
        else { return }
        if role == .learner, leader == sender, told.epoch <= greetedEpoch + 1 {
            configuration = told
        } else {
            adopt(told, from: sender, into: &effects)
            if role != .absent { forget(&effects) }
            role = .learner
        }
        greeted(told, greeting, sender)
        if let vouch { continueKeptLog(vouch, told, &effects) }
        guard continuesKeptLog else { return answer(&effects) }
        effects.append(.send(.kept(epoch: told.epoch, last: last, greeting: greeting), to: sender))
    }

    /// False if the sender's configuration is outdated. The sender is then sent the current one.
    private func isCurrent(
        _ told: ShardConfiguration, _ sender: ReplicaID, _ effects: inout [ReplicaEffect]
    ) -> Bool {
        guard let configuration, told.epoch < configuration.epoch else { return true }
        effects.append(.send(.stale(configuration), to: sender))
        return false
    }

    /// True if a later handshake of the same primary has arrived. One link may overtake another.
    private func isOvertaken(
        _ told: ShardConfiguration, _ greeting: UInt32, _ sender: ReplicaID
    ) -> Bool {
        sender == leader && told.epoch == greetedEpoch && greeting < self.greeting
    }

    private mutating func greeted(
        _ told: ShardConfiguration, _ greeting: UInt32, _ sender: ReplicaID
    ) {
        greetedEpoch = told.epoch
        needsHandshake = false
        leader = sender
        self.greeting = greeting
    }

    /// Reports this replica's position to the primary.
    func answer(_ effects: inout [ReplicaEffect]) {
        precondition(role == .backup || role == .learner, "only a follower reports its position")
        if role == .learner, !isBased { return }
        guard let leader else { preconditionFailure("nobody has greeted it") }
        effects.append(
            .send(.position(epoch: greetedEpoch, last: last, greeting: greeting), to: leader))
    }

    /// True if this learner accepts a copy of `epoch`: it has none yet, or the copy has more
    /// entries.
    public func takesCopy(_ epoch: UInt32, last upTo: UInt64) -> Bool {
        role == .learner && epoch == greetedEpoch && epoch == configuration?.epoch
            && (upTo > last || last == 0 && isBased)
    }

    private mutating func copied(
        _ epoch: UInt32, _ upTo: UInt64, _ sender: ReplicaID, _ effects: inout [ReplicaEffect]
    ) {
        guard role == .learner, epoch == greetedEpoch, epoch == configuration?.epoch else {
            return
        }
        last = max(last, upTo)
        isBased = !hasStore
        keptLog = nil
        continuesKeptLog = false
        answer(&effects)
    }

    /// True if this follower accepts entries of `epoch` that begin at `first`.
    ///
    /// Entries that it already holds may be sent again, and are accepted too.
    public func takes(_ epoch: UInt32, first: UInt64) -> Bool {
        guard role == .backup || role == .learner, proposal == nil else { return false }
        guard let configuration else { return false }
        return epoch == configuration.epoch && epoch == greetedEpoch && first <= last + 1
    }

    private mutating func take(
        _ epoch: UInt32, _ first: UInt64, _ count: UInt64, _ sender: ReplicaID,
        _ effects: inout [ReplicaEffect]
    ) {
        if let configuration, epoch < configuration.epoch {
            effects.append(.send(.stale(configuration), to: sender))
            return
        }
        guard takes(epoch, first: first) else { return }
        last = max(last, first + count - 1)
        answer(&effects)
    }

    private mutating func positioned(
        _ epoch: UInt32, _ position: UInt64, _ greeting: UInt32, _ sender: ReplicaID,
        _ effects: inout [ReplicaEffect], isKept: Bool = false
    ) {
        guard isPrimary, epoch == configuration?.epoch,
            let index = followers.firstIndex(where: { $0.id == sender }),
            followers[index].greeting == greeting
        else { return }
        let needsNoCopy = isKept && acceptKeptLog(of: index, at: position)
        let isFirst = followers[index].position == nil
        followers[index].position = max(position, followers[index].position ?? 0)
        if isFirst {
            if followers[index].isMember || position > 0 || needsNoCopy {
                if !followers[index].isMember, followers[index].base == nil {
                    followers[index].base = position
                }
                followers[index].hasCopy = true
                effects.append(.stream(to: sender, after: position))
            } else {
                sendCopy(index, &effects)
            }
        } else {
            followers[index].hasCopy = true
        }
        let isMember = followers[index].isMember
        advance(into: &effects)
        if !isMember { admit(into: &effects) }
    }
}
