/// A SKU's price and hold for new orders, after an operator has altered either.
public struct Offer: BitwiseCopyable, Hashable, Sendable {
    /// The price of one unit.
    public var priceFen: Fen
    public var holdMs: Int64

    /// The prices at which the total of the largest order is within `Limits.amountFen`.
    public static let prices: ClosedRange<Fen> = 0...(Limits.amountFen / Fen(Limits.unitsPerOrder))
    public static let holdsMs: ClosedRange<Int64> = 1_000...Limits.holdMs

    public init(priceFen: Fen, holdMs: Int64) {
        self.priceFen = priceFen
        self.holdMs = holdMs
    }

    /// The offer that a SKU was created with.
    public init(_ definition: PoolDefinition) {
        self.init(priceFen: definition.amountFen, holdMs: definition.holdMs)
    }

    public var isValid: Bool { Self.prices.contains(priceFen) && Self.holdsMs.contains(holdMs) }
}

/// Marks a refill or a withdrawal whose request id the SKU stores separately from the ids of its
/// other changes.
public struct CorrectionStamp: Hashable, Sendable {
    public var timeMs: UnixMs
    /// True if the ids that are past their retention are forgotten first. The primary decides that,
    /// because it knows whether its clock can be trusted.
    public var forgets: Bool

    public init(timeMs: UnixMs, forgets: Bool) {
        self.timeMs = timeMs
        self.forgets = forgets
    }
}

/// One step of a `STOCK.WITHDRAW`, which takes units out of the treasury as slices return them.
///
/// A step with a `stamp` and a `requestHash` of 0 takes units that earlier requests left pending.
public struct StockWithdrawal: Hashable, Sendable {
    public var pool: PoolKey
    /// The units that this step takes out; may be 0.
    public var units: Int64
    /// The units that the request asked for.
    public var wanted: Int64
    /// True for the request's last step.
    public var isDone: Bool
    public var requestHash: UInt64
    public var actor: Text64
    /// Only a step with a stamp has `leavesPending` and `pendingUnits`, and produces an event.
    public var stamp: CorrectionStamp?
    /// True if the units that the request has not got by its last step stay pending.
    public var leavesPending = false
    /// The SKU's pending units after this step.
    public var pendingUnits: Int64 = 0

    public init(
        pool: PoolKey, units: Int64, wanted: Int64, isDone: Bool, requestHash: UInt64, actor: Text64
    ) {
        self.pool = pool
        self.units = units
        self.wanted = wanted
        self.isDone = isDone
        self.requestHash = requestHash
        self.actor = actor
    }
}

/// An open order's hold was lengthened. From protocol 17 on, an entry with a
/// `requestHash` of 0 shortens the hold instead, after the shard's time was set back.
public struct OrderExtended: Hashable, Sendable {
    public var order: OrderID
    /// The new end of the hold.
    public var expiresMs: UnixMs
    public var requestHash: UInt64

    public init(order: OrderID, expiresMs: UnixMs, requestHash: UInt64) {
        self.order = order
        self.expiresMs = expiresMs
        self.requestHash = requestHash
    }
}
