import EdgeMachine
import EdgeMemory
import EdgeTypes
import Wallets

/// Carries repayments out.
///
/// The order's account reserves the amount, the payee and the fee's wallet return their shares, the
/// money goes back, and the order records that. Every run starts at the beginning. A repayment fails
/// only for a reason that every other run finds too; after any other error it stays pending.
extension Clerk {
    private enum Sending {
        case pending, succeeded
        case impossible(String)
        case rejected(Outgoing)
    }

    /// Does what can be done now. It is never rejected, since later runs deal with any error.
    @discardableResult
    func repay(_ repayment: Repayment) throws -> Repayment {
        guard repayment.isOpen else { return repayment }
        do { return try once { try carryOut(repayment) } } catch let rejection as Rejection {
            let needsPerson = [.insufficient, .frozen].contains(rejection.code)
            // The provider has paid a reported refund already, so the books must not lag for long.
            let isLate = repayment.isReported && cashier.nowMs - repayment.createdMs > 600_000
            guard needsPerson || isLate else { return repayment }
            return try ifPossible {
                try change(Repayment.self, repayment.id) {
                    if $0.isOpen { $0.waiting = .other(rejection.text) }
                }
            } ?? repayment
        }
    }

    private func carryOut(_ repayment: Repayment) throws -> Repayment {
        switch repayment.stage {
        case .owed:
            try hold(rejected: repayment, for: TradeCase.id(about: repayment.id))
            return repayment
        case .covered: return try withdraw(covered: repayment)
        case .paying where repayment.rejections > 0:
            try endHolds([repayment.order], for: TradeCase.id(about: repayment.id))
        case .paying, .failing: break
        }
        try signCase(with: repayment)
        switch repayment.plan.way {
        case .surplus: return try returnSurplus(repayment)
        case _ where repayment.fen == 0, .purchase, .outside:
            return try repayThroughOrder(repayment)
        case .cashier, .cleared: return try repayFromEscrow(repayment)
        case .receipt: return try repayThroughReceipt(repayment)
        case .wallet, .booked:
            return try plainReceipt(of: repayment).map { try repay(redirected: repayment, of: $0) }
                ?? repayFromEscrow(repayment)
        }
    }

    private func repayThroughReceipt(_ repayment: Repayment) throws -> Repayment {
        // The receipt orders the refunds, so the loser of a race ends before it needs any money.
        if repayment.rejections == 0, !repayment.isReported, try !reserveOnReceipt(repayment) {
            return try end(repayment, failing: "other refunds came first")
        }
        switch try sendBack(repayment) {
        case .pending: return repayment
        case .impossible(let reason): return try end(repayment, failing: reason)
        case .rejected(let refund):
            var next = repayment
            next.rejections += 1
            if repayment.stage == .paying, try reserveOnReceipt(next) {
                return try owe(repayment, after: refund)
            }
            // If other refunds have left too little, the case decides about the rest.
            _ = try openRejectedCase(of: repayment, refund)
            return try end(repayment, failing: refund.reason)
        case .succeeded:
            // The provider's refund has recorded its amount, and the units too if it has the request id.
            if repayment.plan.restock > 0 {
                try record(repayment, fen: 0, restock: repayment.plan.restock)
            }
            return try end(repayment)
        }
    }

    /// A plain order's money goes from its payee through the order's escrow to its destination.
    private func repay(redirected repayment: Repayment, of receipt: PaymentReceipt) throws
        -> Repayment
    {
        guard try reserveOnReceipt(repayment) else {
            return try end(repayment, failing: "other refunds came first")
        }
        try collect(repayment.fen, from: receipt.wallet, as: "payee", for: repayment)
        try recordWhatFits(repayment, fen: repayment.fen)
        return try end(repayment)
    }

    /// Nil unless the repayment is for an order without a price that a provider has paid.
    func plainReceipt(of repayment: Repayment) throws -> PaymentReceipt? {
        guard !repayment.plan.receipt.isEmpty, ![.cashier, .cleared].contains(repayment.plan.way)
        else { return nil }
        return try load(PaymentReceipt.self, repayment.plan.receipt).flatMap {
            $0.shares.isEmpty ? $0 : nil
        }
    }

    /// False if other refunds have left too little of a plain order's payment.
    private func reserveOnReceipt(_ repayment: Repayment) throws -> Bool {
        let receipt = try find(PaymentReceipt.self, repayment.plan.receipt)
        let next = refund(for: repayment, of: receipt)
        // A run that was overtaken may find the mark of an attempt that has failed since.
        let saved = try change(receipt) {
            repayment.rejections == 0
                ? $0.reserve(next) : $0.reserve(next, forRejected: repayment.id)
        }
        return try saved.counts(refund: next.id) || load(next.id) != nil
    }

    private func owe(_ repayment: Repayment, after refund: Outgoing) throws -> Repayment {
        let saved = try change(repayment) { $0.owe(after: refund, attempt: repayment.rejections) }
        return saved.isOwed ? try repay(saved) : saved
    }

    /// Frees the amount for the provider's own refund, which includes it.
    private func withdraw(covered repayment: Repayment) throws -> Repayment {
        if let receipt = try plainReceipt(of: repayment) {
            try change(receipt) { $0.release(refund(for: repayment, of: receipt)) }
        } else {
            try changeAccount(of: repayment.order) {
                $0.endHold(for: TradeCase.id(about: repayment.id))
                $0.release(refund: repayment.id, isAdvanced: !repayment.plan.payer.isEmpty)
            }
        }
        return try end(repayment, failing: repayment.reason)
    }

    private func repayFromEscrow(_ repayment: Repayment) throws -> Repayment {
        let (id, plan) = (repayment.id, repayment.plan)
        let account = try changeAccount(of: repayment.order) {
            $0.reserve(refund: id, fen: repayment.fen)
        }
        guard let refund = account.refund(id), refund.fen > 0 else {
            // It may also be a run that was overtaken by one that has got the provider's rejection.
            return try end(
                repayment, failing: "the provider has rejected it, or other refunds came first")
        }
        precondition(
            refund.payeeFen + refund.feeFen <= refund.fen, "a refund takes more than it returns")
        if plan.payer.isEmpty {
            try collect(refund.payeeFen, from: account.terms.payee, as: "payee", for: repayment)
            try collect(refund.feeFen, from: account.terms.feeWallet, as: "fee", for: repayment)
        } else {
            try collect(
                refund.payeeFen + refund.feeFen, from: plan.payer, as: "payer", for: repayment)
        }
        func fail(_ reason: String, heldBy hold: String?) throws -> Repayment {
            try changeAccount(of: repayment.order) {
                if let hold, $0.refund(id)?.fen != 0 { $0.hold(for: hold) }
                $0.release(refund: id, isAdvanced: !plan.payer.isEmpty)
            }
            return try end(repayment, failing: reason)
        }
        let ended: Repayment
        switch plan.way.usesProvider ? try sendBack(repayment) : .succeeded {
        case .pending: return repayment
        case .impossible(let reason): ended = try fail(reason, heldBy: nil)
        case .rejected(let sent) where repayment.stage == .paying:
            ended = try owe(repayment, after: sent)
        case .rejected(let sent):
            ended = try fail(sent.reason, heldBy: openRejectedCase(of: repayment, sent))
        case .succeeded:
            try recordWhatFits(
                repayment, fen: refund.enteredFen,
                endsFreeOrder: account.enteredFen == 0 && account.refundableFen == 0)
            ended = try end(repayment)
        }
        try ifPossible { try reviewHolds(of: account) }
        return ended
    }

    /// The order's own shard decides whether the refund fits, and moves a purchase's money.
    private func repayThroughOrder(_ repayment: Repayment) throws -> Repayment {
        let (id, plan) = (repayment.id, repayment.plan)
        var shares: FeeShares?
        if !plan.feeWallet.isEmpty, repayment.fen > 0 {
            do { shares = try reserveShare(of: repayment) } catch let rejection as Rejection
                where rejection.code == .badArgument
            {
                // Another run may have given it its share, and recorded it, since the order was read.
                shares = try feeShares(of: repayment.order, in: plan.feeWallet)
                guard shares?.share(of: id) == nil else { return try repayThroughOrder(repayment) }
                return try end(repayment, failing: rejection.text)
            }
        }
        let shareFen = shares?.share(of: id) ?? 0
        try collect(shareFen, from: plan.feeWallet, to: plan.seller, as: "fee", for: repayment)
        let reason = try record(repayment, fen: repayment.fen, restock: plan.restock)?.text
        if reason != nil, let shares, shareFen > 0 {
            try collect(shareFen, from: plan.seller, to: plan.feeWallet, as: "undo", for: repayment)
            try change(shares) { $0.release(id) }
        }
        return try end(repayment, failing: reason)
    }

    /// Gives a refund its place among those of a purchase with a fee. The rules decide it again, on the
    /// order as it is after the last of them.
    private func reserveShare(of repayment: Repayment) throws -> FeeShares {
        while true {
            let reserved: FeeShares? = try once {
                let shares = try feeShares(of: repayment.order, in: repayment.plan.feeWallet)
                guard shares.share(of: repayment.id) == nil else { return shares }
                if let last = shares.lastRepayment, let other = try load(Repayment.self, last) {
                    try repay(other)
                }
                var view = try find(order: repayment.order, refund: repayment.entryName)
                guard view.order.namedRefund == nil else { return shares }
                view.know(source: .purchase(payee: repayment.plan.seller))
                let new = try decide(&view) { try OrderRules.begin(RefundRequest(repayment), $0) }
                let version = shares.stored.version
                let saved = try change(shares) {
                    guard $0.stored.version == version else { return }
                    $0.reserve(new.repayment.plan.feeFen, for: repayment.id)
                }
                let isDone = saved.stored.version == version || saved.share(of: repayment.id) != nil
                return isDone ? saved : nil
            }
            if let reserved { return reserved }
        }
    }

    func feeShares(of order: String, in wallet: String) throws -> FeeShares {
        try add(FeeShares(id: cashier.feeSharesID(of: order, in: wallet), state: .closed))
    }

    /// No command can refund a surplus anew, so a rejected one is sent again under a new id.
    private func returnSurplus(_ repayment: Repayment) throws -> Repayment {
        switch repayment.fen == 0 || repayment.isSettledByHand
            ? .succeeded : try sendBack(repayment)
        {
        case .pending: return repayment
        case .impossible(let reason): return try end(repayment, failing: reason)
        case .succeeded:
            try record(repayment, fen: repayment.plan.dueFen, restock: 0)
            return try end(repayment)
        case .rejected(let refund):
            let isDue = cashier.nowMs - refund.createdMs >= Cashier.resendMs
            let text =
                "the provider has rejected it (\(refund.reason)); it is sent again every day, or pay it "
                + "yourself and resolve it as succeeded"
            return try change(Repayment.self, repayment.id) {
                guard $0.isOpen, !$0.isSettledByHand, $0.rejections == repayment.rejections else {
                    return
                }
                if isDue { $0.rejections += 1 }
                $0.waiting = isDue ? nil : .other(text)
                $0.reason = isDue ? "" : refund.reason
            }
        }
    }

    /// Gives a surplus whose refund the provider has rejected to a wallet instead.
    func settle(surplus known: Repayment, into wallet: String, transaction: String, actor: String)
        throws -> Repayment
    {
        guard known.isOpen, !known.isSettledByHand else { return try repay(known) }
        let receipt = try find(PaymentReceipt.self, known.plan.receipt)
        guard try load(refund(for: known, of: receipt).id)?.state == .failed else {
            throw Rejection(.mismatch, "the provider has not rejected \(known.id)")
        }
        try claim(transaction: transaction, for: known.id)
        var next = known
        next.settleByHand(into: wallet, transaction: transaction, by: actor)
        guard let saved = try put(next, over: known) else {
            throw Rejection(.tryAgain, "\(known.id) has just changed; try again")
        }
        return try repay(saved)
    }

    // MARK: Steps

    /// The charge's id names a role and no wallet, since a user's erasure renames theirs.
    private func collect(
        _ fen: Fen, from payer: String, to payee: String = "", as role: String,
        for repayment: Repayment
    ) throws {
        precondition(fen >= 0)
        guard fen > 0 else { return }
        try once {
            var charge = OrderCharge(
                id: cashier.id(.charge, [repayment.id, role], payer: payer), fen: fen,
                state: .succeeded)
            (charge.order, charge.payer, charge.payee) = (repayment.order, payer, payee)
            charge.actor = repayment.actor
            // This allows a debt. The first run does not, since the payee's money may be in transit.
            if repayment.isReported, repayment.waiting != nil {
                charge.reportedRefund = repayment.transaction
            }
            try add(charge)
        }
    }

    private func sendBack(_ repayment: Repayment) throws -> Sending {
        precondition(repayment.plan.way.usesProvider)
        return try once {
            // Its money is not in the books before it has ended.
            guard let receipt = try load(PaymentReceipt.self, repayment.plan.receipt),
                receipt.state != .pending
            else { return .pending }
            guard receipt.state == .paid else {
                return .impossible("its payment is \(receipt.state)")
            }
            let new = refund(for: repayment, of: receipt)
            if repayment.isReported {
                let marked = try change(receipt) {
                    $0.add(reported: new.id, fen: new.fen, as: .alone)
                }
                guard marked.counts(refund: new.id) else {
                    return .impossible("it exceeds what is left of its payment")
                }
            }
            let sent = try open(new)
            return sent.isOpen ? .pending : sent.state == .succeeded ? .succeeded : .rejected(sent)
        }
    }

    private func refund(for repayment: Repayment, of receipt: PaymentReceipt) -> Outgoing {
        let wallet =
            receipt.shares.isEmpty ? receipt.wallet : OrderAccount.escrow(of: repayment.order)
        let id =
            repayment.plan.way == .cashier && repayment.rejections == 0
            ? Repayment.counterpart(of: repayment.id, .refund)
            : cashier.id(
                .refund, [receipt.id, repayment.id, "\(repayment.rejections)"], payer: wallet)
        var refund = Outgoing(refund: id, of: receipt, fen: repayment.fen, from: wallet)
        (refund.order, refund.actor) = (repayment.order, repayment.actor)
        if repayment.isReported {
            refund.setReported(as: repayment.transaction, atMs: repayment.paidMs)
        }
        if repayment.plan.way == .receipt { refund.request = repayment.request }
        return refund
    }

    /// Records the provider's refund of a plain order as its repayment: with the caller's request id
    /// and the units. False if it has no such repayment.
    func record(asRepayment sent: Outgoing) throws -> Bool {
        guard !sent.request.isEmpty,
            let known = try load(
                Repayment.self, cashier.id(.repayment, of: sent.order, sent.request))
        else { return false }
        // One that has ended is recorded already.
        if known.isOpen { try recordWhatFits(known, fen: sent.fen) }
        return true
    }

    /// `ORDER.REFUND` may have recorded the amount or the units meanwhile. A waiver only restocks.
    func recordWhatFits(_ repayment: Repayment, fen: Fen, endsFreeOrder: Bool = false)
        throws
    {
        let (fen, restock) = (repayment.isWaived ? 0 : fen, repayment.plan.restock)
        var choices: [(Fen, Int64)] = [(fen, restock), (0, restock), (fen, 0)]
        choices.removeAll { $0 == (0, 0) }
        if endsFreeOrder, !repayment.isWaived { choices.append((0, 0)) }
        var isTaken = false
        for (fen, restock) in choices {
            guard let rejection = try record(repayment, fen: fen, restock: restock) else { return }
            isTaken = rejection.code == .mismatch
        }
        // No run of this repayment has these values, so an `ORDER.REFUND` has used its request id.
        guard isTaken, !repayment.request.isEmpty else { return }
        var unnamed = repayment
        unnamed.request = ""
        try recordWhatFits(unnamed, fen: fen, endsFreeOrder: endsFreeOrder)
    }

    /// Records the refund with its order, or returns why the order rejects that for good.
    @discardableResult
    private func record(_ repayment: Repayment, fen: Fen, restock: Int64) throws -> Rejection? {
        // Unless it names its payment, a plain order pairs it with a provider's own equal refund.
        let payment =
            try repayment.plan.way == .surplus
            ? repayment.plan.receipt : plainReceipt(of: repayment)?.orderPayment
        do {
            try record(
                refund: repayment.entryName,
                on: repayment.order, fen: fen, restock: restock, payment: payment,
                isOwed: repayment.sendsNothing)
            return nil
        } catch let rejection as Rejection where rejection.isFinal { return rejection }
    }

    private func end(_ repayment: Repayment, failing reason: String? = nil) throws -> Repayment {
        try change(repayment) {
            if let reason { return $0.end(as: .failed, reason: reason) }
            $0.end(as: $0.isWaived ? .closed : .succeeded, reason: $0.isWaived ? $0.reason : "")
        }
    }
}
