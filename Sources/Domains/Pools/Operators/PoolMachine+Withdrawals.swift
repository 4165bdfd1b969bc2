import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Takes unsold units out of a SKU.
///
/// Only units that lie in the home's treasury are withdrawn, so no slice can still sell them. If
/// the treasury has too few, it recalls units in the same rounds as for a slice that has run out,
/// and withdraws them as they arrive. The request ends when it has all its units, when the rounds
/// show that the slices are empty, or when the SKU closes.
///
/// Each step is journaled with the request id. If the home fails in between, the units taken so far
/// stay out, and a retry continues from there.
extension PoolMachine {
    /// Rejects a request that only `ProtocolVersion.wallets` has. Call it while some node runs an
    /// earlier protocol.
    ///
    /// - Returns: true if the request was rejected.
    func rejectsCorrection(_ request: Request, into effects: inout EffectBuffer) -> Bool {
        let command: String
        switch request.operation {
        case .poolWithdraw: command = "STOCK.WITHDRAW"
        case .orderExtend: command = "ORDER.EXTEND"
        case .poolAlter where request.altersOffer: command = "STOCK.ALTER with PRICE or HOLD"
        default: return false
        }
        effects.fail(
            request.ticket, .tryAgain,
            "\(command) needs protocol \(ProtocolVersion.wallets) on every node; "
                + "finish the upgrade", waits: false)
        return true
    }

    mutating func beginWithdrawal(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard treasuries[treasury].definition.kind == .stock, request.requestHash != 0,
            (1...Limits.unitsPerPool).contains(request.quantity)
        else {
            return effects.fail(
                request.ticket, .badArgument,
                "WITHDRAW needs a SKU, a request id and 1 to \(Limits.unitsPerPool) units")
        }
        guard
            let progress = treasuries[treasury].progress(
                ofWithdrawal: request.requestHash, wanted: request.quantity)
        else { return fail(request, .mismatch, &log, into: &effects) }
        let isKnown = treasuries[treasury].request(request.requestHash) != nil
        if progress.isDone || (isKnown && treasuries[treasury].control.closing) {
            return effects.answer(request.ticket, .integer(progress.taken), stream: commands.stream)
        }
        if let (code, detail) = withdrawalProblem(treasury, isKnown: isKnown, log) {
            return effects.fail(request.ticket, code, detail)
        }
        var actor = Text64()
        if case .actor(let name) = payload { actor = name }
        commands.add(
            PendingWithdrawal(
                ticket: request.ticket, treasury: treasury, sinceNs: log.now.monotonicNs,
                requestHash: request.requestHash, actor: actor, progress: progress))
        // Only rounds that begin after the request can show that no units are left.
        for part in treasuries[treasury].parts.indices { treasuries[treasury].stir(part) }
        if treasuries[treasury].definition.liesAtHome {
            recallFromOnlySlice(
                progress.wanted - progress.taken, request.pool, &log, into: &effects)
        }
        commands.advanceWithdrawal(treasury, &treasuries, pools, &messenger, &log, into: &effects)
    }

    private func withdrawalProblem(_ treasury: Int, isKnown: Bool, _ log: borrowing ShardLog) -> (
        ErrorCode, String
    )? {
        let name = treasuries.name(of: treasury)
        if treasuries[treasury].control.closing { return (.badArgument, PoolTexts.closed(name)) }
        if keepsUnitsUntilDraw(treasuries[treasury], nowMs: log.now.wallMs) {
            return (
                .badArgument, "the slices of SKU '\(name)' keep their units until its last draw"
            )
        }
        if commands.isWithdrawing(from: treasury) {
            return (.tryAgain, "a WITHDRAW from SKU '\(name)' is under way; try again")
        }
        let isFull = treasuries[treasury].operatorRequests.count >= Limits.operatorRequestsPerPool
        return isFull && !isKnown ? (.full, PoolTexts.tooManyChanges(name)) : nil
    }

    /// True while a draw's units lie with slices or branches, which do not give them back.
    private func keepsUnitsUntilDraw(_ home: Treasury, nowMs: UnixMs) -> Bool {
        let definition = home.definition
        guard let draw = definition.draw, !definition.liesAtHome else { return false }
        guard draw.keepsEveryEntry else {
            return nowMs < draw.lastDrawMs(startMs: draw.startMs(home.control.terms))
        }
        return (definition.hasBranches || definition.slices == 1)
            && home.draws[home.ownPart].progress.phase < .drawn
    }

    /// A SKU's only slice ignores recalls. It lies on the home shard, so it returns units at once.
    private mutating func recallFromOnlySlice(
        _ units: Int64, _ key: PoolKey, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard let place = place(key, 0, log),
            let transfer = books[place.local].returning(slot: place.slot, units: units)
        else { return }
        apply(.sliceReturned(transfer), place.local, &log, into: &effects)
        receive(.returned(transfer), &log, into: &effects)
    }
}
