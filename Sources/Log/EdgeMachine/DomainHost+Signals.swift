public import EdgeMemory
public import EdgeTypes
import EdgeWire

/// A signal with `SignalTime.delivered`.
struct UndeliveredSignal {
    /// The last record that was on its way to each peer.
    var marks: [DomainRecord.Origin]
    /// Where the core's lane ended after the signal's cause.
    var position: UInt64
    var deadlineMs: Int64
    var body: any Sendable
}

/// The body of a signal that stands for a reply to a client.
struct DeliveredReply: Sendable {
    var reply: Reply
    var body: Value?
}

/// Calls from code on the same event loop, and the signals that go back to it.
extension DomainHost {
    private static let deliveryMs: Int64 = 1_000

    /// Gives a call to its machine, or refuses it if this core may not act for the shard.
    public mutating func serve(
        _ call: LocalCall, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let local = log.local(call.shard), log.isLocal(call.shard), log.isLeased(call.shard),
            let place = place(of: call.domain)
        else {
            return effects.signals.append(
                Signal(shard: call.shard, state: .refused, stream: 0, body: call.body))
        }
        takeNotices(&log, into: &effects)
        let machine = machine(local, place)
        if !machine.isPrimary { start(machine, local, place, .nothing, &log, into: &effects) }
        counters[place].commands &+= 1
        begin(local, place, log)
        machine.serve(call.body, &step)
        finish(machine, local, place, &log, into: &effects)
    }

    /// Moves the signals of a machine's call into the step's effects.
    mutating func passSignals(
        _ local: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        for timed in step.signals {
            let (time, body) = (timed.time, timed.body)
            if time == .delivered, outboxes[local].count > 0 {
                var marks = outboxes[local].marks
                if step.staysInGroup {
                    let group = ShardGroup(of: step.shard)
                    marks.removeAll { ShardGroup(of: $0.shard) != group }
                }
                undelivered[local].append(
                    UndeliveredSignal(
                        marks: marks, position: log.position(after: effects),
                        deadlineMs: step.monotonicMs + Self.deliveryMs, body: body))
                if sending.last != local { sending.append(local) }
            } else {
                pass(body, time == .now ? .committed : .pending, local, log, into: &effects)
            }
        }
        step.signals.removeAll(keepingCapacity: true)
    }

    /// Lets go the signals whose records have arrived, or whose time is up.
    mutating func releaseDelivered(
        _ local: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        let nowMs = Int64(log.now.monotonicNs / 1_000_000)
        while let first = undelivered[local].first,
            first.deadlineMs <= nowMs || outboxes[local].hasDelivered(first.marks)
        {
            undelivered[local].removeFirst()
            if undelivered[local].isEmpty { undelivered[local] = [] }
            // The receivers have committed the records, so nothing waits for a logged acknowledgement.
            let isSynced = first.position <= log.laneSynced
            pass(first.body, .pending, isSynced: isSynced, local, log, into: &effects)
        }
    }

    mutating func abandonUndelivered(
        _ local: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        for held in undelivered[local] {
            pass(held.body, .lost, local, log, into: &effects)
        }
        undelivered[local] = []
    }

    private func pass(
        _ body: any Sendable, _ state: Signal.State, isSynced: Bool = false, _ local: Int,
        _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        var stream = log.shards[local].stream | CommitStream.andDisk
        guard type(of: body) == DeliveredReply.self, var held = body as? DeliveredReply else {
            return effects.signals.append(
                Signal(shard: log.shards[local].id, state: state, stream: stream, body: body))
        }
        if isSynced { stream = log.shards[local].stream }
        if state == .lost {
            effects.fail(held.reply.ticket, .unknown, ErrorCode.unknown.detail, waits: false)
        } else if let value = held.body {
            effects.answer(held.reply.ticket, value, stream: stream)
        } else {
            held.reply.stream = stream
            effects.replies.append(held.reply)
        }
    }
}
