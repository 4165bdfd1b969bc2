import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// What a core has sent to other shards and heard no confirmation of.
///
/// Only names are kept: what is sent again is read from the state, as it is by then.
struct Unconfirmed: Sendable {
    struct Return: Hashable, Sendable {
        var pool: PoolKey
        var slice: UInt32
    }

    /// Treasuries with slices that have not confirmed everything.
    fileprivate(set) var treasuries: [Int] = []
    fileprivate var isWatched: [Bool] = []
    /// Returns that were sent, oldest first, and the number of each that its home has not taken.
    private var returns: [Return] = []
    private var openReturns: [Return: UInt32] = [:]
    /// When everything is sent again, by the monotonic clock; 0: not said yet.
    fileprivate var dueNs: UInt64 = 0
    /// Something was confirmed since the list was looked through.
    var isStale = false

    var isEmpty: Bool { treasuries.isEmpty && openReturns.isEmpty }

    private var cursor = 0

    /// The next treasuries whose turn it is, at most so many.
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
        // Returns within a core are taken at once, so no resending ever shortens the list.
        if returns.count > 2 * openReturns.count + 4_096 { _ = returning() }
    }

    /// Drops returns of slices that are not served here any more.
    mutating func forget(where isGone: (Return) -> Bool) {
        for item in returns where isGone(item) { openReturns[item] = nil }
    }

    /// The slices whose returns are not taken, oldest first.
    mutating func returning() -> [Return] {
        returns.removeAll { openReturns[$0] == nil }
        return returns
    }
}

/// Sending again what others have not confirmed. Links break and mailboxes overflow; frames that
/// come twice change nothing.
extension PoolMachine {
    static let resendNs = UInt64(EffectBuffer.resendMs) * 1_000_000
    /// Pools that are sent again at once; the others follow by turns.
    static let resentPools = 256
    /// For so long an operator's command waits for slices that do not answer.
    static let patienceNs: UInt64 = 10_000_000_000

    /// Looks what is still open, and sends it again where it is time.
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
        effects.awaitsFrames = isUnconfirmed
        if !isUnconfirmed { unconfirmed.dueNs = 0 }
    }

    /// A treasury has sent something that is to be answered.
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

    /// Answers operators whose commands wait for what does not answer.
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
    }

    /// Tells a node that has just been linked of every pool whose home is here.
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
        // What is open goes to it at once.
        if isUnconfirmed { unconfirmed.dueNs = 1 }
    }
}
