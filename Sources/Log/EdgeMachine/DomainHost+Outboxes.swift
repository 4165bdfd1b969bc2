import EdgeCluster
public import EdgeMemory
public import EdgeTypes

/// Records on their way between shards. `ShardOutbox` describes the protocol.
extension DomainHost {
    /// The shards of a busy core log their acknowledgements together, this often.
    private static let loggingIntervalMs: Int64 = 1_000

    /// Takes a batch from another shard. What cannot be taken now is dropped, and will come again.
    public mutating func receive(
        _ batch: OutboxBatch, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard Int(batch.from) < log.placement.shards, let local = log.local(batch.to),
            log.isLocal(batch.to), log.isLeased(batch.to)
        else { return }
        takeNotices(&log, into: &effects)
        if outboxes[local].provesLoss(batch) { log.counters.rollbacks &+= 1 }
        note(
            outboxes[local].progress(in: batch, nowMs: log.now.wallMs), local, &log, into: &effects)
        hear(batch, local, &log, into: &effects)
        for record in batch.records {
            guard let origin = record.origin, origin.shard == batch.from,
                outboxes[local].expects(origin)
            else { continue }
            if let progress = outboxes[local].progress(atHeading: record) {
                note([progress], local, &log, into: &effects)
                continue
            }
            guard let place = place(of: record.domain) else { continue }
            let machine = machine(local, place)
            if !machine.isPrimary { start(machine, local, place, .nothing, &log, into: &effects) }
            guard apply(record, local, log.shards[local].following(log.now.wallMs), log) else {
                log.counters.errors &+= 1
                break
            }
            log.append(.record(record), to: batch.to, into: &effects)
            passSignals(local, log, into: &effects)
        }
        if !batch.records.isEmpty { outboxes[local].oweAcknowledgement(to: batch.from) }
        if sending.last != local { sending.append(local) }
        isInUse = true
    }

    private mutating func hear(
        _ batch: OutboxBatch, _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let hadHeard = outboxes[local].heardCount > 0
        outboxes[local].hear(batch)
        if outboxes[local].heardCount >= ShardOutbox.heardLimit {
            logHeard(local, &log, into: &effects)
        } else if !hadHeard, outboxes[local].heardCount > 0 {
            hearing.append(local)
        }
    }

    /// Logs the acknowledgements that a served shard has heard.
    mutating func logHeard(_ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer) {
        let records = outboxes[local].takeHeard(peersPerRecord: log.acknowledgementsPerRecord)
        note(records, local, &log, into: &effects)
        precondition(outboxes[local].heardCount == 0, "an acknowledgement was left out")
    }

    /// Logs the acknowledgements of all shards. A core that is not busy does so in every step, so
    /// that its log is complete as soon as nothing is in transit.
    mutating func logHeardIfDue(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        let nowMs = Int64(log.now.monotonicNs / 1_000_000)
        guard !hearing.isEmpty, !step.isBusy || nowMs >= loggingMs else { return }
        loggingMs = (nowMs / Self.loggingIntervalMs + 1) * Self.loggingIntervalMs
        for local in Swift.exchange(&hearing, with: []) where outboxes[local].heardCount > 0 {
            if log.isLeased(log.shards[local].id) {
                logHeard(local, &log, into: &effects)
            } else {
                hearing.append(local)
            }
        }
    }

    /// Applies and appends an outbox's own records.
    mutating func note(
        _ progress: [DomainRecord], _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let shard = log.shards[local].id
        for record in progress where outboxes[local].apply(record, on: shard) {
            log.append(.record(record), to: shard, into: &effects)
        }
    }

    /// Moves the messages of a machine's call into its shard's outbox.
    mutating func enqueueMessages(_ local: Int, isPrimary: Bool, _ log: borrowing ShardLog) {
        guard !step.messages.isEmpty else { return }
        for (shard, record) in step.messages {
            outboxes[local].enqueue(record, from: log.shards[local].id, to: shard)
        }
        step.messages.removeAll(keepingCapacity: true)
        if isPrimary, sending.last != local { sending.append(local) }
    }

    /// Sends the step's records and acknowledgements, one batch for each pair of shards.
    mutating func sendBatches(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        let nowMs = Int64(log.now.monotonicNs / 1_000_000)
        if nowMs >= resendMs {
            resendMs = .max
            for local in outboxes.indices where outboxes[local].count > 0 {
                outboxes[local].sendAgain(sentByMs: nowMs - EffectBuffer.resendMs)
                sending.append(local)
            }
        }
        for local in sending where log.isLocal(log.shards[local].id) {
            releaseDelivered(local, log, into: &effects)
            let stream = log.shards[local].stream | CommitStream.andDisk
            for batch in outboxes[local].takeBatches(from: log.shards[local].id, nowMs: nowMs) {
                guard let route = log.route(to: batch.to) else { continue }
                effects.frames.append(
                    OutboundFrame(to: route, shard: batch.to, frame: .outbox(batch), stream: stream)
                )
            }
            guard outboxes[local].count > 0 else { continue }
            resendMs = min(resendMs, nowMs + EffectBuffer.resendMs)
            guard let moneyPlace else { continue }
            creditAges[local].note(
                outboxes[local], domain: domains[moneyPlace].id, monotonicMs: nowMs)
        }
        if !sending.isEmpty { sending.removeAll(keepingCapacity: true) }
    }
}
