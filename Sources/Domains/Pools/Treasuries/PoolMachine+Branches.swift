import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The messages between a region's treasury (a branch) and the pool's home. Towards its slices, a
/// branch behaves like the home's treasury: see `PoolMachine+Treasury.swift`.
extension PoolMachine {
    /// Resumes a branch that this core now serves. Confirmations are not journaled, so the branch
    /// requests them again.
    mutating func resumeBranch(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let held = pools.treasury(treasuries[treasury].pool, seat: treasuries[treasury].seat)
        if let held, pools[held.pool].isClosed { return }
        treasuries[treasury].awaitAllotments()
        sendUnconfirmed(treasury, log, into: &effects)
        tendBranch(treasury, &log, into: &effects)
    }

    // MARK: From the home

    mutating func receive(
        _ frame: ShardMessage, atBranch branch: UInt32, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let key = pool(of: frame)
        if case .open(let definition, _, _) = frame,
            !open(definition, key, branch, &log, into: &effects)
        {
            return refuseFrame(&log)
        }
        guard let (_, treasury) = pools.treasury(key, seat: branch) else { return }
        // Without the lease, another node may serve the shard, so the state here may be stale.
        let isLeased = log.isLeased(shard(ofTreasury: treasury))
        switch frame {
        case .open: treasuries[treasury].oweConfirmation()
        case .control(_, _, let control):
            treasuries[treasury].oweConfirmation()
            guard follows(.controlled(control), treasury) else { break }
            record(.controlled(control), treasury, &log, into: &effects)
            sendUnconfirmed(treasury, log, into: &effects)
        case .allotment(let allotment):
            credit(allotment, treasury, &log, into: &effects)
            // Confirm without waiting for the slices: the home's closing control waits for this
            // confirmation, and one of the slices may be down.
            let taken = treasuries[treasury].uplink.creditNumber
            tellHome(.allotmentTaken(key, slice: branch, number: taken), &effects, log)
        case .returnTaken(_, _, let number):
            treasuries[treasury].acknowledgeReturn(number)
            unconfirmed.isStale = true
        case .recallBranch(let recall, _, let wanted):
            if isLeased { recalled(recall, wanted: wanted, treasury, &log, into: &effects) }
        case .inquire(_, _, let inquiry):
            guard isLeased else { break }
            var totals = SliceTotals()
            totals.held = treasuries[treasury].unallotted
            totals.returned = treasuries[treasury].isClosed ? 0 : treasuries[treasury].returned
            let standing = SliceStanding(quarantines: 0, isLost: false)
            tellHome(.report(key, slice: branch, inquiry: inquiry, totals, standing), &effects, log)
        case .recall, .resolve, .askWinners, .winners, .renew, .opened, .controlled,
            .allotmentTaken,
            .returned, .ask, .swept, .freed, .report, .resolved, .announce, .soldOut, .outbox:
            preconditionFailure("not a frame for a branch")
        }
        tendBranch(treasury, &log, into: &effects)
    }

    /// - Returns: true if the branch exists on this core afterwards, with the same definition.
    private mutating func open(
        _ definition: PoolDefinition, _ key: PoolKey, _ branch: UInt32, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard !isTaken(key, from: definition, log) else { return false }
        if let (pool, _) = pools.treasury(key, seat: branch) {
            return pools[pool].definition == definition
        }
        let shard = placement.shard(of: key, slice: branch)
        let control = PoolControl(version: 1, terms: definition.initial)
        guard treasuryProblem(definition, key, control, seat: branch, shard) == nil else {
            return false
        }
        let header = log.append(
            .branch(key, branch, .opened(definition)), to: shard, into: &effects)
        let treasury = addTreasury(
            definition, key: key, seat: branch, createdMs: header.timeMs, log)
        sendUnconfirmed(treasury, log, into: &effects)
        return true
    }

    private mutating func credit(
        _ allotment: UnitTransfer, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard allotment.number == treasuries[treasury].uplink.creditNumber + 1 else {
            if has(.branchCreditedTwice) { treasuries[treasury].credit(allotment) }
            return
        }
        guard follows(.credited(allotment), treasury) else { return refuseFrame(&log) }
        record(.credited(allotment), treasury, &log, into: &effects)
        if allotment.number == 1 {
            for first in treasuries[treasury].firstAllotments() {
                self.allotment(first, treasury, &log, into: &effects)
            }
            treasuries[treasury].awaitAllotments()
        }
        serveAsks(treasury, treasuries[treasury].ownPart, &log, into: &effects)
    }

    private mutating func recalled(
        _ recall: Recall, wanted: Int64, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        if let answer = treasuries[treasury].take(recall, wanted: wanted) {
            return tellHome(.swept(answer), &effects, log)
        }
        if has(.branchAnswersUnswept) { answerRecall(treasury, &log, into: &effects) }
        serveAsks(treasury, treasuries[treasury].ownPart, &log, into: &effects)
    }

    /// Passes a part's sold-out certificate to its branch, if this core serves that branch.
    mutating func learn(
        _ soldOut: SoldOut, atBranchOf pool: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let treasury = pools[pool].branches[Int(soldOut.part)]
        guard treasury >= 0, isServedHere(treasury, log) else { return }
        treasuries[treasury].dropAsks(beyond: soldOut)
        tendBranch(treasury, &log, into: &effects)
    }

    // MARK: To the home

    /// Sends the home all messages that are due. Call it after any change to a branch.
    mutating func tendBranch(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if treasuries[treasury].isSettled || has(.branchConfirmsEarly) {
            for frame in treasuries[treasury].confirmations() { tellHome(frame, &effects, log) }
        }
        if let last = treasuries[treasury].finalReturn {
            giveBack(last, treasury, &log, into: &effects)
        }
        if treasuries[treasury].isSwept { answerRecall(treasury, &log, into: &effects) }
        let soldOut = certificate(of: treasury)
        // A branch asks for other regions' units only after its own are gone.
        if treasuries[treasury].parts[Int(soldOut.part)].empty != nil || soldOut.stands {
            askHome(treasury, &log, into: &effects)
        }
        if treasuries[treasury].deny(soldOut) {
            watch(treasury)
            remindHome(treasury, log, into: &effects)
        }
    }

    /// Sends what the home has yet to acknowledge: a return, or a denial of its certificate.
    mutating func remindHome(
        _ treasury: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        if let transfer = treasuries[treasury].openReturn, !has(.branchReturnForgotten) {
            tellHome(.returned(transfer), &effects, log)
        }
        let soldOut = certificate(of: treasury)
        guard treasuries[treasury].contradicts(soldOut) else { return }
        let (key, branch) = (treasuries[treasury].pool, treasuries[treasury].seat)
        tellHome(.freed(key, slice: branch, generation: soldOut.generation), &effects, log)
    }

    /// The latest certificate that this core has received for the treasury's own part.
    func certificate(of treasury: Int) -> SoldOut {
        let (key, seat) = (treasuries[treasury].pool, treasuries[treasury].seat)
        guard let (pool, _) = pools.treasury(key, seat: seat) else {
            preconditionFailure("a treasury that was dropped")
        }
        return pools[pool].soldOut[treasuries[treasury].ownPart]
    }

    private mutating func answerRecall(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        if let transfer = treasuries[treasury].recalledReturn {
            giveBack(transfer, treasury, &log, into: &effects)
        }
        guard let sweep = treasuries[treasury].answerRecall() else { return }
        log.counters.sweeps &+= 1
        tellHome(.swept(sweep), &effects, log)
    }

    private mutating func giveBack(
        _ transfer: UnitTransfer, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        record(.returned(transfer), treasury, &log, into: &effects)
        log.counters.returns &+= 1
        watch(treasury)
        // The returned units were too few for the requests that wait here. Ask for more first, or
        // the home would send the same units straight back.
        askHome(treasury, &log, into: &effects)
        tellHome(.returned(transfer), &effects, log)
    }

    private mutating func askHome(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let asked = treasuries[treasury].nextAsk(nowNs: log.now.monotonicNs, againNs: Self.resendNs)
        guard let asked else { return }
        log.counters.asks &+= 1
        tellHome(.ask(asked), &effects, log)
    }

    mutating func tellHome(
        _ frame: ShardMessage, _ effects: inout EffectBuffer, _ log: borrowing ShardLog
    ) {
        send(frame, to: placement.home(of: pool(of: frame)), log, into: &effects)
    }

    // MARK: Entries

    /// Journals an entry of a branch, and applies it.
    mutating func record(
        _ entry: BranchEntry, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        log.append(
            .branch(treasuries[treasury].pool, treasuries[treasury].seat, entry),
            to: shard(ofTreasury: treasury), into: &effects)
        treasuries[treasury].apply(entry)
    }

    private func follows(_ entry: BranchEntry, _ treasury: Int) -> Bool {
        let definition = treasuries[treasury].definition
        let isSound =
            switch entry {
            case .opened: true
            case .controlled(let control): EntryRules.problem(control, definition.kind) == nil
            case .credited(let transfer), .returned(let transfer), .leased(let transfer),
                .tookBack(let transfer):
                EntryRules.isSound(transfer.ranges, definition)
            }
        return isSound && treasuries[treasury].canApply(entry)
    }

    mutating func replay(
        _ entry: BranchEntry, _ key: PoolKey, _ branch: UInt32, _ header: EntryHeader,
        _ log: borrowing ShardLog
    ) throws(ReplayError) {
        guard Holder.isBranch(branch), placement.shard(of: key, slice: branch) == header.shard
        else { throw ReplayError(header: header, reason: "no branch of this shard") }
        if case .opened(let definition) = entry, key == .of(definition.kind.family, definition.name)
        {
            let control = PoolControl(version: 1, terms: definition.initial)
            if let problem = treasuryProblem(definition, key, control, seat: branch, header.shard) {
                throw ReplayError(header: header, reason: problem)
            }
            _ = addTreasury(definition, key: key, seat: branch, createdMs: header.timeMs, log)
            return
        }
        guard let (_, treasury) = pools.treasury(key, seat: branch), follows(entry, treasury) else {
            throw ReplayError(header: header, reason: "a branch's entry does not follow")
        }
        treasuries[treasury].apply(entry)
    }
}
