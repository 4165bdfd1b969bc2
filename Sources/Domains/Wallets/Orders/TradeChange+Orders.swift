import EdgeMachine
import EdgeTypes
import JSON

/// What a change of an order's account, of a charge or of a repayment does to the books.
extension TradeChange {
    /// Money that leaves one wallet.
    struct Debit {
        var payer: String
        var parts: [(payee: String, fen: Fen, kind: PostingKind)]

        var fen: Fen { parts.reduce(0) { $0 + $1.fen } }
    }

    private var escrow: String { OrderAccount.escrow(of: after.order) }

    /// Nil unless it changes an order's account.
    private var accounts: (old: OrderAccount, new: OrderAccount)? {
        guard let before, let old = OrderAccount(before), let new = OrderAccount(after) else {
            return nil
        }
        return (old, new)
    }

    /// What the escrow gets back from the write-offs, before it pays the `orderDebit`.
    fileprivate var writtenBackFen: Fen {
        guard let old = before?.accountFields, let new = after.accountFields else { return 0 }
        return max(0, old.writtenOffFen - new.writtenOffFen)
    }

    /// Its payer is a wallet of the trade's shard.
    var orderDebit: Debit? {
        if let old = before?.accountFields, let new = after.accountFields {
            let terms = new.terms
            let (restFen, feeFen) = terms.shares(
                between: old.releasedFen, and: max(old.releasedFen, new.releasedFen))
            let writtenOffFen = max(0, new.writtenOffFen - old.writtenOffFen)
            guard restFen + feeFen + writtenOffFen > 0 else { return nil }
            return Debit(
                payer: escrow,
                parts: [
                    (terms.payee, restFen, .orderRelease), (terms.feeWallet, feeFen, .orderFee),
                    (Trade.writeOffWallet, writtenOffFen, .writeOff),
                ]
            )
        }
        if before == nil, let charge = OrderCharge(after) {
            let payee = charge.payee.isEmpty ? escrow : charge.payee
            // Only a buyer's charge waits for its order's decision.
            let kind: PostingKind = after.isOpen ? .order : .refundShare
            return Debit(payer: charge.payer, parts: [(payee, after.fen, kind)])
        }
        guard let repayment = Repayment(after), repayment.isSettled,
            [.wallet, .booked, .cleared].contains(repayment.plan.way) || repayment.isSettledByHand
        else { return nil }
        return Debit(payer: escrow, parts: [(repayment.plan.destination, after.fen, .refund)])
    }

    /// False for a receipt whose shares are not its amount.
    var hasSoundShares: Bool {
        let shares = shares
        return shares.isEmpty
            || (shares.count == after.orders.count
                && shares.reduce(0) { $0 &+ abs($1) } == after.fen)
    }

    /// False for a change that would move an order's money twice.
    var isSoundForOrder: Bool {
        guard WalletName(escrow) != nil else { return false }
        guard let before else {
            return after.kind == .charge
                || after.state == (after.kind == .order ? .closed : .pending)
        }
        guard before.fen == after.fen, before.order == after.order else { return false }
        guard after.kind == .order else { return before.isOpen }
        guard let (old, new) = accounts else { return false }
        return new.isPaid && new.waitingFen >= 0
            && !(new.isHeld && new.releasedFen > old.releasedFen)
    }

    func enterOrder(in books: inout some Books) {
        var memo: [UInt8] { Array(after.order.utf8) }
        if case let fen = writtenBackFen, fen > 0, let escrow = WalletName(escrow) {
            books.advance(
                fen, from: .named(Trade.writeOffWallet), to: escrow, .writeOff, memo: memo)
        }
        if let debit = orderDebit, let payer = WalletName(debit.payer) {
            for part in debit.parts where part.fen > 0 {
                guard let payee = WalletName(part.payee) else { continue }
                books.change(payer, balance: -part.fen, held: 0)
                books.pay(part.fen, from: payer, to: payee, part.kind, memo: memo)
            }
        }
        // The escrow gets this after the charge's credit, since both leave the same shard.
        guard after.kind == .charge, after.state == .failed, after.fen > 0,
            let escrow = WalletName(escrow), let buyer = WalletName(after.wallet)
        else { return }
        books.credit(escrow, -after.fen)
        books.pay(after.fen, from: escrow, to: buyer, .refund, memo: memo)
    }

    /// Its subject is the order.
    var orderEvent: (type: EventType, subject: Text64, data: String)? {
        guard let type = orderEventType else { return nil }
        let data = JSONObject.text {
            $0.add("order", after.order)
            $0.add("fen", type == .orderCompleted ? orderDebit?.fen ?? 0 : after.fen)
            if let repayment = Repayment(after) {
                $0.add("id", repayment.id)
                if let request = before?.request, !request.isEmpty { $0.add("request", request) }
                $0.add("state", repayment.shownState)
                if !repayment.reason.isEmpty { $0.add("reason", repayment.reason) }
                if repayment.isReported { $0.add("origin", Trade.providerActor) }
                if !repayment.replaces.isEmpty { $0.add("replaces", repayment.replaces) }
            } else if let account = OrderAccount(after) {
                if !account.terms.reference.isEmpty { $0.add("reference", account.terms.reference) }
                if let hold = account.holds.first { $0.add("case", hold) }
            }
        }
        return (type, Text64(after.order), data)
    }

    private var orderEventType: EventType? {
        guard let before, after.kind != .charge else { return nil }
        if before.state == after.state {
            guard let account = OrderAccount(after), account.isHeld != OrderAccount(before)?.isHeld
            else { return nil }
            return account.isHeld ? .orderHeld : .orderHoldEnded
        }
        return after.kind == .order
            ? (after.state == .paid ? .orderFunded : .orderCompleted)
            : (after.state == .succeeded ? .orderRepaid : .orderRepaymentFailed)
    }
}

extension WalletError {
    static func moneyOnItsWay(order: String) -> WalletError {
        WalletError(.tryAgain, "the money of order \(order) is still on its way; try again")
    }
}

extension WalletMachine {
    /// Throws unless the shard may commit a change of a trade that is `isOfOrder`.
    func admitOrder(_ change: TradeChange, _ step: ShardStep) throws {
        let trade = change.after
        if change.before == nil, let terms = OrderAccount(trade)?.terms {
            for wallet in [terms.payee, terms.feeWallet].compactMap({ WalletName($0) }) {
                try settings.check(wallet)
            }
        }
        // A shard that has lost entries may have released or refunded this money already.
        if change.before != nil { try checkSuspension(step) }
        guard let debit = change.orderDebit, debit.fen > 0 else { return }
        guard let payer = WalletName(debit.payer), payer.shard(of: step.shards) == step.shard else {
            throw ArgumentError("trade \(trade.id) is not on the shard of its wallet")
        }
        // A balance that may be wrong must not decide a debt.
        guard !change.isReported else { return try checkSuspension(step) }
        if trade.kind == .charge, trade.isOpen {
            try settings.check(fen: trade.fen)
            try checkDebt(of: payer)
        }
        let balance = accounts.balance(of: payer) + change.writtenBackFen
        guard try !mayDebit(debit.fen, payer, balance: balance, step) else { return }
        guard payer.kind != .escrow else { throw WalletError.moneyOnItsWay(order: trade.order) }
        throw WalletError(
            .insufficient, "wallet \(payer.quoted) has \(balance) fen, and cannot pay \(debit.fen)")
    }
}
