import EdgeMachine
import EdgeMemory
import EdgeTypes

/// Securing money for the pools: `Clearance` and `Charge` describe the steps.
extension WalletMachine {
    public mutating func serve(_ call: any Sendable, _ step: inout ShardStep) {
        if let cleared = call as? ClearedRequest { return finish(cleared, &step) }
        guard let clearance = call as? Clearance else {
            if let check = call as? ArchiveCheck { return storePurchases(check, &step) }
            if let notice = call as? LossNotice { return take(notice, &step) }
            preconditionFailure("another domain's call")
        }
        do { try clear(clearance, &step) } catch {
            step.fail(clearance.request.ticket, error.code, error.text)
        }
    }

    // MARK: On the driver's shard

    private mutating func clear(_ clearance: Clearance, _ step: inout ShardStep) throws(WalletError)
    {
        switch clearance.need {
        case .archivedPayment(let order, let payee):
            if charges.purchase(of: order) == nil, charges.forgottenThrough > 0 {
                return step.resume(clearance, .stored(through: charges.forgottenThrough))
            }
            let isRetry = try isPurchase(clearance, payee)
            let reply = Reply(
                ticket: clearance.request.ticket, shape: .outcome,
                outcome: isRetry ? .repeat : .returned)
            return step.reply(whenDelivered: reply)
        case .repeatedPayment(_, let payee):
            _ = try isPurchase(clearance, payee)
        case .books(let order, let mayPay):
            return serve(clearance, about: order, mayPay: mayPay, &step)
        case .total(let listedFen):
            var priced = clearance
            let kind: OrderRules.PlainPayment = priced.request.isCommand ? .outside : .provider
            priced.request.chargedFen = try amount(of: kind, for: priced.request.order) ?? listedFen
            return step.resume(priced, .unneeded)
        case .refundStep: if beginRefund(fromEscrow: clearance, &step) { return }
        case .payment(let order, _, _, _): _ = try amount(of: .wallet, for: order)
        case .rain, .refund: break
        }
        var parts = try wantedCharges(for: clearance, step)
        guard let wanted = parts.first else { return step.resume(clearance, .unneeded) }
        if case .walletPayment(_, _, let fee) = clearance.payload {
            parts[0].fee = fee
            try checkPayment(parts[0])
        }
        if wanted.kind == .rain {
            try settings.check(wanted.hold.from)
            try settings.check(payer: wanted.hold.from)
        }
        let payee = wanted.hold.to
        if parts.allSatisfy({ $0.hold.from.region == wanted.hold.from.region }) {
            step.sendsOnly(
                to: wanted.hold.from.region,
                and: payee.kind == .escrow ? HomeRegion(inID: payee.id) : payee.region)
        }
        guard step.mayWait else {
            throw WalletError(.tryAgain, "too many payments are under way; try again")
        }
        // A retry joins the charge of its first attempt, so that it never competes with its own hold.
        let begun = charges.parts(of: clearance.subject)
        guard begun.allSatisfy({ parts.contains(where: $0.hasTerms) }) else {
            throw WalletError(.tryAgain, "the same id is being paid with other values; try again")
        }
        if begun.count < parts.count { try checkRoom(step) }
        for part in parts where !begun.contains(where: part.hasTerms) {
            commit(.chargeBegun, part, &step)
        }
        parked.add(clearance, nowMs: step.monotonicMs)
    }

    private func checkPayment(_ payment: Charge) throws(WalletError) {
        try settings.check(payment.hold.to)
        if let fee = payment.fee { try settings.check(fee.wallet) }
        guard payment.hold.from == payment.hold.to else { return }
        throw WalletError(
            .badArgument,
            "WALLET is the wallet of the buyer of order \(payment.order.text); name the seller's")
    }

    /// True if this payment has bought the order from a wallet.
    ///
    /// - Throws: if it has, but not into `payee`.
    private func isPurchase(
        _ clearance: Clearance, _ payee: WalletName?
    ) throws(WalletError) -> Bool {
        guard let purchase = try purchase(for: clearance), purchase.subject == clearance.subject
        else {
            return false
        }
        guard purchase.payee == payee else {
            throw WalletError(.mismatch, StoredPurchase.mismatch(payee: purchase.payee))
        }
        return true
    }

    /// None if the request moves no money in wallets.
    private func wantedCharges(for clearance: Clearance, _ step: ShardStep) throws(WalletError)
        -> [Charge]
    {
        func make(_ kind: Charge.Kind, _ from: WalletName, _ to: WalletName, _ fen: Fen) -> [Charge]
        {
            fen == 0 ? [] : [Charge(kind, for: clearance, from: from, to: to, fen: fen, step)]
        }
        return switch clearance.need {
        case .rain(let name, let funder, let fen):
            make(.rain, funder, WalletName(escrowOf: name), fen)
        case .payment(_, let buyer, let payee, let fen): make(.payment, buyer, payee, fen)
        case .refund(_, let fen):
            try purchase(for: clearance).map { make(.refund, $0.payee, $0.buyer, fen) } ?? []
        case .refundStep: refundCharges(for: clearance, step)
        case .archivedPayment, .repeatedPayment, .books, .total: []
        }
    }

    /// Passes the requests of answered charges back to the pools.
    mutating func continueCharges(_ step: inout ShardStep) {
        let due = dueCharges
        dueCharges = []
        // A fee's share depends on the order's earlier refunds, so these take turns.
        var refunded: Set<OrderID> = []
        for subject in due {
            let parts = charges.parts(of: subject)
            if !parts.allSatisfy(\.isCovered), parked.contains(subject) { continue }
            if let order = parts.first?.order, refunded.contains(order) {
                dueCharges.append(subject)
                continue
            }
            var secured = 0
            for clearance in parked.take(subject) {
                // The order may have been priced while its buyer's shard was deciding.
                if case .payment(let order, _, _, _) = clearance.need {
                    do { _ = try amount(of: .wallet, for: order) } catch {
                        step.fail(clearance.request.ticket, error.code, error.text)
                        continue
                    }
                }
                let isWhole = parts.count == 1 && parts[0].kind != .feeShare
                var found: Clearance.Verdict = isWhole ? .secured : .insufficient
                if case .refundStep = clearance.need {
                    found = verdict(onRefund: clearance, parts, &step)
                    if found == .secured { refunded.insert(clearance.request.order) }
                }
                if found == .secured { secured += 1 }
                step.resume(clearance, found)
            }
            if secured > 0 {
                parked.resuming[subject] = secured
            } else if parked.resuming[subject] == nil {
                abandon(subject, &step)
            }
        }
        while let overdue = parked.takeOverdue(nowMs: step.monotonicMs) {
            if let subject = overdue.first?.subject {
                queryCharge(subject, &step)
                if parked.resuming[subject] == nil { abandon(subject, &step) }
            }
            for clearance in overdue {
                step.fail(
                    clearance.request.ticket, .tryAgain,
                    "the paying wallet's shard does not reply, or waits for `downpour recover`, "
                        + "and nothing was paid; try again")
            }
        }
    }

    /// The pools have executed a request whose money was secured.
    private mutating func finish(_ cleared: ClearedRequest, _ step: inout ShardStep) {
        let subject = cleared.clearance.subject
        let left = (parked.resuming[subject] ?? 1) - 1
        parked.resuming[subject] = left > 0 ? left : nil
        if left == 0 { abandon(subject, &step) }
        guard let outcome = cleared.outcome else {
            if left == 0 { setShare(0, of: cleared.clearance, &step) }
            return
        }
        if case .refundStep = cleared.clearance.need {
            return reply(toRefund: cleared.clearance, &step)
        }
        if case .payment(_, let buyer, let payee, _) = cleared.clearance.need {
            step.sendsOnly(to: buyer.region, and: payee.region)
        }
        let ticket = cleared.clearance.request.ticket
        step.reply(whenDelivered: Reply(ticket: ticket, shape: .outcome, outcome: outcome))
    }

    /// Gives a request's money back, unless its entry has settled it.
    mutating func abandon(_ subject: UInt64, _ step: inout ShardStep) {
        for charge in charges.parts(of: subject) where charge.isCovered {
            commit(.chargeAbandoned, charge, &step)
        }
    }

    public mutating func observe(_ notice: PoolNotice, _ step: inout ShardStep) {
        switch notice {
        case .granted(let escrow, let user, let fen, let isLocal):
            let payee = accounts.transit.takePayee(of: user, from: escrow)
            let payout = Parcel.payout(escrow: escrow, user: payee, fen)
            if isLocal { wins.add(payout) } else { accounts.transit.add(payout: payout) }
        case .report(let escrow, let report): wins.add(.report(escrow: escrow, report))
        case .payee(let escrow, let wallet): accounts.transit.expectPayout(from: escrow, to: wallet)
        case .sealed(let escrow, let fen):
            accounts.transit.add(.sealed(escrow: escrow, quarantinedFen: fen))
        case .returned(let escrow, let fen, let isSealed):
            accounts.transit.add(.returned(escrow: escrow, fen, isSealed: isSealed))
        case .applied(let subject, let slices, let hasLocalWins):
            for charge in charges.parts(of: subject) where charge.isCovered {
                charges.remove(charge)
                guard charge.kind == .rain else {
                    charges.book(charge)
                    endHold(of: charge, as: .captured, &step)
                    continue
                }
                let hold = charge.hold
                escrows.put(Escrow(name: hold.to, funder: hold.from, openSlices: Int64(slices)))
                if hasLocalWins { wins.tallies.put(EscrowTally(hold.to, fundedFen: hold.fen)) }
            }
        }
    }

    /// A charge that was answered as `captured` has no hold.
    private func endHold(of charge: Charge, as state: Charge.State, _ step: inout ShardStep) {
        if charge.state == .secured { tellPayer(.chargeEnded, charge.with(state), &step) }
    }

    func tellPayer(_ type: WalletRecordType, _ charge: Charge, _ step: inout ShardStep) {
        step.send(type.record(charge), to: charge.hold.from.shard(of: step.shards))
    }

    // MARK: On the payer's shard

    /// The decision is a record of its own, so that the store learns it without knowing the balance.
    mutating func decideAsks(_ step: inout ShardStep) {
        for _ in 0..<Self.workPerTick {
            guard !loss.isSuspended, let ask = charges.asks.first else { return }
            commit(.chargeDecided, decision(on: ask, step), debiting: ask.hold.from, &step)
        }
    }

    private func decision(on ask: Charge, _ step: borrowing ShardStep) -> Charge {
        let (payer, mark) = (ask.hold.from, ask.mark)
        let hasMoved = ask.kind != .rain && rememberedRequest(mark.key)?.values == mark.values
        let isCovered =
            !finance.isFrozen(payer)
            && (ask.kind == .refund || ask.kind == .feeShare || debt(of: payer) <= 0)
            && covers(
                ask.hold.fen, payer, balance: accounts.balance(of: payer), shards: step.shards)
        var decision = ask.with(hasMoved ? .captured : isCovered ? .secured : .declined)
        // An ask cannot be rejected as `FULL`, and a forgotten one could be paid twice. So it may
        // exceed the limit of request ids, by no more than the orders of one retention.
        decision.isRemembered = true
        return decision
    }

    // MARK: Records

    mutating func apply(_ type: WalletRecordType, _ charge: Charge, _ step: inout ShardStep) -> Bool
    {
        guard Int(charge.driver) < step.shards,
            type != .chargeDecided || charges.asks.first?.name == charge.name
        else { return false }
        if charge.fee != nil { finance.isUsed = true }
        accounts.enter(arrivingFen: charge.arrivingFen(type)) { charge.enter(type, in: &$0) }
        switch type {
        case .chargeBegun:
            charges.put(charge)
            tellPayer(.chargeAsked, charge, &step)
        case .chargeAsked: charges.asks.append(charge)
        case .chargeDecided:
            charges.asks.removeFirst()
            if charges.asks.isEmpty { charges.asks = [] }
            step.send(WalletRecordType.chargeAnswered.record(charge), to: charge.driver)
        case .chargeAnswered: take(answer: charge, &step)
        case .chargeAbandoned where charge.kind != .rain:
            charges.remove(charge)
            endHold(of: charge, as: .voided, &step)
        case .chargeAbandoned:
            charges.remove(charge)
            // The money must be back before the charge of a retry arrives.
            accounts.transit.flush(&step)
        default:
            remember(ended: charge, step)
            accounts.transit.flush(&step)
        }
        return true
    }

    mutating func remember(ended charge: Charge, _ step: ShardStep) {
        guard charge.state == .captured, charge.isRemembered,
            rememberedRequest(charge.mark.key) == nil
        else { return }
        remember(charge.mark, timeMs: step.timeMs, isBrief: true)
    }

    /// After a loss, two attempts at one request may be answered. The money of one goes back.
    private mutating func take(answer: Charge, _ step: inout ShardStep) {
        var charge = answer
        if let known = charges.find(answer.hold.request.key) {
            if answer.isSpare(beside: known) {
                guard answer.kind == .rain, answer.isCovered else {
                    return endHold(of: answer, as: .voided, &step)
                }
                // No request waits under this subject, so the primary abandons the charge.
                charge.hold.request.key = Hash64.keyed(answer.hold.request.key, salt: step.sequence)
            } else if answer.isRemembered, answer.hold.createdMs != known.hold.createdMs {
                endHold(of: known, as: .voided, &step)
            }
        }
        if charge.isCovered { charges.put(charge) } else { charges.remove(charge) }
        if isPrimary { dueCharges.append(charge.subject) }
    }
}
