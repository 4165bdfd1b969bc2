import EdgeMemory
import EdgeTypes

extension StockBook {
    /// The limit on the total price of a slice's orders, so that no sum of money overflows.
    @usableFromInline static let orderedFenLimit: Fen = 4_000_000_000_000_000_000

    /// Decides a reservation. This is the hot path. Changes nothing.
    ///
    /// An archived slice gives `archived`, since only the store has its orders. Otherwise the
    /// checks run in this order: `repeat` for a known request id (`mismatch` if the quantity
    /// differs), `closed`, `early`, `paused`, `limit`, `soldOut` (the slice holds fewer units than
    /// requested), `full`.
    ///
    /// - Parameters:
    ///   - slot: from `slot(of:slice:)`.
    ///   - quantity: 1 … `Limits.unitsPerOrder`, else `badArgument`.
    ///   - requestHash: 0 if there is no request id, so that a retry cannot be recognised.
    ///   - released: the units of the user's reservation on this slice that is cancelled first.
    @inlinable
    public func decideReserve(
        slot: Int, user: UserID, quantity: Int64, requestHash: UInt64, nowMs: UnixMs,
        released: Int64 = 0
    ) -> ReserveDecision {
        guard quantity >= 1, quantity <= Int64(Limits.unitsPerOrder) else {
            return .error(.badArgument)
        }
        if slices[slot].isArchived { return .archived }
        let newest = newestOrder(slot, user)
        var userUnits: UInt32 = 0
        var open = OrderRecord.none
        if newest != OrderRecord.none {
            let earlier = order(ofRequest: requestHash, newest: newest, slot, user)
            if earlier != OrderRecord.none {
                let record = orders[Int(earlier)]
                guard Int64(record.quantity) == quantity, record.lineCount == 0 else {
                    return .error(.mismatch)
                }
                return .answer(.repeat, order: id(earlier), timeMs: record.expiresMs)
            }
            userUnits = orders[Int(newest)].userUnits
            open = orders[Int(newest)].userOpen
        }
        if let refusal = refusal(slot, nowMs) { return refusal }
        if exceedsLimit(Int64(userUnits) + quantity - released, slot: slot) {
            let expiresMs = open == OrderRecord.none ? 0 : orders[Int(open)].expiresMs
            return .answer(.limit, order: id(open), timeMs: expiresMs)
        }
        if slices[slot].sellable + released < quantity {
            return .answer(.soldOut, order: id(OrderRecord.none), timeMs: 0)
        }
        let (fen, overflow) = slices[slot].priceFen.multipliedReportingOverflow(by: quantity)
        guard hasRoom, !overflow, fen <= Limits.amountFen,
            slices[slot].orderedFen <= Self.orderedFenLimit - fen
        else { return .error(.full) }
        return .reserve(
            OrderReserved(
                order: OrderID(shard: shard, number: nextNumber), pool: slices[slot].pool,
                slice: slices[slot].slice, user: user, quantity: UInt32(quantity),
                priceFen: slices[slot].priceFen,
                expiresMs: nowMs + slices[slot].holdMs, requestHash: requestHash))
    }

    /// True if one user may not have so many units of the slice.
    @inlinable @inline(__always)
    func exceedsLimit(_ units: Int64, slot: Int) -> Bool {
        units > Int64(min(slices[slot].limit, Limits.perUser))
    }

    /// The reason why the slice rejects all reservations now; nil if it accepts them.
    @inlinable
    func refusal(_ slot: Int, _ nowMs: UnixMs) -> ReserveDecision? {
        let closesMs = slices[slot].closesMs
        if slices[slot].isClosing || slices[slot].isOver || (closesMs != 0 && nowMs >= closesMs) {
            return .answer(.closed, order: id(OrderRecord.none), timeMs: 0)
        }
        let opensMs = slices[slot].opensMs
        if opensMs != 0 && nowMs < opensMs {
            return .answer(.early, order: id(OrderRecord.none), timeMs: opensMs)
        }
        if slices[slot].isPaused {
            return .answer(.paused, order: id(OrderRecord.none), timeMs: 0)
        }
        return nil
    }

    /// Applies a reservation.
    ///
    /// - Returns: false if the entry is inconsistent with the book, which is then unchanged.
    @inlinable
    public mutating func apply(_ entry: OrderReserved, _ header: EntryHeader) -> Bool {
        guard let slot = slot(of: entry.pool, slice: entry.slice),
            entry.order.isWellFormed, entry.order.shard == shard,
            follows(entry.order.number, header), hasRoom, !slices[slot].isArchived,
            entry.quantity >= 1, entry.quantity <= Limits.unitsPerOrder,
            entry.priceFen == slices[slot].priceFen,
            (0...Limits.amountFen).contains(entry.dueFen ?? 0)
        else { return false }
        let units = Int64(entry.quantity)
        let (fen, overflow) = entry.priceFen.multipliedReportingOverflow(by: units)
        guard !overflow, fen <= Limits.amountFen, slices[slot].held >= units,
            slices[slot].orderedFen <= Self.orderedFenLimit - fen
        else { return false }
        let record = OrderRecord(
            user: entry.user, expiresMs: entry.expiresMs, requestHash: entry.requestHash,
            slot: UInt32(slot), previous: OrderRecord.none, quantity: UInt16(entry.quantity),
            state: .reserved)
        let next = nextNumber
        guard addOrder(record, units: entry.quantity) else { return false }
        if let text = entry.userText { addUserText(text) }
        if let line = entry.line { addLine(line, dueFen: entry.dueFen) }
        if entry.order.number > next {
            leaveGap(before: orders.count - 1, next: entry.order.number)
        }
        note(slot, header)
        openHold(orders.count - 1)
        slices[slot].orders += 1
        slices[slot].held -= units
        slices[slot].pending += units
        slices[slot].orderedFen += fen
        precondition(slices[slot].booksHold)
        return true
    }

    // MARK: Numbers

    /// The entry to journal when acknowledged orders may have been lost.
    ///
    /// Users still hold the lost orders' numbers, and a payment names only the number, so the
    /// numbers must not be reissued. The entry skips more numbers than one failure can lose.
    ///
    /// The lost entries may include such a skip themselves, so a fixed distance would arrive at the
    /// same numbers again. The entry therefore goes to a block of numbers that belongs to the epoch.
    /// Without an arbiter the epoch never changes, so the time picks the place within the block.
    ///
    /// - Returns: nil if too few numbers are left. That takes at least 500 skips, and about 16,000
    ///   if their epochs follow each other.
    public func afterLoss(epoch: UInt32, nowMs: UnixMs) -> Entry? {
        let (size, cycle) = (Self.blockSize, Self.epochsWithOwnBlocks)
        let firstFree = (nextSerial + UInt64(Limits.ordersPerShard) + size - 1) / size
        let block = firstFree + (UInt64(epoch) &- firstFree) % cycle
        let spare = size - UInt64(Limits.ordersPerShard)
        let next = block * size + Hash64.keyed(UInt64(bitPattern: nowMs), salt: 0) % (spare / 2)
        return next < Self.skipLimit ? skipping(toSerial: next) : nil
    }

    /// `nextNumber` without `OrderID.ownBooksBit`. It never goes back, with or without that bit.
    var nextSerial: UInt64 { nextNumber & ~OrderID.ownBooksBit }

    func skipping(toSerial serial: UInt64) -> Entry {
        .orderNumbersSkipped(next: serial | (nextNumber & OrderID.ownBooksBit))
    }

    /// Skips end below this serial number, which leaves the rest for orders.
    static var skipLimit: UInt64 { OrderID.ownBooksBit - (1 << 32) }

    /// A block has more numbers than one failure can lose.
    private static var blockSize: UInt64 { 1 << 24 }
    /// Blocks go to the epochs in turn, in a cycle of this length. It is a power of two.
    private static var epochsWithOwnBlocks: UInt64 { 32 }

    /// Applies `afterLoss`.
    @usableFromInline
    mutating func applySkipped(_ next: UInt64, _ header: EntryHeader) -> Bool {
        guard next > nextNumber, next < Self.numberLimit else { return false }
        leaveGap(before: orders.count, next: next)
        noteTime(header)
        return true
    }

    /// True if `number` is valid for the next order. Protocol version 5 skipped `epoch << 16`
    /// numbers at the first order of an epoch, without an entry for the gap.
    @inlinable
    func follows(_ number: UInt64, _ header: EntryHeader) -> Bool {
        number == nextNumber || number == nextNumber + (UInt64(header.epoch) << 16)
            || number == nextNumber | OrderID.ownBooksBit
            || (nextNumber < Self.firstNumbers.lowerBound
                && Self.firstNumbers.contains(number & ~OrderID.ownBooksBit))
    }

    /// The range from which a shard draws the number of its first order.
    @inlinable static var firstNumbers: Range<UInt64> { (1 << 32)..<(1 << 38) }

    /// True if the next order may take `firstOrder` instead of the next number.
    public var awaitsFirstOrder: Bool {
        orders.count == 0 && nextNumber < Self.firstNumbers.lowerBound
    }

    /// A random id for the shard's first order; later orders count on from it. Payment providers
    /// reject an order id that they have seen, so two installations must not start at the same one.
    public func firstOrder(random: UInt64) -> OrderID {
        let range = Self.firstNumbers
        let offset = Hash64.reduce(random, below: range.upperBound - range.lowerBound)
        return OrderID(shard: shard, number: range.lowerBound + offset)
    }

    /// Records a gap in the order numbers: the order at `position`, which may not exist yet, gets
    /// the number `next`. O(orders since the last gap).
    @inlinable @inline(never)
    mutating func leaveGap(before position: Int, next: UInt64) {
        let first = numbers.count
        for earlier in first..<position { numbers.append(base + UInt64(earlier - first)) }
        base = next
    }

    /// Appends an order and makes it its user's newest.
    ///
    /// - Parameter units: how many of the order's units count against the limit.
    /// - Returns: false if the user would hold more than `Limits.perUser`.
    @inlinable
    mutating func addOrder(_ record: OrderRecord, units: UInt32) -> Bool {
        var record = record
        record.userUnits = units
        let number = orders.count
        let slot = Int(record.slot)
        let hash = userHash(slot, record.user)
        var probe = userIndex.probe(hash)
        let newest = newestOrder(slot, record.user, &probe)
        if newest == OrderRecord.none {
            userIndex.insert(hash, number)
        } else {
            let before = orders[Int(newest)]
            guard before.userUnits + units <= Limits.perUser else { return false }
            record.previous = newest
            record.userUnits = before.userUnits + units
            record.userOpen = before.userOpen
            userIndex.replace(probe, with: number)
            // A user's first order is added to the request index only when a second one arrives.
            if before.previous == OrderRecord.none && before.requestHash != 0 {
                requestIndex.insert(
                    requestKey(before.requestHash, slot, record.user), Int(newest))
            }
            if record.requestHash != 0 {
                requestIndex.insert(requestKey(record.requestHash, slot, record.user), number)
            }
        }
        orders.append(record)
        return true
    }

    /// Adds a user's newest order to that user's open orders, and schedules its expiry.
    @inlinable
    mutating func openHold(_ order: Int) {
        let number = UInt32(truncatingIfNeeded: order)
        let open = orders[order].userOpen
        if open != OrderRecord.none { orders[Int(open)].newerOpen = number }
        orders[order].olderOpen = open
        orders[order].userOpen = number
        slices[Int(orders[order].slot)].openOrders += 1
        if holds.isEmpty { holds.start(atMs: timeMs) }
        holds.insert(number, deadlineMs: orders[order].expiresMs)
    }

    /// Ends an open order's hold. The caller updates the order's state and moves its units.
    @inlinable
    mutating func endHold(_ number: UInt32) {
        let record = orders[Int(number)]
        precondition(record.state == .reserved)
        if record.newerOpen == OrderRecord.none {
            let newest = newestOrder(Int(record.slot), record.user)
            precondition(newest != OrderRecord.none)
            orders[Int(newest)].userOpen = record.olderOpen
        } else {
            orders[Int(record.newerOpen)].olderOpen = record.olderOpen
        }
        if record.olderOpen != OrderRecord.none {
            orders[Int(record.olderOpen)].newerOpen = record.newerOpen
        }
        orders[Int(number)].newerOpen = OrderRecord.none
        orders[Int(number)].olderOpen = OrderRecord.none
        slices[Int(record.slot)].openOrders -= 1
        if !extensions.isEmpty { extensions[self.number(Int(number))] = nil }
        let had = holds.remove(number)
        precondition(had)
    }

    @inlinable
    mutating func noteTime(_ header: EntryHeader) {
        if header.timeMs > timeMs { timeMs = header.timeMs }
    }

    /// Records the latest entry about a slice's orders, returns or quarantine.
    @inlinable
    mutating func note(_ slot: Int, _ header: EntryHeader) {
        noteTime(header)
        slices[slot].touchedAt = header.sequence
        slices[slot].touchedMs = header.timeMs
    }
}
