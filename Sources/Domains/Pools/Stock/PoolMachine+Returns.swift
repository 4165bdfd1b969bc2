import EdgeMachine
import EdgeMemory
import EdgeTypes

extension PoolMachine {
    /// Journals and applies a refund. A sealed slice cannot sell the units that it restocks, so they
    /// go back to the team in the same unit of the log, with the event of an operator's `RETURN`.
    ///
    /// A slice that was ever quarantined leaves them to an operator, since it may have doubtful units.
    ///
    /// - Parameter retiredSKU: see `RecalledOrder.sku`.
    mutating func commit(
        _ refund: OrderRefunded, retiredSKU: Text64? = nil, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let returned =
            refund.restock > 0 ? books[local].returning(refund, retiredSKU: retiredSKU) : nil
        if returned != nil { log.beginUnit(of: 2, local, into: &effects) }
        apply(.orderRefunded(refund), local, &log, into: &effects)
        if let returned { apply(returned, local, &log, into: &effects) }
    }
}

extension StockBook {
    /// The entry that returns a refund's units; nil unless its sale is over and they are certain.
    fileprivate func returning(_ refund: OrderRefunded, retiredSKU: Text64?) -> Entry? {
        func entry(_ pool: PoolKey, _ slice: UInt32, _ sku: Text64, quarantined: Int64) -> Entry {
            let units = ResolvedUnits(
                family: .stock, name: sku, units: quarantined + Int64(refund.restock), fen: 0,
                isInTotals: false)
            return .sliceResolved(pool, slice: slice, .retire, actor: "refund", resolved: units)
        }
        let archived = refund.archived.flatMap { slot(of: $0.pool, slice: $0.slice) }
        guard let slot = archived ?? slot(of: refund.order) else {
            guard let place = refund.archived, let retiredSKU else { return nil }
            return entry(place.pool, place.slice, retiredSKU, quarantined: 0)
        }
        let slice = slices[slot]
        guard slice.isSealed, slice.quarantines == 0 else { return nil }
        return entry(
            slice.pool, slice.slice, definition(slot: slot).name, quarantined: slice.quarantined)
    }
}
