import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The steps of a drain that journal or send. `PendingCommands+Drains.swift` describes it.
extension PoolMachine {
    /// True if the pool drains before it seals. A draw's slices seal when their rounds have ended.
    func needsDrain(_ treasury: Int) -> Bool {
        let definition = treasuries[treasury].definition
        return definition.kind == .stock && !definition.liesAtHome && definition.draw == nil
    }

    /// True if a SKU that closes now takes withdrawals until its last unpaid order ends. It drains for
    /// that, even with one slice.
    func givesBackWhileClosing(_ treasury: Int, _ log: borrowing ShardLog) -> Bool {
        let definition = treasuries[treasury].definition
        guard definition.kind == .stock, definition.draw == nil else { return false }
        guard definition.liesAtHome else { return true }
        guard let place = place(treasuries[treasury].pool, 0, log) else { return false }
        return books[place.local].openOrders(slot: place.slot) > 0
    }

    /// Tells the home whether a draining slice has unpaid orders.
    mutating func reportDrain(
        _ local: Int, _ slot: Int, _ log: borrowing ShardLog, into effects: inout EffectBuffer
    ) {
        guard books[local].control(slot: slot).drains else { return }
        let (key, slice) = (books[local].poolKey(slot: slot), books[local].sliceNumber(slot: slot))
        report(key, slice, Drain.inquiry, log, into: &effects)
    }

    /// Takes a slice's report at the home, and has the slices seal after the last one.
    mutating func drained(
        _ key: PoolKey, _ slice: UInt32, _ totals: SliceTotals, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let pool = pools.home(key) else { return }
        let treasury = pools[pool].treasury
        guard commands.noteDrain(treasury, slice: slice, unpaidUnits: totals.pending) else {
            return
        }
        var control = treasuries[treasury].control
        precondition(control.drains && !treasuries[treasury].isClosed)
        (control.drains, control.givesBack) = (false, false)
        change(
            treasury, to: control, requestHash: 0, value: 0, actor: Text64(), &log, into: &effects)
    }
}
