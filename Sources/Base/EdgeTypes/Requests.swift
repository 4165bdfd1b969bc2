/// The kind of a client's request to a core.
public enum Operation: UInt8, BitwiseCopyable, Sendable, CaseIterable {
    case grab = 0
    case claims
    case reserve
    case orders
    case orderPay
    case orderCancel
    case orderRefund
    case orderInfo
    case poolCreate
    case poolInfo
    case poolWarm
    case poolAlter
    case poolPause
    case poolResume
    case poolClose
    case poolRefill
    case poolList
    /// `quantity`: the raw value of a `Resolution`.
    case poolResolve
    /// A domain's command, in a `Payload.command`. `pool` is the hash of its routing key. To list
    /// one shard instead, `user` is the shard's number plus 1, and `requestHash` and `quantity` are
    /// the position and the size of the page.
    case domain
    /// `quantity`: the most units to take out of a SKU.
    case poolWithdraw
    /// `quantity`: the milliseconds to add to an order's hold.
    case orderExtend
    /// `pool`: any SKU of the cart. `quantity`: the fingerprint of its lines.
    case cartReserve
    /// For these, `order` is the cart's id. They use the other fields as the same requests for orders do.
    case cartPay, cartCancel, cartInfo

    /// True for the requests about a whole cart.
    @inlinable public var isOfCart: Bool {
        self == .cartReserve || self == .cartPay || self == .cartCancel || self == .cartInfo
    }

    /// True for the requests with which a user asks for units.
    @inlinable public var takesUnits: Bool {
        self == .grab || self == .reserve || self == .cartReserve
    }
}

/// One decoded request. It has only plain values and allocates nothing; longer content, such as a
/// definition or a payment id, is in the batch's `payloads`.
public struct Request: BitwiseCopyable, Sendable {
    public var ticket: Ticket
    public var operation: Operation
    /// The namespace of the name that `pool` is the hash of.
    public var family: PoolFamily
    /// True if the caller may see only what belongs to `user`, as for a phone. False for back ends.
    public var ownOnly: Bool
    /// How often the request has been forwarded to another core or node.
    public var hops: UInt8 = 0
    /// Hash of the home region's name; 0 where none was given.
    public var region: UInt32
    /// Index into the batch's `userTexts`; −1 for a numeric user. Outside a batch the text
    /// travels as `Payload.user`.
    public var userText: Int32 = -1
    /// Depends on the operation: the units to reserve, restock or refill, the number of items to
    /// list, or a `Resolution`.
    public var quantity: Int64
    /// Fen to pay or refund; −1 where none was given.
    public var amountFen: Fen
    public var pool: PoolKey
    public var user: UserID
    /// The order, or the cursor of a listing.
    public var order: OrderID
    /// Hash of the idempotency key or payment id; 0 where none was given.
    public var requestHash: UInt64
    /// Index into the batch's payloads, for `domain` into its commands, and for `grab` into its
    /// `userTags`; −1 where there is none.
    public var payload: Int32
    /// The shard to which the request was last forwarded, plus 1; 0 if none is named.
    public var targetPlusOne: UInt16 = 0

    @inlinable
    public init(
        ticket: Ticket, operation: Operation, family: PoolFamily = .rain,
        pool: PoolKey = PoolKey(rawValue: 0), user: UserID = 0, region: UInt32 = 0,
        quantity: Int64 = 0, amountFen: Fen = -1, order: OrderID = OrderID(rawValue: 0),
        requestHash: UInt64 = 0, payload: Int32 = -1, ownOnly: Bool = false
    ) {
        self.ticket = ticket
        self.operation = operation
        self.family = family
        self.ownOnly = ownOnly
        self.region = region
        self.quantity = quantity
        self.amountFen = amountFen
        self.pool = pool
        self.user = user
        self.order = order
        self.requestHash = requestHash
        self.payload = payload
    }
}

extension Request {
    /// For a grab or a payment: the `HomeRegion.key` of the user's wallet, or 0.
    ///
    /// It is stored in `quantity`, which neither request uses otherwise.
    @inlinable public var walletRegion: UInt32 {
        get { (quantity >> 32) == 1 ? UInt32(truncatingIfNeeded: quantity) : 0 }
        set { quantity = newValue == 0 ? 0 : (1 << 32) | Int64(newValue) }
    }
}

/// The part of a request that has no fixed size.
///
/// Large, rare cases are indirect, because every forwarded request copies the size of the largest.
public enum Payload: Sendable {
    /// `poolCreate`. `slices` 0 asks the core to choose.
    indirect case definition(PoolDefinition, actor: Text64)
    /// `poolAlter`. A nil field keeps its current value. A SKU's new price is the request's
    /// `amountFen` (or −1), and its new hold in milliseconds is the request's `quantity` (or 0).
    case alteration(opensMs: UnixMs?, closesMs: UnixMs?, limit: UInt32?, actor: Text64)
    /// The operator who gave any other pool command.
    case actor(Text64)
    /// `poolResolve` of a retired SKU's slice, with what the store knows of that slice.
    indirect case resolved(ResolvedUnits, actor: Text64)
    /// `orderPay`: the payment id. `orderRefund`: the request id. `orderInfo`: the id of a refund
    /// to look up, which may be empty; the reply then has the order's books too.
    case text(Text64)
    /// A `text` payload that is sent again, with the store's record of an order that has left
    /// memory.
    indirect case recalled(Text64, RecalledOrder)
    /// `orderRefund` that names its payment.
    indirect case namedRefund(NamedRefund)
    /// `orderPay` from the buyer's wallet: the payment id, and the wallet that is paid.
    case walletPayment(Text64, to: WalletName, fee: WalletFee? = nil)
    /// `orderPay` from the cashier. The reply is that of an `orderInfo` with a `text`.
    indirect case orderStep(OrderStep)
    /// `reserve` from a client that sent a trace context.
    case trace(TraceContext)
    /// `poolList`: lists the pools whose names come after `after`, and only those in `state` if
    /// that is set.
    case listing(after: Text64, state: PoolState?)
    /// The request of a text user, and the trace of a `reserve` if it has one.
    case user(UserText, TraceContext?)
    /// `cartReserve`, `reserve` with options, or `grab` with tags; and its text user and its trace
    /// if it has them.
    indirect case options(ReserveOptions, UserText?, TraceContext?)
    /// `domain`.
    case command(DomainCommand)

    /// The text user that the payload names, if any.
    public var userText: UserText? {
        if case .user(let text, _) = self { return text }
        if case .options(_, let text, _) = self { return text }
        return nil
    }

    /// The options of a reservation, if it has any.
    public var options: ReserveOptions? {
        if case .options(let options, _, _) = self { options } else { nil }
    }

    /// The trace that the payload carries, if any.
    public var trace: TraceContext? {
        if case .trace(let trace) = self { return trace }
        if case .user(_, let trace) = self { return trace }
        if case .options(_, _, let trace) = self { return trace }
        return nil
    }
}

extension Operation {
    /// True if a request with this operation may carry the payload.
    public func takes(_ payload: Payload?) -> Bool {
        switch (self, payload) {
        case (.grab, nil), (.claims, nil), (.reserve, nil), (.orders, nil), (.orderCancel, nil),
            (.orderInfo, nil), (.poolInfo, nil), (.poolWarm, nil), (.orderExtend, nil):
            true
        case (.reserve, .trace), (.orderPay, .text), (.orderRefund, .text), (.orderPay, .recalled),
            (.orderRefund, .recalled), (.orderRefund, .namedRefund), (.poolCreate, .definition),
            (.poolAlter, .alteration), (.poolList, .listing), (.domain, .command),
            (.orderPay, .walletPayment), (.orderInfo, .text), (.orderPay, .orderStep):
            true
        case (.reserve, .user), (.reserve, .options), (.grab, .user(_, nil)),
            (.grab, .options(_, _, nil)),
            (.claims, .user(_, nil)),
            (.orders, .user(_, nil)), (.orderCancel, .user(_, nil)), (.orderInfo, .user(_, nil)):
            true
        case (.poolWarm, .actor), (.poolPause, .actor), (.poolResume, .actor), (.poolClose, .actor),
            (.poolRefill, .actor), (.poolResolve, .actor), (.poolPause, nil), (.poolResume, nil),
            (.poolClose, nil), (.poolRefill, nil), (.poolResolve, nil), (.poolWithdraw, .actor),
            (.poolResolve, .resolved):
            true
        case (.cartReserve, .options), (.cartPay, .text), (.cartCancel, nil), (.cartInfo, nil): true
        default: false
        }
    }
}
