import EdgeTypes

/// Carts with a line that has left memory. That line's slice is sealed, so the cart is not reserved
/// and can no longer be bought.
extension ArchivedOrders {
    /// Reads the `orders` for `answer`: for a cart, all its lines.
    ///
    /// - Parameter find: the store's query, which knows only single orders.
    public func orders(from find: (ArchivedOrders) throws -> [StoredOrder]) rethrows
        -> [StoredOrder]
    {
        guard operation.isOfCart else { return try find(self) }
        var found = try find(question(about: order))
        guard let first = found.first?.record, let cart = first.cart else { return found }
        found = []
        for order in cart {
            var line = question(about: order)
            if operation == .cartReserve { line.operation = .orderCancel }
            found += try find(line)
        }
        return found
    }

    /// The same query about a single order.
    private func question(about order: OrderID) -> ArchivedOrders {
        var single = self
        single.order = order
        single.operation =
            switch operation {
            case .cartReserve: .reserve
            case .cartPay: .orderPay
            case .cartCancel: .orderCancel
            default: .orderInfo
            }
        return single
    }

    func answer(_ reply: Reply, lines: [StoredOrder], asOf: UInt64) -> Answer {
        let (records, cart) = (lines.map(\.record), lines.first?.record.cart)
        let totalFen = records.reduce(0) { $0 &+ Fen($1.quantity) &* $1.priceFen }
        if operation == .cartReserve {
            return answerRetry(reply, records, cart, totalFen)
        }
        // The ledger's retention exports the orders of each SKU on their own.
        guard let cart, cart.id == order, lines.count == cart.count else {
            let text = CartAnswers.missing(order, in: cart, isOrder: !lines.isEmpty)
            return error(reply, .noOrder, text)
        }
        switch operation {
        case .cartInfo: return body(reply, CartAnswers.info(cart, lines.map(\.summary)))
        case .cartPay where lines[0].known == .bought:
            let paidFen = records.reduce(0) { $0 &+ $1.paidFen }
            if quantity < 0, ~quantity != paidFen {
                return error(reply, .mismatch, OrderAnswers.otherCharge(order, ~quantity))
            }
            let repeated = Reply(
                ticket: reply.ticket, shape: .outcome, outcome: .repeat, waitsForJournal: false)
            return .reply(repeated, nil)
        case .cartPay:
            // It buys nothing, so one order records the refund. `quantity` holds `chargedFen`.
            let line = lines.first { $0.known == .refused } ?? lines[0]
            var payment = question(about: line.record.order)
            if line.known != .refused {
                let dueFen = CartAnswers.sum(records.map(\.dueFen))
                if let dueFen, quantity < 0, ~quantity != dueFen {
                    let text = CartAnswers.otherSum(order, ~quantity, dueFen: dueFen)
                    return error(reply, .mismatch, text)
                }
                if quantity >= 0 { payment.quantity = ~(dueFen ?? totalFen) }
            }
            return payment.answer(reply, [line], asOf: asOf)
        default:
            let line = lines.first { $0.record.state == .paid } ?? lines[0]
            return question(about: line.record.order).answer(reply, [line], asOf: asOf)
        }
    }

    private func answerRetry(_ reply: Reply, _ records: [OrderRecord], _ cart: Cart?, _ fen: Fen)
        -> Answer
    {
        guard let first = records.first else {
            return body(reply, CartAnswers.reservation("closed", nil, timeMs: 0, fen: 0, sku: sku))
        }
        guard cart != nil,
            CartAnswers.fingerprint(records.map { ($0.pool, $0.quantity, $0.dueFen) }) == quantity
        else { return error(reply, .mismatch, "the same request id came with other values before") }
        let outcome = [.cancelled, .expired].contains(first.state) ? "ended" : "repeat"
        let timeMs = records.reduce(first.expiresMs) { min($0, $1.expiresMs) }
        return body(
            reply, CartAnswers.reservation(outcome, cart, timeMs: timeMs, fen: fen, sku: nil))
    }
}
