import EdgeMemory
import EdgeTypes

/// Every SKU slice and every order of one shard.
///
/// A `decide…` method changes nothing, and returns either an entry to journal or a reply. Only
/// `apply` changes the journaled state, both while serving and at restart. Applying a shard's
/// entries in order always gives the same snapshot, byte for byte. All calls for one book come from
/// one thread.
///
/// Only an `orderExpired` entry expires an order. A payment that precedes that entry succeeds,
/// whatever the clock says.
///
/// Tables grow in bounded steps, so no call has a latency spike. Reserving and paying take expected
/// O(1) and allocate only when a table grows. The one exception follows the loss of all copies of a
/// shard: see `leaveGap`.
///
/// An order's number identifies it permanently. Internally the book uses the order's position in
/// the log, which equals the number until numbers are skipped or orders are compacted away.
public struct StockBook: ~Copyable {
    private let passing = PassedByAddress()
    public let shard: ShardID
    @usableFromInline let orderLimit: Int
    @usableFromInline let ledgerLimit: Int
    /// The most entries that `touches` holds.
    let touchLimit: Int

    @usableFromInline var slices = RecordLog<SliceRecord>(chunkBits: 4)
    /// The definitions of the slices, 64 to a block.
    @usableFromInline var definitions: [[PoolDefinition]] = []
    @usableFromInline var orders = RecordLog<OrderRecord>(chunkBits: 9)
    @usableFromInline var ledger = RecordLog<LedgerRecord>(chunkBits: 9)
    /// Payment, request and user ids, in words.
    @usableFromInline var texts = RecordLog<UInt64>(chunkBits: 11)
    /// The orders of text users, by ascending position.
    @usableFromInline var userTexts = RecordLog<UserTextRecord>(chunkBits: 10)
    /// The lines of carts with `DUE`, by ascending position.
    @usableFromInline var dues = RecordLog<DueRecord>(chunkBits: 10)

    /// (pool, slice) → slot.
    @usableFromInline var slotIndex = PositionIndex()
    /// (slot, user) → the user's newest order.
    @usableFromInline var userIndex = PositionIndex()
    /// (slot, user, request) → order, only for users with more than one order on the slice.
    @usableFromInline var requestIndex = PositionIndex()
    /// (group, user, request) → the first line of a cart that the log has.
    @usableFromInline var cartIndex = PositionIndex()
    /// By `groupID` and by `productID`: the slots of the slices that are not dropped, oldest first.
    var siblings: [UInt64: [Int]] = [:]
    /// (order, kind, id) → ledger record.
    @usableFromInline var ledgerIndex = PositionIndex()
    /// Order → ledger record of its newest refused payment.
    @usableFromInline var refusedIndex = PositionIndex()

    @usableFromInline var holds = TimingWheel()
    /// Time of the last entry applied.
    @usableFromInline var timeMs: UnixMs = 0
    // These counts exclude archived orders.
    @usableFromInline var refusedCount = 0
    @usableFromInline var refundCount = 0

    /// Snapshots that are under way: see `StockBook+Copy.swift`.
    @usableFromInline var copies: [OpenCopy] = []
    /// See `StockBook+Compaction.swift`.
    @usableFromInline var compaction: Compaction?
    /// By order number, the extensions of open orders. See `StockBook+Extensions.swift`.
    @usableFromInline var extensions: [UInt64: [HoldExtension]] = [:]
    /// By slot, oldest first. See `StockBook+Prices.swift`.
    var formerPrices: [Int: [FormerPrice]] = [:]

    // The state kept for archived orders. See `StockBook+Archive.swift`.
    /// Orders in the log whose slice is archived.
    @usableFromInline var archivedCount = 0
    /// Ledger records whose slice is archived.
    var archivedLedger = 0
    /// The numbers of the first orders in the log, ascending. Later orders are numbered
    /// consecutively from `base`.
    @usableFromInline var numbers = RecordLog<UInt64>(chunkBits: 9)
    @usableFromInline var base: UInt64 = 0
    /// The sequence that the store must reach before its record of an archived order is trusted,
    /// unless the order is in `touches`.
    var touchedFloor: UInt64 = 0
    /// A ring buffer of the latest entries about archived orders. The oldest is at `nextTouch`.
    var touches: [OrderTouch] = []
    var nextTouch = 0
    var retired = RetiredSlots()

    /// - Parameters:
    ///   - orderLimit: the most orders; further reservations get `full`. Serving and replay must
    ///     use the same value.
    ///   - ledgerLimit: the most refused payments and refunds together.
    ///   - touchLimit: how many late payments and refunds of archived orders are tracked
    ///     individually. Beyond it, requests wait for the store longer than necessary.
    public init(
        shard: ShardID, orderLimit: Int = Limits.ordersPerShard,
        ledgerLimit: Int = Limits.paymentsPerShard - Limits.ordersPerShard,
        touchLimit: Int = Limits.touchedOrders
    ) {
        precondition(touchLimit > 0)
        // Every order may be paid once whatever else the ledger holds.
        precondition(orderLimit >= 0 && orderLimit <= Limits.ordersPerShard)
        precondition(ledgerLimit >= 0 && ledgerLimit <= Limits.paymentsPerShard - orderLimit)
        self.shard = shard
        self.orderLimit = orderLimit
        self.ledgerLimit = ledgerLimit
        self.touchLimit = touchLimit
    }

    /// Returns an empty book with the same shard and limits.
    func empty() -> StockBook {
        StockBook(
            shard: shard, orderLimit: orderLimit, ledgerLimit: ledgerLimit, touchLimit: touchLimit)
    }

    // MARK: Lookup

    @inlinable
    static func slotHash(_ pool: PoolKey, _ slice: UInt32) -> UInt64 {
        Hash64.keyed(pool.rawValue, salt: UInt64(slice))
    }

    /// The slot of a SKU's slice; nil if the slice was never opened in this book. O(1).
    @inlinable
    public func slot(of pool: PoolKey, slice: UInt32) -> Int? {
        var probe = slotIndex.probe(Self.slotHash(pool, slice))
        while let slot = slotIndex.next(&probe) {
            if slices[slot].pool == pool && slices[slot].slice == slice { return slot }
        }
        return nil
    }

    @inlinable @inline(__always)
    func userHash(_ slot: Int, _ user: UserID) -> UInt64 {
        Hash64.keyed(user, salt: slices[slot].salt)
    }

    /// The user's newest order on a slice, or `OrderRecord.none`. If the order is found, the probe
    /// points at its index entry.
    @inlinable @inline(__always)
    func newestOrder(_ slot: Int, _ user: UserID, _ probe: inout PositionIndex.Probe) -> UInt32 {
        while let number = userIndex.next(&probe) {
            if orders[number].user == user && Int(orders[number].slot) == slot {
                return UInt32(truncatingIfNeeded: number)
            }
        }
        return OrderRecord.none
    }

    @inlinable
    func newestOrder(_ slot: Int, _ user: UserID) -> UInt32 {
        var probe = userIndex.probe(userHash(slot, user))
        return newestOrder(slot, user, &probe)
    }

    /// The order that a user's request created, or `OrderRecord.none`.
    ///
    /// - Parameter newest: the user's newest order on the slice, not `none`.
    @inlinable
    func order(
        ofRequest requestHash: UInt64, newest: UInt32, _ slot: Int, _ user: UserID
    ) -> UInt32 {
        if requestHash == 0 { return OrderRecord.none }
        if orders[Int(newest)].requestHash == requestHash { return newest }
        if orders[Int(newest)].previous == OrderRecord.none { return OrderRecord.none }
        var probe = requestIndex.probe(requestKey(requestHash, slot, user))
        while let number = requestIndex.next(&probe) {
            let found = orders[number]
            if found.requestHash == requestHash && found.user == user && Int(found.slot) == slot {
                return UInt32(truncatingIfNeeded: number)
            }
        }
        return OrderRecord.none
    }

    @inlinable
    func requestKey(_ requestHash: UInt64, _ slot: Int, _ user: UserID) -> UInt64 {
        Hash64.keyed(requestHash, salt: userHash(slot, user))
    }

    /// An order's position in the log; nil if the order is archived or not in this book.
    @inlinable
    func position(_ order: OrderID) -> Int? {
        guard order.isWellFormed, order.shard == shard else { return nil }
        let position: Int
        if order.number >= base {
            position = numbers.count + Int(order.number - base)
            guard position < orders.count else { return nil }
        } else {
            guard let found = earlierPosition(order.number) else { return nil }
            position = found
        }
        return slices[Int(orders[position].slot)].isArchived ? nil : position
    }

    /// The position of an order whose number is below `base`. O(log n).
    @inlinable @inline(never)
    func earlierPosition(_ number: UInt64) -> Int? {
        var low = 0
        var high = numbers.count
        while low < high {
            let middle = (low + high) / 2
            if numbers[middle] < number { low = middle + 1 } else { high = middle }
        }
        return low < numbers.count && numbers[low] == number ? low : nil
    }

    @inlinable
    func id(_ position: UInt32) -> OrderID {
        position == OrderRecord.none
            ? OrderID(rawValue: 0) : OrderID(shard: shard, number: number(Int(position)))
    }

    /// The number of an order in the log.
    @inlinable
    func number(_ position: Int) -> UInt64 {
        position < numbers.count ? numbers[position] : base + UInt64(position - numbers.count)
    }

    /// The number of the next order.
    @inlinable var nextNumber: UInt64 { base + UInt64(orders.count - numbers.count) }

    /// True if the book has room and a number for one more order.
    @inlinable
    var hasRoom: Bool {
        orders.count - archivedCount < orderLimit && nextNumber < Self.numberLimit
    }

    /// The upper bound of the numbers that an `OrderID` can hold.
    @usableFromInline static let numberLimit: UInt64 = 1 << 40

    /// An order's total price. The reservation checked that it is within `Limits.amountFen`.
    @inlinable
    func totalFen(_ number: Int) -> Fen {
        Fen(orders[number].quantity) * priceFen(number)
    }
}

extension StockBook: @unchecked Sendable {
    // SAFETY: the book is noncopyable, and all its state is Sendable or exclusively owned.
}
