import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Leads the draws of one core's treasuries: it polls their slices, makes each round's salt, and
/// shares out the units. `Treasury+Draws.swift` decides which of these steps comes next.
struct DrawLeader: ~Copyable {
    /// By index of a treasury.
    private var times = WakeSchedule()
    /// How many salts and ids of polls this core has made.
    private var randomUses: UInt64 = 0
    private let secret: Bits256
    private let coreID: UInt64

    init(_ settings: PoolSettings) {
        secret = settings.groupSecret
        coreID = settings.coreID
    }

    // MARK: Time

    /// When a treasury next needs to be looked at.
    @inline(__always)
    var dueMs: UnixMs { times.dueMs }

    @inline(__always)
    mutating func beginStep(nowMs: UnixMs) { times.beginStep(nowMs: nowMs) }

    /// Takes the next due treasury off the schedule.
    mutating func takeDue(nowMs: UnixMs) -> Int? { times.takeDue(nowMs: nowMs) }

    /// Has a treasury's draws looked at in this step, if it has any.
    @inline(__always)
    mutating func wake(_ treasury: Int, _ treasuries: borrowing Treasuries) {
        if !treasuries[treasury].draws.isEmpty { times.wake(treasury) }
    }

    /// Drops the polls of a shard that this core has begun to serve, and has new ones sent.
    mutating func resume(
        _ shard: ShardID, _ treasuries: inout Treasuries, _ pools: borrowing PoolTable
    ) {
        for treasury in treasuries.indices
        where !treasuries[treasury].draws.isEmpty && treasuries.lies(treasury, on: shard, pools) {
            for part in treasuries[treasury].draws.indices {
                treasuries[treasury].draws[part].resume()
            }
            times.wake(treasury)
        }
    }

    // MARK: Steps

    /// Takes a slice's reply to a poll, or its request for one.
    func tallied(
        _ tally: DrawTally, by slice: UInt32, _ treasury: Int, _ treasuries: inout Treasuries,
        _ pools: borrowing PoolTable, _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard treasuries[treasury].isClosed else {
            return treasuries[treasury].note(tally, from: slice)
        }
        guard tally.poll == 0 else { return }
        let poll = DrawPoll(id: 1, progress: tally.progress.with(.ended), countsEligible: false)
        send(poll, to: slice, treasury, treasuries, pools, &messenger, log, into: &effects)
    }

    /// Takes the steps that are due in a treasury's draws, and schedules the next.
    ///
    /// - Returns: false if the treasury cannot act now, so that no work was done.
    @inline(never)
    mutating func lead(
        _ treasury: Int, _ treasuries: inout Treasuries, _ pools: borrowing PoolTable,
        _ messenger: inout PoolMessenger, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        guard treasuries.isServedHere(treasury, pools, log), !treasuries[treasury].isClosed,
            let rule = treasuries[treasury].definition.draw
        else { return false }
        guard log.isLeased(treasuries.shard(of: treasury)), !log.isDiskFull else {
            times.wake(treasury, atMs: log.now.wallMs + Draws.retryMs)
            return false
        }
        for part in treasuries[treasury].draws.indices where treasuries[treasury].leadsDraw(part) {
            let dueMs = lead(
                part, treasury, rule, &treasuries, pools, &messenger, &log, into: &effects)
            times.wake(treasury, atMs: dueMs)
        }
        return true
    }

    /// - Returns: when the part next needs to be looked at.
    private mutating func lead(
        _ part: Int, _ treasury: Int, _ rule: DrawRule, _ treasuries: inout Treasuries,
        _ pools: borrowing PoolTable, _ messenger: inout PoolMessenger, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> UnixMs {
        while true {
            switch treasuries[treasury].nextDrawStep(part, rule, nowMs: log.now.wallMs) {
            case .advance(let progress):
                advance(part, treasury, to: progress, &treasuries, pools, &log, into: &effects)
            case .salt:
                let sealed = treasuries[treasury].draws[part]
                var progress = sealed.progress.with(.drawing)
                if !treasuries[treasury].definition.seedWasGiven {
                    progress.salt = freshBits(for: treasuries[treasury].pool, log)
                }
                advance(part, treasury, to: progress, &treasuries, pools, &log, into: &effects)
                if sealed.poll?.countsEligible == true {
                    share(
                        sealed.tallies, part, treasury, rule, &treasuries, pools, &messenger, &log,
                        into: &effects)
                }
            case .share:
                share(
                    treasuries[treasury].draws[part].tallies, part, treasury, rule, &treasuries,
                    pools, &messenger, &log, into: &effects)
            case .offerLeftovers(let wasEmpty):
                offerLeftovers(
                    part, treasury, wasEmpty: wasEmpty, &treasuries, pools, &log, into: &effects)
            case .poll(let countsEligible):
                var draw = treasuries[treasury].draws[part]
                draw.poll = DrawPoll(
                    id: freshBits(for: treasuries[treasury].pool, log).words.0 | 1,
                    progress: draw.progress, countsEligible: countsEligible)
                (draw.tallies, draw.needsPoll) = ([:], false)
                treasuries[treasury].draws[part] = draw
                sendPoll(part, treasury, &treasuries, pools, &messenger, log, into: &effects)
            case .endPoll:
                treasuries[treasury].draws[part].poll = nil
                treasuries[treasury].draws[part].tallies = [:]
            case .awaitTallies:
                if log.now.monotonicNs &- treasuries[treasury].draws[part].sentNs
                    >= Unconfirmed.resendNs
                {
                    sendPoll(part, treasury, &treasuries, pools, &messenger, log, into: &effects)
                }
                return log.now.wallMs + Draws.retryMs
            case .wait(let untilMs): return untilMs
            }
        }
    }

    /// Bits that differ at each call. They come from a secret of this process, which is stored nowhere.
    private mutating func freshBits(for pool: PoolKey, _ log: borrowing ShardLog) -> Bits256 {
        randomUses += 1
        let key = secret.key(Hash64.keyed(log.now.monotonicNs, salt: pool.rawValue) ^ coreID)
        let first = 4 * randomUses
        return Bits256(key(first), key(first + 1), key(first + 2), key(first + 3))
    }

    /// Journals and applies a part's progress.
    private func advance(
        _ part: Int, _ treasury: Int, to progress: DrawProgress, _ treasuries: inout Treasuries,
        _ pools: borrowing PoolTable, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let (pool, seat) = (treasuries[treasury].pool, treasuries[treasury].seat)
        let record = PoolRecord.treasuryAdvanced(pool, seat: seat, part: part, progress)
        log.append(.record(record.record), to: treasuries.shard(of: treasury), into: &effects)
        let isApplied = treasuries.advanceDraw(pool, seat: seat, part: part, to: progress, pools)
        precondition(isApplied, "a record that was just decided does not apply")
    }

    /// Serves what is left in order of arrival, unless an empty round has to begin again.
    private func offerLeftovers(
        _ part: Int, _ treasury: Int, wasEmpty: Bool, _ treasuries: inout Treasuries,
        _ pools: borrowing PoolTable, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let progress = treasuries[treasury].draws[part].progress
        if wasEmpty {
            return advance(
                part, treasury, to: progress.with(.awaitingExtraRound), &treasuries, pools, &log,
                into: &effects)
        }
        let lot = treasuries[treasury].nextLot(part)
        let round = RoundName(
            pool: treasuries[treasury].pool, slice: lot.part, number: progress.round)
        let record = PoolRecord.shared(round, eligible: 0, units: 0, lot)
        log.append(.record(record.record), to: treasuries.shard(of: treasury), into: &effects)
        advance(
            part, treasury, to: progress.with(.inOrderOfArrival), &treasuries, pools, &log,
            into: &effects)
    }

    /// Allots the round's free units to the slices, in proportion to their eligible entrants.
    private func share(
        _ tallies: [UInt32: DrawTally], _ part: Int, _ treasury: Int, _ rule: DrawRule,
        _ treasuries: inout Treasuries, _ pools: borrowing PoolTable,
        _ messenger: inout PoolMessenger, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        treasuries[treasury].draws[part].resume()
        let holders = treasuries[treasury].parts[part].holders
        let counts = holders.map { Int64(tallies[$0]?.entrants ?? 0) }
        let units = treasuries[treasury].unitsToShare(part, rule)
        guard units > 0, counts.contains(where: { $0 > 0 }) else { return }
        let progress = treasuries[treasury].draws[part].progress
        let lot = treasuries[treasury].nextLot(part)
        let shares = lot.shares(
            of: units, among: counts, seed: treasuries[treasury].definition.seed,
            salt: progress.salt)
        // The records come first, so that a lot is complete before any of it takes effect.
        let shard = treasuries.shard(of: treasury)
        for (index, share) in shares.enumerated() where counts[index] > 0 {
            let round = RoundName(
                pool: treasuries[treasury].pool, slice: holders[index], number: progress.round)
            let record = PoolRecord.shared(round, eligible: counts[index], units: share, lot)
            log.append(.record(record.record), to: shard, into: &effects)
        }
        for (slice, share) in zip(holders, shares) where share > 0 {
            let ranges = treasuries[treasury].parts[part].unallotted.front(
                share, most: Limits.rangesPerSlice)
            guard let transfer = treasuries[treasury].allotment(slice, ranges) else {
                preconditionFailure("a share exceeds the treasury")
            }
            treasuries.allotment(transfer, treasury, pools, &messenger, &log, into: &effects)
        }
    }

    /// Sends the poll to the slices that have not replied.
    private func sendPoll(
        _ part: Int, _ treasury: Int, _ treasuries: inout Treasuries, _ pools: borrowing PoolTable,
        _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        treasuries[treasury].draws[part].sentNs = log.now.monotonicNs
        let draw = treasuries[treasury].draws[part]
        guard let poll = draw.poll else { preconditionFailure("there is no poll to send") }
        for slice in treasuries[treasury].parts[part].holders where draw.tallies[slice] == nil {
            send(poll, to: slice, treasury, treasuries, pools, &messenger, log, into: &effects)
        }
    }

    private func send(
        _ poll: DrawPoll, to slice: UInt32, _ treasury: Int, _ treasuries: borrowing Treasuries,
        _ pools: borrowing PoolTable, _ messenger: inout PoolMessenger, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        messenger.tellHolder(
            .drawPoll(treasuries[treasury].pool, slice: slice, poll),
            from: treasuries.shard(of: treasury), pools, log, into: &effects)
    }
}

extension Treasuries {
    /// Applies the progress of a part's draw, on the primary and on backups.
    ///
    /// - Returns: false if this core has no such draw, or it has come that far already.
    mutating func advanceDraw(
        _ pool: PoolKey, seat: UInt32, part: Int, to progress: DrawProgress,
        _ pools: borrowing PoolTable
    ) -> Bool {
        guard let (_, treasury) = pools.treasury(pool, seat: seat),
            part < self[treasury].draws.count,
            progress.isAfter(self[treasury].draws[part].progress)
        else { return false }
        self[treasury].draws[part].advance(to: progress)
        return true
    }
}
