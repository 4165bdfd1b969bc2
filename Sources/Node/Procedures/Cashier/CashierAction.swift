import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// What a machine asks for next.
enum CashierAction {
    // These reply with `CoreAnswer.trade`.
    case load(String)
    /// Replies with the earlier trade of this id, if there is one.
    case add(Trade)
    case change(String, @Sendable (inout Trade) -> Void)

    /// Replies with `CoreAnswer.poolOrder`.
    case read(OrderID)
    /// Replies with the outcome of `ORDER.PAY`.
    case pay(OrderID, payment: String)
    /// Replies with the outcome of `ORDER.REFUND`.
    case record(OrderID, request: String, fen: Fen, restock: Int64, payment: String? = nil)
    /// Holds a refund's money and sends it to the provider.
    case send(refund: Trade)
    case findPayee(OrderID)
    case step(ProcedureStep)
    case flow(Flow)

    static func changeAccount(
        _ id: String, _ edit: @escaping @Sendable (inout OrderAccount) -> Void
    )
        -> CashierAction
    {
        .change(id) { trade in
            guard var account = OrderAccount(trade) else { return }
            edit(&account)
            trade = account.trade
        }
    }

    static func changeShares(_ id: String, _ edit: @escaping @Sendable (inout FeeShares) -> Void)
        -> CashierAction
    {
        .change(id) { trade in
            var shares = FeeShares(trade)
            edit(&shares)
            trade = shares.trade
        }
    }

    /// Ends a trade, unless it has ended.
    static func end(_ id: String, as state: Trade.State, reason: String = "") -> CashierAction {
        .change(id) { if $0.isOpen { ($0.state, $0.reason) = (state, reason) } }
    }
}

extension Cashier {
    func flow(of action: CashierAction) -> Flow {
        @Sendable func reply(_ trade: Trade?) -> Flow { .reply(.body(trade?.value ?? .null)) }
        func single(_ step: ProcedureStep) -> Flow { Flow(step, next: { .reply($0) }) }
        func request(_ operation: Operation, _ order: OrderID, _ id: String = "") -> Request {
            Request(
                ticket: .unassigned, operation: operation, family: .stock, order: order,
                requestHash: id.isEmpty ? 0 : Hash64.text(Text64(id)))
        }
        switch action {
        case .load(let id): return reading(id).then { .reply($0.ofRead) }
        case .add(let trade): return adding(trade)
        case .change(let id, let edit): return change(id: id, edit, then: reply)
        case .read(let order):
            return Flow(.pools(request(.orderInfo, order), nil), next: { .reply($0.ofRead) })
        case .pay(let order, let payment):
            return single(.pools(request(.orderPay, order, payment), .text(Text64(payment))))
        case .record(let order, let id, let fen, let restock, let payment):
            var refund = request(.orderRefund, order, id)
            (refund.amountFen, refund.quantity) = (fen, restock)
            return single(.pools(refund, .refund(Text64(id), payment: payment.map { Text64($0) })))
        case .send(let refund): return open(refund)
        case .findPayee(let order):
            let find = PayeeFind(order)
            return Flow(find, at: find.start())
        case .step(let step): return single(step)
        case .flow(let flow): return flow
        }
    }
}

extension CoreAnswer {
    /// Null for a reply without a body.
    var value: Value { if case .body(let value) = self { value } else { .null } }
    var trade: Trade? { Trade(value) }
    var account: OrderAccount? { trade.flatMap { OrderAccount($0) } }
    var errorCode: ErrorCode? { if case .error(let code, _) = self { code } else { nil } }

    /// A field of a map; nil if it is missing or of another type.
    func text(_ key: String) -> String? {
        if case .text(let text)? = self[key] { text } else { nil }
    }

    func number(_ key: String) -> Int64? {
        if case .integer(let number)? = self[key] { number } else { nil }
    }

    private subscript(key: String) -> Value? {
        guard case .body(.map(let fields)) = self else { return nil }
        return fields.first { $0.key == key }?.value
    }
}
