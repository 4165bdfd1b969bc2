import EdgeMemory
import EdgeTypes

/// Operations that only deliberate bugs use. See `Mutant`.
extension StockBook {
    /// Adds units that no treasury allotted.
    public mutating func conjure(_ units: Int64, slot: Int) {
        slices[slot].credited += units
        slices[slot].held += units
    }

    /// Archives a slice even if it has open orders.
    public mutating func archiveAnyway(slot: Int) { archive(slot) }

    /// Erases the next entry to be evicted from `touches`, so that it does not raise the floor.
    public mutating func forgetOldestTouch() {
        if touches.count == touchLimit { touches[nextTouch].sequence = 0 }
    }

    /// Makes a compaction forget which orders have changed since it read them.
    public mutating func forgetChanges() { compaction?.changed = [] }

    /// Reissues the numbers of orders that have left the log.
    public mutating func reuseNumbers() { base = UInt64(numbers.count) }

    /// Removes every hold's deadline, so that no order expires.
    public mutating func forgetHolds() {
        for number in 0..<orders.count where orders[number].state == .reserved {
            holds.remove(UInt32(number))
        }
    }

    /// Makes a reservation without checking the limit or the stock, and invents missing units.
    public mutating func reserveAnyway(
        slot: Int, user: UserID, quantity: Int64, requestHash: UInt64, nowMs: UnixMs
    ) -> OrderReserved {
        if slices[slot].held < quantity { conjure(quantity, slot: slot) }
        return OrderReserved(
            order: OrderID(shard: shard, number: nextNumber),
            pool: slices[slot].pool, slice: slices[slot].slice, user: user,
            quantity: UInt32(quantity), priceFen: slices[slot].priceFen,
            expiresMs: nowMs + slices[slot].holdMs, requestHash: requestHash)
    }
}

extension StockCopy {
    /// Forgets the statuses that orders had when the copy began.
    public mutating func forgetBeforeImages() {
        for page in before.pages.indices { before.pages[page] = [] }
    }
}
