import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Changing a pool's terms, closing it, and refilling it.
extension PoolMachine {
    mutating func alter(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var control = treasuries[treasury].control
        var actor = Text64()
        if case .actor(let name) = payload { actor = name }
        var fingerprint: Int64 = 0
        switch request.operation {
        case .poolAlter:
            guard case .alteration(let opens, let closes, let limit, let sender) = payload else {
                preconditionFailure("an alteration without values")
            }
            actor = sender
            fingerprint = Self.fingerprint(opens, closes, limit)
            if request.altersOffer { fingerprint = Self.fingerprint(fingerprint, offerOf: request) }
            if let seen = treasuries[treasury].request(request.requestHash) {
                guard seen.value == fingerprint else {
                    return fail(request, .mismatch, &log, into: &effects)
                }
                return commands.awaitSettled(request.ticket, treasury, &messenger, log)
            }
            control.terms.opensMs = opens ?? control.terms.opensMs
            control.terms.closesMs = closes ?? control.terms.closesMs
            control.terms.limit = limit ?? control.terms.limit
            control.terms = control.terms.resolved(from: log.now.wallMs)
            if let problem = PoolRules.problem(
                control.terms, treasuries[treasury].definition.kind)
            {
                return effects.fail(request.ticket, .badArgument, problem)
            }
            if let problem = alterDraw(&control.terms, treasury, log) {
                return effects.fail(request.ticket, .badArgument, problem)
            }
            if request.altersOffer {
                guard let offer = offer(after: request, treasury) else {
                    return effects.fail(request.ticket, .badArgument, PoolTexts.badOffer)
                }
                control.offer = offer
            }
        case .poolPause, .poolResume:
            control = treasuries[treasury].pausing(
                request.operation == .poolPause, nowMs: log.now.wallMs)
        default:
            control.closing = true
            if treasuries[treasury].definition.draw != nil {
                // Every slice then cancels the same rounds, whatever its own clock says.
                let nowMs = max(log.now.wallMs, control.terms.opensMs + 1)
                let closesMs = control.terms.closesMs
                control.terms.closesMs = closesMs == 0 ? nowMs : min(closesMs, nowMs)
            }
        }
        if treasuries[treasury].control.closing {
            if request.operation == .poolClose {
                return commands.awaitSettled(request.ticket, treasury, &messenger, log)
            }
            return effects.fail(
                request.ticket, .badArgument, PoolTexts.closed(treasuries.name(of: treasury)))
        }
        // A command without a request id stores nothing, so a pool can always be closed.
        guard
            request.requestHash == 0
                || treasuries[treasury].operatorRequests.count < Limits.operatorRequestsPerPool
        else {
            return effects.fail(
                request.ticket, .full, PoolTexts.tooManyChanges(treasuries.name(of: treasury)))
        }
        if control != treasuries[treasury].control || request.operation == .poolAlter {
            change(
                treasury, to: control, requestHash: request.requestHash, value: fingerprint,
                actor: actor, &log, into: &effects)
        }
        commands.awaitSettled(request.ticket, treasury, &messenger, log)
    }

    static func fingerprint(_ opens: UnixMs?, _ closes: UnixMs?, _ limit: UInt32?) -> Int64 {
        var hash = Hash64.mix(UInt64(bitPattern: opens ?? -1), UInt64(bitPattern: closes ?? -1))
        hash = Hash64.mix(hash, limit.map(UInt64.init) ?? .max)
        return Int64(bitPattern: hash)
    }

    static func fingerprint(_ terms: Int64, offerOf request: Request) -> Int64 {
        let hash = Hash64.keyed(
            UInt64(bitPattern: request.amountFen), salt: UInt64(bitPattern: terms))
        return Int64(bitPattern: Hash64.keyed(UInt64(bitPattern: request.quantity), salt: hash))
    }

    /// Fits altered terms to the pool's draw, if it has one.
    ///
    /// - Returns: why the draw does not allow them; nil if it does.
    private func alterDraw(_ terms: inout PoolTerms, _ treasury: Int, _ log: borrowing ShardLog)
        -> String?
    {
        let control = treasuries[treasury].control
        guard let draw = treasuries[treasury].definition.draw, !control.closing else { return nil }
        if terms.opensMs != control.terms.opensMs {
            guard log.now.wallMs < draw.startMs(control.terms) else {
                return "the draw of '\(treasuries.name(of: treasury))' has begun, so OPENS cannot "
                    + "change; "
                    + (draw.keepsEveryEntry
                        ? "use PAUSE, RESUME or EXTEND" : "close the pool and create another")
            }
            terms.opensMs = max(terms.opensMs, log.now.wallMs)
        }
        guard draw.keepsEveryEntry, terms.opensMs <= EntryHeader.latestMs else {
            return PoolRules.problem(terms, draw: draw)
        }
        var altered = control
        altered.terms = terms
        return treasuries[treasury].lastDrawMs(under: altered, nowMs: log.now.wallMs).flatMap {
            PoolRules.problem(terms, lastDrawMs: $0)
        }
    }

    /// A SKU's price and hold after an ALTER; nil if they are invalid or the pool is a rain.
    private func offer(after request: Request, _ treasury: Int) -> Offer? {
        let definition = treasuries[treasury].definition
        var offer = treasuries[treasury].control.offer ?? Offer(definition)
        if request.amountFen != -1 { offer.priceFen = request.amountFen }
        if request.quantity != 0 { offer.holdMs = request.quantity }
        return definition.kind == .stock && offer.isValid ? offer : nil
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
        let definition = treasuries[treasury].definition
        guard definition.kind == .stock else {
            return effects.fail(
                request.ticket, .badArgument,
                "rain '\(definition.name)' cannot be refilled; create another")
        }
        if let seen = treasuries[treasury].request(request.requestHash) {
            guard seen.value == request.quantity else {
                return fail(request, .mismatch, &log, into: &effects)
            }
            return commands.awaitSettled(request.ticket, treasury, &messenger, log)
        }
        guard !treasuries[treasury].control.closing else {
            return effects.fail(
                request.ticket, .badArgument, PoolTexts.closed(treasuries.name(of: treasury)))
        }
        if let draw = definition.draw, !draw.keepsEveryEntry {
            // An open round keeps too few entrants for more units, which would go to the fastest.
            let startMs = draw.startMs(treasuries[treasury].control.terms)
            guard !(startMs..<draw.lastDrawMs(startMs: startMs)).contains(log.now.wallMs) else {
                return effects.fail(
                    request.ticket, .badArgument,
                    "SKU '\(definition.name)' cannot be refilled until its last draw; "
                        + "create another with a draw of its own")
            }
        }
        guard request.quantity >= 1,
            request.quantity <= Limits.unitsPerPool - treasuries[treasury].funded
        else {
            return effects.fail(
                request.ticket, .badArgument,
                "SKU '\(definition.name)' cannot take \(request.quantity) more units; a refill adds at "
                    + "least 1, up to \(Limits.unitsPerPool) in all")
        }
        guard treasuries[treasury].operatorRequests.count < Limits.operatorRequestsPerPool else {
            return effects.fail(
                request.ticket, .full, PoolTexts.tooManyChanges(treasuries.name(of: treasury)))
        }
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

extension Request {
    /// True if an ALTER names a price or a hold.
    var altersOffer: Bool { amountFen != -1 || quantity != 0 }
}
