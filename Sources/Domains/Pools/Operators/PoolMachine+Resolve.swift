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
/// quarantined, and so are any units that it receives later. Closing a pool leaves its quarantined
/// units in place, and from then on they can only be retired.
extension PoolMachine {
    mutating func decide(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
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
        if commands.isResolving(treasury, requestHash: request.requestHash) {
            return effects.fail(
                request.ticket, .tryAgain, "a RESOLVE with this request id is under way; try again")
        }
        if let seen = treasuries[treasury].request(request.requestHash) {
            if seen.value == decision.value(isDone: true) {
                return effects.replies.append(
                    Reply(ticket: request.ticket, shape: .ok, stream: commands.stream))
            }
            // The home failed before every slice had applied this decision. It is decided again,
            // for the units that are quarantined now.
            guard seen.value == decision.value(isDone: false) else {
                return fail(request, .mismatch, &log, into: &effects)
            }
        } else {
            if let problem = problem(decision, treasury) {
                return effects.fail(request.ticket, .badArgument, problem)
            }
            guard treasuries[treasury].operatorRequests.count < Limits.operatorRequestsPerPool
            else {
                return effects.fail(
                    request.ticket, .full, PoolTexts.tooManyChanges(treasuries.name(of: treasury)))
            }
        }
        commands.inquire(
            treasury, for: (request.ticket, decision), treasuries, pools, &messenger, log,
            into: &effects)
    }

    private func problem(_ decision: Decision, _ treasury: Int) -> String? {
        guard decision.resolution == .release else { return nil }
        let definition = treasuries[treasury].definition
        guard definition.funder != nil || treasuries[treasury].control.closing else { return nil }
        return PoolTexts.cannotRelease(definition)
    }

    /// Sends a decision to the affected slices, once all slices have reported.
    mutating func decide(
        _ inquiry: Inquiry, _ ticket: Ticket, _ decision: Decision, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let slices = inquiry.quarantined(decision.resolution)
        let pending = PendingDecision(
            id: inquiry.id, ticket: ticket, treasury: inquiry.treasury,
            sinceNs: log.now.monotonicNs, decision: decision, slices: slices)
        if slices.isEmpty {
            guard treasuries[inquiry.treasury].request(decision.requestHash) == nil else {
                return finish(pending, &log, into: &effects)
            }
            return effects.fail(
                ticket, .badArgument,
                PoolTexts.nothingQuarantined(treasuries.name(of: inquiry.treasury)))
        }
        // The pool may have begun to close during the query.
        if let problem = problem(decision, inquiry.treasury) {
            return effects.fail(ticket, .badArgument, problem)
        }
        note(decision, inquiry.treasury, isDone: false, &log, into: &effects)
        commands.begin(pending, treasuries, pools, &messenger, log, into: &effects)
    }

    private mutating func note(
        _ decision: Decision, _ treasury: Int, isDone: Bool, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let key = treasuries[treasury].pool
        log.append(
            .poolResolved(
                key, decision.resolution, isDone: isDone, requestHash: decision.requestHash,
                actor: decision.actor), to: placement.home(of: key), into: &effects)
        outdateRecord(key)
        treasuries[treasury].applyDecision(
            decision.requestHash, value: decision.value(isDone: isDone))
    }

    /// Records that a slice has applied a decision.
    mutating func resolved(
        _ key: PoolKey, _ slice: UInt32, _ id: UInt64, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let pending = commands.noteResolved(key, slice, id, treasuries) else { return }
        finish(pending, &log, into: &effects)
    }

    private mutating func finish(
        _ pending: PendingDecision, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        note(pending.decision, pending.treasury, isDone: true, &log, into: &effects)
        effects.replies.append(
            Reply(ticket: pending.ticket, shape: .ok, stream: commands.stream))
    }

    // MARK: At a slice

    /// Applies a decision if it is for the slice's current quarantine and was not applied before.
    mutating func resolve(
        _ key: PoolKey, _ slice: UInt32, _ told: Resolve, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let place = place(key, slice, log) else { return }
        if canResolve(place, told) {
            let shard = placement.shard(of: key, slice: slice, pools)
            let entry = Entry.sliceResolved(
                key, slice: slice, told.resolution, actor: told.actor)
            if place.isStock {
                let header = log.append(entry, to: shard, into: &effects)
                let applied = books[place.local].apply(entry, header)
                precondition(applied, "a decision that was looked at is refused")
            } else {
                log.append(entry, to: shard, into: &effects)
                notifyResolving(place.slot, told.resolution, &log)
                slices[place.slot].resolve(told.resolution)
            }
            // Otherwise a crash could lose the release, and a packet could be granted twice.
            awaitDurability(place.local, &log, into: &effects)
            cameBack(place, slice, &log, into: &effects)
            if place.isStock {
                sealStock(place.local, place.slot, &log, into: &effects)
            } else if slices[place.slot].control.closing {
                sealRain(place.slot, &log, into: &effects)
            }
        }
        messenger.send(
            .resolved(key, slice: slice, inquiry: told.inquiry), to: placement.home(of: key), pools,
            log, into: &effects)
    }

    private func canResolve(_ place: SlicePlace, _ told: Resolve) -> Bool {
        let standing =
            place.isStock
            ? books[place.local].standing(slot: place.slot) : slices[place.slot].standing
        guard standing.quarantines == told.quarantines else {
            return false
        }
        return place.isStock
            ? books[place.local].canResolve(slot: place.slot, told.resolution)
            : slices[place.slot].canResolve(told.resolution)
    }
}
