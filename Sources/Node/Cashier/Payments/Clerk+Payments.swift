import EdgeMachine
import EdgeTypes
import Procedures
import Wallets

extension Cashier {
    /// Takes a provider's own notification. Any reply but an error says that the money is recorded.
    public func notified(_ report: PaymentReport) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            try clerk.take(report).map { .body($0.trade.reply) } ?? .ok
        }
    }

    /// Pays a pending payment of a provider that has no money and no records of its own.
    public func pretendPaid(_ id: String, at provider: String) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            let payment = try clerk.find(Payment.self, id)
            guard payment.provider == provider else { throw Rejection.missing(id) }
            // A check closes the payment if it finds the order paid by an interrupted attempt.
            guard try payment.state != .closed || clerk.receipt(of: id, under: [provider]) != nil
            else {
                throw Rejection(.mismatch, "payment \(id) is closed")
            }
            let report = PaymentReport(provider: provider, transaction: id, fen: payment.fen)
            return try .body(clerk.pay(payment, with: report).trade.reply)
        }
    }
}

/// Payments: started, queried, closed, and ended by their receipts.
extension Clerk {
    func create(_ requested: Payment, for user: UserName?) throws -> Payment {
        let own = Cashier.ownOrder(among: requested.orders)
        let new = try salted(requested, payer: own.map(OrderAccount.escrow) ?? "")
        let payment = try once {
            guard !new.orders.isEmpty else { return try add(new) }
            do {
                // A phone's user and a payee's region are not checked in the order's step.
                let views: [OrderView]
                if let own, user == nil, new.wallet == Trade.ordersWallet {
                    views = try view(of: own, after: .add(record: new.bytes)).map { [$0] } ?? []
                } else {
                    views = try self.views(of: new.orders)
                }
                if let added = views.first?.payment { return added }
                if views.count < new.orders.count,
                    let missing = try problem(paying: 0, for: new.orders, views)
                {
                    throw missing
                }
                return try add(
                    decide {
                        try OrderRules.open(
                            new, for: views, user: user?.description, nowMs: cashier.nowMs)
                    })
            } catch let problem as Rejection {
                // A repeated request finds its payment, whatever has become of the orders.
                guard problem.code != .unknown, let known = try load(Payment.self, new.id) else {
                    throw problem
                }
                return known
            }
        }
        guard
            (payment.provider, payment.fen, payment.orders) == (new.provider, new.fen, new.orders),
            Trade.wallet(
                payment.wallet.isEmpty ? Trade.ordersWallet : payment.wallet, mayBe: new.wallet),
            payment.payer.isEmpty || payment.payer == new.payer,
            payment.method.isEmpty || payment.method == new.method
        else { throw Rejection.reusedRequest(payment) }
        guard payment.isOpen, !payment.hasCheckout else { return try renewLink(of: payment) }
        return try take(start(payment), for: payment, ending: .failed)
    }

    /// Queries a pending payment, and closes it if its time is over or one of its orders has ended.
    func watch(_ payment: Payment) throws -> Payment {
        guard cashier.nowMs < payment.expiresMs else { return try poll(payment, isClosing: true) }
        let orders = try ifPossible { try views(of: payment.orders) } ?? []
        let isClosing = orders.contains { !$0.order.isReserved }
        let polled = try poll(payment, isClosing: isClosing)
        return isClosing ? polled : try renewLink(of: polled)
    }

    /// The same request gives a new link for the same payment. A rejection ends nothing here,
    /// because the payer may just have paid.
    private func renewLink(of payment: Payment) throws -> Payment {
        guard payment.isOpen, payment.linkMs > 0,
            abs(cashier.nowMs - payment.linkMs) >= Trade.linkRenewalMs,
            payment.expiresMs - cashier.nowMs >= Payment.leastPayingMs,
            let result = try ifPossible({ try ask(.start, payment) }), result.state == .pending,
            !result.url.isEmpty
        else { return payment }
        return try change(payment) {
            if $0.isOpen { ($0.url, $0.linkMs) = (result.url, cashier.nowMs) }
        }
    }

    func close(payment id: String) throws -> Payment {
        let trade = try find(id)
        guard let payment = Payment(trade) else {
            throw Rejection(
                .badArgument, "\(id) is a \(trade.kind); only a payment or a payout can be closed")
        }
        return payment.isOpen ? try poll(payment, isClosing: true) : payment
    }

    private func poll(_ payment: Payment, isClosing: Bool) throws -> Payment {
        var result = try ask(.query, payment)
        // Alipay knows a payment only once the payer has opened it, which is possible until it expires.
        if result.state == .absent, cashier.nowMs < payment.expiresMs { return payment }
        if result.state == .pending, isClosing { result = try ask(.close, payment) }
        return try take(result, for: payment, ending: .closed)
    }

    private func take(_ result: ProviderResult, for payment: Payment, ending: Trade.State) throws
        -> Payment
    {
        switch result.state {
        case .succeeded:
            var report = PaymentReport(
                provider: payment.provider, transaction: result.transaction, fen: result.fen)
            report.paidMs = result.timeMs
            // Without a checkout, it was paid before a restore, and its creator is repeating its
            // requests. Those include the refund.
            let isRefunded = result.isRefunded && payment.hasCheckout
            return try pay(payment, with: report, isRefunded: isRefunded)
        case .failed, .absent:
            return try change(payment) { $0.end(as: ending, reason: result.reason) }
        case .pending, .incomplete:
            return try change(payment) {
                guard $0.isOpen, !$0.hasCheckout else { return }
                ($0.qr, $0.url, $0.parameters) = (result.qr, result.url, result.parameters)
                if $0.method == "h5", $0.hasCheckout, cashier.account(of: $0.provider).renewsLinks {
                    $0.linkMs = cashier.nowMs
                }
            }
        }
    }

    /// Books a report, and returns its payment if the cashier has started that.
    @discardableResult
    func take(_ report: PaymentReport) throws -> Payment? {
        try once {
            let isOwn = Trade.kind(ofID: report.reference) == .payment
            // The provider carries all that the payment of priced orders knows. So only an old report,
            // which may be another installation's, needs that payment first.
            let isComplete =
                report.wallet.isEmpty && !report.order.isEmpty
                && !Payment.isLongAgo(report.paidMs, before: cashier.nowMs)
            let received = try !isOwn || isComplete ? receive(report) : nil
            if let ended = received?.payment { return ended }
            guard isOwn, let payment = try load(Payment.self, report.reference),
                payment.provider == report.provider
            else {
                if received == nil { _ = try receive(report) }
                return nil
            }
            return try received.map { try end(payment, with: $0) } ?? pay(payment, with: report)
        }
    }

    fileprivate func pay(_ payment: Payment, with reported: PaymentReport, isRefunded: Bool = false)
        throws -> Payment
    {
        var report = reported
        (report.reference, report.wallet) = (payment.id, payment.wallet)
        report.order = payment.orders.joined(separator: ",")
        var problem: Rejection? = isRefunded ? .refundedEarly : nil
        if report.fen != payment.fen {
            problem = Rejection(
                .mismatch, "payment \(payment.id) is of \(payment.fen) fen, not \(report.fen)")
        }
        let isForeign = payment.isYounger(than: report.paidMs, nowMs: cashier.nowMs)
        if isForeign {
            problem = Rejection(
                .mismatch,
                "it was paid before payment \(payment.id) was created; another installation, or "
                    + "this one before a restore, has used the request id")
        }
        return try end(
            payment, with: receive(report, problem: problem, isRefunded: isRefunded || isForeign))
    }

    private func end(_ payment: Payment, with received: Received) throws -> Payment {
        if let ended = received.payment { return ended }
        let receipt = received.receipt
        guard receipt.state != .pending else {
            throw Rejection(.unknown, "receipt \(receipt.id) is not booked yet; try again")
        }
        return try change(payment) { $0.end(with: receipt) }
    }
}
