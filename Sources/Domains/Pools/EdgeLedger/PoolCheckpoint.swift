public import EdgeTypes

/// The pools of a shard's snapshot, in the terms of the store. See `StoreGap`.
public struct PoolCheckpoint: Sendable {
    /// A pool whose home is on the shard.
    public struct Home: Sendable {
        public let definition: PoolDefinition
        public let control: PoolControl
        public var createdMs: UnixMs = 0
        public var isClosed = false
        /// A snapshot has only net amounts, so these are the least totals that explain them.
        public var books = TreasuryBooks()

        public init(_ definition: PoolDefinition, _ control: PoolControl) {
            (self.definition, self.control) = (definition, control)
        }

        /// The snapshot's net amounts, with totals that are not below the stored ones.
        public func books(after stored: TreasuryBooks) -> TreasuryBooks {
            var next = books
            next.funded = max(stored.funded, books.units + stored.withdrawn)
            next.withdrawn = next.funded - books.units
            let out = books.leased - books.takenBack
            next.takenBack = max(books.takenBack, stored.takenBack, stored.leased - out)
            next.leased = next.takenBack + out
            precondition(next.units == books.units)
            precondition(next.inTreasury == books.inTreasury)
            return next
        }
    }

    public struct Slice: Sendable {
        public let definition: PoolDefinition
        public let control: PoolControl
        public let key: SliceKey
        public var books = SliceBooks()
        /// True for a SKU's slice whose orders are all in `orders`.
        public var hasOrders = false

        public init(_ definition: PoolDefinition, _ control: PoolControl, _ key: SliceKey) {
            (self.definition, self.control, self.key) = (definition, control, key)
        }
    }

    public struct Order: Sendable {
        /// A snapshot lacks its times, so `reservedMs` is an estimate, and the others are 0.
        public let record: OrderRecord
        /// `settledFen` is nil for the payment that bought the order.
        public var payments: [(id: Text64, fen: Fen, settledFen: Fen?)] = []
        /// `settles` is empty unless the refund is of a payment that bought nothing.
        public var refunds: [(request: Text64, fen: Fen, restocked: Int64, settles: Text64)] = []

        public init(_ record: OrderRecord) { self.record = record }

        /// The order's row after a gap. A payment or an end in the gap gets the gap's last time.
        public func row(after stored: OrderRecord?, gapMs: ClosedRange<UnixMs>) -> OrderRecord {
            var row = stored ?? record
            precondition(row.order == record.order)
            if stored == nil {
                row.reservedMs = min(max(row.reservedMs, gapMs.lowerBound), gapMs.upperBound)
            }
            if row.paidMs == 0, !record.payment.isEmpty { row.paidMs = gapMs.upperBound }
            if record.state != stored?.state, [.cancelled, .expired].contains(record.state) {
                row.endedMs = gapMs.upperBound
            }
            (row.state, row.expiresMs) = (record.state, record.expiresMs)
            (row.payment, row.paidFen) = (record.payment, record.paidFen)
            (row.refundedFen, row.restocked) = (record.refundedFen, record.restocked)
            return row
        }
    }

    public var homes: [Home] = []
    public var slices: [Slice] = []
    /// Those that are not archived, by ascending number.
    public var orders: [Order] = []
    public var nextOrder: UInt64 = 0
    /// For rows that only the store keeps: no entry after this sequence has changed one.
    public var lastChanges: [StoreGap.Loss: UInt64] = [:]

    public init() {}
}
