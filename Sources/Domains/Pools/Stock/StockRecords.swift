import EdgeTypes

/// One order, 56 bytes. Other orders are named by their positions in the log.
@usableFromInline
struct OrderRecord: BitwiseCopyable {
    @usableFromInline var user: UserID
    @usableFromInline var expiresMs: UnixMs
    /// 0 if the request had no id.
    @usableFromInline var requestHash: UInt64
    @usableFromInline var slot: UInt32
    /// The order that the same user made before on the same slice.
    @usableFromInline var previous: UInt32
    /// The user's open orders on the slice, a doubly linked list.
    @usableFromInline var newerOpen: UInt32
    @usableFromInline var olderOpen: UInt32
    /// The user's newest open order. Valid only in the user's newest order.
    @usableFromInline var userOpen: UInt32
    /// The ledger position of the payment that bought the order.
    @usableFromInline var payment: UInt32
    @usableFromInline var storedUserUnits: UInt16 = 0
    @usableFromInline var quantity: UInt16
    /// The order's place in its cart, and `dueFlag`.
    @usableFromInline var lineIndex: UInt8 = 0
    /// The lines of the order's cart; 0 if it is in none.
    @usableFromInline var lineCount: UInt8 = 0
    @usableFromInline var state: OrderState
    /// The user is a text user, whose id is in the book's `userTexts`.
    @usableFromInline var hasUserText = false

    /// The position that stands for no order or no ledger record.
    @usableFromInline static let none = UInt32.max

    @inlinable
    init(
        user: UserID, expiresMs: UnixMs, requestHash: UInt64, slot: UInt32, previous: UInt32,
        quantity: UInt16, state: OrderState
    ) {
        self.user = user
        self.expiresMs = expiresMs
        self.requestHash = requestHash
        self.slot = slot
        self.previous = previous
        self.quantity = quantity
        self.state = state
        newerOpen = Self.none
        olderOpen = Self.none
        userOpen = Self.none
        payment = Self.none
    }

    /// The units that count against the user's limit. Valid only in the user's newest order.
    @inlinable var userUnits: UInt32 {
        get { UInt32(storedUserUnits) }
        set { storedUserUnits = UInt16(newValue) }
    }

    @usableFromInline var line: CartLine? {
        lineCount == 0 ? nil : CartLine(lineIndex & ~Self.dueFlag, of: lineCount)
    }

    static let dueFlag: UInt8 = 0x80

    /// True if the book's `dues` have an amount for this line.
    var hasDue: Bool { lineIndex & Self.dueFlag != 0 }

    /// False for an order that a payment would buy. A cart's line is bought only with its cart.
    @inlinable var mayRefusePayment: Bool { state != .reserved || lineCount > 0 }
}

/// What the buyer pays for a line of a cart.
@usableFromInline
struct DueRecord: BitwiseCopyable {
    var fen: Fen
    /// The line's position in the log.
    var order: UInt32
}

/// The kind of a ledger record.
@usableFromInline
enum LedgerKind: UInt8, BitwiseCopyable {
    /// The payment that bought the order.
    case payment = 0
    /// A payment that bought nothing: its refund is due.
    case refused = 1
    /// A full or partial refund of the payment that bought the order.
    case refund = 2
    /// A full or partial refund of a refused payment.
    case settlement = 3

    /// True if the record's id is a refund's request id; otherwise it is a payment id.
    @inlinable var isRefund: Bool { self == .refund || self == .settlement }
}

/// A payment or a refund, 32 bytes; its id is in the book's `texts`.
@usableFromInline
struct LedgerRecord: BitwiseCopyable {
    @usableFromInline var amountFen: Fen
    /// For a payment, the sum of its refunds.
    @usableFromInline var refundedFen: Fen
    @usableFromInline var order: UInt32
    /// First word of the id; the id's last word is padded with zeros.
    @usableFromInline var text: UInt32
    /// For a refund, the restocked units. For a payment that bought the order, their sum over its
    /// refunds.
    @usableFromInline var restocked: UInt16
    @usableFromInline var textCount: UInt8
    @usableFromInline var kind: LedgerKind
    /// A position in the ledger. A refused payment links to the order's previous refused payment,
    /// and a settlement to the payment that it settles.
    @usableFromInline var link = OrderRecord.none

    @inlinable
    init(
        kind: LedgerKind, order: UInt32, amountFen: Fen, restocked: UInt16, text: UInt32,
        textCount: UInt8
    ) {
        self.kind = kind
        self.order = order
        self.amountFen = amountFen
        self.restocked = restocked
        self.text = text
        self.textCount = textCount
        refundedFen = 0
    }
}

/// The frequently used state of a SKU's slice: its terms and totals.
///
/// `credited = held + pending + sold + returned + quarantined + retired` after every entry.
@usableFromInline
struct SliceRecord: BitwiseCopyable {
    @usableFromInline var poolRaw: UInt64
    @usableFromInline var slice: UInt32
    /// Keys the hashes of this slice's users and requests.
    @usableFromInline var salt: UInt64
    @usableFromInline var priceFen: Fen
    @usableFromInline var holdMs: Int64

    @usableFromInline var version: UInt32 = 0
    @usableFromInline var limit: UInt32 = 0
    @usableFromInline var opensMs: UnixMs = 0
    @usableFromInline var closesMs: UnixMs = 0
    @usableFromInline var isPaused = false
    @usableFromInline var isClosing = false
    /// As in `PoolControl`.
    @usableFromInline var drains = false
    @usableFromInline var givesBack = false
    @usableFromInline var withholds = false
    @usableFromInline var wasMadeFree = false
    /// True once the slice has made its final return. It never reserves again.
    @usableFromInline var isSealed = false
    /// True while the slice is quarantined. It reserves nothing until an operator releases it.
    @usableFromInline var isQuarantined = false
    /// True once `priceFen` and `holdMs` come from a control instead of the definition.
    @usableFromInline var hasOffer = false
    /// How many times the slice has been quarantined.
    @usableFromInline var quarantines: UInt32 = 0

    @usableFromInline var credited: Int64 = 0
    @usableFromInline var held: Int64 = 0
    @usableFromInline var pending: Int64 = 0
    @usableFromInline var sold: Int64 = 0
    @usableFromInline var returned: Int64 = 0
    @usableFromInline var quarantined: Int64 = 0
    /// Quarantined units that an operator has removed from the pool.
    @usableFromInline var retired: Int64 = 0
    /// The sum of the payments that bought orders, and the sum of their refunds.
    @usableFromInline var paidFen: Fen = 0
    @usableFromInline var refundedFen: Fen = 0
    /// The total price of all orders ever reserved, and what buyers were charged beyond it. It bounds
    /// every sum of money in the slice.
    @usableFromInline var orderedFen: Fen = 0
    @usableFromInline var openOrders: UInt32 = 0

    /// The counts of the slice's unarchived orders, payments, refused payments and refunds.
    @usableFromInline var orders: UInt32 = 0
    @usableFromInline var payments: UInt32 = 0
    @usableFromInline var refused: UInt32 = 0
    @usableFromInline var refunds: UInt32 = 0
    /// True if some unarchived order belongs to a text user.
    @usableFromInline var hasTextUsers = false
    /// True if some unarchived refund settles a refused payment.
    @usableFromInline var hasSettlements = false
    /// True if some payment's amount is not the total of its order.
    @usableFromInline var hasCharges = false
    /// The bytes that the ids of payments, refunds and text users, and carts' lines take in a snapshot.
    @usableFromInline var idBytes = 0
    /// The sequence and time of the last entry about the slice's orders, returns or quarantine.
    @usableFromInline var touchedAt: UInt64 = 0
    @usableFromInline var touchedMs: UnixMs = 0
    /// True once the slice's orders are only in the store.
    @usableFromInline var isArchived = false
    /// True from then until a compaction has removed them from the log.
    var hasStaleOrders = false
    /// Ascends in the order in which the book's slices were opened.
    var ordinal = 0
    var drawClock = DrawClock()
    /// As in `PoolDefinition`.
    var groupID: UInt64 = 0
    var productID: UInt64 = 0

    /// The numbers of the last allotment received and of the last return sent.
    @usableFromInline var creditNumber: UInt32 = 0
    @usableFromInline var returnNumber: UInt32 = 0
    @usableFromInline var lastReturnUnits: Int64 = 0
    @usableFromInline var lastReturnWasFinal = false
    /// The last return that the home acknowledged. This is not journaled, so the return is resent
    /// after a restart.
    @usableFromInline var returnTaken: UInt32 = 0
    // These fields are not journaled either: the level at which the slice asks for more units, the
    // last recall round that it replied to, whether it was empty from the previous round to that
    // one, and whether it has stayed empty since.
    @usableFromInline var lowMark: Int64 = 0
    @usableFromInline var sweptRound: UInt64 = 0
    @usableFromInline var wasQuiet = false
    @usableFromInline var isUntouched = false

    @usableFromInline
    init(pool: PoolKey, slice: UInt32, salt: UInt64, priceFen: Fen, holdMs: Int64) {
        poolRaw = pool.rawValue
        self.slice = slice
        self.salt = salt
        self.priceFen = priceFen
        self.holdMs = holdMs
    }

    @inlinable var pool: PoolKey { PoolKey(rawValue: poolRaw) }

    @inlinable var booksHold: Bool {
        // Each term is bounded on input. The sum wraps so that no intermediate result can trap.
        credited == held &+ pending &+ sold &+ returned &+ quarantined &+ retired && held >= 0
            && pending >= 0 && sold >= 0
    }

    /// The held units that orders may take.
    @inlinable var sellable: Int64 { withholds ? 0 : held }

    /// As in `PoolControl`.
    @inlinable var takesWithdrawals: Bool { !isClosing || givesBack }

    @inlinable var isOver: Bool { isSealed || isQuarantined }

    /// Puts an order's units back on sale. If the slice is sealed or quarantined, the units are
    /// quarantined for an operator to resolve.
    @inlinable
    mutating func release(_ units: Int64) {
        if isOver {
            quarantined += units
        } else {
            held += units
            isUntouched = isUntouched && units == 0
        }
    }

    @usableFromInline
    mutating func take(_ control: PoolControl) {
        version = control.version
        limit = control.terms.limit
        opensMs = control.terms.opensMs
        closesMs = control.terms.closesMs
        isPaused = control.paused
        isClosing = control.closing
        (drains, givesBack, withholds) = (control.drains, control.givesBack, control.withholds)
        (drawClock, wasMadeFree) = (control.drawClock, control.wasMadeFree)
        if let offer = control.offer { take(offer) }
    }

    mutating func take(_ offer: Offer) {
        priceFen = offer.priceFen
        holdMs = offer.holdMs
        hasOffer = true
    }

    @usableFromInline
    var control: PoolControl {
        var control = PoolControl(
            version: version,
            terms: PoolTerms(opensMs: opensMs, closesMs: closesMs, limit: limit),
            paused: isPaused, closing: isClosing)
        (control.drawClock, control.wasMadeFree) = (drawClock, wasMadeFree)
        (control.drains, control.givesBack, control.withholds) = (drains, givesBack, withholds)
        if hasOffer { control.offer = Offer(priceFen: priceFen, holdMs: holdMs) }
        return control
    }
}
