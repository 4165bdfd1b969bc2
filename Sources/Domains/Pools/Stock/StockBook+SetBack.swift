import EdgeMemory
import EdgeTypes

/// What a book does when its shard's time is set back.
extension StockBook {
    /// Applies `TimeSetBack.record`: no slice has changed after the new time. O(slices).
    mutating func applySetBack(toMs: UnixMs) {
        timeMs = min(timeMs, toMs)
        for slot in 0..<slices.count { slices[slot].touchedMs = min(slices[slot].touchedMs, toMs) }
    }

    /// The positions that `decideShortening` takes; none if no order is open.
    var positionsWithHolds: Range<Int> { 0..<(holds.isEmpty ? 0 : orders.count) }

    /// The entry that ends an open order's hold its whole length from now; nil if it ends earlier.
    ///
    /// An order does not say which hold it was given. The longer of the SKU's first and present one
    /// stands in, and no order loses more than the time has gone back.
    func decideShortening(position: Int, _ setBack: TimeSetBack, nowMs: UnixMs) -> OrderExtended? {
        let record = orders[position]
        guard record.state == .reserved else { return nil }
        let (slot, order) = (Int(record.slot), id(UInt32(position)))
        let addedMs = extensions[order.number]?.reduce(0) { $0 + $1.addedMs } ?? 0
        let lengthMs = max(slices[slot].holdMs, definition(slot: slot).holdMs) + addedMs
        let endMs = max(nowMs + lengthMs, record.expiresMs - (setBack.peakMs - setBack.toMs))
        guard endMs < record.expiresMs else { return nil }
        return OrderExtended(order: order, expiresMs: endMs, requestHash: 0)
    }
}
