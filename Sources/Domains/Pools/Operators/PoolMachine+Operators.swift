import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes
import EdgeWire

/// Operators' commands, which run on a pool's home shard.
extension PoolMachine {
    /// The most replies that may wait for slices at once.
    public static let settlingLimit = 65_536

    mutating func pool(
        _ request: Request, _ payload: Payload?, _ batch: borrowing RequestBatch,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        var payload = payload
        if case .definition(var definition, let actor) = payload {
            definition.hasOptionBlock = !OptionBlock.bytes(of: definition).isEmpty
            payload = .definition(definition, actor: actor)
        }
        if let visit = SliceVisit(request) {
            return serve(visit, request, payload, &log, into: &effects)
        }
        if case .definition(let definition, let actor) = payload, definition.group?.generation == 0
        {
            return joinGroup(request, definition, actor, &log, into: &effects)
        }
        let home = placement.home(of: request.pool)
        guard log.isLocal(home) else {
            return log.forward(request, payload, to: home, into: &effects)
        }
        guard log.isLeased(home) else { return log.refuseUnleased(request.ticket, into: &effects) }
        guard commands.count < Self.settlingLimit else {
            return effects.fail(
                request.ticket, .tryAgain,
                "\(Self.settlingLimit) commands are waiting for slices, which is the limit; try again"
            )
        }
        if request.operation == .poolCreate {
            guard case .definition(let definition, let actor) = payload else {
                preconditionFailure("a creation without a definition")
            }
            return create(
                request, definition, actor, isFull: batch.storageIsFull, &log, into: &effects)
        }
        guard let index = pools.home(request.pool) else {
            if retired.ask(request, payload, books, &log, into: &effects) { return }
            return fail(request, request.family == .rain ? .noRain : .noStock, &log, into: &effects)
        }
        let treasury = pools[index].treasury
        switch request.operation {
        case .poolInfo:
            commands.look(request, treasury, treasuries, pools, &messenger, log, into: &effects)
        case .poolWarm: commands.awaitSettled(request.ticket, treasury, &messenger, log)
        case .poolRefill:
            refill(request, payload, treasury, &log, into: &effects)
        case .poolWithdraw: beginWithdrawal(request, payload, treasury, &log, into: &effects)
        case .poolResolve:
            commands.beginResolve(
                request, payload, treasury, treasuries, pools, &messenger, &log, into: &effects)
        default: alter(request, payload, treasury, &log, into: &effects)
        }
    }

    private mutating func beginWithdrawal(
        _ request: Request, _ payload: Payload?, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard
            let units = commands.acceptWithdrawal(
                request, payload, treasury, &treasuries, &messenger, &log, into: &effects)
        else { return }
        if treasuries[treasury].definition.liesAtHome {
            recallFromOnlySlice(units, request.pool, &log, into: &effects)
        }
        advanceWithdrawals(treasury, &log, into: &effects)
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

    // MARK: Waiting for slices

    /// Delivers the messages that this core sent to itself until none are left, then replies to the
    /// commands whose pools have settled.
    package mutating func settle(_ log: inout ShardLog, into effects: inout EffectBuffer) {
        while messenger.hasLocalFrames {
            for frame in messenger.takeLocalFrames() { receive(frame, &log, into: &effects) }
        }
        commands.replySettled(treasuries, into: &effects)
    }
}
