import EdgeMemory
import EdgeTypes
import Wallets

/// Carries a repayment out, as far as that is possible now.
///
/// The order's account reserves the amount, the payee and the fee's wallet return their shares, the
/// money goes back, and the order records that. Every run starts at the beginning. A repayment fails
/// only for a reason that every other run finds too; after any other error it stays pending.
struct RepaymentRun: CashierSteps {
    private typealias Record = (fen: Fen, restock: Int64)

    private enum State {
        case reserving
        case addingShares
        case reservingShare
        case collecting(others: ArraySlice<Trade>)
        case readingReceipt
        case marking
        case sending
        /// What to record if the order rejects this.
        case recording(others: ArraySlice<Record>)
        case returningShare(reason: String)
        case undoing(reason: String)
        case ending
    }

    private static let resendMs: Int64 = 24 * 3_600_000

    private var state = State.reserving
    /// What the order records as refunded.
    private var listedFen: Fen
    /// What the fee's wallet of a purchase pays.
    private var shareFen: Fen = 0
    /// True if the refund empties an order whose SKU has no price.
    private var endsFreeOrder = false
    private let repayment: Repayment
    private let order: OrderID
    private let cashier: Cashier

    init(_ repayment: Repayment, of order: OrderID, _ cashier: Cashier) {
        (self.repayment, self.order, self.cashier) = (repayment, order, cashier)
        listedFen =
            switch repayment.plan.way {
            case .purchase, .outside: repayment.trade.fen
            case .surplus: repayment.plan.extraFen
            // The provider's refund of a `receipt` records its own amount.
            case .wallet, .booked, .cashier, .receipt: 0
            }
    }

    private var plan: Repayment.Plan { repayment.plan }
    private var id: String { repayment.trade.id }
    private var fen: Fen { repayment.trade.fen }
    private var accountID: String { cashier.id(.order, of: order) }
    private var shares: Trade { cashier.feeShares(of: order.text, in: plan.payer).trade }

    mutating func begin() -> CashierMove<Repayment> {
        guard repayment.trade.isOpen else { return .end(repayment) }
        guard fen > 0, !repayment.isSentByHand else { return record() }
        if plan.way == .purchase, plan.extraFen > 0 {
            state = .addingShares
            return .perform(.add(shares))
        }
        guard plan.way.usesAccount else { return collect([]) }
        return .perform(.changeAccount(accountID) { [id, fen] in $0.reserve(refund: id, fen: fen) })
    }

    mutating func resume(with answer: CoreAnswer) -> CashierMove<Repayment> {
        switch state {
        case .reserving: return reserved(answer.account)
        case .addingShares:
            state = .reservingShare
            return .perform(
                .changeShares(shares.id) { [id, plan] in $0.reserve(plan.extraFen, for: id) })
        case .reservingShare:
            shareFen = answer.trade.map { FeeShares($0).share(of: id) } ?? 0
            return collect([charge("fee", shareFen, from: plan.payer, to: plan.wallet)])
        case .collecting(let others): return collect(others)
        case .readingReceipt:
            // Its money is not in the books before it has ended.
            guard let receipt = answer.trade, receipt.state != .pending else {
                return .end(repayment)
            }
            guard receipt.state == .paid else { return fail("its payment is \(receipt.state)") }
            guard repayment.isReported else { return send(receipt) }
            state = .marking
            let reported = ReportedRefund(id: refund(of: receipt).id, fen: fen, match: .alone)
            return .perform(.change(receipt.id) { $0.add(reported) })
        case .marking:
            guard let receipt = answer.trade, receipt.counts(refund: refund(of: receipt).id) else {
                return fail("it exceeds what is left of its payment")
            }
            return send(receipt)
        case .sending:
            if answer.text("state") == "succeeded" { return record() }
            guard answer.text("state") == "failed" else { return .end(repayment) }
            let reason = answer.text("reason") ?? "the provider has rejected it"
            return plan.way == .surplus ? wait(after: answer, reason) : fail(reason)
        case .recording(let others): return recorded(answer, others)
        case .returningShare(let reason):
            state = .undoing(reason: reason)
            return .perform(.changeShares(shares.id) { [id] in $0.release(id) })
        case .undoing(let reason): return end(as: .failed, reason: reason)
        case .ending: return .end(answer.trade.flatMap { Repayment($0) } ?? repayment)
        }
    }

    mutating func recover(from code: ErrorCode, _ text: String) -> CashierMove<Repayment>? {
        guard case .recording(let others) = state else { return nil }
        return recorded(.error(code, text), others)
    }

    // MARK: The money

    private mutating func reserved(_ account: OrderAccount?) -> CashierMove<Repayment> {
        guard let account, let refund = account.refund(id), refund.fen > 0 else {
            // It may also be a run that was overtaken by one that has got the provider's rejection.
            return end(
                as: .failed, reason: "the provider has rejected it, or other refunds came first")
        }
        let terms = account.terms
        listedFen = refund.listedFen
        endsFreeOrder = terms.listedFen == 0 && account.refundableFen == 0
        guard plan.payer.isEmpty else {
            return collect([charge("payer", refund.payeeFen + refund.feeFen, from: plan.payer)])
        }
        return collect([
            charge("payee", refund.payeeFen, from: terms.payee),
            charge("fee", refund.feeFen, from: terms.feeWallet),
        ])
    }

    /// Its id names no wallet, since a user's erasure renames theirs.
    private func charge(_ role: String, _ fen: Fen, from payer: String, to payee: String = "")
        -> Trade
    {
        var charge = Trade.charge(
            id: cashier.id(.charge, [id, role], payer: payer), order: order.text, fen: fen,
            from: payer, to: payee)
        (charge.state, charge.actor) = (.succeeded, repayment.trade.actor)
        // This allows a debt. The first run does not, since the payee's money may be in transit.
        if repayment.isReported, !repayment.trade.waiting.isEmpty {
            charge.transaction = repayment.trade.transaction
        }
        return charge
    }

    private mutating func collect(_ charges: ArraySlice<Trade>) -> CashierMove<Repayment> {
        let rest = charges.drop { $0.fen == 0 }
        if let charge = rest.first {
            state = .collecting(others: rest.dropFirst())
            return .perform(.add(charge))
        }
        guard plan.way.usesProvider else { return record() }
        state = .readingReceipt
        return .perform(.load(plan.receipt))
    }

    private mutating func send(_ receipt: Trade) -> CashierMove<Repayment> {
        state = .sending
        return .perform(.send(refund: refund(of: receipt)))
    }

    func refund(of receipt: Trade) -> Trade {
        let wallet = plan.way == .receipt ? receipt.wallet : OrderAccount.escrow(of: order.text)
        let refundID =
            plan.way == .cashier
            ? Repayment.counterpart(of: id, .refund)
            : cashier.id(.refund, [receipt.id, id, "\(repayment.rejections)"], payer: wallet)
        var refund = Trade(id: refundID, kind: .refund, provider: receipt.provider, fen: fen)
        if repayment.isReported {
            (refund.transaction, refund.paidMs) = (
                repayment.trade.transaction, repayment.trade.paidMs
            )
        }
        (refund.wallet, refund.order, refund.actor) = (wallet, order.text, repayment.trade.actor)
        (refund.receipt, refund.reference) = (receipt.id, receipt.transaction)
        (refund.orderPayment, refund.totalFen) = (receipt.orderPayment, receipt.fen)
        return refund
    }

    /// No command can refund a surplus anew, so it never fails. It is sent again under a new id.
    private mutating func wait(after refund: CoreAnswer, _ reason: String) -> CashierMove<Repayment>
    {
        let isDue = cashier.nowMs - (refund.number("created") ?? 0) >= Self.resendMs
        let text =
            "the provider has rejected it (\(reason)); it is sent again every day, or pay it "
            + "yourself and resolve it as succeeded"
        state = .ending
        return .perform(
            .change(id) { [rejections = repayment.rejections] trade in
                guard var known = Repayment(trade), trade.isOpen, !known.isSentByHand,
                    known.rejections == rejections
                else { return }
                if isDue { known.rejections += 1 }
                known.trade.waiting = isDue ? "" : text
                trade = known.trade
            })
    }

    // MARK: The order's record

    /// True if the order's shard decides whether the refund fits.
    private var isDecidedByOrder: Bool { [.purchase, .outside].contains(plan.way) || fen == 0 }

    private mutating func record() -> CashierMove<Repayment> {
        let whole: Record = (listedFen, plan.restock)
        if isDecidedByOrder || plan.way == .surplus { return record([whole]) }
        // `ORDER.REFUND` may have recorded the amount or the units meanwhile.
        let parts: [Record] = [(0, plan.restock), (listedFen, 0)]
        let useful = ([whole] + parts).filter { $0 != (0, 0) }
        return record((useful + (endsFreeOrder ? [(0, 0)] : []))[...])
    }

    private mutating func record(_ choices: ArraySlice<Record>) -> CashierMove<Repayment> {
        guard let choice = choices.first else { return end(as: .succeeded) }
        state = .recording(others: choices.dropFirst())
        return .perform(
            .record(
                order, request: id, fen: choice.fen, restock: choice.restock,
                payment: plan.way == .surplus ? plan.receipt : nil))
    }

    private mutating func recorded(_ answer: CoreAnswer, _ others: ArraySlice<Record>)
        -> CashierMove<
            Repayment
        >
    {
        if answer == .outcome(.insufficient) {
            return .reject(.insufficient, "the wallet that was paid cannot cover the refund")
        }
        // A mismatch says that another run has recorded another of the choices.
        guard case .error(let code, let text) = answer, code != .mismatch else {
            return end(as: .succeeded)
        }
        guard code == .badArgument || code == .noOrder else { return .fail(answer) }
        return isDecidedByOrder && plan.way != .surplus ? fail(text) : record(others)
    }

    // MARK: The end

    private mutating func fail(_ reason: String) -> CashierMove<Repayment> {
        state = .undoing(reason: reason)
        if plan.way.usesAccount, fen > 0 {
            let isAdvanced = !plan.payer.isEmpty
            return .perform(
                .changeAccount(accountID) { [id] in $0.release(refund: id, isAdvanced: isAdvanced) }
            )
        }
        guard shareFen > 0 else { return end(as: .failed, reason: reason) }
        state = .returningShare(reason: reason)
        return .perform(.add(charge("undo", shareFen, from: plan.wallet, to: plan.payer)))
    }

    private mutating func end(as outcome: Trade.State, reason: String = "") -> CashierMove<
        Repayment
    > {
        state = .ending
        return .perform(.end(id, as: outcome, reason: reason))
    }
}
