import EdgeCluster
import EdgeLedger
import EdgeMachine
import EdgeMemory
import EdgeTypes

/// `CART.PAY`, `CART.CANCEL` and `CART.INFO`. A step changes all lines in one unit of the log.
extension PoolMachine {
    /// Executes a request whose order is a cart's id, on the shard that has it.
    mutating func cart(
        _ request: Request, _ payload: Payload?, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        var payment = Text64()
        if case .text(let given) = payload { payment = given }
        let (place, found) = (
            books[local].place(of: request.order), books[local].cart(of: request.order)
        )
        guard place == .archived || found?.id == request.order else {
            let text = CartAnswers.missing(request.order, in: found, isOrder: place == .here)
            return fail(request, .noOrder, text, &log, into: &effects)
        }
        guard let cart = found, books[local].isComplete(cart) else {
            let last = EntryID.of(shard: request.order.shard, sequence: lastChange(request, local))
            var question = ArchivedOrders(request, text: payment, last: last)
            question.isCashiers = request.isCashiers
            return ask(question, request.ticket, &log, into: &effects)
        }
        switch request.operation {
        case .cartPay: pay(cart, request, payment, local, &log, into: &effects)
        case .cartCancel: cancel(cart, request, local, &log, into: &effects)
        default:
            let lines = cart.compactMap { summary(of: $0, local) }
            effects.answer(request.ticket, CartAnswers.info(cart, lines))
        }
    }

    /// The entry that the store must have for a cart of which some lines are archived. Their slices
    /// are sealed, so only refunds have changed the other lines since.
    private func lastChange(_ request: Request, _ local: Int) -> UInt64 {
        var last: UInt64 = 0
        // An archived first line does not tell how many follow.
        for order in Cart(id: request.order, lines: Limits.cartLines) {
            if books[local].place(of: order) == .archived {
                last = max(last, books[local].touchedAt(order: order))
            } else if request.operation == .cartInfo,
                books[local].cart(of: order)?.id == request.order,
                let info = books[local].info(order), let slot = books[local].slot(of: order),
                info.refundedFen > 0 || info.restocked > 0
                    || !books[local].duePayments(of: order).isEmpty
            {
                last = max(last, books[local].touchedAt(slot: slot))
            }
        }
        return last
    }

    private mutating func pay(
        _ cart: Cart, _ request: Request, _ payment: Text64, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let mayBeLate = mayPayLate(cart.id, local, &log, into: &effects)
        var decision = books[local].decidePay(
            cart, payment: payment, chargedFen: request.chargedFen, mayBeLate: mayBeLate)
        if case .short(let orders) = decision {
            if waits(request, payment, for: orders, local, &log, into: &effects) { return }
            decision = books[local].decidePay(
                cart, payment: payment, chargedFen: request.chargedFen, mayBeLate: false)
        }
        switch decision {
        case .pay(let entries):
            log.beginUnit(of: entries.count, local, into: &effects)
            for entry in entries { apply(.orderPaid(entry), local, &log, into: &effects) }
            answer(request, entries[0].late ? .late : .paid, &log, into: &effects)
            for order in cart { sealIfDone(local, order, &log, into: &effects) }
        case .refuse(let entry):
            apply(stated(entry, request, log), local, &log, into: &effects)
            answer(request, .refund, &log, into: &effects)
        case .answer(let outcome): answer(request, outcome, &log, into: &effects)
        case .short: preconditionFailure("a payment that cannot be late needs no units")
        case .otherSum(let dueFen):
            let text = CartAnswers.otherSum(cart.id, request.chargedFen ?? 0, dueFen: dueFen)
            fail(request, .mismatch, text, &log, into: &effects)
        case .error(let code):
            let text = request.chargedFen.map { OrderAnswers.otherCharge(cart.id, $0) }
            fail(request, code, code == .mismatch ? text : nil, &log, into: &effects)
        }
    }

    /// Lets a late payment wait for units, unless one of the orders can get none.
    private mutating func waits(
        _ request: Request, _ payment: Text64, for orders: [OrderID], _ local: Int,
        _ log: inout ShardLog, into effects: inout EffectBuffer
    ) -> Bool {
        let uncounted = orders.filter { books[local].hasUncountedUnits(for: $0) }
        for order in orders where !uncounted.contains(order) && !mayGetMore(of: order, local, log) {
            return false
        }
        guard uncounted.isEmpty else {
            fail(request, .tryAgain, &log, into: &effects)
            for slot in uncounted.compactMap({ books[local].slot(of: $0) }) {
                returnWithheld(local, slot, &log, into: &effects)
            }
            return true
        }
        let lines = books[local].units(of: orders)
        queue(cart: request, .text(payment), for: lines, local, &log, into: &effects)
        return true
    }

    private mutating func cancel(
        _ cart: Cart, _ request: Request, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) {
        let decisions = cart.map { books[local].decideCancel(order: $0, nowMs: log.now.wallMs) }
        var outcome = Outcome.cancelled
        if case .cancel = decisions[0] {
            end(cart.id, local, &log, into: &effects) {
                .orderCancelled($0, isExcused: request.isExcused)
            }
        } else if decisions == cart.map({ .withdraw($0) }) {
            log.beginUnit(of: cart.count, local, into: &effects)
            for order in cart { apply(.orderWithdrawn(order), local, &log, into: &effects) }
        } else if decisions.contains(.answer(.paid)) {
            outcome = .paid
        } else if decisions.contains(.answer(.refunded)) {
            outcome = .refunded
        }
        answer(request, outcome, &log, into: &effects)
    }

    /// Rejects a request that would pay one line of a cart, or extend or cancel an unpaid one. The
    /// first line has the cart's id, so its extension is the cart's. A payment that a provider
    /// reports has been taken, so it goes on, and becomes a due refund.
    mutating func rejectsLine(
        _ request: Request, _ local: Int, _ log: inout ShardLog,
        into effects: inout EffectBuffer
    ) -> Bool {
        guard let cart = books[local].cart(of: request.order) else { return false }
        let state = books[local].state(of: request.order)
        let remedy: String
        switch request.operation {
        case .orderPay where request.isCommand:
            remedy = "pay the whole cart with CART.PAY"
        case .orderCancel where state == .reserved || state == .expired:
            remedy = "cancel the whole cart with CART.CANCEL"
        case .orderExtend where state == .reserved && request.order != cart.id:
            remedy = "give that id to extend the whole cart"
        default: return false
        }
        let text =
            "order \(request.order.text) is a line of cart \(cart.id.text); \(remedy)"
        fail(request, .badArgument, text, &log, into: &effects)
        return true
    }
}
