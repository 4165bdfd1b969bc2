import EdgeMemory
import EdgeTypes

/// Postpones expiries after an outage: see `Outages`. Only the timing wheel changes, so an order still
/// shows its own `expiresMs`, and snapshots stay equal on all replicas.
extension StockBook {
    /// Postpones an open order's expiry if it was due by the end of the outage, and the grace lasts.
    ///
    /// - Returns: false if the order must expire now.
    mutating func postpone(_ order: OrderID, outageEndMs: UnixMs, graceMs: Int64, nowMs: UnixMs)
        -> Bool
    {
        guard let position = position(order).map({ UInt32($0) }),
            holds.deadlineMs(of: position) <= outageEndMs, nowMs < outageEndMs + graceMs
        else { return false }
        holds.remove(position)
        holds.insert(position, deadlineMs: outageEndMs + graceMs)
        return true
    }

    /// Gives every postponed order its own deadline again. O(orders).
    mutating func takeBackGraces() {
        for position in positionsWithHolds
        where holds.contains(UInt32(position))
            && holds.deadlineMs(of: UInt32(position)) != orders[position].expiresMs
        {
            moveHold(position, toMs: orders[position].expiresMs)
        }
    }
}
