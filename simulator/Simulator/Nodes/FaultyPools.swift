import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// Adds one bug to grabs, reservations or reads, to prove that an oracle notices it.
///
/// It asks the real slice for its decision. If the bug changes that decision, the wrapper carries
/// it out; otherwise the real machine executes the request, and the bug may change the reply.
struct FaultyPools: PoolWrapper {
    let mutant: Mutant

    private static let mutants: [Mutant] = [
        .soldOutEarly, .limitEarly, .earlyTooLong, .closedTooSoon, .latestAfterLimitOne, .dedupOff,
        .requestForgotten, .repeatOfAnother, .limitIgnored, .grantsAfterClose, .grantsBeforeOpening,
        .grantsWhilePaused, .grantsQuarantined, .claimNotJournaled, .requestForgottenAtLimitOne,
        .replyOfAnotherAmount, .repeatDoesNotWait, .refusalsUncommitted, .claimsForgetOldest,
        .reserveForgotten, .stockClosesLate, .reserveLimitIgnored, .oversell, .holdHalved,
        .holdCutShort, .ordersOfAnother, .servesUnleased, .timeGoesBack, .orderAppliedTwice,
    ]

    /// Nil if the mutant is none of this wrapper's.
    init?(_ mutant: Mutant) {
        guard Self.mutants.contains(mutant) else { return nil }
        self.mutant = mutant
    }

    func execute(
        _ batch: borrowing RequestBatch, from start: Int, on pools: inout PoolMachine,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Int {
        for local in 0..<log.shards.count where log.shards[local].isServing {
            if mutant == .servesUnleased { log.shards[local].leaseUntilNs = .max }
            if mutant == .timeGoesBack { log.shards[local].timeMs = 0 }
        }
        let request = batch.requests[start]
        if request.userText < 0, !log.isStorageFull,
            let (slot, shard) = pools.servedSlice(of: request), log.isLeased(shard)
        {
            var reply: Reply?
            if request.operation == .grab {
                reply = grab(request, slot, &pools, &log, into: &effects)
            } else if request.operation == .reserve {
                let local = log.placement.localIndex(of: shard)
                reply = reserve(request, local, slot, &pools, &log, into: &effects)
            }
            if var reply {
                reply.stream = pools.stream(of: request, nil, log)
                effects.replies.append(reply)
                pools.settle(&log, into: &effects)
                return start + 1
            }
        }
        var single = RequestBatch(capacity: 1)
        single.storageIsFull = batch.storageIsFull
        if let payload = batch.payload(of: request) {
            single.append(request, payload: payload)
        } else {
            single.requests.append(request)
        }
        let first = effects.replies.count
        _ = pools.execute(single, from: 0, &log, into: &effects)
        for index in first..<effects.replies.count
        where effects.replies[index].ticket == request.ticket {
            falsify(index, of: request, in: &effects)
        }
        return start + 1
    }

    private func falsify(_ index: Int, of request: Request, in effects: inout EffectBuffer) {
        var reply = effects.replies[index]
        switch (mutant, reply.shape) {
        case (.replyOfAnotherAmount, .grab) where reply.outcome == .granted:
            if reply.packet % 16 == 3 { reply.fen += 1 }
        case (.repeatDoesNotWait, .grab) where reply.outcome == .repeat:
            reply.waitsForJournal = false
        case (.refusalsUncommitted, .grab) where ![.granted, .repeat].contains(reply.outcome):
            reply.waitsForJournal = false
        case (.claimsForgetOldest, .body) where request.operation == .claims:
            guard case .array(let rows) = effects.bodies[Int(reply.body)] else { break }
            effects.bodies[Int(reply.body)] = .array(Array(rows.dropFirst()))
        case (.ordersOfAnother, .body) where request.operation == .orders:
            guard case .array(let rows) = effects.bodies[Int(reply.body)] else { break }
            effects.bodies[Int(reply.body)] = .array(rows.dropLast())
        default: break
        }
        effects.replies[index] = reply
    }
}
