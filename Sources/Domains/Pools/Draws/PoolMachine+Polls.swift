import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Carries out the steps of `Treasury+Draws.swift` on a treasury's primary.
extension PoolMachine {
    /// Has a treasury's draws looked at in this step, if it has any.
    mutating func wakeDraws(of treasury: Int) {
        if !treasuries[treasury].draws.isEmpty { draws.treasuryTimes.wake(treasury) }
    }

    mutating func tallied(
        _ tally: DrawTally, by slice: UInt32, _ treasury: Int, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard treasuries[treasury].isClosed else {
            return treasuries[treasury].note(tally, from: slice)
        }
        guard tally.poll == 0 else { return }
        let poll = DrawPoll(id: 1, progress: tally.progress.with(.ended), countsEligible: false)
        send(poll, to: slice, treasury, log, into: &effects)
    }

    @inline(never)
    mutating func leadDraws(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard treasuries.isServedHere(treasury, pools, log), !treasuries[treasury].isClosed,
            let rule = treasuries[treasury].definition.draw
        else { return }
        guard log.isLeased(treasuries.shard(of: treasury)), !log.isDiskFull else {
            return draws.treasuryTimes.wake(treasury, atMs: log.now.wallMs + Self.drawRetryMs)
        }
        draws.workLeft -= 1
        for part in treasuries[treasury].draws.indices where treasuries[treasury].leadsDraw(part) {
            let dueMs = lead(part, treasury, rule, &log, into: &effects)
            draws.treasuryTimes.wake(treasury, atMs: dueMs)
        }
    }

    /// - Returns: when the part next needs to be looked at.
    private mutating func lead(
        _ part: Int, _ treasury: Int, _ rule: DrawRule, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> UnixMs {
        while true {
            switch treasuries[treasury].nextDrawStep(part, rule, nowMs: log.now.wallMs) {
            case .advance(let progress): advance(part, treasury, to: progress, &log, into: &effects)
            case .salt:
                let sealed = treasuries[treasury].draws[part]
                var progress = sealed.progress.with(.drawing)
                if !treasuries[treasury].definition.seedWasGiven {
                    progress.salt = freshBits(treasury, log)
                }
                advance(part, treasury, to: progress, &log, into: &effects)
                if sealed.poll?.countsEligible == true {
                    share(sealed.tallies, part, treasury, rule, &log, into: &effects)
                }
            case .share:
                share(
                    treasuries[treasury].draws[part].tallies, part, treasury, rule, &log,
                    into: &effects)
            case .offerLeftovers(let wasEmpty):
                offerLeftovers(part, treasury, wasEmpty: wasEmpty, &log, into: &effects)
            case .poll(let countsEligible):
                var draw = treasuries[treasury].draws[part]
                draw.poll = DrawPoll(
                    id: freshBits(treasury, log).words.0 | 1, progress: draw.progress,
                    countsEligible: countsEligible)
                (draw.tallies, draw.needsPoll) = ([:], false)
                treasuries[treasury].draws[part] = draw
                sendPoll(part, treasury, log, into: &effects)
            case .endPoll:
                treasuries[treasury].draws[part].poll = nil
                treasuries[treasury].draws[part].tallies = [:]
            case .awaitTallies:
                if log.now.monotonicNs &- treasuries[treasury].draws[part].sentNs
                    >= Unconfirmed.resendNs
                {
                    sendPoll(part, treasury, log, into: &effects)
                }
                return log.now.wallMs + Self.drawRetryMs
            case .wait(let untilMs): return untilMs
            }
        }
    }

    /// Bits that differ at each call. They come from a secret of this process, which is stored nowhere.
    private mutating func freshBits(_ treasury: Int, _ log: borrowing ShardLog) -> Bits256 {
        draws.randomUses += 1
        let key = configuration.groupSecret.key(
            Hash64.keyed(log.now.monotonicNs, salt: treasuries[treasury].pool.rawValue)
                ^ configuration.coreID)
        let first = 4 * draws.randomUses
        return Bits256(key(first), key(first + 1), key(first + 2), key(first + 3))
    }

    private mutating func advance(
        _ part: Int, _ treasury: Int, to progress: DrawProgress, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let record = PoolRecord.treasuryAdvanced(
            treasuries[treasury].pool, seat: treasuries[treasury].seat, part: part, progress)
        commit(
            record, placement.localIndex(of: treasuries.shard(of: treasury)), &log, into: &effects)
    }

    /// Serves what is left in order of arrival, unless an empty round has to begin again.
    private mutating func offerLeftovers(
        _ part: Int, _ treasury: Int, wasEmpty: Bool, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let progress = treasuries[treasury].draws[part].progress
        let problem =
            "no user entered the last round of '\(treasuries[treasury].definition.name)', "
            + "so its units are served in order of arrival"
        if wasEmpty, configuration.lateRounds.rejects(problem) {
            return advance(
                part, treasury, to: progress.with(.awaitingExtraRound), &log, into: &effects)
        }
        if log.spoken >= ProtocolVersion.drawLots {
            let lot = treasuries[treasury].nextLot(part)
            let round = RoundName(
                pool: treasuries[treasury].pool, slice: lot.part, number: progress.round)
            let local = placement.localIndex(of: treasuries.shard(of: treasury))
            commit(.shared(round, eligible: 0, units: 0, lot), local, &log, into: &effects)
        }
        advance(part, treasury, to: progress.with(.inOrderOfArrival), &log, into: &effects)
    }

    /// Allots the round's free units to the slices, in proportion to their eligible entrants.
    private mutating func share(
        _ tallies: [UInt32: DrawTally], _ part: Int, _ treasury: Int, _ rule: DrawRule,
        _ log: inout ShardLog, into effects: inout EffectBuffer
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
        let local = placement.localIndex(of: treasuries.shard(of: treasury))
        let recorded = log.spoken >= ProtocolVersion.drawLots ? lot : nil
        for (index, share) in shares.enumerated() where counts[index] > 0 {
            let round = RoundName(
                pool: treasuries[treasury].pool, slice: holders[index], number: progress.round)
            commit(
                .shared(round, eligible: counts[index], units: share, recorded), local, &log,
                into: &effects)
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
    private mutating func sendPoll(
        _ part: Int, _ treasury: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        treasuries[treasury].draws[part].sentNs = log.now.monotonicNs
        let draw = treasuries[treasury].draws[part]
        guard let poll = draw.poll else { preconditionFailure("there is no poll to send") }
        for slice in treasuries[treasury].parts[part].holders where draw.tallies[slice] == nil {
            send(poll, to: slice, treasury, log, into: &effects)
        }
    }

    private mutating func send(
        _ poll: DrawPoll, to slice: UInt32, _ treasury: Int, _ log: borrowing ShardLog,
        into effects: inout EffectBuffer
    ) {
        messenger.tellHolder(
            .drawPoll(treasuries[treasury].pool, slice: slice, poll),
            from: treasuries.shard(of: treasury), pools, log, into: &effects)
    }
}
