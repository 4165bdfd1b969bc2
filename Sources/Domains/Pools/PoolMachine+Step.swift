import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The entry points of a step.
extension PoolMachine {
    /// Starts a step. The caller must call this before any other entry point.
    package mutating func beginStep(_ log: borrowing ShardLog) {
        draws.beginStep(nowMs: log.now.wallMs)
        drawLeader.beginStep(nowMs: log.now.wallMs)
        if outages.beginStep(at: log.now, deadlineMs: deadlineMs) {
            for local in stockShards { books[local].takeBackGraces() }
            holdsChanged = true
        }
        if winners.startedNs == 0 { winners.startedNs = max(1, log.now.monotonicNs) }
    }

    /// Executes the batch's requests in order from `start` on. Consecutive grabs run as a group.
    ///
    /// - Returns: the index of the first request that is for another domain or follows a
    ///   `Clearance`, or the batch's count.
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
            } else if batch.requests[index].operation == .domain {
                break
            } else {
                dispatch(batch.requests[index], batch, &log, into: &effects)
                settle(&log, into: &effects)
                index += 1
                if !log.clearances.isEmpty { break }
            }
        }
        if draws.hasUnjournaled { draws.journalEntries(&log, into: &effects) }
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
            request.user = number(of: batch.userTexts[Int(request.userText)], in: request.pool)
        }
        if request.operation == .poolCreate || request.operation == .orderPay,
            rejectsRegion(request, payload, log, into: &effects)
        {
            return
        }
        if awaitsUpgrade(request, payload, log, into: &effects) { return }
        let first = effects.replies.count
        defer { if configuration.isReplicated { mark(first, request, payload, &effects, log) } }
        switch request.operation {
        case .grab: preconditionFailure("grabs go in runs")
        case .domain: preconditionFailure("`EdgeNode` gives these to the domains")
        case .claims where request.asksLimits, .orders where request.asksLimits:
            limits(request, payload, &log, into: &effects)
        case .claims: claims(request, payload, &log, into: &effects)
        case .reserve:
            reserve(request, payload, isFull: batch.storageIsFull, &log, into: &effects)
        case .cartReserve:
            reserveCart(request, payload, isFull: batch.storageIsFull, &log, into: &effects)
        case .orders: orders(request, payload, &log, into: &effects)
        case .orderPay, .orderCancel, .orderRefund, .orderInfo, .orderExtend, .cartPay, .cartCancel,
            .cartInfo:
            order(request, payload, &log, into: &effects)
        case .poolCreate, .poolInfo, .poolWarm, .poolAlter, .poolPause, .poolResume, .poolClose,
            .poolRefill, .poolWithdraw, .poolResolve:
            pool(request, payload, batch, &log, into: &effects)
        case .poolList: list(request, payload, &log, into: &effects)
        }
    }

    /// Runs the timed work that is due, and sets the next deadline in `effects`.
    package mutating func tick(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        if log.now.wallMs >= deadlineMs { expire(&log, into: &effects) }
        effects.nextDeadlineMs = .max
        tendSoldOutRains(&log, into: &effects)
        if !holdScans.isEmpty { shortenSomeHolds(&log, into: &effects) }
        if log.now.wallMs >= rulesDueMs { tendRules(&log, into: &effects) }
        if commands.looksDueNs != .max {
            commands.beginDueLooks(treasuries, pools, &messenger, log, into: &effects)
            settle(&log, into: &effects)
        }
        if waitsDueNs != .max { tendWaits(&log, into: &effects) }
        if winners.isBuilding {
            let ready = winners.buildSome(pools, slices, books, log)
            sendWinners(ready, &log, into: &effects)
            if winners.isBuilding {
                effects.nextDeadlineMs = min(effects.nextDeadlineMs, log.now.wallMs)
            }
        }
        // Requests from the wait queues may have made reservations.
        if holdsChanged { deadlineMs = earliestDeadlineMs(log) }
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, deadlineMs)
        if archive.dueNs != .max { tendArchive(isFull: log.isDiskFull, &log, into: &effects) }
        if messenger.unconfirmed.isPending { resend(&log, into: &effects) }
        if draws.hasUnjournaled { draws.journalEntries(&log, into: &effects) }
        if !commands.watched.isEmpty { notifyWatchers(&log, into: &effects) }
        effects.nextDeadlineMs = min(effects.nextDeadlineMs, max(log.now.wallMs, rulesDueMs))
        if small.excess > 0 { packIdle(atMost: Self.packsPerStep) }
        if log.now.monotonicNs >= small.sweepNs { sweepSome() }
    }

    /// Expires the holds and closes the pools that are due.
    private mutating func expire(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        holdsChanged = true
        for local in stockShards
        where log.shards[local].isServing && expiryMs(local) <= log.now.wallMs {
            expireOrders(local, &log, into: &effects)
        }
        let closeMs = log.now.wallMs
        for closing in closings.takeDue(nowMs: closeMs, atMost: Self.expiriesPerStep) {
            closeByItself(closing.pool, at: closing.timeMs, &log, into: &effects)
        }
        settle(&log, into: &effects)
    }

    private func expiryMs(_ local: Int) -> UnixMs {
        outages.dueMs(local, holdsMs: books[local].nextDeadlineMs)
    }

    /// The next time at which a hold expires or a pool closes. 0 means now; `UnixMs.max`, never.
    mutating func earliestDeadlineMs(_ log: borrowing ShardLog) -> UnixMs {
        holdsChanged = false
        var deadline = closings.nextMs
        for local in stockShards where log.shards[local].isServing {
            deadline = min(deadline, expiryMs(local))
        }
        // A timing wheel in mid-turn returns `.min`, which would overflow when the caller subtracts
        // the current time.
        return max(0, deadline)
    }
}
