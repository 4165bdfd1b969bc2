import EdgeMemory
import EdgeTypes

/// A slice's life cycle: opening, control changes, allotments and returns of units.
extension StockBook {
    /// The limit on the units ever credited to a slice, so that its totals cannot overflow.
    static let creditedLimit = Limits.unitsMoved

    @usableFromInline static let definitionsPerBlock = 64

    // MARK: Messages from the home

    /// Decides whether to apply a message that opens a slice.
    ///
    /// - Returns: `badArgument` for an invalid SKU definition, `full` beyond `Limits.pools` slices.
    public func decideOpen(_ definition: PoolDefinition, slice: UInt32) -> FrameDecision {
        if slot(of: PoolKey.of(.stock, definition.name), slice: slice) != nil { return .known }
        guard Self.isSound(definition, slice: slice) else { return .error(.badArgument) }
        return heldSlices < Limits.pools ? .take : .error(.full)
    }

    static func isSound(_ definition: PoolDefinition, slice: UInt32) -> Bool {
        definition.kind == .stock && !definition.name.isEmpty
            && definition.amountFen >= 0 && definition.amountFen <= Limits.amountFen
            && definition.holdMs > 0 && definition.holdMs <= Limits.holdMs
            && slice < definition.slices && definition.slices <= UInt32(Limits.slices)
            && definition.regions.count <= Limits.regions && definition.hasSoundSliceRegions
    }

    /// Decides whether to apply an allotment. Transfers are numbered consecutively: the next one is
    /// applied, earlier ones are duplicates, and later ones wait.
    public func decideCredit(slot: Int, _ transfer: UnitTransfer) -> FrameDecision {
        guard let units = Self.units(of: transfer), !transfer.final else {
            return .error(.badArgument)
        }
        if transfer.number <= slices[slot].creditNumber { return .known }
        if transfer.number != slices[slot].creditNumber + 1 { return .wait }
        return units <= Self.creditedLimit - slices[slot].credited ? .take : .error(.badArgument)
    }

    /// The number of units in a transfer of stock; nil if it is malformed. Each range must start at
    /// 0 and have a positive count.
    static func units(of transfer: UnitTransfer) -> Int64? {
        guard transfer.ranges.count <= Limits.rangesPerSlice else { return nil }
        var units: Int64 = 0
        for range in transfer.ranges {
            guard range.start == 0, range.count > 0, range.count <= creditedLimit else {
                return nil
            }
            units += range.count
            guard units <= creditedLimit else { return nil }
        }
        return units
    }

    // MARK: Returning units

    /// The transfer that returns up to `units` held units. Journal it as `sliceReturned`.
    ///
    /// At most one return is in flight. The result is nil until the previous one is acknowledged,
    /// and if there is nothing to return.
    ///
    /// - Parameter units: nil to return all held units.
    public func returning(slot: Int, units: Int64? = nil) -> UnitTransfer? {
        let count = min(units ?? .max, slices[slot].held)
        guard count > 0, slices[slot].returnTaken == slices[slot].returnNumber else { return nil }
        return transfer(slot, count, final: false)
    }

    /// True if a closing slice may make its final return: it has no open reservation and no
    /// unacknowledged return.
    public func canSeal(slot: Int) -> Bool {
        slices[slot].isClosing && !slices[slot].isSealed && slices[slot].openOrders == 0
            && slices[slot].returnTaken == slices[slot].returnNumber && !slices[slot].drains
    }

    /// True if the slice has no unpaid order, and waits for the SKU's other slices to have none.
    public func isDrained(slot: Int) -> Bool { slices[slot].drains && slices[slot].openOrders == 0 }

    /// The transfer that returns all held units, if any, and seals the slice, which then never
    /// reserves again; nil if `canSeal` is false.
    public func sealing(slot: Int) -> UnitTransfer? {
        canSeal(slot: slot) ? transfer(slot, slices[slot].held, final: true) : nil
    }

    private func transfer(_ slot: Int, _ units: Int64, final: Bool) -> UnitTransfer {
        UnitTransfer(
            pool: slices[slot].pool, slice: slices[slot].slice,
            number: slices[slot].returnNumber + 1, final: final,
            ranges: units == 0 ? [] : [UnitRange(start: 0, count: units)])
    }

    /// The return to resend because the home has not acknowledged it. After a restart, this is the
    /// slice's last return, until the home acknowledges it again.
    public func unacknowledgedReturn(slot: Int) -> UnitTransfer? {
        guard slices[slot].returnTaken < slices[slot].returnNumber else { return nil }
        let units = slices[slot].lastReturnUnits
        return UnitTransfer(
            pool: slices[slot].pool, slice: slices[slot].slice,
            number: slices[slot].returnNumber, final: slices[slot].lastReturnWasFinal,
            ranges: units == 0 ? [] : [UnitRange(start: 0, count: units)])
    }

    /// Records the home's acknowledgement of a return. This is not journaled, so the return is
    /// resent after a restart.
    public mutating func acknowledgeReturn(slot: Int, number: UInt32) {
        guard number <= slices[slot].returnNumber else { return }
        slices[slot].returnTaken = max(slices[slot].returnTaken, number)
    }

    // MARK: Running low

    /// After a smaller allotment the slice does not ask ahead, and later requests wait for units.
    private static let leastAhead: Int64 = 256

    /// True if the slice has reached the low mark of its last allotment and should ask for more.
    public func isLow(slot: Int) -> Bool { slices[slot].held <= slices[slot].lowMark }

    /// Records a recall round. The caller has already returned the slice's units.
    ///
    /// - Returns: true if the slice is empty and has received nothing since it replied to the round
    ///   `after`.
    public mutating func sweep(slot: Int, _ round: UInt64, after: UInt64) -> Bool {
        let holdsNothing = slices[slot].held == 0
        if slices[slot].sweptRound == round {
            slices[slot].wasQuiet =
                slices[slot].wasQuiet && holdsNothing && slices[slot].isUntouched
        } else {
            slices[slot].wasQuiet =
                holdsNothing && slices[slot].isUntouched && slices[slot].sweptRound == after
                && after != 0
            slices[slot].sweptRound = round
            slices[slot].isUntouched = holdsNothing
        }
        return slices[slot].wasQuiet
    }

    /// The number of the slice's last return.
    public func returnNumber(slot: Int) -> UInt32 { slices[slot].returnNumber }

    // MARK: Applying

    mutating func applyOpened(
        _ definition: PoolDefinition, _ slice: UInt32, _ control: PoolControl
    ) -> Bool {
        let pool = PoolKey.of(.stock, definition.name)
        guard Self.isSound(definition, slice: slice) else { return false }
        if slot(of: pool, slice: slice) != nil { return true }
        guard heldSlices < Limits.pools else { return false }
        let slot = addSlice(definition, slice)
        slices[slot].take(control)
        return true
    }

    /// - Returns: the slot of the new slice.
    mutating func addSlice(_ definition: PoolDefinition, _ slice: UInt32) -> Int {
        let pool = PoolKey.of(.stock, definition.name)
        // The salt is as secret as the pool's seed, so an attacker cannot aim ids at one bucket.
        let seed = definition.seed.words
        let salt = Hash64.keyed(
            Hash64.mix(seed.0 ^ seed.2, seed.1 ^ seed.3),
            salt: Hash64.keyed(pool.rawValue, salt: UInt64(slice)))
        var record = SliceRecord(
            pool: pool, slice: slice, salt: salt, priceFen: definition.amountFen,
            holdMs: definition.holdMs)
        record.ordinal = retired.nextOrdinal
        retired.nextOrdinal += 1
        (record.groupID, record.productID) = (definition.groupID, definition.productID)
        // A compaction under way may have noted that the orders of a free slot are to be dropped.
        let free = compaction == nil ? retired.free.popLast() : nil
        for id in [record.groupID, record.productID] where id != 0 {
            siblings[id, default: []].append(free ?? slices.count)
        }
        if let slot = free {
            slotIndex.insert(Self.slotHash(pool, slice), slot)
            slices[slot] = record
            definitions[slot / Self.definitionsPerBlock][slot % Self.definitionsPerBlock] =
                definition
            return slot
        }
        slotIndex.insert(Self.slotHash(pool, slice), slices.count)
        slices.append(record)
        if definitions.last.map({ $0.count == Self.definitionsPerBlock }) ?? true {
            definitions.append([])
            definitions[definitions.count - 1].reserveCapacity(Self.definitionsPerBlock)
        }
        definitions[definitions.count - 1].append(definition)
        return slices.count - 1
    }

    mutating func applyControlled(_ slot: Int, _ control: PoolControl) -> Bool {
        guard control.version > slices[slot].version else { return true }
        if let offer = control.offer, offer.priceFen != slices[slot].priceFen { endPrice(slot) }
        slices[slot].take(control)
        return true
    }

    mutating func applyCredited(_ slot: Int, _ transfer: UnitTransfer) -> Bool {
        switch decideCredit(slot: slot, transfer) {
        case .known: return true
        case .wait, .error: return false
        case .take: break
        }
        guard let units = Self.units(of: transfer) else { return false }
        slices[slot].creditNumber = transfer.number
        slices[slot].credited += units
        if slices[slot].isQuarantined {
            slices[slot].quarantined += units
        } else {
            slices[slot].held += units
            slices[slot].isUntouched = false
            slices[slot].lowMark = units >= Self.leastAhead ? units / 32 : -1
        }
        precondition(slices[slot].booksHold)
        return true
    }

    mutating func applyReturned(_ slot: Int, _ transfer: UnitTransfer) -> Bool {
        guard let units = Self.units(of: transfer) else { return false }
        if transfer.number <= slices[slot].returnNumber { return true }
        guard transfer.number == slices[slot].returnNumber + 1, units <= slices[slot].held
        else { return false }
        if transfer.final {
            guard units == slices[slot].held, slices[slot].openOrders == 0 else { return false }
            slices[slot].isSealed = true
        }
        // Returns are made in order, so a new return implies that the previous one was
        // acknowledged.
        slices[slot].returnTaken = slices[slot].returnNumber
        slices[slot].returnNumber = transfer.number
        slices[slot].lastReturnUnits = units
        slices[slot].lastReturnWasFinal = transfer.final
        slices[slot].held -= units
        slices[slot].returned += units
        precondition(slices[slot].booksHold)
        return true
    }

    mutating func applyQuarantined(_ slot: Int) -> Bool {
        if !slices[slot].isQuarantined { slices[slot].quarantines += 1 }
        slices[slot].isQuarantined = true
        slices[slot].quarantined += slices[slot].held
        slices[slot].held = 0
        precondition(slices[slot].booksHold)
        return true
    }

    // MARK: Resolving a quarantine

    /// True if an operator's decision applies to the slice. A sealed slice cannot be released.
    public func canResolve(slot: Int, _ resolution: Resolution) -> Bool {
        switch resolution {
        case .release: slices[slot].isQuarantined && !slices[slot].isSealed
        case .retire: slices[slot].quarantined > 0
        }
    }

    /// Puts the quarantined units back on sale, or retires them from the SKU.
    mutating func applyResolved(_ slot: Int, _ resolution: Resolution) -> Bool {
        guard canResolve(slot: slot, resolution) else { return false }
        let units = slices[slot].quarantined
        slices[slot].quarantined = 0
        switch resolution {
        case .release:
            slices[slot].isQuarantined = false
            slices[slot].held += units
            slices[slot].isUntouched = slices[slot].isUntouched && units == 0
        case .retire: slices[slot].retired += units
        }
        precondition(slices[slot].booksHold)
        return true
    }
}
