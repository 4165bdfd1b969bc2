import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Explains why a payment or a refund was rejected, in the same words for orders in memory and
/// archived ones.
struct OrderErrors {
    private let request: Request
    private let state: OrderState?
    private let totalFen: Fen
    private let refundableFen: Fen
    private let soldUnits: Int64

    /// Returns nil if there is no such order.
    init?(_ request: Request, _ info: OrderInfo?) {
        guard let info else { return nil }
        self.request = request
        state = info.state
        totalFen = Fen(info.quantity) * info.priceFen
        refundableFen = info.paidFen - info.refundedFen
        soldUnits = Int64(info.quantity) - Int64(info.restocked)
    }

    init(_ request: Request, _ recalled: RecalledOrder) {
        self.request = request
        state = OrderState(rawValue: recalled.state)
        totalFen = Fen(recalled.quantity) * recalled.priceFen
        refundableFen = recalled.paidFen - recalled.refundedFen
        soldUnits = Int64(recalled.quantity) - Int64(recalled.restocked)
    }

    private var order: String { "order \(request.order.text)" }

    /// - Returns: nil if the error's default text is enough.
    func ofPayment(_ code: ErrorCode) -> String? {
        guard code == .mismatch else { return nil }
        if let chargedFen = request.chargedFen, [-1, totalFen].contains(request.amountFen) {
            return OrderAnswers.otherCharge(request.order, chargedFen)
        }
        return "payment of \(request.amountFen) fen does not match the \(totalFen) fen due on "
            + "\(order), which is the SKU's price; give any other amount as CHARGED"
    }

    /// - Parameter named: the refund, if it names a payment that did not buy the order.
    /// - Returns: nil if the error's default text is enough.
    func ofRefund(_ code: ErrorCode, _ id: Text64, _ named: NamedRefund?) -> String? {
        if code == .mismatch {
            return "refund '\(id)' of \(order) was made with another amount, RESTOCK or PAYMENT; "
                + "use a new request id for a new refund"
        }
        guard code == .badArgument else { return nil }
        let (fen, restock) = (request.amountFen, request.quantity)
        guard fen >= 0, restock >= 0 else {
            return "a refund cannot be negative; got \(fen) fen and RESTOCK \(restock)"
        }
        if let named { return ofSettlement(named) }
        guard state == .paid || state == .refunded else {
            let word = state.map { "\($0)" } ?? "unknown"
            return "\(order) is not paid (it is \(word)); to settle a refund that is due, "
                + "name its PAYMENT"
        }
        if fen > refundableFen {
            return "refund of \(fen) fen exceeds the \(refundableFen) fen still refundable on "
                + order
        }
        if restock > soldUnits {
            return "RESTOCK \(restock) exceeds the \(soldUnits) units still sold on \(order)"
        }
        return "a refund of 0 fen without RESTOCK changes nothing on \(order)"
    }

    private func ofSettlement(_ refund: NamedRefund) -> String {
        let payment = "payment '\(refund.payment)'"
        guard let dueFen = refund.dueFen else {
            return "\(order) has no \(payment); ORDER.INFO lists the payments that are due"
        }
        if request.quantity > 0 {
            return "\(payment) of \(order) bought no units; leave out RESTOCK"
        }
        if request.amountFen > dueFen {
            return "refund of \(request.amountFen) fen exceeds the \(dueFen) fen still due on "
                + "\(payment) of \(order)"
        }
        return "a refund of 0 fen changes nothing on \(payment) of \(order)"
    }
}

extension PoolMachine {
    /// Replies with an error, using its default text if `detail` is nil.
    mutating func fail(
        _ request: Request, _ code: ErrorCode, _ detail: String?, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard let detail else { return fail(request, code, &log, into: &effects) }
        log.counters.errors &+= 1
        effects.fail(request.ticket, code, detail)
    }
}
