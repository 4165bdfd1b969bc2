import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// A back end's `TAGS`. The first core that knows the pool turns them into `Request.mayWin`, which
/// then travels with the request as it does for a phone.
extension PoolMachine {
    @inline(never)
    mutating func judgeGrab(
        _ batch: borrowing RequestBatch, _ index: Int, pool: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let request = batch.requests[index]
        guard let tags = batch.tags(of: request) else {
            return rejectUntagged(request, pool: pool, &log, into: &effects)
        }
        var single = judgedGrab.take() ?? RequestBatch(capacity: 1)
        single.storageIsFull = batch.storageIsFull
        single.append(
            grab: judged(request, by: pool, tags), user: batch.userPayload(of: request)?.userText,
            tags: nil)
        grabAgain(single, 0, &log, into: &effects)
        single.removeAll()
        judgedGrab = consume single
    }

    @inline(never)
    mutating func judgeReservation(
        _ request: Request, _ payload: Payload?, pool: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let tags = payload?.options?.tags else {
            return rejectUntagged(request, pool: pool, &log, into: &effects)
        }
        reserve(
            judged(request, by: pool, tags), payload, isFull: log.isStorageFull, &log,
            into: &effects)
    }

    /// The request with the pool's verdict on its user.
    func judged(_ request: Request, by pool: Int, _ tags: UserTags) -> Request {
        var judged = request
        judged.judge(by: pools[pool].definition.eligibility) { tags.contains($0) }
        return judged
    }

    func rejectUntagged(
        _ request: Request, pool: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        log.counters.errors &+= 1
        guard !request.hasLostTags else {
            return effects.fail(request.ticket, .tryAgain, Self.upgradingText, waits: false)
        }
        let noun = request.family == .rain ? "rain" : "SKU"
        effects.fail(
            request.ticket, .badArgument,
            "\(noun) '\(pools[pool].definition.name)' has REQUIRE or EXCLUDE; give the user's "
                + "tags with TAGS a,b, or TAGS - for none", waits: false)
    }
}
