import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Carries out a `RefundStep` whose money the order's shard can reach: in the order's escrow, or in
/// the wallets of a purchase.
extension WalletMachine {
    /// Nil unless the rules begin a refund from what this shard has in memory.
    private func newRefund(_ clearance: Clearance) -> (OrderRules.NewRefund, OrderView)? {
        guard case .refundStep(var order) = clearance.need,
            case .orderStep(.refund(let wanted)) = clearance.payload, !loss.isSuspended
        else { return nil }
        // Other refunds may have been captured since the pools have passed this one on.
        if let purchase = charges.purchase(of: order.id) {
            order.refundedFen = order.paidFen - purchase.refundableFen
        }
        var view = view(of: order)
        let request = RefundRequest(wanted)
        if trade(request.id) == nil, view.account?.refund(request.id) == nil {
            view.know(requested: nil)
        }
        if let fee = view.bookedFee {
            if let shares = feeShares(of: order.id) {
                let last = shares.lastRepayment.flatMap { trade($0) }.flatMap { Repayment($0) }
                let pending = last?.isOpen == true ? last : nil
                view.know(
                    fee: .init(wallet: fee.wallet, fen: fee.fen, shares: shares, pending: pending))
            }
        } else {
            view.know(fee: nil)
        }
        guard case .begin(let new)? = try? OrderRules.refund(request, view) else { return nil }
        return (new, view)
    }

    // MARK: From an escrow

    /// Begins a refund that the escrow pays to a wallet; false for any other. The records come in the
    /// cashier's order, so it can finish what a crash interrupts.
    mutating func beginRefund(fromEscrow clearance: Clearance, _ step: inout ShardStep) -> Bool {
        guard charges.purchase(of: clearance.request.order) == nil,
            let (new, view) = newRefund(clearance), new.repayment.plan.way == .wallet,
            new.debits.isEmpty, var account = view.funded,
            let added = try? save(new.repayment, over: nil, &step)
        else { return false }
        account.reserve(refund: added.id, fen: added.fen)
        precondition(account.refund(added.id)?.fen == added.fen, "the rules' refund does not fit")
        if (try? save(account, over: view.account, &step)) == nil {
            step.reply(clearance.request.ticket, added.stored.value)
        } else {
            step.resume(clearance, .secured)
        }
        return true
    }

    /// Pays the buyer. If the escrow cannot do so yet, the reply has the pending refund.
    private mutating func end(_ pending: Repayment, _ ticket: Ticket, _ step: inout ShardStep) {
        let region = WalletName(pending.plan.destination)?.region
        step.sendsOnly(to: region, and: region)
        var ended = pending
        ended.end(as: .succeeded)
        var change = TradeChange(from: pending.trade, to: ended.trade)
        let hasSent = try? save(&change, &step)
        let shown = hasSent == nil ? pending.trade : change.after
        reply(ticket, shown.value, afterCredits: hasSent == true, &step)
    }

    // MARK: From the wallets of a purchase

    /// The seller's part and the fee's share, which the order's entry captures both or neither.
    func refundCharges(for clearance: Clearance, _ step: ShardStep) -> [Charge] {
        guard let purchase = charges.purchase(of: clearance.request.order),
            let refund = newRefund(clearance)?.0.repayment, refund.plan.way == .purchase
        else { return [] }
        func charge(_ kind: Charge.Kind, _ from: WalletName, _ to: WalletName, _ fen: Fen) -> Charge
        {
            Charge(kind, for: clearance, from: from, to: to, fen: fen, step)
        }
        var parts = [
            charge(.refund, purchase.payee, purchase.buyer, refund.fen - refund.plan.feeFen)
        ]
        if let fee = purchase.fee {
            parts.append(charge(.feeShare, fee.wallet, purchase.payee, refund.plan.feeFen))
            parts[1].fee = WalletFee(wallet: purchase.buyer, basisPoints: 10_000)
        }
        parts.removeAll { $0.hold.fen <= 0 }
        precondition(
            parts.reduce(0) { $0 + $1.hold.fen } == refund.fen,
            "a refund takes what it does not return")
        return parts
    }

    /// Judges the answered charges of a refund, whose order may have changed since they were begun.
    /// It counts the share before the order's entry, so a crash cannot let a reversal return it again.
    mutating func verdict(
        onRefund clearance: Clearance, _ covered: [Charge], _ step: inout ShardStep
    ) -> Clearance.Verdict {
        let wanted = refundCharges(for: clearance, step)
        guard !wanted.isEmpty, covered.allSatisfy({ wanted.contains(where: $0.hasTerms) }) else {
            return .stale
        }
        guard covered.count == wanted.count else { return .insufficient }
        setShare(covered.first { $0.kind == .feeShare }?.hold.fen ?? 0, of: clearance, &step)
        return .secured
    }

    /// Writes the record of a refund that the pools have journaled, and replies.
    mutating func reply(toRefund clearance: Clearance, _ step: inout ShardStep) {
        let ticket = clearance.request.ticket
        guard case .refundStep(let order) = clearance.need,
            case .orderStep(.refund(let wanted)) = clearance.payload, let fen = wanted.fen
        else { preconditionFailure("the request is no refund") }
        let request = RefundRequest(wanted)
        guard let purchase = charges.purchase(of: order.id) else {
            guard let pending = trade(request.id).flatMap({ Repayment($0) }), pending.isOpen else {
                preconditionFailure("a refund was secured with neither a purchase nor an escrow")
            }
            return end(pending, ticket, &step)
        }
        let view = view(of: order)
        let feeWallet = view.bookedFee?.wallet
        if feeWallet == nil || purchase.fee?.wallet.region == purchase.payee.region {
            step.sendsOnly(to: purchase.payee.region, and: purchase.buyer.region)
        }
        if OrderRules.hasRecord(request, view) {
            let shareFen = feeWallet == nil ? nil : feeShares(of: order.id)?.share(of: request.id)
            let plan = Repayment.Plan(
                seller: purchase.payee.description, feeWallet: feeWallet, feeFen: shareFen ?? 0)
            var repayment = OrderRules.repayment(request, fen: fen, plan, view)
            // One record both begins and ends it. Its event follows from the two versions.
            let pending = repayment.trade
            repayment.end(as: .succeeded)
            let saved = put(repayment.trade, over: pending, &step)
            if !request.onlyRecords { return reply(ticket, saved.value, afterCredits: true, &step) }
        }
        step.reply(whenDelivered: Reply(ticket: ticket, shape: .outcome, outcome: .refunded))
    }

    /// Does nothing for another request, or once the refund has its record.
    mutating func setShare(_ fen: Fen, of clearance: Clearance, _ step: inout ShardStep) {
        guard case .orderStep(.refund(let refund)) = clearance.payload,
            trades.rows.find(refund.repayment) == nil,
            var shares = feeShares(of: clearance.request.order),
            shares.share(of: refund.repayment.description) ?? 0 != fen
        else { return }
        let before = shares.stored.version > 0 ? shares.stored : nil
        shares.set(fen, for: refund.repayment.description)
        put(shares.trade, over: before, &step)
    }

    /// Nil if only the store may have them.
    private func feeShares(of order: OrderID) -> FeeShares? {
        let id = FeeShares.id(of: order)
        if let known = trade(id) { return FeeShares(known) }
        return mayBeStored(id) ? nil : FeeShares(id: id, state: .closed)
    }

    /// Commits a trade that has ended and moves no money. Nothing may reject it.
    @discardableResult
    private mutating func put(_ trade: Trade, over before: Trade?, _ step: inout ShardStep) -> Trade
    {
        var change = TradeChange(from: before, to: trade)
        if trade.version == 0 { change.after.createdMs = step.timeMs }
        (change.after.version, change.after.endedMs) = (trade.version + 1, step.timeMs)
        commit(.tradeChanged, change, &step)
        return change.after
    }
}
