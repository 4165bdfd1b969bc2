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
                for: request, payload, treasuries[treasury], isCopy: isCopy, nowMs: log.now.wallMs)
            {
                if request.operation == .poolResume, !next.control.paused,
                    let check = ShowCheck(request, actor: next.actor, treasuries[treasury])
                {
                    return effects.passToShell(request.ticket, check.value)
                }
                apply(next, treasury, &log, into: &effects)
            }
        } catch { return error.reply(to: request.ticket, &log, into: &effects) }
        commands.awaitSettled(request.ticket, treasury, &messenger, log)
    }

    /// An entry holds a request id or an event, so a command that has both takes two entries.
    mutating func apply(
        _ next: TermsRules.Change, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let event = PoolTimeline.event(
            of: next.control, treasuries[treasury], nowMs: log.now.wallMs)
        var control = next.control
        if next.requestHash != 0 || event == nil {
            change(
                treasury, to: control, requestHash: next.requestHash, value: next.fingerprint,
                actor: next.actor, &log, into: &effects)
            control = treasuries[treasury].control
        }
        guard let event else { return }
        change(treasury, to: control, event, actor: next.actor, &log, into: &effects)
    }

    /// Journals a new control with its event.
    private mutating func change(
        _ treasury: Int, to control: PoolControl, _ event: PoolEvent, actor: Text64,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        change(
            treasury, to: control, requestHash: 0, value: 0, event: event, actor: actor, &log,
            into: &effects)
    }

    /// Handles a `ReplaceCommand`.
    mutating func closeForSuccessor(
        _ command: Command, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        let given = command.arguments
        let key = ReplaceCommand.pool(given)
        unpack(key, log)
        do throws(CommandError) {
            guard let pool = pools.home(key) else {
                throw CommandError(code: .tryAgain, text: "the pool has left memory; try again")
            }
            guard commands.count < Self.settlingLimit, !log.isStorageFull else {
                throw CommandError(
                    code: .tryAgain, text: "the storage is full, or too many commands wait")
            }
            let treasury = pools[pool].treasury
            if let (control, event) = try TermsRules.replacing(
                treasuries[treasury], revision: UInt8(given.number("revision") ?? 0),
                nowMs: log.now.wallMs)
            {
                change(treasury, to: control, event, actor: given.actor, &log, into: &effects)
            }
            commands.awaitSettled(command.ticket, treasury, &messenger, log)
            settle(&log, into: &effects)
        } catch { effects.fail(command.ticket, error.code, error.text, waits: false) }
    }

    /// Journals a new control and sends it to the slices.
    mutating func change(
        _ treasury: Int, to wanted: PoolControl, requestHash: UInt64, value: Int64,
        event: PoolEvent? = nil, actor: Text64, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var control = wanted
        control.version += 1
        if control.closing, !treasuries[treasury].control.closing {
            control.givesBack = givesBackWhileClosing(treasury, log)
            control.drains = control.givesBack || needsDrain(treasury)
        }
        if !control.takesWithdrawals, treasuries[treasury].control.takesWithdrawals {
            control.withholds = isOversold(treasury)
        }
        let key = treasuries[treasury].pool
        log.append(
            .poolControlled(
                key, control, requestHash: requestHash, value: value, actor: actor, event: event),
            to: placement.home(of: key), into: &effects)
        let before = treasuries[treasury].control
        treasuries[treasury].apply(control, requestHash: requestHash, value: value, event: event)
        if control.terms.closesMs != before.terms.closesMs || before.suspendsClosing {
            watchClosing(treasury, log)
        }
        if !control.takesWithdrawals {
            commands.advanceWithdrawal(
                treasury, &treasuries, pools, &messenger, &log, into: &effects)
        }
        drawLeader.wake(treasury, treasuries)
        announce(treasury, log, into: &effects)
        treasuries.sendUnconfirmed(treasury, pools, &messenger, log, into: &effects)
        commands.followDrain(treasury, treasuries, &messenger, log)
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
        let stamp = CorrectionStamp(log)
        do {
            guard
                try TermsRules.isNewRefill(
                    request, treasuries[treasury], stamp: stamp, nowMs: log.now.wallMs)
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
                actor: actor, stamp: stamp, sku: treasuries.name(of: treasury)), to: home,
            into: &effects)
        treasuries[treasury].applyFunding(
            request.quantity, requestHash: request.requestHash, stamp: stamp)
        takePending(treasury, &log, into: &effects)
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
