import EdgeMemory
import EdgeTypes

/// The amounts and the state that an order's records have. They need its source and its history.
extension OrderView {
    /// What was paid or, until then, what is to be paid.
    public var totalFen: Fen {
        if case .paying = source { return costFen }
        return order.payment.isEmpty || funded != nil ? costFen : order.paidFen
    }

    private func sum(_ isCounted: (Trade) -> Bool) -> Fen {
        precondition(known.contains(.history), "the order's refunds were not read")
        return refunds.filter(isCounted).reduce(0) { $0 + $1.fen }
    }

    /// The refund that the provider has made under this number, if the books have it.
    public func refund(numbered number: String?) -> Trade? {
        guard let number, !number.isEmpty else { return nil }
        return refunds.first {
            $0.transaction == number && $0.state != .failed && Repayment($0)?.isReported != false
        }
    }

    /// What has reached the payer.
    public var refundedFen: Fen {
        if case .purchase = source { return order.refundedFen }
        return sum { $0.state == .succeeded && Repayment($0)?.isRecorded != true }
    }

    public var refundingFen: Fen { sum(\.isOpen) }

    /// The part of `refundingFen` that waits for the decision of a case.
    var owedFen: Fen { sum { Repayment($0)?.isOwed == true } }

    /// What is noted as refunded although Downpour has sent nothing.
    public var recordedFen: Fen {
        guard funded == nil else { return sum { Repayment($0)?.isRecorded == true } }
        let beyondFen = max(0, order.refundedFen - refundedFen)
        // The order records a provider's refund just before that ends.
        let pending = refunds.filter { $0.kind == .refund && $0.isOpen }.map(\.fen)
        return pending.contains(beyondFen) || pending.reduce(0, +) == beyondFen ? 0 : beyondFen
    }

    /// A refund that is only recorded may have been made at the provider, so it counts.
    public var refundableFen: Fen {
        if let funded { return funded.refundableFen }
        return switch source {
        case .unpaid, .paying, .charge: 0
        case .receipt(let receipt): max(0, receipt.restFen - recordedFen)
        case .purchase, .outside, .lost: order.paidFen - order.refundedFen
        }
    }

    private var state: String {
        if case .paying = source { return "paying" }
        guard let funded else {
            return receipt != nil && refundedFen < totalFen ? "paid" : order.state.word
        }
        let isRefunded = totalFen > 0 && refundedFen + recordedFen >= totalFen
        return isRefunded ? "refunded" : funded.isCompleted ? "completed" : "paid"
    }

    /// The reply to `ORDER.DETAILS`.
    public var details: Value {
        var (terms, way, payee) = (account?.terms, "", account?.terms.payee ?? "")
        switch source {
        case .unpaid, .paying, .lost: break
        case .charge: way = "wallet"
        case .receipt(let receipt):
            way = "cashier"
            if funded == nil { (terms, payee) = (nil, receipt.wallet) }
        case .purchase(let wallet): (terms, way, payee) = (nil, "wallet", wallet)
        case .outside: way = order.mayHaveForgottenPurchase && account == nil ? "" : "outside"
        }
        let texts = [
            "order": order.id.text, "reference": account?.terms.reference, "state": state,
            "sku": order.sku, "user": order.user, "way": way, "provider": receipt?.provider,
            "payment": receipt?.transaction ?? order.payment, "receipt": receipt?.id,
            "payee": payee,
        ]
        var fields = texts.mapValues { Value(unlessEmpty: $0 ?? "") }
        let numbers: [String: Int64] = [
            "qty": order.quantity, "restocked": order.restocked, "priced": terms == nil ? 0 : 1,
            "fen": totalFen, "goods": terms?.goodsFen ?? order.listedFen,
            "shipping": terms?.shippingFen ?? 0, "discount": terms?.discountFen ?? 0,
            "waiting": funded?.waitingFen ?? 0, "fee": funded?.feeFen ?? 0, "refunded": refundedFen,
            "refunding": refundingFen, "recorded": recordedFen, "refundable": refundableFen,
        ]
        for (key, number) in numbers { fields[key] = .integer(number) }
        for (key, fen) in [("owed", owedFen), ("waived", sum { $0.state == .closed })] where fen > 0
        {
            fields[key] = .integer(fen)
        }
        fields["expires"] = Value(unlessZero: order.expiresMs)
        fields["created"] = Value(unlessZero: account?.createdMs ?? 0)
        fields["paid"] = Value(unlessZero: funded?.paidMs ?? receipt?.createdMs ?? 0)
        fields["completed"] = Value(unlessZero: funded?.completedMs ?? 0)
        fields["refunds"] = .array(refunds.map { Repayment($0)?.reply ?? $0.reply })
        if let hold = cases.first(where: { $0.problem != .rejected }) ?? cases.first {
            (fields["case"], fields["problem"]) = (.text(hold.id), .text(hold.problem.rawValue))
        }
        return .map(
            OrderCommand.detailKeys.compactMap { key in fields[key].map { .init(key, $0) } })
    }
}
