import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The entry points of a step.
extension PoolMachine {
    /// Call it first in every step.
    package mutating func beginStep(_ log: borrowing ShardLog) {
        if told.startedNs == 0 { told.startedNs = max(1, log.now.monotonicNs) }
    }

    /// Executes the batch's requests from `start` on, in order, and grabs in runs.
    ///
    /// - Returns: the index of the first request that it has not executed.
    package mutating func execute(
        _ batch: borrowing RequestBatch, from start: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Int {
        let count = batch.requests.count
        var index = start
        while index < count {
            if batch.requests[index].operation == .grab {
                let end = min(index + Self.prefetchWindow, count)
                index = grab(batch, from: index, to: end, &log, into: &effects)
            } else {
                dispatch(batch.requests[index], batch, &log, into: &effects)
                settle(&log, into: &effects)
                index += 1
            }
        }
        return index
    }

    mutating func dispatch(
        _ request: Request, _ batch: borrowing RequestBatch, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let payload = batch.payload(of: request)
        var request = request
        if request.family == .rain { unpackServed(request.pool, log) }
        if request.userText >= 0 {
            guard acceptsTextUsers(log) else {
                return rejectTextUser(request.ticket, &log, into: &effects)
            }
            request.user = number(of: batch.userTexts[Int(request.userText)], in: request.pool)
        }
        let first = effects.replies.count
        defer { if configuration.isReplicated { mark(first, request, &effects, log) } }
        switch request.operation {
        case .grab: preconditionFailure("grabs go in runs")
        case .claims: claims(request, payload, &log, into: &effects)
        case .reserve:
            reserve(request, payload, isFull: batch.storageIsFull, &log, into: &effects)
        case .orders: orders(request, payload, &log, into: &effects)
        case .orderPay, .orderCancel, .orderRefund, .orderInfo:
            order(request, payload, &log, into: &effects)
        case .poolCreate, .poolInfo, .poolWarm, .poolAlter, .poolPause, .poolResume, .poolClose,
            .poolRefill, .poolResolve:
            pool(request, readableByAll(payload, log), batch, &log, into: &effects)
        case .poolList: list(request, payload, &log, into: &effects)
        }
    }

    /// Does what is due by now, and sets the time of the next step in `effects`.
    package mutating func tick(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        if log.now.wallMs >= deadlineMs { expire(&log, into: &effects) }
        effects.nextDeadlineMs = .max
        if tailDueNs != .max { passTails(&log, into: &effects) }
        if told.isMaking { makeFilters(&log, into: &effects) }
        // Requests that waited may have reserved something.
        if holdsChanged { deadlineMs = earliestDeadlineMs(log) }
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, deadlineMs)
        if archive.dueNs != .max { tendArchive(isFull: log.isStorageFull, &log, into: &effects) }
        if isUnconfirmed { resend(&log, into: &effects) }
        if small.excess > 0 { packIdle(atMost: Self.packsPerStep) }
        if log.now.monotonicNs >= small.sweepNs { sweepSome() }
    }

    /// Everything that the passing of time alone brings about.
    private mutating func expire(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        holdsChanged = true
        for local in 0..<books.count
        where log.shards[local].isServing && books[local].nextDeadlineMs <= log.now.wallMs {
            expireOrders(local, &log, into: &effects)
        }
        let closeMs = has(.stockClosesLate) ? log.now.wallMs - 2_000 : log.now.wallMs
        let due = Array(closings.prefix(Self.expiriesPerStep).prefix { $0.timeMs <= closeMs })
        closings.removeFirst(due.count)
        for closing in due {
            closeByItself(closing.pool, at: closing.timeMs, &log, into: &effects)
        }
        settle(&log, into: &effects)
    }

    /// When time alone brings something about next. 0: at once. `UnixMs.max`: never.
    mutating func earliestDeadlineMs(_ log: borrowing ShardLog) -> UnixMs {
        holdsChanged = false
        var deadline = closings.first?.timeMs ?? .max
        for local in 0..<books.count where log.shards[local].isServing {
            deadline = min(deadline, books[local].nextDeadlineMs)
        }
        // A wheel in the middle of its turn says `.min`, from which no clock can be taken off.
        return max(0, deadline)
    }
}
