import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Carries out the changes of terms and the refills that `TermsRules` allows.
extension PoolMachine {
    /// Handles ALTER, PAUSE, RESUME and CLOSE.
    mutating func alter(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        do {
            if let next = try TermsRules.change(
                for: request, payload, treasuries[treasury], nowMs: log.now.wallMs)
            {
                change(
                    treasury, to: next.control, requestHash: request.requestHash,
                    value: next.fingerprint, actor: next.actor, &log, into: &effects)
            }
        } catch { return error.reply(to: request.ticket, &log, into: &effects) }
        commands.awaitSettled(request.ticket, treasury, &messenger, log)
    }

    /// Journals a new control and sends it to the slices.
    mutating func change(
        _ treasury: Int, to wanted: PoolControl, requestHash: UInt64, value: Int64,
        actor: Text64, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        var control = wanted
        control.version += 1
        let key = treasuries[treasury].pool
        log.append(
            .poolControlled(key, control, requestHash: requestHash, value: value, actor: actor),
            to: placement.home(of: key), into: &effects)
        let before = treasuries[treasury].control
        treasuries[treasury].apply(control, requestHash: requestHash, value: value)
        if control.terms.closesMs != before.terms.closesMs || before.suspendsClosing {
            watchClosing(treasury, log)
        }
        if control.closing {
            commands.advanceWithdrawal(
                treasury, &treasuries, pools, &messenger, &log, into: &effects)
        }
        drawLeader.wake(treasury, treasuries)
        announce(treasury, log, into: &effects)
        treasuries.sendUnconfirmed(treasury, pools, &messenger, log, into: &effects)
    }

    /// Closes a pool whose closing time has come.
    mutating func closeByItself(
        _ key: PoolKey, at timeMs: UnixMs, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        unpack(key, log)
        guard let pool = pools.home(key) else { return }
        let treasury = pools[pool].treasury
        var control = treasuries[treasury].control
        if control.suspendsClosing { return }
        guard !control.closing, control.terms.closesMs == timeMs
        else { return }
        control.closing = true
        change(
            treasury, to: control, requestHash: 0, value: 0, actor: "clock", &log, into: &effects)
    }

    mutating func refill(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        do {
            guard try TermsRules.isNewRefill(request, treasuries[treasury], nowMs: log.now.wallMs)
            else {
                return commands.awaitSettled(request.ticket, treasury, &messenger, log)
            }
        } catch { return error.reply(to: request.ticket, &log, into: &effects) }
        var actor = Text64()
        if case .actor(let name) = payload { actor = name }
        let home = placement.home(of: request.pool)
        log.append(
            .poolFunded(
                request.pool, units: request.quantity, requestHash: request.requestHash,
                actor: actor), to: home, into: &effects)
        treasuries[treasury].applyFunding(request.quantity, requestHash: request.requestHash)
        let allotments = treasuries[treasury].dueAllotments()
        treasuries.record(allotments, treasury, &log, into: &effects)
        treasuries[treasury].awaitAllotments()
        drawLeader.wake(treasury, treasuries)
        serveAll(treasury, &log, into: &effects)
        treasuries.sendUnconfirmed(treasury, pools, &messenger, log, into: &effects)
        treasuries.allotToBranches(treasury, pools, &messenger, &log, into: &effects)
        commands.awaitSettled(request.ticket, treasury, &messenger, log)
    }
}
