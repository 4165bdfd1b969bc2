/// The header of every journal entry.
public struct EntryHeader: BitwiseCopyable, Hashable, Sendable {
    public var shard: ShardID
    public var epoch: UInt32
    /// Counts a shard's entries from 1, across all its epochs. The only gap is the one that
    /// `Entry.orderNumbersSkipped` leaves.
    public var sequence: UInt64
    /// The shard's time. It is never earlier than the previous entry's, except in
    /// `TimeSetBack.record`.
    public var timeMs: UnixMs

    @inlinable
    public init(shard: ShardID, epoch: UInt32, sequence: UInt64, timeMs: UnixMs) {
        self.shard = shard
        self.epoch = epoch
        self.sequence = sequence
        self.timeMs = timeMs
    }

    /// True if this header may come directly after the shard's entry with the sequence `last`.
    ///
    /// - Parameter entry: the entry that belongs to this header.
    @inlinable
    public func follows(_ last: UInt64, with entry: Entry) -> Bool {
        if sequence == last &+ 1 { return true }
        guard case .orderNumbersSkipped = entry else { return false }
        return sequence > last && sequence == Self.afterLoss(epoch: epoch)
    }

    /// The sequence at which a shard continues when all its copies may have lost their last
    /// entries. The store may still have those entries, so this sequence is above any that an
    /// earlier epoch can have reached.
    ///
    /// - Returns: nil once 65,535 epochs are used up. The shard then continues without a gap.
    @inlinable
    public static func afterLoss(epoch: UInt32) -> UInt64? {
        epoch < 1 << 16 ? UInt64(epoch) << 32 | 1 : nil
    }
}

/// One change of a shard. Applying a shard's entries in order gives its state. Restarts,
/// replication, reconciliation and audits read these entries and nothing else.
public enum Entry: Hashable, Sendable {
    // The frequent entries, which have a fixed size.
    case claim(Claim)
    /// Only the store keeps the note. It is a separate field, so that `OrderReserved` stays a plain
    /// value.
    case orderReserved(OrderReserved, note: OrderNote? = nil)
    case orderPaid(OrderPaid)
    /// An excused cancellation does not count towards the `UNPAID` of the SKU's group.
    case orderCancelled(OrderID, isExcused: Bool = false)
    case orderExpired(OrderID)
    /// An expired order was cancelled, so a late payment can no longer buy it.
    case orderWithdrawn(OrderID)
    case orderExtended(OrderExtended)
    case orderRefunded(OrderRefunded)
    case paymentRefused(PaymentRefused)
    /// Acknowledged orders may have been lost with all copies of the shard. The next order gets the
    /// number `next`, which no lost order can have had. This entry's own sequence skips those of
    /// the lost entries (`EntryHeader.afterLoss`). With replicas, it then names the entry that it
    /// `follows`, because other disks may hold later ones. That epoch may be above the entry's own.
    case orderNumbersSkipped(next: UInt64, follows: LogPosition? = nil)

    /// The shard's next entries, which follow directly in its lane, belong together. No journal,
    /// message, replica or store ends between them.
    case unit(entries: UInt8)

    // Entries of a pool's home: changes of its treasury, and operators' commands.
    case poolCreated(PoolDefinition, actor: Text64)
    /// An entry with an event has no request id.
    case poolControlled(
        PoolKey, PoolControl, requestHash: UInt64, value: Int64, actor: Text64,
        event: PoolEvent? = nil)
    /// A refill with `sku` is also an event. It has a stamp too.
    case poolFunded(
        PoolKey, units: Int64, requestHash: UInt64, actor: Text64, stamp: CorrectionStamp? = nil,
        sku: Text64? = nil)
    case stockWithdrawn(StockWithdrawal)
    case poolLeased(UnitTransfer)
    case poolTookBack(UnitTransfer)
    /// A certificate that only `SoldOut.left` units remain, or that units have come back since.
    case poolSoldOut(PoolKey, SoldOut)
    /// Units have moved from one region's share to another's.
    case poolMoved(UnitMove)
    case poolClosed(PoolKey)
    /// An operator resolves the quarantined units. The entry is written twice: before the slices
    /// get the decision, and with `isDone` once all of them have applied it.
    case poolResolved(
        PoolKey, Resolution, isDone: Bool, requestHash: UInt64, actor: Text64)

    /// A step with which a closed pool leaves memory.
    case retirement(PoolKey, Retirement)

    /// A change of a region's treasury, which is identified by its `Holder` number.
    case branch(PoolKey, UInt32, BranchEntry)

    /// A change of any domain but the pools.
    case record(DomainRecord)

    // Entries of a pool's slices.
    case sliceOpened(PoolDefinition, slice: UInt32, PoolControl)
    case sliceControlled(PoolKey, slice: UInt32, PoolControl)
    case sliceCredited(UnitTransfer)
    case sliceReturned(UnitTransfer)
    /// A crash may have lost the slice's last entries, as it can in a `memory` rain, so the units
    /// that the slice held are quarantined.
    case sliceQuarantined(PoolKey, slice: UInt32)
    /// An operator has decided what happens to the slice's quarantined units. An entry with
    /// `resolved` is also an event.
    case sliceResolved(
        PoolKey, slice: UInt32, Resolution, actor: Text64, resolved: ResolvedUnits? = nil)
    /// The slice is closed for good and the store has its entries, so its claims or orders leave
    /// memory. Its totals stay.
    ///
    /// All claims of a rain lie between the shard's entry `first`, which opened the slice, and this
    /// entry. For a SKU `first` is 0, because orders are looked up by user.
    case sliceArchived(PoolKey, slice: UInt32, first: UInt64)
}

/// An operator's decision about quarantined units, which may or may not have been granted to users
/// before a crash.
public enum Resolution: UInt8, Sendable, CaseIterable {
    /// The quarantine ends and the slice may grant the units, possibly for the second time.
    case release = 0
    /// The units leave the pool for good and go back to its funder. The slice stays quarantined.
    case retire = 1
}

/// The record that one user has won one red packet.
public struct Claim: BitwiseCopyable, Hashable, Sendable {
    public var pool: PoolKey
    public var slice: UInt32
    public var user: UserID
    public var packet: Int64
    public var amountFen: Fen
    /// The hash of the request id. It is 0 if the limit is 1, because the user alone then
    /// identifies the claim.
    public var requestHash: UInt64
    /// The id of a text user, of which `user` is the hash; nil for a numeric user.
    public var userText: UserText?

    @inlinable
    public init(
        pool: PoolKey, slice: UInt32, user: UserID, packet: Int64, amountFen: Fen,
        requestHash: UInt64, userText: UserText? = nil
    ) {
        self.userText = userText
        self.pool = pool
        self.slice = slice
        self.user = user
        self.packet = packet
        self.amountFen = amountFen
        self.requestHash = requestHash
    }
}

/// Units reserved for a user until `expiresMs`.
public struct OrderReserved: Hashable, Sendable {
    public var order: OrderID
    public var pool: PoolKey
    public var slice: UInt32
    public var user: UserID
    public var quantity: UInt32
    /// Nil unless the order is in a cart.
    public var line: CartLine?
    /// What the buyer pays for the line; nil unless its cart has `DUE`.
    public var dueFen: Fen?
    public var priceFen: Fen
    public var expiresMs: UnixMs
    public var requestHash: UInt64
    /// The trace for the reservation's event. The order in memory does not keep it.
    public var trace: TraceContext?
    /// The id of a text user, of which `user` is the hash; nil for a numeric user.
    public var userText: UserText?

    @inlinable
    public init(
        order: OrderID, pool: PoolKey, slice: UInt32, user: UserID, quantity: UInt32,
        priceFen: Fen, expiresMs: UnixMs, requestHash: UInt64, trace: TraceContext? = nil
    ) {
        self.order = order
        self.pool = pool
        self.slice = slice
        self.user = user
        self.quantity = quantity
        self.priceFen = priceFen
        self.expiresMs = expiresMs
        self.requestHash = requestHash
        self.trace = trace
    }

    /// Quantity × price, which a reservation's decision has checked.
    public var totalFen: Fen { Fen(quantity) * priceFen }
}

/// The payment of an order. An order that had expired is first reserved again; see `late`.
public struct OrderPaid: Hashable, Sendable {
    public var order: OrderID
    public var payment: Text64
    /// What the buyer paid. From protocol 24 on, it may differ from quantity ×
    /// price.
    public var amountFen: Fen
    /// True if the order had expired, and this entry also takes its units again.
    public var late: Bool

    public init(order: OrderID, payment: Text64, amountFen: Fen, late: Bool) {
        self.order = order
        self.payment = payment
        self.amountFen = amountFen
        self.late = late
    }
}

/// A payment that was captured but buys nothing, so its refund is due.
public struct PaymentRefused: Hashable, Sendable {
    public var order: OrderID
    public var payment: Text64
    public var amountFen: Fen
    /// The slice of an order that has left memory. The entry carries it because replicas and replay
    /// can no longer look the order up.
    public var archived: ArchivedSlice?
    /// True if the team must give the money back, and false if Downpour does. Nil before protocol 27.
    public var isOwed: Bool?

    public init(
        order: OrderID, payment: Text64, amountFen: Fen, archived: ArchivedSlice? = nil
    ) {
        self.order = order
        self.payment = payment
        self.amountFen = amountFen
        self.archived = archived
    }
}

/// A refund of part or all of an order's payment, which may put some of its units back in stock.
public struct OrderRefunded: Hashable, Sendable {
    public var order: OrderID
    public var request: Text64
    public var amountFen: Fen
    public var restock: UInt32
    /// As in `PaymentRefused`.
    public var archived: ArchivedSlice?
    /// The payment that bought nothing, with what is still due after this refund; the order is
    /// unchanged. nil: the refund is of the payment that bought the order.
    public var settles: DuePayment?
    /// As in `PaymentRefused`. Always nil with `settles`.
    public var isOwed: Bool?

    public init(
        order: OrderID, request: Text64, amountFen: Fen, restock: UInt32,
        archived: ArchivedSlice? = nil, settles: DuePayment? = nil
    ) {
        self.settles = settles
        self.order = order
        self.request = request
        self.amountFen = amountFen
        self.restock = restock
        self.archived = archived
    }

    /// True if the order is `refunded` with these totals, which include this refund. A free order
    /// has no money to measure that by, so the return of some of its units does not end it.
    public func endsOrder(paidFen: Fen, refundedFen: Fen, soldUnits: Int64) -> Bool {
        let isPartOfFree = paidFen == 0 && restock > 0 && soldUnits > 0 && order.hasOwnBooks
        return refundedFen == paidFen && !isPartOfFree
    }
}

/// A SKU's slice whose orders have left memory.
public struct ArchivedSlice: BitwiseCopyable, Hashable, Sendable {
    public var pool: PoolKey
    public var slice: UInt32

    @inlinable
    public init(pool: PoolKey, slice: UInt32) {
        self.pool = pool
        self.slice = slice
    }
}

/// Units in transit between a pool's treasury and one of its slices or branches (`Holder`).
///
/// Transfers are numbered from 1 without gaps for each holder and direction, so the receiver
/// recognises a duplicate.
public struct UnitTransfer: Hashable, Sendable {
    public var pool: PoolKey
    public var slice: UInt32
    public var number: UInt32
    /// True for a slice's last return: it holds no more units and will never grant again.
    public var final: Bool
    public var ranges: [UnitRange]

    public init(pool: PoolKey, slice: UInt32, number: UInt32, final: Bool, ranges: [UnitRange]) {
        self.pool = pool
        self.slice = slice
        self.number = number
        self.final = final
        self.ranges = ranges
    }

    public var units: Int64 { ranges.reduce(0) { $0 + $1.count } }
}
