import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Users who may not win. The retry of a request that has won still gets its first result.
extension PoolMachine {
    @inline(never)
    func askListener(
        _ request: Request, _ payload: Payload?, pool: Int, into effects: inout EffectBuffer
    ) {
        let check = EligibilityCheck(pools[pool].definition.eligibility, request, payload)
        effects.passToShell(request.ticket, check.value)
    }

    /// Replies `denied` to a grab, unless it may be the retry of a win.
    @inline(never)
    mutating func denies(
        _ request: Request, _ plan: GrabPlan, requestHash: UInt64, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        let slot = Int(plan.slot)
        if slices[slot].isArchived { return false }
        let decision = slices[slot].decide(
            plan.user, hash: plan.hash, requestHash: requestHash, nowMs: log.now.wallMs)
        if case .repeat = decision { return false }
        log.counters.grabs[Int(Outcome.denied.rawValue)] &+= 1
        effects.replies.append(
            Reply(ticket: request.ticket, shape: .grab, outcome: .denied, waitsForJournal: false))
        return true
    }

    /// The same for a reserve.
    @inline(never)
    func denies(
        _ request: Request, _ decision: ReserveDecision, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        switch decision {
        case .answer(.repeat, _, _), .archived, .error: return false
        case .answer, .reserve:
            log.counters.orders[Int(Outcome.denied.rawValue)] &+= 1
            effects.replies.append(Reply(ticket: request.ticket, shape: .reserve, outcome: .denied))
            return true
        }
    }
}
