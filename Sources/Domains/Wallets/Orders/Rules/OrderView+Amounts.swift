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
        let (funded, receipt) = (self.funded, self.receipt)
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
        var fields: [Value.Field] = []
        fields.reserveCapacity(32)
        func add(_ key: String, _ text: String?) {
            fields.append(.init(key, Value(unlessEmpty: text ?? "")))
        }
        func add(_ key: String, number: Int64?) { fields.append(.init(key, .integer(number ?? 0))) }
        func add(_ key: String, timeMs: UnixMs?) {
            fields.append(.init(key, Value(unlessZero: timeMs ?? 0)))
        }
        // In the order that `WalletReplies.orderDetails` declares.
        add("order", order.id.text)
        add("reference", account?.terms.reference)
        add("state", state)
        add("sku", order.sku)
        add("user", order.user)
        add("qty", number: order.quantity)
        add("restocked", number: order.restocked)
        add("expires", timeMs: order.expiresMs)
        add("priced", number: terms == nil ? 0 : 1)
        add("fen", number: totalFen)
        add("goods", number: terms?.goodsFen ?? order.listedFen)
        add("shipping", number: terms?.shippingFen)
        add("discount", number: terms?.discountFen)
        add("way", way)
        add("provider", receipt?.provider)
        add("payment", receipt?.transaction ?? order.payment)
        add("receipt", receipt?.id)
        add("payee", payee)
        add("waiting", number: funded?.waitingFen)
        add("fee", number: funded?.feeFen)
        add("refunded", number: refundedFen)
        add("refunding", number: refundingFen)
        add("recorded", number: recordedFen)
        add("refundable", number: refundableFen)
        add("created", timeMs: account?.createdMs)
        add("paid", timeMs: funded?.paidMs ?? receipt?.createdMs)
        add("completed", timeMs: funded?.completedMs)
        fields.append(.init("refunds", .array(refunds.map { Repayment($0)?.reply ?? $0.reply })))
        if let hold = cases.first(where: { $0.problem != .rejected }) ?? cases.first {
            add("case", hold.id)
            add("problem", hold.problem.rawValue)
        }
        if case let fen = owedFen, fen > 0 { add("owed", number: fen) }
        if case let fen = sum({ $0.state == .closed }), fen > 0 { add("waived", number: fen) }
        return .map(fields)
    }
}
