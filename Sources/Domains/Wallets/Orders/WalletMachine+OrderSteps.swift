import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Asks `OrderRules` about an order of this shard, and carries out what they decide from memory.
///
/// A step that halts changes nothing. Its listener then asks the same rules, and gets their reason.
extension WalletMachine {
    /// Takes the request's `OrderStep`, if it has one, and replies with the order and its books.
    mutating func serve(
        _ clearance: Clearance, about order: OrderSummary, mayPay: Bool, _ step: inout ShardStep
    ) {
        var view = view(of: order)
        let credits = step.records.count
        if case .orderStep(let wanted) = clearance.payload, order.id.hasOwnBooks {
            if mayPay, case .record? = paying(wanted, view, step) {
                // The pools pay the order first, and then ask again.
                return step.resume(clearance, .unneeded)
            }
            try? take(wanted, &view, &step)
        }
        let hasSent = step.records[credits...].contains {
            $0.type == WalletRecordType.flushed.rawValue
        }
        let account =
            order.id.hasOwnBooks ? lookUpTrade(Text64(OrderAccount.id(of: order.id)), step) : nil
        reply(clearance.request.ticket, view.value(account: account), afterCredits: hasSent, &step)
    }

    private mutating func take(
        _ wanted: OrderStep, _ view: inout OrderView, _ step: inout ShardStep
    )
        throws
    {
        switch wanted {
        case .price(let payee, let fee, let goodsFen, let shippingFen, let discountFen):
            var terms = OrderAccount.Terms()
            (terms.payee, terms.feeWallet) = (payee.description, fee?.wallet.description ?? "")
            (terms.shippingFen, terms.discountFen) = (shippingFen, discountFen)
            terms.feeBasisPoints = fee?.basisPoints ?? 0
            try price(terms, goodsFen: goodsFen, &view, &step)
        case .add(let record):
            guard let new = Trade(bytes: record) else { return }
            if let terms = OrderAccount(new)?.terms {
                try price(terms, goodsFen: terms.goodsFen, &view, &step)
            } else if let payment = Payment(new), payment.orders == [view.order.id.text] {
                view.payment = try open(payment, view, &step)
            }
        case .pay(_, _, let record):
            if case .fund(let account)? = paying(wanted, view, step) {
                try save(account, in: &view, &step)
            }
            guard let receipt = Trade(bytes: record).flatMap({ PaymentReceipt($0) }),
                let known = trade(receipt.merchantID).flatMap({ Payment($0) }),
                let ended = OrderRules.end(known, with: receipt, view)
            else { return }
            view.payment = try save(ended, over: known, &step)
        case .complete: try save(OrderRules.complete(view, nowMs: step.timeMs), in: &view, &step)
        case .refund: break
        }
    }

    private func paying(_ wanted: OrderStep, _ view: OrderView, _ step: ShardStep)
        -> OrderRules.Paying?
    {
        guard case .pay(let source, let fen, let record) = wanted else { return nil }
        let funds = OrderRules.Funds(
            id: source.description, fen: fen,
            record: view.order.isReserved ? nil : Trade(bytes: record))
        return try? OrderRules.pay(with: funds, view, nowMs: step.timeMs)
    }

    private mutating func price(
        _ terms: OrderAccount.Terms, goodsFen: Fen?, _ view: inout OrderView,
        _ step: inout ShardStep
    ) throws {
        let id = OrderAccount.id(of: view.order.id)
        try save(OrderRules.price(terms, goodsFen: goodsFen, as: id, view), in: &view, &step)
    }

    /// Returns the earlier payment, if there is one with this id.
    private mutating func open(_ new: Payment, _ view: OrderView, _ step: inout ShardStep) throws
        -> Payment?
    {
        if let known = trade(new.id) { return Payment(known) }
        guard Trade.shard(ofID: new.id, of: step.shards) == step.shard, !mayBeStored(new.id) else {
            return nil
        }
        return try save(
            OrderRules.open(new, for: [view], user: nil, nowMs: step.timeMs), over: nil, &step)
    }

    /// The amount that an order records for a payment that knows only the SKU's price.
    func amount(of payment: OrderRules.PlainPayment, for order: OrderID) throws(WalletError) -> Fen?
    {
        guard order.hasOwnBooks, trades.rows.count > 0 else { return nil }
        let account = trade(OrderAccount.id(of: order)).flatMap { OrderAccount($0) }
        do { return try OrderRules.amount(of: payment, for: order, account) } catch {
            guard case .rejected(let reason, _) = error else { preconditionFailure("\(error)") }
            throw WalletError(reason.code, reason.text(of: order))
        }
    }

    // MARK: Memory

    /// The order is in memory, so its purchase is too.
    func view(of order: OrderSummary) -> OrderView {
        let purchase = charges.purchase(of: order.id)
        let books = OrderView.Books(
            payee: purchase?.payee.description, fee: purchase?.fee,
            hold: purchase == nil ? nil : trades.lossCase(of: order.id))
        var view = OrderView(order, books: books)
        guard order.id.hasOwnBooks else { return view }
        let id = OrderAccount.id(of: order.id)
        if let account = trade(id).flatMap({ OrderAccount($0) }) {
            view.know(account: account)
        } else if !mayBeStored(id) {
            view.know(account: nil)
        }
        return view
    }

    /// Nil unless the trade is in memory.
    func trade(_ id: String) -> Trade? {
        Text64(id.utf8).flatMap { trades.rows.find($0) }.map { trades.rows[$0].trade }
    }

    func mayBeStored(_ id: String) -> Bool { trades.forgotten.contains(Hash64.text(Text64(id))) }

    private mutating func save(
        _ account: OrderAccount, in view: inout OrderView, _ step: inout ShardStep
    ) throws {
        view.know(account: try save(account, over: view.account, &step))
    }

    /// Commits a record, unless it is unchanged.
    mutating func save<Record: TradeRecord>(
        _ new: Record, over old: Record?, _ step: inout ShardStep
    ) throws -> Record {
        let after = new.trade
        guard after != old?.stored else { return new }
        var change = TradeChange(from: old?.stored, to: after)
        guard change.isSound else { throw ArgumentError("the change of \(after.id) is malformed") }
        _ = try save(&change, &step)
        var saved = new
        saved.stored = change.after
        return saved
    }
}
