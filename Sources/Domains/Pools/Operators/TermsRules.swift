import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Decides the commands that change a pool's terms or refill it. The rules read only the pool's
/// home treasury, and change nothing.
enum TermsRules {
    struct Change {
        var control: PoolControl
        var requestHash: UInt64 = 0
        /// The value that the pool stores under the request id, to recognise a retry.
        var fingerprint: Int64 = 0
        var actor = Text64()
    }

    /// Decides an ALTER, PAUSE, RESUME or CLOSE.
    ///
    /// - Parameter isCopy: see `RestorePause.effect`.
    /// - Returns: nil if the command is a retry, or changes nothing.
    static func change(
        for request: Request, _ payload: Payload?, _ home: Treasury, isCopy: Bool, nowMs: UnixMs
    ) throws(CommandError) -> Change? {
        var next = Change(control: home.control)
        if case .actor(let name) = payload { next.actor = name }
        switch request.operation {
        case .poolAlter:
            guard let altered = try alteration(request, payload, home, nowMs: nowMs) else {
                return nil
            }
            next = altered
            next.requestHash = request.requestHash
        case .poolPause, .poolResume:
            let effect = try RestorePause.effect(of: request, home, isCopy: isCopy)
            if let state = effect.state {
                (next.requestHash, next.fingerprint) = (RestorePause.requestHash, state.rawValue)
            }
            next.control = home.pausing(effect.isPaused, nowMs: nowMs)
        default: next.control = closing(home, nowMs: nowMs)
        }
        if home.control.closing {
            if request.operation == .poolClose { return nil }
            throw CommandError(text: PoolTexts.closed(home.definition.name))
        }
        // A command without a request id stores nothing, so a pool can always be closed.
        if next.requestHash != 0 { try checkRoomForRequest(home) }
        let isStored = next.requestHash != 0 || request.operation == .poolAlter
        return next.control != home.control || isStored ? next : nil
    }

    /// Rejects a new pool whose opening is long past.
    static func openingProblem(of new: PoolDefinition, _ request: Request, nowMs: UnixMs)
        -> PoolProblem?
    {
        // A successor was checked before its pool was closed, and must not fail after that.
        request.requestHash == RepeatedCreation.knownRetry ? nil : new.openingProblem(nowMs: nowMs)
    }

    /// - Returns: nil if the ALTER is a retry.
    private static func alteration(
        _ request: Request, _ payload: Payload?, _ home: Treasury, nowMs: UnixMs
    ) throws(CommandError) -> Change? {
        guard case .alteration(let opens, let closes, let limit, let actor) = payload else {
            preconditionFailure("an alteration without values")
        }
        var value = fingerprint(opens, closes, limit)
        if request.altersOffer { value = fingerprint(value, offerOf: request) }
        if let seen = home.request(request.requestHash) {
            guard seen.value == value else { throw .mismatch }
            return nil
        }
        if let problem = PoolProblem.past(
            alteringOpening: opens, from: home.control.terms.opensMs, of: home.definition.maker,
            isStaff: request.isFromStaff, nowMs: nowMs)
        {
            throw CommandError(text: problem.text)
        }
        if let limit, limit != home.control.terms.limit, !home.definition.product.isEmpty {
            throw CommandError(text: PoolProblem.shared(.limit, of: home.definition.product).text)
        }
        var control = home.control
        control.terms.opensMs = opens ?? control.terms.opensMs
        control.terms.closesMs = closes ?? control.terms.closesMs
        control.terms.limit = limit ?? control.terms.limit
        control.terms = control.terms.resolved(from: nowMs)
        if let problem = PoolRules.problem(control.terms, home.definition.kind) {
            throw CommandError(text: problem.text)
        }
        if let problem = alterDraw(&control.terms, home, nowMs: nowMs) {
            throw CommandError(text: problem)
        }
        if request.altersOffer {
            guard let offer = offer(after: request, home) else {
                throw CommandError(text: PoolTexts.badOffer)
            }
            control.offer = offer
            if home.definition.isUnpriced, request.amountFen == 0 { control.wasMadeFree = true }
        }
        return Change(control: control, fingerprint: value, actor: actor)
    }

    /// Decides a `ReplaceCommand`.
    ///
    /// - Returns: nil if the pool has a successor already, which it keeps.
    static func replacing(_ home: Treasury, revision: UInt8, nowMs: UnixMs) throws(CommandError)
        -> (control: PoolControl, event: PoolEvent)?
    {
        precondition(ReplaceCommand.revisions.contains(revision))
        guard PoolTimeline(home).replacement == nil else { return nil }
        let terms = home.control.terms
        if let problem = ReplaceCommand.problem(
            home.definition.name, isClosing: home.control.closing, isPaused: home.control.paused,
            opensMs: terms.opensMs, nowMs: nowMs)
        {
            throw CommandError(text: problem.text)
        }
        // A slice that has not confirmed the pause may still be granting.
        guard terms.opensMs >= nowMs + ReplaceCommand.marginMs || home.isSettled else {
            throw CommandError(code: .tryAgain, text: "not every slice has paused yet; try again")
        }
        try checkRoomForRequest(home)
        let event = PoolEvent(.replaced, revision: revision, timeMs: terms.closesMs)
        return (closing(home, nowMs: nowMs), event)
    }

    /// The control after a CLOSE.
    private static func closing(_ home: Treasury, nowMs: UnixMs) -> PoolControl {
        var control = home.control
        control.closing = true
        if home.definition.draw != nil {
            // Every slice then cancels the same rounds, whatever its own clock says.
            let endMs = max(nowMs, control.terms.opensMs + 1)
            let closesMs = control.terms.closesMs
            control.terms.closesMs = closesMs == 0 ? endMs : min(closesMs, endMs)
        }
        return control
    }

    /// Fits altered terms to the pool's draw, if it has one.
    ///
    /// - Returns: why the draw does not allow them; nil if it does.
    private static func alterDraw(_ terms: inout PoolTerms, _ home: Treasury, nowMs: UnixMs)
        -> String?
    {
        let control = home.control
        guard let draw = home.definition.draw, !control.closing else { return nil }
        if terms.opensMs != control.terms.opensMs {
            // A draw that has been paused since before its start has taken no entries.
            let stoppedMs = control.suspendsClosing ? control.drawClock.pausedAtMs : nowMs
            guard min(nowMs, stoppedMs) < draw.startMs(control.terms) else {
                return "the draw of '\(home.definition.name)' has begun, so OPENS cannot "
                    + "change; "
                    + (draw.keepsEveryEntry
                        ? "use PAUSE, RESUME or EXTEND" : "close the pool and create another")
            }
            terms.opensMs = max(terms.opensMs, nowMs)
        }
        guard draw.keepsEveryEntry, terms.opensMs <= EntryHeader.latestMs else {
            return PoolRules.problem(terms, draw: draw)?.text
        }
        var altered = control
        altered.terms = terms
        return home.lastDrawMs(under: altered, nowMs: nowMs).flatMap {
            PoolRules.problem(terms, lastDrawMs: $0)?.text
        }
    }

    /// A SKU's price and hold after an ALTER; nil if they are invalid or the pool is a rain.
    private static func offer(after request: Request, _ home: Treasury) -> Offer? {
        let definition = home.definition
        var offer = home.control.offer ?? Offer(definition)
        if request.amountFen != -1 { offer.priceFen = request.amountFen }
        if request.quantity != 0 { offer.holdMs = request.quantity }
        return definition.kind == .stock && offer.isValid ? offer : nil
    }

    /// Decides a REFILL.
    ///
    /// - Returns: false if it is a retry.
    static func isNewRefill(
        _ request: Request, _ home: Treasury, stamp: CorrectionStamp, nowMs: UnixMs
    )
        throws(CommandError) -> Bool
    {
        let name = home.definition.name
        guard home.definition.kind == .stock else {
            throw CommandError(text: "rain '\(name)' cannot be refilled; create another")
        }
        if let seen = home.request(request.requestHash) {
            guard seen.value == request.quantity else { throw .mismatch }
            return false
        }
        guard !home.control.closing else { throw CommandError(text: PoolTexts.closed(name)) }
        if let draw = home.definition.draw, !draw.keepsEveryEntry {
            // An open round keeps too few entrants for more units, which would go to the fastest.
            let startMs = draw.startMs(home.control.terms)
            guard !(startMs..<draw.lastDrawMs(startMs: startMs)).contains(nowMs) else {
                throw CommandError(
                    text: "SKU '\(name)' cannot be refilled until its last draw; "
                        + "create another with a draw of its own")
            }
        }
        guard request.quantity >= 1, request.quantity <= Limits.unitsPerPool - home.funded else {
            throw CommandError(
                text: "SKU '\(name)' cannot take \(request.quantity) more units; a refill adds at "
                    + "least 1, up to \(Limits.unitsPerPool) in all")
        }
        if let problem = home.correctionProblem(stamp) {
            throw CommandError(code: .full, text: problem)
        }
        return true
    }

    private static func checkRoomForRequest(_ home: Treasury) throws(CommandError) {
        guard home.operatorRequests.count < Limits.operatorRequestsPerPool else {
            throw CommandError(code: .full, text: PoolTexts.tooManyChanges(home.definition.name))
        }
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
}

extension Request {
    /// True if an ALTER names a price or a hold.
    var altersOffer: Bool { amountFen != -1 || quantity != 0 }

    /// For an ALTER: true if a person asks, and not a back end. It is stored in `user`.
    public var isFromStaff: Bool {
        get { user == 1 }
        set { user = newValue ? 1 : 0 }
    }
}
