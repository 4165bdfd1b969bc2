import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The cashier's requests about an order, which the wallets of its shard complete in the same step.
extension PoolMachine {
    /// The wallets pass a payment back once they have found that it fits the order's account.
    mutating func take(
        _ step: OrderStep, _ request: Request, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        if case .refund(let wanted) = step {
            return refund(wanted, request, local, &log, into: &effects)
        }
        guard books[local].place(of: request.order) == .here else {
            var query = request
            query.operation = .orderInfo
            return order(query, nil, &log, into: &effects)
        }
        if resumed?.ticket == request.ticket, case .pay(let source, let fen, _) = step,
            case .pay(let entry) = books[local].decidePay(
                order: request.order, payment: source, amountFen: -1, chargedFen: fen,
                nowMs: max(log.now.wallMs, log.shards[local].timeMs), mayBeLate: false)
        {
            apply(.orderPaid(entry), local, &log, into: &effects)
            log.counters.orders[Int(Outcome.paid.rawValue)] &+= 1
            sealIfDone(local, request.order, &log, into: &effects)
        }
        info(request, .orderStep(step), local, &log, into: &effects)
    }

    /// True if a new payment has been passed to the wallets, which know whether the order is priced.
    /// That is an `ORDER.PAY` without an amount, or a provider's payment of the SKU's price.
    func asksTotal(
        _ request: Request, _ payment: Text64, _ decision: PayDecision, _ local: Int,
        _ log: inout ShardLog
    ) -> Bool {
        guard request.isCommand == (request.amountFen == -1), request.chargedFen == nil,
            request.order.hasOwnBooks, log.hasWallets, resumed?.ticket != request.ticket,
            let found = books[local].info(request.order)
        else { return false }
        switch decision {
        case .answer, .error: return false
        case .pay, .refuse, .needsUnits: break
        }
        log.clearances.append(
            Clearance(
                shard: request.order.shard, subject: 0,
                need: .total(listedFen: Fen(found.quantity) * found.priceFen), request: request,
                payload: .text(payment)))
        return true
    }

    /// Replies with an order. If the cashier asks, the wallets add its books.
    mutating func info(
        _ request: Request, _ payload: Payload?, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        guard var order = summary(of: request.order, local) else {
            return fail(request, .noOrder, &log, into: &effects)
        }
        guard let payload, payload.userText == nil else {
            return effects.answer(request.ticket, .map(order.fields))
        }
        if case .text(let id) = payload {
            order.name(refund: books[local].refund(id, of: request.order))
            guard log.hasWallets else { return effects.answer(request.ticket, .map(order.fields)) }
        }
        let need = Clearance.Need.books(order, mayPay: resumed?.ticket != request.ticket)
        log.clearances.append(
            Clearance(
                shard: request.order.shard, subject: 0, need: need, request: request,
                payload: payload))
    }
}
