import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// An operator's decision about a pool's quarantined units.
struct Decision: Sendable {
    var resolution: Resolution
    var requestHash: UInt64
    var actor: Text64

    /// The value that the pool stores under the request id. Its lowest bit is set once every slice
    /// has applied the decision.
    func value(isDone: Bool) -> Int64 {
        let hash = Hash64.mix(0x7265_736f_6c76_6521, UInt64(resolution.rawValue))
        return Int64(bitPattern: hash & ~1 | (isDone ? 1 : 0))
    }
}

/// A slice that reported a quarantine, with the number of quarantines that it has had.
struct QuarantinedSlice: Sendable {
    var slice: UInt32
    var quarantines: UInt32
}

/// Resolves quarantined units, which a crashed node may have granted without a surviving record.
/// The home queries the slices first, so that a decision covers only the quarantines that exist by
/// then. A delayed message cannot resolve a later quarantine.
///
/// `release` lets a slice grant again with all its units, and its users can see the claims that
/// survived. If an acknowledged claim was lost, its packet may be granted to another user, and its
/// user may be granted another packet.
///
/// `retire` removes the units from the pool permanently, for return to the funder. The slice stays
/// quarantined, and so are any units that it receives later. A `release` after it opens the slice
/// empty, which is the only release that a funded rain takes. Closing a pool leaves its quarantined
/// units in place, and from then on they can only be retired.
extension PendingCommands {
    /// Takes a RESOLVE, and begins the query of the pool's slices.
    mutating func beginResolve(
        _ request: Request, _ payload: Payload?, _ treasury: Int,
        _ treasuries: borrowing Treasuries, _ pools: borrowing PoolTable,
        _ messenger: inout PoolMessenger, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let resolution = UInt8(exactly: request.quantity).flatMap(Resolution.init),
            request.requestHash != 0
        else {
            return effects.fail(
                request.ticket, .badArgument,
                "RESOLVE needs a request id, and either RELEASE or RETURN")
        }
        var actor = Text64()
        if case .actor(let name) = payload { actor = name }
        let decision = Decision(
            resolution: resolution, requestHash: request.requestHash, actor: actor)
        if isResolving(treasury, requestHash: request.requestHash) {
            return effects.fail(
                request.ticket, .tryAgain, "a RESOLVE with this request id is under way; try again")
        }
        if let seen = treasuries[treasury].request(request.requestHash) {
            if seen.value == decision.value(isDone: true) {
                return effects.replies.append(
                    Reply(ticket: request.ticket, shape: .ok, stream: stream))
            }
            // The home failed before every slice had applied this decision. It is decided again,
            // for the units that are quarantined now.
            guard seen.value == decision.value(isDone: false) else {
                return CommandError.mismatch.reply(to: request.ticket, &log, into: &effects)
            }
        } else {
            if let problem = problem(decision, treasuries[treasury]) {
                return effects.fail(request.ticket, .badArgument, problem)
            }
            guard treasuries[treasury].operatorRequests.count < Limits.operatorRequestsPerPool
            else {
                return effects.fail(
                    request.ticket, .full, PoolTexts.tooManyChanges(treasuries.name(of: treasury)))
            }
        }
        inquire(
            treasury, for: .resolve(request.ticket, decision), treasuries, pools, &messenger, log,
            into: &effects)
    }

    /// - Parameter inquiry: the slices' reports, once they have all arrived.
    private func problem(_ decision: Decision, _ home: Treasury, _ inquiry: Inquiry? = nil)
        -> String?
    {
        guard decision.resolution == .release else { return nil }
        if home.control.closing { return PoolTexts.cannotRelease(home.definition) }
        guard home.definition.funder != nil, let inquiry else { return nil }
        if inquiry.totals.quarantined > 0 { return PoolTexts.cannotRelease(home.definition) }
        return TotalProof(home, inquiry) == .complete ? nil : PoolTexts.unproven(home.definition)
    }

    /// Sends a decision to the affected slices, once all slices have reported.
    mutating func decide(
        _ inquiry: Inquiry, _ ticket: Ticket, _ decision: Decision, _ treasuries: inout Treasuries,
        _ pools: inout PoolTable, _ messenger: inout PoolMessenger, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let slices = inquiry.quarantined(decision.resolution)
        let pending = PendingDecision(
            id: inquiry.id, ticket: ticket, treasury: inquiry.treasury,
            sinceNs: log.now.monotonicNs, decision: decision, slices: slices)
        if slices.isEmpty {
            guard treasuries[inquiry.treasury].request(decision.requestHash) == nil else {
                return finish(pending, &treasuries, &pools, &log, into: &effects)
            }
            return effects.fail(
                ticket, .badArgument,
                PoolTexts.nothingQuarantined(treasuries.name(of: inquiry.treasury)))
        }
        // The pool may have begun to close during the query.
        if let problem = problem(decision, treasuries[inquiry.treasury], inquiry) {
            return effects.fail(ticket, .badArgument, problem)
        }
        record(decision, inquiry.treasury, isDone: false, &treasuries, &pools, &log, into: &effects)
        begin(pending, treasuries, pools, &messenger, log, into: &effects)
    }

    private func record(
        _ decision: Decision, _ treasury: Int, isDone: Bool, _ treasuries: inout Treasuries,
        _ pools: inout PoolTable, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let key = treasuries[treasury].pool
        log.append(
            .poolResolved(
                key, decision.resolution, isDone: isDone, requestHash: decision.requestHash,
                actor: decision.actor), to: log.placement.home(of: key), into: &effects)
        pools.outdateRecord(key)
        treasuries[treasury].applyDecision(
            decision.requestHash, value: decision.value(isDone: isDone))
    }

    /// Records that a slice has applied a decision.
    mutating func resolved(
        _ key: PoolKey, _ slice: UInt32, _ id: UInt64, _ treasuries: inout Treasuries,
        _ pools: inout PoolTable, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let pending = noteResolved(key, slice, id, treasuries) else { return }
        finish(pending, &treasuries, &pools, &log, into: &effects)
    }

    private func finish(
        _ pending: PendingDecision, _ treasuries: inout Treasuries, _ pools: inout PoolTable,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        record(
            pending.decision, pending.treasury, isDone: true, &treasuries, &pools, &log,
            into: &effects)
        effects.replies.append(
            Reply(ticket: pending.ticket, shape: .ok, stream: stream))
    }
}
