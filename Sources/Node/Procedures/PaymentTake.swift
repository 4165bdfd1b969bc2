import EdgeMemory
import EdgeTypes
import Wallets

/// A provider's callback: counts the payment once and for good, and tops up a wallet or pays an order.
///
/// The provider repeats its callback until it gets a 200. The caller checks an order's amount first,
/// so that a wrong one does not use up the payment's id.
public struct PaymentTake: Procedure {
    public enum Purpose: Sendable {
        case topUp(WalletName)
        case order(OrderID)
        /// The amount is the cart's total.
        case cart(OrderID)
    }

    private enum State {
        case counting
        /// The payment's shard may have forgotten it. The store has all payments up to `sequence`.
        case readingStore(sequence: Int64)
        case payingOrder
    }

    private var state = State.counting
    private let provider: Text64
    private let payment: Text64
    /// The id under which the order gets the payment.
    private let orderPayment: Text64
    private let fen: Fen
    private let purpose: Purpose
    /// As in `Request`.
    private let isCashiers: Bool

    public init(
        provider: Text64, payment: Text64, fen: Fen, for purpose: Purpose,
        orderPayment: Text64? = nil, isCashiers: Bool = false
    ) {
        self.isCashiers = isCashiers
        self.orderPayment = orderPayment ?? payment
        self.provider = provider
        self.payment = payment
        self.fen = fen
        self.purpose = purpose
    }

    public func start() -> ProcedureStep { count(checked: 0) }

    public mutating func resume(with answer: CoreAnswer) -> ProcedureStep {
        switch state {
        case .counting: return lookUp(answer) ?? counted(answer)
        case .readingStore(let sequence):
            guard answer == .body(.null) else { return counted(answer) }
            state = .counting
            return count(checked: sequence)
        case .payingOrder: return .reply(answer)
        }
    }

    private func count(checked: Int64) -> ProcedureStep {
        var given = [
            "provider": provider.bytes, "payment": payment.bytes, "fen": Array(String(fen).utf8),
            "checked": Array(String(checked).utf8),
        ]
        given["wallet"] = wallet.map { Array($0.description.utf8) }
        given["order"] = orderText.map { Array($0.utf8) }
        return .send(WalletCommand.paymentTake.declared, given)
    }

    /// The query of the store, if the shard asks for one. Its reply is null for a new payment.
    private mutating func lookUp(_ answer: CoreAnswer) -> ProcedureStep? {
        guard case .body(.array(let reply)) = answer, reply.count == 3,
            case .integer(let shard) = reply[1], case .integer(let sequence) = reply[2]
        else { return nil }
        state = .readingStore(sequence: sequence)
        let query = PaymentQuery.query(
            provider: provider, payment: payment,
            seen: (ShardID(clamping: shard), UInt64(clamping: sequence)))
        return .read(query) { [wallet, orderText, fen, payment] rows in
            guard let row = rows.first else { return .body(.null) }
            return PaymentQuery.matches(row, wallet: wallet, order: orderText, fen: fen)
                ? .body(.array([.text("repeat")]))
                : .error(.mismatch, PaymentQuery.mismatch(payment))
        }
    }

    /// - Parameter answer: `[taken]`, `[repeat]` or an error.
    private mutating func counted(_ answer: CoreAnswer) -> ProcedureStep {
        guard case .body(.array(let reply)) = answer else { return .reply(answer) }
        switch purpose {
        case .topUp:
            let outcome = reply.first == .text("taken") ? "credited" : "repeat"
            return .reply(.body(.map([.init("outcome", .text(outcome))])))
        case .order(let order): return pay(.orderPay, order, amountFen: fen)
        case .cart(let cart): return pay(.cartPay, cart, amountFen: -1)
        }
    }

    private mutating func pay(_ operation: Operation, _ id: OrderID, amountFen: Fen)
        -> ProcedureStep
    {
        state = .payingOrder
        var request = Request(
            ticket: .unassigned, operation: operation, family: .stock, amountFen: amountFen,
            order: id, requestHash: Hash64.text(orderPayment))
        request.isCashiers = isCashiers
        return .pools(request, .text(orderPayment))
    }

    private var wallet: WalletName? { if case .topUp(let wallet) = purpose { wallet } else { nil } }

    private var orderText: String? {
        switch purpose {
        case .topUp: nil
        case .order(let id), .cart(let id): id.text
        }
    }
}
