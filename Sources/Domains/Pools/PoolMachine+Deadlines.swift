import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Copies of phones' calls that arrive after their `CallDeadline`.
///
/// Each method returns true if it has replied. A request id that has won goes on to its first result,
/// and so does a request for an archived slice, which can give nothing.
extension PoolMachine {
    @inline(never)
    mutating func rejectsExpired(
        _ request: Request, _ plan: GrabPlan, requestHash: UInt64, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let slot = Int(plan.slot)
        guard !slices[slot].isArchived else { return false }
        let decision = slices[slot].decide(
            plan.user, hash: plan.hash, requestHash: requestHash, nowMs: log.now.wallMs)
        if case .repeat = decision { return false }
        fail(request, .tryAgain, CallDeadline.expiredText, &log, into: &effects)
        return true
    }

    @inline(never)
    mutating func rejectsExpired(
        _ request: Request, stock slot: Int, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let decision = books[local].decideReserve(
            slot: slot, user: request.user, quantity: request.quantity,
            requestHash: storedKey(of: request, stock: slot, local, log),
            nowMs: max(log.now.wallMs, log.shards[local].timeMs))
        switch decision {
        case .answer(.repeat, _, _), .archived, .error: return false
        case .answer, .reserve:
            fail(request, .tryAgain, CallDeadline.expiredText, &log, into: &effects)
            return true
        }
    }
}
