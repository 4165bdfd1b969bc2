import EdgeMemory
public import EdgeTypes

/// What only the store can answer: of a rain's claims, or of a SKU's orders.
public enum StoreQuestion: Hashable, Sendable {
    case claims(ArchivedQuestion)
    case orders(ArchivedOrders)

    /// nil where the value is none.
    public init?(_ value: Value) {
        if let question = ArchivedQuestion(value) {
            self = .claims(question)
        } else if let question = ArchivedOrders(value) {
            self = .orders(question)
        } else {
            return nil
        }
    }

    /// An `EntryID`: the store must have this entry before it is believed.
    public var last: Int64 {
        switch self {
        case .claims(let question): question.last
        case .orders(let question): question.last
        }
    }
}

/// What is asked of a SKU's slice whose orders have left memory.
///
/// A core makes it of a request (`ReplyShape.archived`). The shell at the client's node asks the
/// store, and makes of what it finds the answer that the core would have given; or, where the request
/// may change an order, the request that goes back to the order's owner with what the store says.
public struct ArchivedOrders: Hashable, Sendable {
    /// `reserve`, `orders`, or any operation on an order or a cart.
    public var operation: Operation
    /// `reserve` and `orders`: the SKU, its slice and the user.
    public var sku: Text64
    public var slice: UInt32
    /// As the store has it: for a text user, `UserText.storedNumber`.
    public var user: UserID
    /// The id of a text user; nil for a numeric user.
    public var userText: UserText?
    /// All others: the order, and whether only its owner may see it.
    public var order: OrderID
    public var ownOnly: Bool
    // As in `Request`.
    public var quantity: Int64
    public var amountFen: Fen
    public var requestHash: UInt64
    /// `orderPay`: the payment's id; `orderRefund` and `orderInfo`: the refund's request id.
    public var text: Text64
    /// `orderRefund`: the payment that it names, if any.
    public var payment: Text64?
    /// `orderPay` from the buyer's wallet: the wallet that is paid.
    public var payee: WalletName?
    /// `orderRefund`: true if the shard wants `RecalledOrder.sku`.
    public var wantsSKU = false
    public var last: Int64

    public init(
        _ request: Request, sku: Text64 = Text64(), slice: UInt32 = 0, text: Text64 = Text64(),
        payment: Text64? = nil, userText: UserText? = nil, last: Int64
    ) {
        self.payment = payment
        operation = request.operation
        self.sku = sku
        self.slice = slice
        user = userText?.storedNumber ?? request.user
        self.userText = userText
        order = request.order
        ownOnly = request.ownOnly
        quantity = request.quantity
        amountFen = request.amountFen
        requestHash = request.requestHash
        self.text = text
        self.last = last
    }

    /// `Request.isCommand` of an order's payment. It is stored in `slice`.
    public var isCommand: Bool {
        get { operation == .orderPay && slice == 1 }
        set { slice = newValue ? 1 : 0 }
    }

    /// `Request.isCashiers`. It is stored in `slice` too.
    public var isCashiers: Bool {
        get { slice == 2 }
        set { slice = newValue ? 2 : 0 }
    }

    // MARK: Between cores and nodes

    /// As it travels with a reply.
    public var value: Value {
        var items: [Value] = [
            .text("orders"), .integer(Int64(operation.rawValue)), .text(sku.description),
            .integer(Int64(slice)), UserName.value(user, userText),
            .integer(Int64(bitPattern: order.rawValue)),
            .integer((ownOnly ? 1 : 0) | (wantsSKU ? 2 : 0)),
            .integer(quantity), .integer(amountFen), .integer(Int64(bitPattern: requestHash)),
            .text(text.description), .integer(last),
        ]
        if let payment { items.append(.text(payment.description)) }
        if let payee { items.append(.text(payee.description)) }
        return .array(items)
    }

    /// nil where the value is none.
    public init?(_ value: Value) {
        guard case .array(let items) = value, (12...13).contains(items.count),
            items[0] == .text("orders"),
            case .integer(let kind) = items[1], let raw = UInt8(exactly: kind),
            let operation = Operation(rawValue: raw), case .text(let name) = items[2],
            let sku = Text64(name.utf8), case .integer(let number) = items[3],
            let slice = UInt32(exactly: number), let user = UserName(value: items[4]),
            case .integer(let order) = items[5], case .integer(let own) = items[6],
            case .integer(let quantity) = items[7], case .integer(let amountFen) = items[8],
            case .integer(let hash) = items[9], case .text(let id) = items[10],
            let text = Text64(id.utf8), case .integer(let last) = items[11], last >= 0
        else { return nil }
        var request = Request(
            ticket: Ticket(core: 0, generation: 0, connection: 0, position: 0),
            operation: operation, user: user.storedNumber, quantity: quantity,
            amountFen: amountFen, order: OrderID(rawValue: UInt64(bitPattern: order)),
            requestHash: UInt64(bitPattern: hash))
        request.ownOnly = own & 1 != 0
        switch operation {
        case .reserve, .orders, .orderInfo, .orderPay, .orderCancel, .orderRefund, .orderExtend:
            break
        default: guard operation.isOfCart else { return nil }
        }
        self.init(request, sku: sku, slice: slice, text: text, userText: user.text, last: last)
        wantsSKU = own & 2 != 0
        guard items.count == 13 else { return }
        if operation == .orderPay, case .text(let name) = items[12], let payee = WalletName(name) {
            self.payee = payee
            return
        }
        guard case .text(let named) = items[12], let payment = Text64(named.utf8) else {
            return nil
        }
        self.payment = payment
    }

    /// The request id under which the order would have this refund if its provider had reported it
    /// first; nil if the request cannot be the record of such a refund.
    public var reportedID: Text64? {
        operation == .orderRefund && payment == nil ? NamedRefund.reportedID(fen: amountFen) : nil
    }

    /// True if a program records a refund that its provider has reported first, so that only its
    /// units are new. `PoolMachine.isReported` is the same rule for an order in memory.
    private func isReported(_ order: StoredOrder) -> Bool {
        order.reported == .refund(amountFen: amountFen, restocked: 0)
            && order.known != .refund(amountFen: amountFen, restocked: UInt32(clamping: quantity))
    }

    // MARK: The answer

    /// What becomes of a request once the store has been asked.
    public enum Answer: Sendable {
        case reply(Reply, Value?)
        /// The owner decides: the request once more.
        case decide(Request, Payload)
    }

    /// - Parameters:
    ///   - reply: the core's, of shape `archived`.
    ///   - orders: `orders`: the user's on the slice, newest first. `reserve`: those of them that the
    ///     request made. Others: the order; empty: the store has none.
    ///   - asOf: how far the store had the shard at that moment: its watermark.
    public func answer(_ reply: Reply, _ orders: [StoredOrder], asOf: UInt64) -> Answer {
        switch operation {
        case .cartReserve, .cartPay, .cartCancel, .cartInfo:
            return answer(reply, lines: orders, asOf: asOf)
        case .orders:
            let rows = orders.map { order in
                OrderAnswers.row(
                    order.record.order, "\(order.record.state)", order.record.quantity,
                    order.record.expiresMs)
            }
            return body(reply, .array(rows))
        case .reserve:
            guard let order = orders.first else {
                var answer = Reply(
                    ticket: reply.ticket, shape: .reserve, outcome: .closed, waitsForJournal: false)
                answer.timeMs = 0
                return .reply(answer, nil)
            }
            guard Int64(order.record.quantity) == quantity, order.record.line == nil else {
                return error(reply, .mismatch, "the same request id came with other values before")
            }
            let hasEnded = [.cancelled, .expired].contains(order.record.state)
            return .reply(
                Reply(
                    ticket: reply.ticket, shape: .reserve, outcome: hasEnded ? .ended : .repeat,
                    waitsForJournal: false, timeMs: order.record.expiresMs,
                    order: order.record.order), nil)
        default:
            guard let order = orders.first, !ownOnly || isOwner(of: order.record) else {
                return error(reply, .noOrder, "no such order")
            }
            return answer(reply, order, asOf)
        }
    }

    private func isOwner(of record: OrderRecord) -> Bool {
        guard let stored = record.userText else { return userText == nil && record.user == user }
        return userText != nil && UserText(stored) == userText
    }

    private func answer(_ reply: Reply, _ order: StoredOrder, _ asOf: UInt64) -> Answer {
        let record = order.record
        if isCommand, let cart = record.cart {
            let text = "order \(record.order.text) is a line of cart \(cart.id.text)"
            return error(reply, .badArgument, text + "; pay the whole cart with CART.PAY")
        }
        switch operation {
        case .orderInfo:
            var shown = order.summary
            shown.name(refund: order.known)
            return body(reply, .map(shown.fields))
        case .orderExtend:
            return body(reply, OrderAnswers.extension(record.state.word, record.expiresMs))
        case .orderPay where payee != nil:
            // An archived order cannot be bought, so no money moves.
            let purchase = order.known == .bought ? order.purchase : nil
            if let paid = purchase?.payee, paid != payee {
                return error(reply, .mismatch, StoredPurchase.mismatch(payee: paid))
            }
            let outcome: Outcome = purchase == nil ? .returned : .repeat
            return .reply(
                Reply(
                    ticket: reply.ticket, shape: .outcome, outcome: outcome,
                    waitsForJournal: false), nil)
        case .orderCancel:
            // It holds nothing that a cancellation could give back.
            let outcome: Outcome =
                switch record.state {
                case .paid: .paid
                case .refunded: .refunded
                case .reserved, .cancelled, .expired: .cancelled
                }
            return .reply(
                Reply(
                    ticket: reply.ticket, shape: .outcome, outcome: outcome,
                    waitsForJournal: false), nil)
        case .orderRefund where quantity <= 0 && isReported(order):
            return .reply(
                Reply(
                    ticket: reply.ticket, shape: .outcome, outcome: .refunded,
                    waitsForJournal: false), nil)
        default:
            var request = Request(
                ticket: reply.ticket, operation: operation, family: .stock, pool: record.pool,
                user: user, quantity: quantity, amountFen: isReported(order) ? 0 : amountFen,
                order: self.order, requestHash: requestHash)
            (request.ownOnly, request.isCashiers) = (ownOnly, isCashiers)
            // A payment's amount never changes, so the shard need not check that it is current.
            if operation == .orderPay, let chargedFen = request.chargedFen,
                let refusedFen = order.refusedFen, chargedFen != refusedFen
            {
                return error(reply, .mismatch, OrderAnswers.otherCharge(self.order, chargedFen))
            }
            if operation == .orderPay, order.isReturned,
                amountFen == -1 || amountFen == Fen(record.quantity) * record.priceFen
            {
                return .reply(
                    Reply(
                        ticket: reply.ticket, shape: .outcome, outcome: .refunded,
                        waitsForJournal: false), nil)
            }
            var recalled = RecalledOrder(
                place: ArchivedSlice(pool: record.pool, slice: record.slice), user: record.user,
                quantity: record.quantity, priceFen: record.priceFen,
                state: record.state.rawValue, paidFen: record.paidFen,
                refundedFen: record.refundedFen, restocked: record.restocked, known: order.known,
                asOf: asOf, purchase: order.purchase)
            if wantsSKU, !order.isBesideQuarantine { recalled.sku = order.sku }
            guard let payment, payment != record.payment else {
                return .decide(request, .recalled(text, recalled))
            }
            let refund = NamedRefund(
                request: text, payment: payment, recalled: recalled,
                dueFen: order.due.first { $0.payment == payment }?.dueFen)
            return .decide(request, .namedRefund(refund))
        }
    }

    func body(_ reply: Reply, _ value: Value) -> Answer {
        .reply(Reply(ticket: reply.ticket, shape: .body, waitsForJournal: false), value)
    }

    func error(_ reply: Reply, _ code: ErrorCode, _ detail: String) -> Answer {
        .reply(
            Reply(ticket: reply.ticket, shape: .error, error: code, waitsForJournal: false),
            .text(detail))
    }
}

/// An order as the store has it.
public struct StoredOrder: Hashable, Sendable {
    public var record: OrderRecord
    public var sku: Text64
    /// What became of the payment or refund that is asked about.
    public var known: RecalledOrder.Known
    /// The amount of the payment that is asked about, if it bought nothing.
    public var refusedFen: Fen?
    /// True if that payment had an amount, and all of it has been returned.
    public var isReturned = false
    /// What became of the refund with the query's `reportedID`.
    public var reported = RecalledOrder.Known.new
    /// For `orderInfo`, the payments whose refund is due. For a refund, the one that it names.
    public var due: [DuePayment] = []
    public var purchase: StoredPurchase?
    /// With `wantsSKU`: true if its slice has quarantined units.
    public var isBesideQuarantine = false
    /// The note of its reservation.
    public var note: String?

    public init(record: OrderRecord, sku: Text64, known: RecalledOrder.Known = .new) {
        self.record = record
        self.sku = sku
        self.known = known
    }

    var summary: OrderSummary {
        var summary = OrderSummary(record.order)
        (summary.state, summary.sku, summary.user) = (
            record.state, sku.description, record.userName
        )
        (summary.quantity, summary.priceFen) = (Int64(record.quantity), record.priceFen)
        (summary.payment, summary.paidFen) = (record.payment.description, record.paidFen)
        (summary.refundedFen, summary.restocked) = (record.refundedFen, Int64(record.restocked))
        (summary.expiresMs, summary.due, summary.cart) = (record.expiresMs, due, record.cart?.id)
        summary.payableFen = record.dueFen
        return summary
    }
}

/// What is told of orders, whoever has them.
public enum OrderAnswers {
    public static func row(
        _ order: OrderID, _ state: String, _ quantity: UInt32, _ expiresMs: UnixMs
    ) -> Value {
        .array([
            .text(order.text), .text(state), .integer(Int64(quantity)), .integer(expiresMs),
        ])
    }

    /// Why the retry of a payment with another `CHARGED` is rejected.
    public static func otherCharge(_ order: OrderID, _ chargedFen: Fen) -> String {
        "this payment of order \(order.text) is already recorded, with another amount than the "
            + "\(chargedFen) fen of CHARGED; do not give it back, but repeat it without CHARGED "
            + "for its outcome. Another payment needs another id"
    }

    /// The reply to `ORDER.EXTEND`.
    public static func `extension`(_ outcome: String, _ expiresMs: UnixMs) -> Value {
        .array([.text(outcome), .integer(expiresMs)])
    }
}
