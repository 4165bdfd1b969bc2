import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import Pools

/// Adds one bug to the requests of rains and SKUs, to prove that an oracle notices it.
///
/// It asks the real slice for its decision. If the bug changes that decision, the wrapper carries
/// it out; otherwise the real machine executes the request. The bug may change the request before
/// that, or the reply afterwards.
// SAFETY: a world runs on one thread.
final class FaultyPools: PoolWrapper, @unchecked Sendable {
    let mutant: Mutant
    /// When the process started.
    let startedMs: UnixMs
    /// The highest limit under which each rain was grabbed.
    var highestLimits: [PoolKey: UInt32] = [:]
    /// The rains that were grabbed during a pause.
    var pausedRains: Set<PoolKey> = []
    /// The request ids of the refills that each SKU's home has executed.
    private var refills: [PoolKey: Set<UInt64>] = [:]

    private static let mutants: [Mutant] = [
        .soldOutEarly, .limitEarly, .earlyTooLong, .closedTooSoon, .latestAfterLimitOne, .dedupOff,
        .requestForgotten, .repeatOfAnother, .limitIgnored, .grantsAfterClose, .grantsBeforeOpening,
        .grantsWhilePaused, .grantsQuarantined, .claimNotJournaled, .requestForgottenAtLimitOne,
        .replyOfAnotherAmount, .repeatDoesNotWait, .refusalsUncommitted, .claimsForgetOldest,
        .reserveForgotten, .stockClosesLate, .reserveLimitIgnored, .oversell, .holdHalved,
        .holdCutShort, .ordersOfAnother, .servesUnleased, .timeGoesBack, .orderAppliedTwice,
        .cancelNotJournaled, .withdrawnSold, .cancelsPaid, .paymentForgotten, .refundDueDropped,
        .secondPaymentPaid, .latePaymentNotJournaled, .latePaymentRefused, .mismatchPaid,
        .restocksLess, .refundTwice, .recalledLosesPayment, .recalledStale, .evictionForgets,
        .createOverwrites, .refillTwice, .openingNotMoved, .limitNeverLowered, .pausedForGood,
        .closesAtFormerTime, .replayForgetsRequests, .doorsNotAwaited, .archivedWinnerClosed,
        .archivedRepeatClosed,
    ]

    /// Nil if the mutant is none of this wrapper's.
    init?(_ mutant: Mutant, startedMs: UnixMs) {
        guard Self.mutants.contains(mutant) else { return nil }
        self.mutant = mutant
        self.startedMs = startedMs
    }

    func execute(
        _ batch: borrowing RequestBatch, from start: Int, on pools: inout PoolMachine,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Int {
        for local in 0..<log.shards.count where log.shards[local].isServing {
            if mutant == .servesUnleased { log.shards[local].leaseUntilNs = .max }
            if mutant == .timeGoesBack { log.shards[local].timeMs = 0 }
        }
        var request = batch.requests[start]
        var payload = batch.payload(of: request)
        if var reply = decide(request, payload, &pools, &log, into: &effects) {
            reply.stream = pools.stream(of: request, nil, log)
            effects.replies.append(reply)
            pools.settle(&log, into: &effects)
            return start + 1
        }
        let book = servedBook(of: request.order, log)
        if let book {
            distortOrder(&request, &payload, pools.books[book], sequence: log.shards[book].sequence)
        } else if log.isLocal(log.placement.home(of: request.pool)) {
            distortCommand(&request, &payload, nowNs: log.now.monotonicNs)
        }
        let first = effects.replies.count
        pools.execute(request, payload, &log, into: &effects)
        for index in first..<effects.replies.count
        where effects.replies[index].ticket == request.ticket {
            falsify(index, of: request, in: &effects)
            if mutant == .evictionForgets, effects.replies[index].shape == .archived, let book {
                let body = Int(effects.replies[index].body)
                effects.bodies[body] = withoutEvictedChanges(
                    effects.bodies[body], pools.books[book])
            }
        }
        return start + 1
    }

    private func servedBook(of order: OrderID, _ log: borrowing ShardLog) -> Int? {
        guard order.isWellFormed, let local = log.local(order.shard), log.isLocal(order.shard),
            log.isLeased(order.shard)
        else { return nil }
        return local
    }

    /// Carries out a wrong decision. Returns nil if the real machine must execute the request.
    private func decide(
        _ request: Request, _ payload: Payload?, _ pools: inout PoolMachine, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Reply? {
        guard request.userText < 0, !log.isStorageFull else { return nil }
        if let local = servedBook(of: request.order, log) {
            return decideOrder(request, payload, local, &pools, &log, into: &effects).map {
                Reply(ticket: request.ticket, shape: .outcome, outcome: $0)
            }
        }
        guard let (slot, shard) = pools.servedSlice(of: request), log.isLeased(shard) else {
            return nil
        }
        switch request.operation {
        case .grab: return grab(request, slot, &pools, &log, into: &effects)
        case .reserve:
            let local = log.placement.localIndex(of: shard)
            return reserve(request, local, slot, &pools, &log, into: &effects)
        default: return nil
        }
    }

    /// Changes an operator's command at its pool's home.
    private func distortCommand(_ request: inout Request, _ payload: inout Payload?, nowNs: UInt64)
    {
        switch (mutant, request.operation, payload) {
        case (.refillTwice, .poolRefill, _):
            if refills[request.pool, default: []].insert(request.requestHash).inserted { break }
            request.requestHash = Hash64.mix(request.requestHash, nowNs)
        case (.openingNotMoved, _, .alteration(_, let closesMs, let limit, let actor)):
            payload = .alteration(opensMs: nil, closesMs: closesMs, limit: limit, actor: actor)
        default: break
        }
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
        case (.createOverwrites, .error) where reply.error == .exists:
            (reply.shape, reply.body) = (.ok, -1)
        case (.archivedWinnerClosed, .archived)
        where request.operation == .grab && reply.outcome == .closed:
            (reply.shape, reply.body) = (.grab, -1)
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
