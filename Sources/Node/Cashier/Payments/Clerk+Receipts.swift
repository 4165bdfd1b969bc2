import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// A receipt, and the reply that a signed callback gets for it.
struct Received: Sendable {
    let receipt: PaymentReceipt
    let answer: CoreAnswer
    /// The payment that it names, if its order's shard has ended that too.
    var payment: Payment?
}

extension Rejection {
    /// A query does not say how much was refunded, so all of the money waits for the refund's report.
    static let refundedEarly = Self(.mismatch, "the payment was refunded before it was booked")
    fileprivate static let noPurpose = Self(
        .noOrder, "the payment names no wallet and no order, or a user id with a leading zero")
}

extension Cashier {
    /// Takes a callback in the format of Standard Webhooks.
    public func callback(_ report: PaymentReport) -> CashierProcedure {
        CashierProcedure(self) { clerk in
            var report = report
            if Self.order(report.order) != nil, providers.contains(report.provider) {
                let new = receipt(for: report)
                let known = try clerk.load(PaymentReceipt.self, new.id)?.state
                if known == nil || known == .suspense || known == .failed {
                    report.wallet = try clerk.findPayee(of: new)
                }
            }
            return try clerk.receive(report).answer
        }
    }

    package func receipt(for report: PaymentReport) -> PaymentReceipt {
        var new = PaymentReceipt(
            id: receiptID(report.provider, report.transaction), provider: report.provider,
            fen: report.fen)
        (new.transaction, new.merchantID) = (report.transaction, report.reference)
        (new.paidMs, new.wallet) = (report.paidMs, report.wallet)
        guard !report.order.isEmpty else { return new }
        new.orders = (Self.order(report.order)?.text ?? report.order)
            .split(separator: ",", omittingEmptySubsequences: false).map(String.init)
        if new.wallet.isEmpty, booksOrders || providers.contains(new.provider) {
            new.wallet = Trade.ordersWallet
        }
        return new
    }
}

/// Receipts: money that a provider reports ends in a wallet, in an order or in suspense.
extension Clerk {
    /// The wallet that the creator of an order's payment has named; empty if there is none. An order
    /// may have several payments, and only the provider knows which was paid.
    fileprivate func findPayee(of receipt: PaymentReceipt) throws -> String {
        let result = try ask(.query, receipt)
        if Trade.kind(ofID: result.reference) == .payment,
            let payment = try load(Payment.self, result.reference),
            payment.provider == receipt.provider, payment.orders == receipt.orders
        {
            return payment.wallet
        }
        var noted = PaymentReport(
            provider: receipt.provider, transaction: receipt.transaction, fen: receipt.fen)
        noted.read(note: result.note)
        return Cashier.order(noted.order)?.text == receipt.orders.first ? noted.wallet : ""
    }

    func receipt(of transaction: String, under names: [String]) throws -> PaymentReceipt? {
        for name in names {
            if let known = try load(PaymentReceipt.self, cashier.receiptID(name, transaction)) {
                return known
            }
        }
        return nil
    }

    /// True if a payment is counted under one of the names, with or without a receipt.
    func isCounted(_ transaction: String, under names: [String]) throws -> Bool {
        let payment = cashier.short(transaction)
        return try names.contains { name in
            let found = try send(
                .paymentFind, ["provider": name], bytes: ["payment": payment.bytes]
            ).value
            guard let seen = found.storePosition else { return found != .null }
            return try !rows(
                PaymentQuery.query(provider: Text64(name), payment: payment, seen: seen)
            ).isEmpty
        }
    }

    /// A bill does not always tell an account's apps apart, so the money may have been booked under
    /// the name of another.
    func newReceipt(for reported: PaymentReport) throws -> PaymentReceipt {
        try once {
            var report = reported
            let others = cashier.account(of: report.provider).names.filter { $0 != report.provider }
            if let known = try receipt(of: report.transaction, under: others) {
                report.provider = known.provider
            }
            return cashier.receipt(for: report)
        }
    }

    /// The one way in which a provider's money enters: its receipt is added, and then applied.
    ///
    /// - Parameter problem: why the money must go into suspense instead.
    /// - Parameter isRefunded: true if no later report may apply the money.
    func receive(_ report: PaymentReport, problem: Rejection? = nil, isRefunded: Bool = false)
        throws -> Received
    {
        try once {
            var new = try newReceipt(for: report)
            let hasPurpose = !new.orders.isEmpty || !new.wallet.isEmpty
            guard let problem = problem ?? (hasPurpose ? nil : .noPurpose) else {
                return try accept(new)
            }
            new.misfit(problem.text, forGood: isRefunded, isCounted: try isCountedAlone(new))
            return Received(receipt: try add(new), answer: problem.answer)
        }
    }

    /// True if an earlier release has counted the payment, and kept no receipt.
    private func isCountedAlone(_ receipt: PaymentReceipt) throws -> Bool {
        guard try isCounted(receipt.transaction, under: [receipt.provider]) else { return false }
        guard receipt.orders.count == 1, let order = Cashier.order(receipt.orders[0]) else {
            return true
        }
        return try load(cashier.claimID(of: receipt.transaction, for: order)) == nil
    }

    /// A report that fits replaces one that did not, as long as the money is untouched in suspense.
    private func accept(_ new: PaymentReceipt) throws -> Received {
        var receipt = try add(new)
        // The other report may not fit its orders, and has not been checked yet.
        if receipt.state == .pending, !receipt.orders.isEmpty, !receipt.agrees(with: new) {
            receipt = try apply(receipt).receipt
        }
        if receipt.isReplaceable {
            if !new.orders.isEmpty,
                let problem = try problem(paying: new.fen, for: new.orders, views(of: new.orders))
            {
                return Received(receipt: receipt, answer: problem.answer)
            }
            receipt = try change(receipt) { $0.replace(by: new) }
        }
        guard receipt.agrees(with: new), !receipt.wasSuspended || !receipt.orderPayment.isEmpty
        else { return Received(receipt: receipt, answer: conflict(receipt)) }
        return try apply(receipt)
    }

    private func conflict(_ receipt: PaymentReceipt) -> CoreAnswer {
        .error(.mismatch, PaymentQuery.mismatch(cashier.short(receipt.transaction)))
    }

    func advance(receipt: PaymentReceipt) throws -> PaymentReceipt {
        guard receipt.state == .due else { return try apply(receipt).receipt }
        guard try mayRefundUnasked(receipt) else {
            return try change(receipt) {
                guard $0.state == .due else { return }
                $0.state = .suspense
                $0.reason += "; after a restore or a loss, check whether it was delivered"
            }
        }
        // No client can use the empty request id.
        _ = try refund(receipt, request: "", fen: receipt.fen, actor: "")
        return try find(PaymentReceipt.self, receipt.id)
    }

    /// Tops up the wallet or pays the orders, and ends the receipt with the outcome.
    func apply(_ receipt: PaymentReceipt) throws -> Received {
        guard receipt.shares.isEmpty, !receipt.isSuspendedForGood else {
            return Received(
                receipt: receipt, answer: .outcome(receipt.hasBought ? .repeat : .refund))
        }
        let payment = cashier.short(receipt.transaction)
        let isNew = receipt.state == .pending && !receipt.orders.isEmpty
        let views = try isNew ? views(paidBy: receipt) : []
        if isNew, try !hasPaid(views, with: receipt) {
            if let problem = try problem(paying: receipt.fen, for: receipt.orders, views) {
                let isCounted = try isCountedAlone(receipt)
                let ended = try change(receipt) {
                    if $0.agrees(with: receipt) {
                        $0.misfit(problem.text, forGood: false, isCounted: isCounted)
                    }
                }
                return Received(receipt: ended, answer: problem.answer)
            }
            if let paid = views.first(where: {
                $0.account != nil && $0.order.payment == payment.description
            }) {
                let reason =
                    "ORDER.PAY has recorded this very payment for order \(paid.order.id.text); "
                    + "settle it to that order's payee"
                let ended = try change(receipt) {
                    if $0.agrees(with: receipt) { $0.suspend(reason, forGood: true) }
                }
                return Received(receipt: ended, answer: .error(.mismatch, reason))
            }
            if views[0].account != nil { return try apply(receipt, to: views) }
        }
        guard receipt.orders.count == 1, let order = Cashier.order(receipt.orders[0]) else {
            guard let wallet = WalletName(receipt.wallet) else {
                throw Rejection.missing(receipt.id)
            }
            return try count(receipt, for: .topUp(wallet), as: payment)
        }
        // An order knows a payment by its id alone, so a second provider's gets a prefix.
        let id = cashier.claimID(of: receipt.transaction, for: order)
        let first = try add(NameClaim(id: id, provider: receipt.provider, state: .closed))
        let name =
            first.provider == receipt.provider
            ? payment : cashier.short("\(receipt.provider):\(receipt.transaction)")
        let paysCart = try isForCart(receipt, views.first ?? self.order(order.text))
        return try count(receipt, for: paysCart ? .cart(order) : .order(order), as: name)
    }

    /// An earlier release has taken a cart's id for its first line, so a repeat is checked too.
    private func isForCart(_ receipt: PaymentReceipt, _ named: OrderView?) throws -> Bool {
        guard let named, named.namesCart else { return false }
        return try problem(paying: receipt.fen, for: receipt.orders, [named]) == nil
    }

    /// True if the receipt has paid the SKU's price, so that a price that came later does not count.
    private func hasPaid(_ views: [OrderView], with receipt: PaymentReceipt) throws -> Bool {
        guard views.count == 1, case let order = views[0].order, order.listedFen == receipt.fen,
            order.payment == cashier.short(receipt.transaction).description
        else { return false }
        return try load(cashier.claimID(of: receipt.transaction, for: order.id)) != nil
    }

    private func count(_ receipt: PaymentReceipt, for purpose: PaymentTake.Purpose, as name: Text64)
        throws -> Received
    {
        let payment = cashier.short(receipt.transaction)
        // What becomes of the money if it buys nothing. Only the team can return unapplied money.
        let isBooked = name != payment || !receipt.wallet.isEmpty
        let unbought: Trade.State =
            cashier.providers.contains(receipt.provider) ? .due : isBooked ? .suspense : .unapplied
        let take = PaymentTake(
            provider: Text64(receipt.provider), payment: payment, fen: receipt.fen, for: purpose,
            orderPayment: name, isCashiers: unbought != .unapplied)
        var answer = try attempt { try run(take) }.answer
        // The receipt, and not the order, says whether the provider has sent the money back.
        if answer == .outcome(.refunded) { answer = .outcome(.refund) }
        var (state, reason) = (Trade.State.paid, "")
        if case .error(let code, let text) = answer {
            guard code == .mismatch || code == .noOrder else { throw Rejection(code, text) }
            // The amount is checked first, so a mismatch of a counted id is with an earlier payment.
            let isTaken =
                try code == .mismatch && isCounted(receipt.transaction, under: [receipt.provider])
            (state, reason) = (isTaken ? .failed : .suspense, text)
        } else if answer == .outcome(.refund) {
            state = unbought
            reason = "order \(receipt.orders[0]) was paid already, or can no longer be paid"
        }
        // The outcome stands even if the receipt has to be ended later.
        let ended = try ifPossible {
            try change(receipt) {
                guard $0.state == .pending, $0.agrees(with: receipt) else { return }
                ($0.state, $0.reason) = (state, reason)
                if case .outcome = answer { $0.orderPayment = name.description }
                if state != .paid { $0.wallet = "" }
            }
        }
        return Received(receipt: ended ?? receipt, answer: answer)
    }

    /// `PAYMENT.SETTLE`.
    func settle(_ receipt: PaymentReceipt, into wallet: String, actor: String) throws
        -> PaymentReceipt
    {
        let settled = try change(receipt) { $0.settle(into: wallet, by: actor) }
        guard settled.state == .settled, Trade.wallet(settled.wallet, mayBe: wallet) else {
            throw Rejection(
                .mismatch, "receipt \(settled.id) is \(settled.state), so none of it is in suspense"
            )
        }
        if settled.orders.count == 1 {
            try tell(
                order: settled.orders[0], ofRefund: settled.id, fen: settled.settledFen,
                payment: settled.orderPayment)
        }
        return settled
    }
}
