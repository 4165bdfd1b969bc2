import EdgeMemory
import EdgeTypes

/// Read-only views of a book.
extension StockBook {
    // MARK: Orders

    /// The user of an order; nil if the order is not in this book.
    public func owner(of order: OrderID) -> UserID? { position(order).map { orders[$0].user } }

    /// The SKU of an order; nil if the order is not in this book.
    public func poolKey(of order: OrderID) -> PoolKey? {
        position(order).map { slices[Int(orders[$0].slot)].pool }
    }

    /// The slot of an order's slice; nil if the order is not in this book.
    public func slot(of order: OrderID) -> Int? { position(order).map { Int(orders[$0].slot) } }

    /// The state of an order; nil if the order is not in this book.
    public func state(of order: OrderID) -> OrderState? { position(order).map { orders[$0].state } }

    /// The details of an order; nil if the order is not in this book. O(1).
    public func info(_ order: OrderID) -> OrderInfo? {
        guard let number = position(order) else { return nil }
        let record = orders[number]
        let slot = Int(record.slot)
        var info = OrderInfo(
            state: record.state, sku: definition(slot: slot).name, pool: slices[slot].pool,
            slice: slices[slot].slice, user: record.user, quantity: UInt32(record.quantity),
            priceFen: priceFen(number), expiresMs: record.expiresMs, payment: nil,
            refundedFen: 0, restocked: 0)
        (info.line, info.dueFen) = (record.line, dueFen(ofLine: number))
        if record.payment != OrderRecord.none {
            let payment = ledger[Int(record.payment)]
            info.payment = text(payment)
            info.paidFen = payment.amountFen
            info.refundedFen = payment.refundedFen
            info.restocked = UInt32(payment.restocked)
        }
        return info
    }

    /// A user's orders on a slice, newest first, at most `limit`. O(rows).
    public func orders(slot: Int, user: UserID, limit: Int = 1_000) -> [OrderRow] {
        var rows: [OrderRow] = []
        var number = newestOrder(slot, user)
        while number != OrderRecord.none && rows.count < limit {
            let record = orders[Int(number)]
            rows.append(
                OrderRow(
                    order: id(number), state: record.state, quantity: UInt32(record.quantity),
                    expiresMs: record.expiresMs))
            number = record.previous
        }
        return rows
    }

    /// Units that count against a user's limit on a slice: reserved or bought, and not restocked.
    public func unitsOfUser(slot: Int, user: UserID) -> UInt32 {
        let newest = newestOrder(slot, user)
        return newest == OrderRecord.none ? 0 : orders[Int(newest)].userUnits
    }

    /// The user of the order at a log position; nil if the order belongs to another slice. O(1).
    ///
    /// - Precondition: `position` is below `loggedOrders`.
    public func user(ofOrderAt position: Int, slot: Int) -> UserID? {
        precondition(position >= 0 && position < orders.count)
        return Int(orders[position].slot) == slot ? orders[position].user : nil
    }

    // MARK: Slices

    /// Slots are 0 ..< `sliceCount`, including those of dropped slices, which match no pool.
    public var sliceCount: Int { slices.count }

    public func definition(slot: Int) -> PoolDefinition {
        definitions[slot / Self.definitionsPerBlock][slot % Self.definitionsPerBlock]
    }

    public func poolKey(slot: Int) -> PoolKey { slices[slot].pool }

    public func sliceNumber(slot: Int) -> UInt32 { slices[slot].slice }

    public func control(slot: Int) -> PoolControl { slices[slot].control }

    public func durability(slot: Int) -> Durability { definition(slot: slot).durability }

    /// Units that could be reserved from a slice now.
    @inlinable
    public func holdings(slot: Int) -> Int64 { slices[slot].sellable }

    /// Reservations of a slice that still hold units.
    public func openOrders(slot: Int) -> Int { Int(slices[slot].openOrders) }

    public func isSealed(slot: Int) -> Bool { slices[slot].isSealed }

    public func isQuarantined(slot: Int) -> Bool { slices[slot].isQuarantined }

    public func standing(slot: Int) -> SliceStanding {
        SliceStanding(
            quarantines: slices[slot].quarantines, isLost: slices[slot].isQuarantined,
            isArchived: slices[slot].isArchived)
    }

    /// The number of the last allotment that the slice applied.
    public func creditNumber(slot: Int) -> UInt32 { slices[slot].creditNumber }

    /// A slice's totals. `granted` counts units sold and not restocked, and `grantedFen` is the
    /// amount paid less refunds. `returnedFen` is 0, because units have no amount of their own.
    public func totals(slot: Int) -> SliceTotals {
        let slice = slices[slot]
        var totals = SliceTotals()
        totals.credited = slice.credited
        totals.held = slice.held
        totals.granted = slice.sold
        totals.grantedFen = slice.paidFen - slice.refundedFen
        totals.pending = slice.pending
        totals.returned = slice.returned
        totals.quarantined = slice.quarantined
        totals.retired = slice.retired
        return totals
    }

    public func money(slot: Int) -> StockMoney {
        StockMoney(paidFen: slices[slot].paidFen, refundedFen: slices[slot].refundedFen)
    }

    // MARK: Sizes

    /// The number of orders in the log. It shrinks only when a compaction drops archived orders,
    /// which may change every order's position.
    public var loggedOrders: Int { orders.count }

    /// The book's sizes, for metrics. O(tables and slices), so not for the hot path.
    public var counts: StockCounts {
        var payments = 0
        for slot in 0..<slices.count { payments += Int(slices[slot].payments) }
        return StockCounts(
            slices: heldSlices, orders: orders.count - archivedCount,
            openOrders: holds.count, payments: payments, refused: refusedCount,
            refunds: refundCount,
            allocatedBytes: slices.allocatedBytes + orders.allocatedBytes + ledger.allocatedBytes
                + numbers.allocatedBytes + texts.allocatedBytes + slotIndex.allocatedBytes
                + userIndex.allocatedBytes + userTexts.allocatedBytes
                + requestIndex.allocatedBytes + ledgerIndex.allocatedBytes + holds.allocatedBytes
                + refusedIndex.allocatedBytes + dues.allocatedBytes + cartIndex.allocatedBytes)
    }
}
