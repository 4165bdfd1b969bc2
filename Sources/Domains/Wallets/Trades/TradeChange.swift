import EdgeMachine
import EdgeMemory
import EdgeTypes
import JSON

/// A trade's next version. The money that moves follows from the difference to the last one, so a
/// trade and the books change in one record.
public struct TradeChange: Sendable {
    /// Nil for a new trade.
    let before: Trade?
    var after: Trade

    public init(from before: Trade?, to after: Trade) {
        // What only the provider needs is not written twice.
        var kept = before?.withoutPendingFields
        // Without these, each later change would look as if it made the payout confirmable.
        if let before, after.awaitsPayee { kept?.parameters = before.parameters }
        // The event of a repayment's end has it.
        if let before, !after.isOpen { kept?.request = before.request }
        self.before = kept
        self.after = after
    }

    public var bytes: [UInt8] {
        var fields = FieldWriter(capacity: 768)
        write(to: &fields)
        return fields.bytes
    }

    /// The hold of a refund or a payout, if this change begins or ends it. It never expires.
    var hold: (hold: Hold, end: HoldEnd?)? {
        guard after.isOutgoing, (before?.isOpen ?? false) != after.isOpen,
            let from = WalletName(after.wallet),
            let to = WalletName(external)
        else { return nil }
        let hold = Hold(
            request: RequestMark(key: Hash64.text(Text64(after.id)), values: 0), from: from, to: to,
            fen: after.fen, createdMs: after.createdMs, expiresMs: 0)
        guard !after.isOpen else { return (hold, nil) }
        let isSent = after.state == .succeeded || isReversedRefund
        return (
            hold,
            HoldEnd(
                hold: hold, state: isSent ? .captured : .voided, capturedFen: isSent ? after.fen : 0
            )
        )
    }

    /// True for a new refund or payout that the provider has made already, and for a payee's share
    /// of such a refund. Nothing can stop it, so what its wallet lacks becomes a debt.
    var isReported: Bool {
        guard before == nil, !after.transaction.isEmpty else { return false }
        return after.kind == .charge ? !after.isOpen : after.isOutgoing && after.isOpen
    }

    /// The debt that the wallet of a new payout repays first.
    var repaidDebtFen: Fen {
        before == nil && after.kind == .payout && after.isOpen && !isReported ? after.debtFen : 0
    }

    /// Lends the wallet of a reported trade what it lacks, repays a debt before a payout, or returns
    /// such a repayment.
    private func enterDebt(in books: inout some Books) {
        if after.kind == .claim, let before {
            DebtCollection(after)?.enter(since: before, in: &books)
        }
        if repaidDebtFen > 0, let from = WalletName(after.wallet) {
            books.change(from, balance: -repaidDebtFen, held: 0)
            books.pay(
                repaidDebtFen, from: from, to: from.debtWallet, .debt, memo: Array(after.id.utf8))
        }
        guard isReported, after.debtFen > 0, let from = WalletName(after.wallet) else { return }
        books.advance(
            after.debtFen, from: from.debtWallet, to: from, .debt, memo: Array(after.id.utf8))
    }

    /// The refund has failed, but the provider has taken its payment back.
    private var isReversedRefund: Bool { after.kind == .refund && after.settledFen > 0 }

    /// Few changes have shares, and the test of their column spares the others a decoding.
    var shares: [Fen] { after.account.isEmpty ? [] : PaymentReceipt(after)?.shares ?? [] }
    private var external: String { "external:" + after.provider }

    /// The money that enters the books. A top-up enters with its `ProviderPayment` instead.
    var issuedFen: Fen {
        guard after.kind == .receipt, before?.state != after.state, before?.wasSuspended != true
        else { return 0 }
        var isBooked: Bool { !after.wallet.isEmpty || !shares.isEmpty }
        let paysOrder = after.state == .paid && !after.order.isEmpty && isBooked
        return paysOrder || after.wasSuspended ? after.fen : 0
    }

    /// False for a change that would move a trade's money twice.
    var isSound: Bool {
        guard after.restFen >= 0, hasSoundShares else { return false }
        if after.kind.isOfOrder { return isSoundForOrder }
        guard let before else {
            // One that has ended at once has moved nothing.
            guard after.isOutgoing, !after.isOpen else { return !after.isOutgoing || hold != nil }
            return after.state == .failed || after.wallet.isEmpty
        }
        if after.kind == .fee { return false }
        if after.isOutgoing {
            // One that has ended can only lose its payee's account, in an erasure.
            var erased = before
            erased.account = ""
            if !before.isOpen { return erased.row == after.row }
            return before.fen == after.fen && before.wallet == after.wallet
        }
        if before.state == .paid { return after.state == .paid }
        return after.wasSuspended || before.restFen == before.fen
    }

    func enter(in books: inout some Books) {
        enterDebt(in: &books)
        if after.kind.isOfOrder { return enterOrder(in: &books) }
        var memo: [UInt8] { Array(after.id.utf8) }
        if let (hold, end) = hold {
            guard let end else { return hold.enter(in: &books) }
            let kind: PostingKind = after.kind == .refund ? .providerRefund : .payout
            return end.enter(in: &books, as: isReversedRefund ? .reversal : kind, memo: memo)
        }
        func move(_ fen: Fen, _ from: String, _ to: String, _ kind: PostingKind) {
            guard fen > 0, let from = WalletName(from), let to = WalletName(to) else { return }
            books.credit(from, -fen)
            books.pay(fen, from: from, to: to, kind, memo: memo)
        }
        let (suspense, issuedFen) = (Trade.suspenseWallet, self.issuedFen)
        if let deduction = Deduction(after) {
            move(
                after.fen, deduction.payer, deduction.payee,
                deduction.isCoupon ? .coupon : .providerFee)
        } else if after.wasSuspended {
            move(issuedFen, external, suspense, .suspense)
            move(after.settledFen - (before?.settledFen ?? 0), suspense, after.wallet, .settlement)
        } else if let before, before.wasSuspended {
            move(before.fen, suspense, external, .suspense)
        } else if issuedFen > 0, case let shares = shares, !shares.isEmpty {
            for (order, fen) in zip(after.orders, shares) {
                move(abs(fen), external, OrderAccount.escrow(of: order), .payment)
            }
        } else {
            move(issuedFen, external, after.wallet, .payment)
        }
    }

    var event: (type: EventType, subject: Text64, data: String)? {
        if after.kind.isOfOrder { return orderEvent }
        let isConfirmable = after.awaitsPayee && before?.parameters != after.parameters
        guard isConfirmable || before?.state != after.state,
            let type = isConfirmable ? .payoutConfirmable : eventType
        else { return nil }
        let texts: [(StaticString, String)] = [
            ("id", after.id), ("provider", after.provider), ("wallet", after.wallet),
            ("order", after.order),
            ("transaction", after.transaction), ("receipt", after.receipt),
            ("reason", after.reason), ("problem", after.problem?.rawValue ?? ""),
            ("parameters", isConfirmable ? after.parameters : ""),
        ]
        let data = JSONObject.text {
            for (key, text) in texts where !text.isEmpty { $0.add(key, text) }
            $0.add("fen", after.fen)
        }
        return (type, Text64(after.id), data)
    }

    private var eventType: EventType? {
        switch after.kind {
        case .payment, .refund, .payout:
            EventType(rawValue: "\(after.kind.rawValue).\(after.state.rawValue)")
        case .receipt where after.state == .suspense: .paymentSuspended
        case .receipt: before?.state == .suspense ? .paymentSettled : nil
        case .case:
            after.state == .open ? .caseOpened : before?.state == .open ? .caseClosed : nil
        case .claim, .bill, .fee, .order, .charge, .repayment: nil
        }
    }
}

extension TradeChange: RecordBody {
    init?(reading reader: inout FieldReader) {
        let isNew = reader.flag()
        before = isNew ? nil : Trade(reading: &reader)
        guard let after = Trade(reading: &reader), isNew || before?.id == after.id else {
            return nil
        }
        self.after = after
    }

    func write(to fields: inout FieldWriter) {
        fields.put(flag: before == nil)
        before?.write(to: &fields)
        after.write(to: &fields)
    }
}
