import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Tracks the messages that a core has sent to other shards and that are not confirmed yet.
///
/// Only identifiers are stored. A resent message is rebuilt from the state at that time.
struct Unconfirmed: Sendable {
    struct Return: Hashable, Sendable {
        var pool: PoolKey
        var slice: UInt32
    }

    /// Treasuries with slices that have not confirmed everything.
    fileprivate(set) var treasuries: [Int] = []
    fileprivate var isWatched: [Bool] = []
    /// The slices that have sent a return, oldest first. `openReturns` holds the number of each
    /// return that the treasury has not acknowledged.
    private var returns: [Return] = []
    private var openReturns: [Return: UInt32] = [:]
    /// When to resend everything, by the monotonic clock, or 0 if no resend is scheduled.
    fileprivate var dueNs: UInt64 = 0
    /// True if something may have been confirmed since `treasuries` was last scanned.
    var isStale = false

    var isEmpty: Bool { treasuries.isEmpty && openReturns.isEmpty }

    private var cursor = 0

    /// Returns the next `count` treasuries at most, in round-robin order.
    mutating func next(_ count: Int) -> [Int] {
        guard treasuries.count > count else { return treasuries }
        let taken = (0..<count).map { treasuries[(cursor + $0) % treasuries.count] }
        cursor = (cursor + count) % treasuries.count
        return taken
    }

    mutating func watch(_ treasury: Int) {
        while isWatched.count <= treasury { isWatched.append(false) }
        guard !isWatched[treasury] else { return }
        isWatched[treasury] = true
        treasuries.append(treasury)
    }

    mutating func returned(_ transfer: UnitTransfer) {
        let item = Return(pool: transfer.pool, slice: transfer.slice)
        if openReturns.updateValue(transfer.number, forKey: item) == nil { returns.append(item) }
    }

    mutating func returnTaken(_ pool: PoolKey, _ slice: UInt32, _ number: UInt32) {
        let item = Return(pool: pool, slice: slice)
        if let open = openReturns[item], open <= number { openReturns[item] = nil }
        // Returns within one core are acknowledged at once, so no resend would ever trim the list.
        if returns.count > 2 * openReturns.count + 4_096 { _ = returning() }
    }

    /// Drops returns of slices that are not served here any more.
    mutating func forget(where isGone: (Return) -> Bool) {
        for item in returns where isGone(item) { openReturns[item] = nil }
    }

    /// Returns the slices with unacknowledged returns, oldest first.
    mutating func returning() -> [Return] {
        returns.removeAll { openReturns[$0] == nil }
        return returns
    }
}

/// Resends unconfirmed messages, because links break and mailboxes overflow. A duplicate message
/// has no effect.
extension PoolMachine {
    static let resendNs = UInt64(EffectBuffer.resendMs) * 1_000_000
    /// The most treasuries whose messages are resent at once. The others take turns.
    static let resentPools = 256
    /// How long an operator's command waits for slices that do not reply.
    static let patienceNs: UInt64 = 10_000_000_000

    /// Checks what is still unconfirmed, and resends it if the resend interval has passed.
    mutating func resend(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        if unconfirmed.isStale { dropSettled(log) }
        if unconfirmed.dueNs == 0 { unconfirmed.dueNs = log.now.monotonicNs &+ Self.resendNs }
        if log.now.monotonicNs >= unconfirmed.dueNs, !has(.unconfirmedForgotten) {
            unconfirmed.dueNs = log.now.monotonicNs &+ Self.resendNs
            for treasury in unconfirmed.next(Self.resentPools) where isServedHere(treasury, log) {
                sendUnconfirmed(treasury, log, into: &effects)
            }
            for item in unconfirmed.returning() {
                returnAgain(item.pool, item.slice, log, into: &effects)
            }
            for inquiry in inquiries { ask(inquiry, &log, into: &effects) }
            for pending in decisions { tell(pending, log, into: &effects) }
            giveUp(&log, into: &effects)
            settle(&log, into: &effects)
        }
        isUnconfirmed =
            !unconfirmed.isEmpty || !settling.isEmpty || !inquiries.isEmpty
            || !decisions.isEmpty || !activeTails.isEmpty || !dryParts.isEmpty
            || !withdrawals.isEmpty
        effects.awaitsFrames = isUnconfirmed
        if !isUnconfirmed { unconfirmed.dueNs = 0 }
    }

    /// Records that a treasury has sent a message that needs a confirmation.
    mutating func watch(_ treasury: Int) {
        unconfirmed.watch(treasury)
        unconfirmed.isStale = true
        isUnconfirmed = true
    }

    private func isAnswered(_ treasury: Int) -> Bool {
        treasuries[treasury].isConfirmed
            && !treasuries[treasury].contradicts(certificate(of: treasury))
    }

    private mutating func dropSettled(_ log: borrowing ShardLog) {
        unconfirmed.isStale = false
        var left: [Int] = []
        for treasury in unconfirmed.treasuries {
            if !isServedHere(treasury, log) || isAnswered(treasury) {
                unconfirmed.isWatched[treasury] = false
            } else {
                left.append(treasury)
            }
        }
        unconfirmed.treasuries = left
    }

    /// Fails the operators' commands that have waited `patienceNs` for slices to reply.
    private mutating func giveUp(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        func isOver(_ sinceNs: UInt64) -> Bool { log.now.monotonicNs &- sinceNs >= Self.patienceNs }
        for reply in settling where isOver(reply.sinceNs) {
            log.counters.errors &+= 1
            effects.fail(reply.ticket, .unknown, "taken; not every slice has confirmed it")
        }
        settling.removeAll { isOver($0.sinceNs) }
        for inquiry in inquiries where isOver(inquiry.sinceNs) {
            log.counters.errors &+= 1
            effects.fail(inquiry.ticket, .tryAgain, "\(inquiry.missing) slices do not answer")
        }
        inquiries.removeAll { isOver($0.sinceNs) }
        for pending in decisions where isOver(pending.sinceNs) {
            log.counters.errors &+= 1
            effects.fail(pending.ticket, .unknown, "taken; not every slice has done it")
        }
        decisions.removeAll { isOver($0.sinceNs) }
        abandonWithdrawals("not every slice has replied", into: &effects) { isOver($0.sinceNs) }
    }

    /// Announces to a newly connected node every shared pool whose home is on this core.
    package mutating func greet(
        _ node: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for index in treasuries.indices
        where isServedHere(index, log) && !treasuries[index].isBranch && isShared(index) {
            let treasury = treasuries[index]
            let home = placement.home(of: treasury.pool)
            let frame = ShardMessage.announce(
                treasury.definition, treasury.control, closed: treasury.isClosed)
            effects.frames.append(
                OutboundFrame(
                    to: .node(node), shard: home, frame: frame, stream: stream(of: home, frame, log)
                ))
            for part in treasury.parts where part.soldOut.stands {
                effects.frames.append(
                    OutboundFrame(
                        to: .node(node), shard: home,
                        frame: .soldOut(treasury.pool, part.soldOut),
                        stream: log.shards[placement.localIndex(of: home)].stream))
            }
        }
        // Resend unconfirmed messages at once, so that the new node gets them.
        if isUnconfirmed { unconfirmed.dueNs = 1 }
    }
}
