import EdgeMachine
import EdgeMemory
import EdgeTypes
import Procedures
import Wallets

/// Books the refunds that a provider has made without the cashier.
///
/// The receipt decides once, by compare-and-set, whether such a refund moves money. Its own trade
/// follows from that decision. The refund of one priced order is a repayment of that order instead.
extension Clerk {
    func book(refund fact: ProviderFact, _ decision: CaseDecision?) throws -> FactVerdict {
        guard PaymentReport.isID(fact.payment) else {
            return .doubt(.conflict, "the refund names no payment")
        }
        let names = cashier.account(of: fact.provider).names
        var found = try receipt(of: fact.payment, under: names)
        if found == nil {
            // A refund may be reported before its payment.
            let payment = ProviderFact(
                .payment, provider: fact.provider, id: fact.payment, fen: 0, trust: fact.trust)
            let verdict = try once { try book(payment: payment) }
            switch verdict {
            case .booked, .known: found = try receipt(of: fact.payment, under: names)
            case .foreign where fact.trust > .none:
                return .doubt(.unknownPayment, "this cluster does not know the refund's payment")
            case .foreign, .doubt, .unassigned: return verdict
            }
        } else if let pending = found, pending.state == .pending {
            found = try once { try advance(receipt: pending) }
        }
        guard let receipt = found else {
            return .doubt(.conflict, "its payment was counted without a receipt")
        }
        guard receipt.state != .pending else {
            throw Rejection(.tryAgain, "receipt \(receipt.id) is not booked yet; try again")
        }
        return try book(once { ReportedRefund(fact, of: receipt, cashier) }, decision)
    }

    private func book(_ reported: ReportedRefund, _ decision: CaseDecision?) throws -> FactVerdict {
        var refund = reported
        let (receipt, fact) = (refund.receipt, refund.fact)
        for order in receipt.boughtOrders.prefix(refund.isOwn ? 1 : .max) {
            if let known = try load(Repayment.self, repaymentID(of: order, receipt, refund.number))
            {
                return try doubt(after: repay(known), refund) ?? .known(known.id)
            }
        }
        if receipt.shares.isEmpty || refund.isOfCart,
            let verdict = try bookIfMarked(refund, in: receipt, decision)
        {
            return verdict
        }
        guard fact.trust > .none else { return .foreign }
        let isCertain = fact.isConfirmed || refund.number.isEmpty || refund.isDecided
        if fact.fen == 0 || (!isCertain && cashier.providers.contains(receipt.provider)) {
            let probe = Outgoing(refund: refund.id, of: receipt, fen: fact.fen, from: "")
            let result = try ask(
                .query, probe.numbered(refund.number.isEmpty ? receipt.merchantID : refund.number))
            if result.state == .failed { return .known("") }
            guard result.confirms(fact) else {
                return refund.doubt(
                    .conflict, "the provider's query does not confirm this refund yet")
            }
            refund.fact.fen = result.fen
            if result.timeMs > 0 { refund.fact.timeMs = result.timeMs }
        }
        if let verdict = try once({ [refund] in try match(withRejected: refund) }) {
            return verdict
        }
        return try receipt.shares.isEmpty
            ? mark(refund, decision) : book(forOrders: refund, decision)
    }

    private func mark(_ refund: ReportedRefund, _ decision: CaseDecision?) throws -> FactVerdict {
        let known = refund.receipt
        var records = ReportedRefund.HandRecords()
        if known.state == .paid, known.orders.isEmpty {
            records.hasTransfer = try transfer(of: refund.fact.fen, backFrom: known) != nil
        } else if known.state == .paid, known.shares.isEmpty, let view = try order(known.orders[0])
        {
            records.orderFen =
                try view.namesCart
                ? cart(view.order.id).number("refunded") ?? 0 : view.order.refundedFen
        }
        let receipt = try change(PaymentReceipt.self, known.id) {
            guard $0.refundingWallet == known.refundingWallet,
                case .add(let outcome) = refund.match(in: $0, records)
            else { return }
            $0.add(reported: refund.id, fen: refund.fact.fen, as: outcome)
        }
        if let verdict = try bookIfMarked(refund, in: receipt, decision) { return verdict }
        if case .doubt(let problem, let reason) = refund.match(in: receipt, records) {
            return refund.doubt(problem, reason)
        }
        return refund.doubt(
            .conflict, "the refund exceeds the \(receipt.restFen) fen left of its payment")
    }

    /// Nil if the receipt does not count the refund.
    private func bookIfMarked(
        _ refund: ReportedRefund, in receipt: PaymentReceipt, _ decision: CaseDecision?
    ) throws -> FactVerdict? {
        let fact = refund.fact
        // After a loss, a receipt may count a refund of the cashier's whose own trade is gone.
        guard let mark = receipt.refund(refund.id),
            mark.isReported || (mark.counts && fact.fen > 0 && fact.trust > .none)
        else { return nil }
        let new = refund.trade(for: mark, in: receipt)
        guard [0, new.fen].contains(fact.fen) else {
            return .doubt(
                .conflict, "the provider has \(fact.fen) fen, and the books have \(new.fen)",
                trade: new.id)
        }
        if refund.isOfCart { return try clear(new, of: receipt, decision) }
        let saved = try add(new)
        return saved.isOpen ? try .booked(send(saved).id) : .known(saved.id)
    }

    // MARK: Priced orders

    /// A refund that the cashier has lost gets its old id again, so a repeated `REFUND.CREATE` finds it.
    private func repaymentID(of order: String, _ receipt: PaymentReceipt, _ number: String)
        -> String
    {
        Trade.kind(ofID: number) == .refund
            ? Repayment.counterpart(of: number, .repayment)
            : cashier.id(.repayment, of: order, Trade.providerActor, receipt.id, number)
    }

    private func book(forOrders refund: ReportedRefund, _ decision: CaseDecision?) throws
        -> FactVerdict
    {
        let (receipt, fen) = (refund.receipt, refund.fact.fen)
        let accounts = try once { try receipt.boughtOrders.compactMap(account) }
        guard accounts.count == receipt.boughtOrders.count else {
            return refund.doubt(.conflict, "an order of its payment has been lost")
        }
        let hasNameless = try once {
            accounts.contains { $0.refund(repaymentID(of: $0.order, receipt, "")) != nil }
        }
        if !refund.isDecided, refund.number.isEmpty ? receipt.refundedFen > 0 : hasNameless {
            return refund.doubt(.maybeRecorded, ReportedRefund.namelessReason)
        }
        if refund.isOfCart { return try mark(refund, decision) }
        // The cashier's own number ends with the shard of its order.
        var fitting = accounts.filter {
            $0.refundableFen >= fen && (!refund.isOwn || $0.id.suffix(4) == refund.number.suffix(4))
        }
        if refund.isDecided, let decision { fitting = decision.choose(among: fitting, fen: fen) }
        guard let order = fitting.first?.order else {
            return refund.doubt(.conflict, "no order of its payment has that much left")
        }
        // It may also be for a share that has bought nothing.
        guard refund.isDecided || (fitting.count == 1 && accounts.count == receipt.orders.count)
        else {
            return refund.doubt(
                .noWallet, "its payment is for several orders; name the payee of its order")
        }
        var plan = Repayment.Plan(.cashier)
        plan.receipt = receipt.id
        var new = Repayment(
            id: repaymentID(of: order, receipt, refund.number), order: order, fen: fen, plan: plan,
            actor: Trade.providerActor)
        (new.transaction, new.paidMs) = (refund.fact.id, refund.fact.timeMs)
        return try doubt(after: repay(add(new)), refund) ?? .booked(new.id)
    }

    /// A repayment that stays pending gets a case of its own.
    private func doubt(after repayment: Repayment, _ refund: ReportedRefund) -> FactVerdict? {
        let fits = repayment.state != .failed && [0, repayment.fen].contains(refund.fact.fen)
        return fits ? nil : refund.doubt(.conflict, "it does not fit what is left of its order")
    }

    // MARK: Top-ups

    /// The wallet's shard compares each transfer that follows a reported refund's trade, and `mark`
    /// those before its decision. This finds one that came between the two, and opens its case.
    func checkTransfers(before refund: Outgoing) throws {
        guard let receipt = try load(PaymentReceipt.self, refund.receipt),
            let id = try transfer(of: refund.fen, backFrom: receipt)
        else { return }
        try add(refund.trade.doubt(ofTransfer: id))
    }

    /// The id of a plain transfer that may record a top-up's refund.
    private func transfer(of fen: Fen, backFrom receipt: PaymentReceipt) throws -> String? {
        guard cashier.hasStore, let wallet = WalletName(receipt.wallet) else { return nil }
        let query = FinanceQueries.transfer(of: fen, backFrom: receipt)
        let found =
            try cashier.hasAllPostings
            ? rows(query, after: wallet.shard(of: cashier.shards)) : rows(query)
        return found.first?[1].text
    }
}
