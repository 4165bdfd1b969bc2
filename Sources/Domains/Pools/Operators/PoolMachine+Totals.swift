import EdgeCluster
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Ends each pool with one record of its `PoolTotals`.
///
/// The home journals `totalsOwed` before `poolClosed`, then queries the slices, and journals
/// `settled`. A new primary that finds the debt queries them again. A pool that owes its totals is
/// neither packed nor retired.
extension PoolMachine {
    /// Closes a pool once its home has every final return.
    mutating func closeIfAllReturned(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard !treasuries[treasury].isBranch, treasuries[treasury].canClose else { return }
        let key = treasuries[treasury].pool
        if !treasuries[treasury].owesTotals {
            let local = placement.localIndex(of: placement.home(of: key))
            commit(.totalsOwed(key), local, &log, into: &effects)
        }
        guard treasuries.closeIfAllReturned(treasury, &log, into: &effects) else { return }
        commands.followDrain(treasury, treasuries, &messenger, log)
        announce(treasury, log, into: &effects)
        gatherTotals(treasury, &log, into: &effects)
    }

    /// Gathers the totals that are owed on a shard which this core has begun to serve.
    mutating func resumeTotals(
        _ local: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        for treasury in treasuries.indices
        where treasuries[treasury].owesTotals
            && treasuries.lies(treasury, on: log.shards[local].id, pools)
        {
            gatherTotals(treasury, &log, into: &effects)
        }
    }

    private mutating func gatherTotals(
        _ treasury: Int, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        guard treasuries[treasury].isClosed, treasuries[treasury].owesTotals else { return }
        // Thousands of small rains may close in one step, and need no query.
        if treasuries[treasury].definition.liesAtHome,
            let place = place(treasuries[treasury].pool, 0, log)
        {
            let totals = PoolTotals(treasuries[treasury], place.totals(slices, books))
            return record(totals, treasury, &log, into: &effects)
        }
        commands.inquire(
            treasury, for: .totals, treasuries, pools, &messenger, log, into: &effects)
    }

    /// Continues whatever has waited for a query, once all of its reports have arrived.
    mutating func complete(
        _ inquiry: Inquiry, _ log: inout ShardLog, into effects: inout EffectBuffer
    ) {
        switch inquiry.purpose {
        case .info:
            commands.replyToLooks(inquiry, treasuries, pools, &messenger, log, into: &effects)
        case .resolve(let ticket, let decision):
            if decision.resolution == .retire, quarantineDoubtful(inquiry, &log, into: &effects) {
                return commands.inquire(
                    inquiry.treasury, for: inquiry.purpose, treasuries, pools, &messenger, log,
                    into: &effects)
            }
            commands.decide(
                inquiry, ticket, decision, &treasuries, &pools, &messenger, &log, into: &effects)
        case .creation(let ticket): judgeCreation(ticket, inquiry, &log, into: &effects)
        case .soldOut: noteIfSoldOut(inquiry, log)
        case .totals:
            // Each such return has its own event, which says that the totals do not include it.
            var slices = inquiry.totals
            slices.granted += inquiry.restockedUnits
            slices.retired -= inquiry.restockedUnits
            let totals = PoolTotals(
                treasuries[inquiry.treasury], slices,
                doubtedByBranches: inquiry.doubtedByBranches)
            record(totals, inquiry.treasury, &log, into: &effects)
        }
    }

    private mutating func record(
        _ totals: PoolTotals, _ treasury: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard treasuries[treasury].owesTotals else { return }
        let local = placement.localIndex(of: placement.home(of: totals.pool))
        commit(.settled(totals), local, &log, into: &effects)
    }

    // MARK: After a loss

    /// The record of the units that a treasury may have allotted or withdrawn in the lost end of its
    /// log; nil if there are none.
    func doubt(_ treasury: Int, _ local: Int, _ log: borrowing ShardLog) -> PoolRecord? {
        let (key, seat) = (treasuries[treasury].pool, treasuries[treasury].seat)
        let (units, control) = (treasuries[treasury].unallotted, treasuries[treasury].control)
        guard units > 0, !control.seals, !treasuries[treasury].isClosed,
            let (pool, _) = pools.treasury(key, seat: seat),
            !isYetToOpen(pool, control, local, .everything, log)
        else { return nil }
        return .doubted(key, seat: seat, units: units)
    }

    /// - Parameter units: 0 ends the doubt, because the units have been quarantined.
    /// - Returns: false if the treasury is not here.
    mutating func applyDoubt(of key: PoolKey, seat: UInt32, units: Int64) -> Bool {
        guard let (_, treasury) = pools.treasury(key, seat: seat) else {
            // Releases 0.7 and 0.8 could write the record late, so a replay may have packed the rain.
            return small.packed.count > 0 && small.packed.find(key) != nil
        }
        let doubtful = units == 0 ? 0 : treasuries[treasury].doubtfulUnits + units
        // A branch may have given the units to its home since, which lowers its `funded`.
        let most = seat == 0 ? treasuries[treasury].funded : Limits.unitsPerPool
        treasuries[treasury].doubtfulUnits = min(doubtful, most)
        return true
    }

    // MARK: Replay

    /// Applies `totalsOwed` or `settled`.
    ///
    /// - Returns: false if the record cannot follow the pool's state.
    mutating func applyTotals(of key: PoolKey, areOwed: Bool) -> Bool {
        guard let pool = pools.home(key) else { return false }
        let treasury = pools[pool].treasury
        guard treasuries[treasury].owesTotals != areOwed,
            areOwed ? treasuries[treasury].canClose : treasuries[treasury].isClosed
        else { return false }
        treasuries[treasury].owesTotals = areOwed
        return true
    }
}
