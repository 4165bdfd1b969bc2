import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// Reads an order's view, and the parts of it that `OrderRules` asks for.
extension Clerk {
    /// Asks a rule until it has all that it needs.
    ///
    /// - Parameter request: the refund that is being decided, if any.
    func decide<Decision>(
        _ view: inout OrderView, for request: RefundRequest? = nil,
        _ rule: (OrderView) throws -> Decision
    ) throws -> Decision {
        while true {
            do { return try rule(view) } catch OrderHalt.needs(let parts) {
                view = try once { try reading { try fill(view, with: parts, request) } }
            } catch OrderHalt.rejected(let reason, let order) {
                throw Rejection(reason, order)
            }
        }
    }

    /// The same for a rule that needs no more than the orders' accounts.
    func decide<Decision>(_ rule: () throws -> Decision) throws -> Decision {
        do { return try rule() } catch OrderHalt.rejected(let reason, let order) {
            throw Rejection(reason, order)
        }
    }

    /// An order with its account; nil if there is no such order.
    ///
    /// - Parameter refund: the request id of a refund to look up.
    func view(of text: String, refund: String = "") throws -> OrderView? {
        try once { try order(text, refund: Text64(refund)).map(withAccount) }
    }

    /// The same after its shard has taken a step, or has left that to the caller.
    func view(of text: String, after step: @autoclosure () -> OrderStep) throws -> OrderView? {
        try once {
            guard let id = Cashier.order(text), Cashier.takesSteps(id) else {
                return try view(of: text)
            }
            return try send(step(), to: id).flatMap { OrderView($0.value) }.map(withAccount)
        }
    }

    /// Up to the first order that does not exist.
    func views(of orders: [String]) throws -> [OrderView] {
        try once {
            var found: [OrderView] = []
            for text in orders {
                guard let next = try view(of: text) else { break }
                found.append(next)
            }
            return found
        }
    }

    func find(order text: String, refund: String = "") throws -> OrderView {
        try view(of: text, refund: refund).existing(text)
    }

    /// An order with its whole receipt, its refunds and its cases.
    func history(of text: String) throws -> OrderView {
        try once {
            try reading {
                var view = try find(order: text)
                if view.receipt != nil { view.know(source: try source(of: view)) }
                return try fill(view, with: [.source, .history])
            }
        }
    }

    /// `ORDER.DETAILS`.
    func details(_ view: OrderView) throws -> CoreAnswer {
        .body(try once { try reading { try fill(view, with: [.source, .history]) } }.details)
    }

    func account(of order: String) throws -> OrderAccount? {
        try load(OrderAccount.self, cashier.accountID(of: order))
    }

    func withAccount(_ view: OrderView) throws -> OrderView { try fill(view, with: .account) }

    private func fill(
        _ known: OrderView, with parts: OrderView.Parts, _ request: RefundRequest? = nil
    )
        throws -> OrderView
    {
        var view = known
        func lacks(_ part: OrderView.Parts) -> Bool {
            parts.contains(part) && !view.known.contains(part)
        }
        if lacks(.account) {
            view.know(account: try reading { try account(of: view.order.id.text) })
        }
        if lacks(.source) { view.know(source: try once { try source(of: view) }) }
        if lacks(.requested) {
            view.know(requested: try request.flatMap { try load(Repayment.self, $0.id) })
        }
        if lacks(.providers) { view.know(providers: Array(cashier.providers)) }
        if lacks(.fee) { view.know(fee: try once { try fee(of: view) }) }
        if lacks(.cart) {
            let info = try cart(view.order.id)
            guard let fen = info.number("payable") ?? info.number("fen") else {
                throw Rejection(
                    .tryAgain, "the reply about cart \(view.order.id.text) is malformed")
            }
            view.know(cartFen: fen)
        }
        guard lacks(.history) else { return view }
        let ids = view.funded?.refunds.map(\.id) ?? view.receipt?.refunds.map(\.id) ?? []
        var refunds = try ids.compactMap { try load($0) }
        if view.funded == nil {
            // The provider's own refund stands for a repayment that was sent again.
            refunds.removeAll {
                Repayment($0).map { $0.plan.way == .receipt && !$0.isOwed } ?? false
            }
        }
        let owed = refunds.filter { Repayment($0)?.isOwed == true }.map {
            TradeCase.id(about: $0.id)
        }
        view.know(refunds: refunds, cases: try (view.holds + owed).compactMap(openCase))
        return view
    }

    // MARK: Its source

    private func source(of view: OrderView) throws -> OrderView.Source {
        if let account = view.funded {
            guard let source = try load(account.source) else { return .lost }
            return try OrderCharge(source).map { .charge(payer: $0.payer) }
                ?? .receipt(decode(PaymentReceipt.self, source))
        }
        if view.account != nil, let funds = try funds(view.order.payment, for: view.order.id) {
            // Funds end after they have reached the account, so that is read again.
            let mayArrive = funds.isOpen || PaymentReceipt(funds)?.isReplaceable == true
            if try mayArrive || account(of: view.order.id.text)?.isPaid == true { return .paying }
        }
        // Even if a provider has reported a cart's payment, its receipt is no single line's.
        guard view.order.cart == nil else { return .outside }
        if let found = try source(paying: view.order.id, as: view.order.payment) { return found }
        guard view.books == nil else { return .outside }
        return try run(PayeeFind(view.order.id)).text("payee").map { .purchase(payee: $0) }
            ?? .outside
    }

    /// The receipt or the charge that a priced order knows as this payment. A caller's own id of a
    /// payment may look like theirs.
    func funds(_ payment: String, for order: OrderID) throws -> Trade? {
        guard Trade.namesFunds(payment) else { return nil }
        return try load(payment).flatMap { $0.orders.contains(order.text) ? $0 : nil }
    }

    /// Nil unless the cashier has taken the payment that a plain order knows by this id.
    ///
    /// - Parameter hasBought: false to take a receipt also if its money has bought nothing.
    func source(paying order: OrderID, as payment: String, hasBought: Bool = true) throws
        -> OrderView.Source?
    {
        var isLost = false
        for provider in cashier.providers.sorted() {
            // A second provider's payment has that provider's name as a prefix.
            let bare =
                payment.hasPrefix(provider + ":")
                ? [String(payment.dropFirst(provider.count + 1))] : []
            for transaction in [payment] + bare {
                // The claim is on the order's shard, and the receipt may be in another region.
                let claim =
                    try Cashier.takesSteps(order)
                    ? load(cashier.claimID(of: transaction, for: order)) : nil
                guard claim != nil || !Cashier.takesSteps(order) else { continue }
                guard let receipt = try receipt(of: transaction, under: [provider]) else {
                    isLost = isLost || claim?.provider == provider
                    continue
                }
                guard receipt.orders == [order.text] else { continue }
                if receipt.state == .pending { return .paying }
                if receipt.orderPayment == payment {
                    return receipt.state == .paid || !hasBought ? .receipt(receipt) : nil
                }
            }
        }
        return isLost ? .lost : nil
    }

    // MARK: A purchase's fee

    func fee(of view: OrderView) throws -> OrderView.Fee? {
        guard case .purchase(let payee) = view.source else { return nil }
        let order = view.order.id
        var (taken, isReversed) = (view.bookedFee, false)
        if !Cashier.takesSteps(order) || view.books == nil, cashier.hasStore,
            let posted = try postedFee(of: order, payee: payee)
        {
            (taken, isReversed) = (
                (posted.payee.description, posted.fen), try reversal(of: posted) != nil
            )
        }
        guard let (wallet, fen) = taken else { return nil }
        let id = cashier.feeSharesID(of: order.text, in: wallet)
        let shares = try load(FeeShares.self, id) ?? FeeShares(id: id, state: .closed)
        // Release 0.3.0 reversed a fee without its shares.
        guard shares.isClosed || !isReversed else { return nil }
        let last = try shares.lastRepayment.flatMap { try load(Repayment.self, $0) }
        return .init(
            wallet: wallet, fen: fen, shares: shares, pending: last?.isOpen == true ? last : nil)
    }

    /// The fee of an earlier or an archived order, from the store's postings.
    private func postedFee(of order: OrderID, payee: String) throws -> ReversalLeg? {
        var found = try send(.buyerSeek, ["order": order.text]).value
        if case .integer(let sequence) = found {
            var query = PurchaseQuery.query(order)
            query.seen = (order.shard, UInt64(clamping: sequence))
            found = try rows(query).first?[1].replyValue ?? .null
        }
        guard case .text(let name) = found, let buyer = WalletName(name) else { return nil }
        let paid = try rows(
            PurchaseQuery.payment(of: order, by: buyer), after: buyer.shard(of: cashier.shards))
        // A buyer who has paid their own wallet has no posting.
        guard let id = paid.first?[1].text.flatMap({ TransferID($0) }) else { return nil }
        let postings = try rows(FinanceQueries.postings(of: payee, beside: id)).compactMap(
            StoredPosting.init)
        return postings.first { $0.kind == "fee" }?.leg
    }
}

extension OrderView? {
    func existing(_ order: String) throws -> OrderView {
        guard let self else { throw Rejection.missing(order: order) }
        return self
    }
}

extension Rejection {
    init(_ reason: OrderRejection, _ order: OrderID) {
        self.init(reason.code, reason.text(of: order))
    }
}
