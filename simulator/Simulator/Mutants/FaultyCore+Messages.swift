import EdgeCluster
import EdgeCore
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// What a `FaultyCore` remembers of its core's messages.
struct MessageMemory {
    /// A message that its sender repeats until it is confirmed.
    enum Repeatable: Hashable {
        case open(Text64, holder: UInt32)
        case control(PoolKey, holder: UInt32, version: UInt32)
        case allotment(UnitTransfer)
        case returned(UnitTransfer)
        case report(Inquiry, holder: UInt32)

        init?(_ message: ShardMessage) {
            switch message {
            case .open(let definition, let holder, _): self = .open(definition.name, holder: holder)
            case .control(let pool, let holder, let control):
                self = .control(pool, holder: holder, version: control.version)
            case .allotment(let transfer): self = .allotment(transfer)
            case .returned(let transfer): self = .returned(transfer)
            case .report(let pool, let holder, let id, _, _):
                self = .report(Inquiry(pool: pool, id: id), holder: holder)
            default: return nil
            }
        }
    }

    struct Inquiry: Hashable {
        var pool: PoolKey
        var id: UInt64
    }

    private var seen: Set<Repeatable> = []
    /// The certificates that the core receives again before every request.
    var believed: [(pool: PoolKey, soldOut: SoldOut)] = []
    /// Totals that came a second time, and will be added to the inquiry's next report.
    var repeatedTotals: [Inquiry: SliceTotals] = [:]
    /// The number of the last return that each holder has sent.
    var returnNumbers: [PoolKey: [UInt32: UInt32]] = [:]

    /// Remembers a message, and returns true if it was already known.
    mutating func isRepeat(_ message: ShardMessage) -> Bool {
        Repeatable(message).map { !seen.insert($0).inserted } ?? false
    }
}

/// Bugs in the messages between slices and treasuries. Without replicas, a core handles the messages
/// between its own shards internally, so these bugs need a second core or node.
extension FaultyCore {
    static let messageMutants: [Mutant] = [
        .leaseTwice, .returnTwice, .branchCreditedTwice, .reportCountedTwice, .soldOutAtOnce,
        .doorsOfQuarantined, .soldOutBelieved, .soldOutForGood, .recallForgetsSlice,
        .branchAnswersUnswept, .branchConfirmsEarly, .retiredGranted, .unconfirmedForgotten,
        .lostReturnForgotten, .branchReturnForgotten, .filterBelieved, .filterWithoutLatest,
        .regionsApart, .framesOfOneCoreEarly,
    ]

    // MARK: Received messages

    func deliver(
        _ message: ShardMessage, to pools: inout PoolMachine, _ log: inout ShardLog,
        _ effects: inout EffectBuffer
    ) {
        switch (mutant, message) {
        case (.recallForgetsSlice, .recall(let recall)):
            passOverLastSlice(recall, &pools, &log, &effects)
        case (.branchAnswersUnswept, .recallBranch(let recall, let branch, _)):
            let number = messages.returnNumbers[recall.pool]?[branch] ?? 0
            reportEmpty(branch, returnNumber: number, to: recall, log, &effects)
        case (.branchConfirmsEarly, .control(let pool, let holder, let control))
        where Holder.isBranch(holder):
            pools.receive(message, &log, into: &effects)
            let confirmation = ShardMessage.controlled(
                pool, slice: holder, version: control.version)
            send(confirmation, toHomeOf: pool, log, &effects)
        case (.retiredGranted, .resolve(let pool, let slice, var decision))
        where decision.resolution == .retire:
            if let slot = pools.slot(ofRain: pool, slice: slice),
                pools.slices[slot].canResolve(.release), pools.slices[slot].canResolve(.retire)
            {
                decision.resolution = .release
            }
            pools.receive(.resolve(pool, slice: slice, decision), &log, into: &effects)
            effects.rewriteEntries(&log) { _, entry in
                guard case .sliceResolved(pool, slice, _, let actor, _) = entry else {
                    return entry
                }
                return .sliceResolved(pool, slice: slice, .retire, actor: actor)
            }
        default:
            for heard in misheard(message) { pools.receive(heard, &log, into: &effects) }
        }
        pools.settle(&log, into: &effects)
    }

    /// The messages that the pools get in place of one.
    private func misheard(_ message: ShardMessage) -> [ShardMessage] {
        switch (mutant, message) {
        case (.leaseTwice, .allotment(var again)) where !Holder.isBranch(again.slice),
            (.branchCreditedTwice, .allotment(var again)) where Holder.isBranch(again.slice):
            again.number += 1
            if messages.isRepeat(message) { return [message, .allotment(again)] }
        case (.returnTwice, .returned(var again)) where again.units > 0:
            again.number += 1
            if messages.isRepeat(message) { return [message, .returned(again)] }
        case (.reportCountedTwice, .report(let pool, let slice, let id, var totals, let standing)):
            let inquiry = MessageMemory.Inquiry(pool: pool, id: id)
            if messages.isRepeat(message) {
                messages.repeatedTotals[inquiry] = totals
            } else if let repeated = messages.repeatedTotals.removeValue(forKey: inquiry) {
                totals.held += repeated.held
                totals.pending += repeated.pending
                totals.granted += repeated.granted
                totals.grantedFen += repeated.grantedFen
            }
            return [.report(pool, slice: slice, inquiry: id, totals, standing)]
        case (.doorsOfQuarantined, .swept(var sweep))
        where node.world.histories[node.index].live.definitions[sweep.pool]?.kind != .stock:
            for index in sweep.slices.indices { sweep.slices[index].isFinal = true }
            return [.swept(sweep)]
        case (.doorsOfQuarantined, .soldOut(let pool, var soldOut)) where soldOut.left == 0:
            soldOut.isFinal = true
            return [.soldOut(pool, soldOut)]
        case (.soldOutForGood, .freed): return []
        case (.soldOutForGood, .soldOut(_, let soldOut)) where !soldOut.stands: return []
        case (.soldOutForGood, .soldOut(let pool, let soldOut)),
            (.soldOutBelieved, .soldOut(let pool, let soldOut)):
            messages.believed.removeAll { $0.pool == pool && $0.soldOut.part == soldOut.part }
            if soldOut.stands { messages.believed.append((pool, soldOut)) }
        default: break
        }
        return [message]
    }

    private func passOverLastSlice(
        _ recall: Recall, _ pools: inout PoolMachine, _ log: inout ShardLog,
        _ effects: inout EffectBuffer
    ) {
        let slots = pools.rainSlots.filter { pools.slices[$0].pool == recall.pool }
        let last = slots.first { pools.slices[$0].slice + 1 == pools.definition(ofRain: $0).slices }
        guard let last, log.isLocal(pools.slices[last].shard),
            !pools.definition(ofRain: last).hasBranches
        else { return pools.receive(.recall(recall), &log, into: &effects) }
        // A recall skips the slices of a shard that has no lease.
        let local = pools.slices[last].localShard
        let leaseUntilNs = log.shards[local].leaseUntilNs
        log.shards[local].leaseUntilNs = 0
        pools.receive(.recall(recall), &log, into: &effects)
        log.shards[local].leaseUntilNs = leaseUntilNs
        for slot in slots where pools.slices[slot].localShard == local {
            let number = pools.slices[slot].returnedNumber
            reportEmpty(pools.slices[slot].slice, returnNumber: number, to: recall, log, &effects)
        }
    }

    private func reportEmpty(
        _ holder: UInt32, returnNumber: UInt32, to recall: Recall, _ log: borrowing ShardLog,
        _ effects: inout EffectBuffer
    ) {
        let empty = SweptSlice(slice: holder, returnNumber: returnNumber, isQuiet: true)
        let sweep = Sweep(
            pool: recall.pool, part: recall.part, round: recall.round, slices: [empty])
        send(.swept(sweep), toHomeOf: recall.pool, log, &effects)
    }

    private func send(
        _ message: ShardMessage, toHomeOf pool: PoolKey, _ log: borrowing ShardLog,
        _ effects: inout EffectBuffer
    ) {
        let home = log.placement.home(of: pool)
        guard let route = log.route(to: home) else { return }
        let stream = log.isReplicated ? CommitStream.all | CommitStream.andDisk : CommitStream.disk
        effects.frames.append(OutboundFrame(to: route, shard: home, frame: message, stream: stream))
    }

    // MARK: Sent messages

    /// Delivers the messages between the core's own shards without waiting for their entries.
    func deliverOwnMessages(
        to pools: inout PoolMachine, _ log: inout ShardLog, _ effects: inout EffectBuffer
    ) {
        let own = Route.core(log.core)
        while let index = effects.frames.firstIndex(where: { $0.to == own && $0.frame.isForPools })
        {
            deliver(effects.frames.remove(at: index).frame, to: &pools, &log, &effects)
        }
    }

    func alterSentMessages(_ shell: SimulatedCore, _ entries: [Entry]) {
        let sent = shell.effects.frames
        shell.effects.frames = sent.flatMap { frame in
            misspoken(frame.frame, shell, entries).map {
                OutboundFrame(to: frame.to, shard: frame.shard, frame: $0, stream: frame.stream)
            }
        }
    }

    /// The messages that leave in place of one.
    private func misspoken(_ message: ShardMessage, _ shell: SimulatedCore, _ entries: [Entry])
        -> [ShardMessage]
    {
        switch (mutant, message) {
        case (.unconfirmedForgotten, _): if messages.isRepeat(message) { return [] }
        case (.lostReturnForgotten, .returned(let transfer)) where !Holder.isBranch(transfer.slice),
            (.branchReturnForgotten, .returned(let transfer)) where Holder.isBranch(transfer.slice):
            if messages.isRepeat(message) { return [] }
        case (.branchAnswersUnswept, .returned(let transfer)):
            messages.returnNumbers[transfer.pool, default: [:]][transfer.slice] = transfer.number
        case (.filterBelieved, .winners(var winners)):
            winners.validNs = .max
            return [.winners(winners)]
        case (.filterWithoutLatest, .winners(let winners)):
            return [.winners(withoutLatest(winners, shell.node.pools))]
        case (.soldOutAtOnce, .recall(let recall)) where recall.after != 0:
            // The certificate leaves before the round that should confirm it.
            let soldOut = SoldOut(part: recall.part, epoch: 0, generation: 1, left: 0)
            return [.soldOut(recall.pool, soldOut), message]
        case (.regionsApart, .allotment(let transfer)):
            // The region has run dry, and gets `soldout` before the units of another arrive.
            for case .poolMoved(let move) in entries where move.pool == transfer.pool {
                let soldOut = SoldOut(part: move.to, epoch: 0, generation: 1, left: 0)
                return [.soldOut(move.pool, soldOut), message]
            }
        default: break
        }
        return [message]
    }

    private func withoutLatest(_ winners: Winners, _ pools: borrowing PoolMachine) -> Winners {
        guard let slot = pools.slot(ofRain: winners.pool, slice: winners.slice) else {
            return winners
        }
        var filter = BlockedBloom(capacity: pools.slices[slot].claimCount)
        for position in (0..<pools.slices[slot].claimCount).dropLast() {
            let user = pools.slices[slot].user(of: position)
            filter.insert(Hash64.keyed(user, salt: winners.pool.rawValue))
        }
        var winners = winners
        winners.words = filter.words
        return winners
    }
}
