import EdgeMemory
import EdgeTypes

/// What the domain that holds money is served when its shard's log may have lost its end.
public enum LossNotice: Sendable {
    /// Send now what surviving entries owe to other shards. The outbox then treats it as records
    /// that may have been delivered before.
    case flush
    /// Entries after this time may be lost.
    case lost(sinceMs: UnixMs)
}

/// What a command may ask of its shard's outbox. It is done when the command's call has ended.
public enum OutboxRequest: Sendable {
    /// Bring the numbering in step with the other shards again, as after a loss.
    case resynchronize
    /// Log what is heard, and reply with these values, followed by `ShardOutbox.summary`.
    case reply(Ticket, [Value])
}

/// A loss that a shard's log does not record yet.
struct UnrecordedLoss {
    var local: Int
    var sinceMs: UnixMs
    /// False if nothing shows a loss. Only the outbox then takes precautions, and debits go on.
    var isReported: Bool
    /// True once this core has begun to serve the shard.
    var isServed = false
    /// True once the outbox has recorded its part.
    var isResynchronized = false
}

/// Shards that continue although their log may have lost its end.
///
/// The outbox holds new records back from the first moment. The loss is then recorded in the log,
/// so that later primaries know of it.
extension DomainHost {
    /// The shards served here whose debits wait for an operator. O(local shards).
    public func suspendedShards(_ log: borrowing ShardLog) -> [ShardID] {
        guard let place = moneyPlace else { return [] }
        var shards: [ShardID] = []
        for local in outboxes.indices {
            guard let machine = machines[index(local, place)], machine.isPrimary,
                machine.counted.isSuspended
            else { continue }
            shards.append(log.shards[local].id)
        }
        return shards
    }

    /// How many shards served here await a repair, and whether any copy has wallets. O(local shards).
    public var repairStanding: (unrepaired: Int, hasWallets: Bool) {
        guard let place = moneyPlace else { return (0, false) }
        var unrepaired = 0
        for local in outboxes.indices {
            guard let machine = machines[index(local, place)] else { continue }
            if machine.isPrimary, machine.counted.awaitsRepair { unrepaired += 1 }
        }
        return (unrepaired, counters[place].items > 0)
    }

    /// A shard that is about to be served may lack entries after its last one.
    public mutating func expectLoss(
        _ local: Int, isReported: Bool = true, _ log: borrowing ShardLog
    ) {
        guard !losses.contains(where: { $0.local == local }) else { return }
        losses.append(
            UnrecordedLoss(local: local, sinceMs: log.shards[local].timeMs, isReported: isReported))
    }

    /// The shard does not continue from this core's log after all.
    public mutating func forgetLoss(_ local: Int) {
        losses.removeAll { $0.local == local }
        outboxes[local].forgetUnrecordedLoss()
    }

    /// Begins to serve a shard for which `expectLoss` was called. Call it before its machines start.
    mutating func beginAfterLoss(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let found = losses.firstIndex(where: { $0.local == local }) else { return }
        losses[found].isServed = true
        // Notices of new entries come first in the log, and their credits must not count as old.
        let hasNotices = log.notices.contains { $0.local == local }
        if !hasNotices, let place = moneyPlace, let machine = machines[index(local, place)] {
            begin(local, place, log)
            machine.serve(LossNotice.flush, &step)
            finish(machine, local, place, &log, into: &effects)
        }
        guard outboxes[local].lossName != 0 else { return outboxes[local].holdNewRecords() }
        // A new record before this one would join the last loss's run, and could pass for a repeat.
        takeNotices(&log)
        resynchronize(local, &log, into: &effects)
        losses[found].isResynchronized = true
    }

    /// Records the losses of served shards.
    @inline(__always)
    public mutating func recordLosses(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        guard !losses.isEmpty else { return }
        recordServedLosses(&log, into: &effects)
    }

    private mutating func recordServedLosses(
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let served = losses.filter(\.isServed)
        losses.removeAll(where: \.isServed)
        for loss in served {
            takeNotices(&log, into: &effects)
            if !loss.isResynchronized { resynchronize(loss.local, &log, into: &effects) }
            guard loss.isReported, let place = moneyPlace else { continue }
            let machine = machine(loss.local, place)
            begin(loss.local, place, log)
            machine.serve(LossNotice.lost(sinceMs: loss.sinceMs), &step)
            finish(machine, loss.local, place, &log, into: &effects)
            if !machine.isPrimary {
                start(machine, loss.local, place, .nothing, &log, into: &effects)
            }
        }
    }

    private mutating func resynchronize(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        logHeard(local, &log, into: &effects)
        let records = outboxes[local].lossRecords(
            of: log.shards[local].id, name: nameOfLoss(local, log))
        note(records, local, &log, into: &effects)
    }

    /// A name that no other loss of the shard has had.
    private func nameOfLoss(_ local: Int, _ log: borrowing ShardLog) -> UInt64 {
        let last = outboxes[local].lossName
        let parts: [UInt64] = [
            UInt64(bitPattern: log.now.wallMs), UInt64(truncatingIfNeeded: log.now.monotonicNs),
            UInt64(log.shards[local].epoch), log.shards[local].sequence,
        ]
        return parts.reduce(last) { Hash64.keyed($1, salt: $0) } >> 2 | 1
    }

    mutating func perform(
        _ request: OutboxRequest, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        switch request {
        case .resynchronize: resynchronize(local, &log, into: &effects)
        case .reply(let ticket, let values):
            // A repair must find in the log that a record has arrived, or it could arrive again.
            logHeard(local, &log, into: &effects)
            let stream = log.shards[local].stream | CommitStream.andDisk
            effects.answer(ticket, .array(values + outboxes[local].summary), stream: stream)
        }
    }
}
