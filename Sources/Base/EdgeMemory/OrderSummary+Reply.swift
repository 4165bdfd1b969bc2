public import EdgeTypes

/// The reply to `ORDER.INFO`, and the only code that reads it.
extension OrderSummary {
    public var fields: [Value.Field] {
        var fields: [Value.Field] = [
            .init("order", .text(id.text)), .init("state", .text(state.word)),
            .init("sku", .text(sku)), .init("user", .text(user)), .init("qty", .integer(quantity)),
            .init("price", .integer(priceFen)), .init("expires", .integer(expiresMs)),
            .init("payment", payment.isEmpty ? .null : .text(payment)),
            .init("refunded", .integer(refundedFen)), .init("restocked", .integer(restocked)),
            .init("due", .array(due.map(\.value))),
        ]
        if !payment.isEmpty, paidFen != listedFen {
            fields.append(.init("charged", .integer(paidFen)))
        }
        if let cart { fields.append(.init("cart", .text(cart.text))) }
        if let payableFen { fields.append(.init("payable", .integer(payableFen))) }
        if let (fen, restock) = namedRefund {
            fields.append(.init("refund", .array([.integer(fen), .integer(restock)])))
        }
        return fields
    }

    /// Nil if the fields are not those of an order. It ignores any that follow them.
    public init?(_ fields: [Value.Field]) {
        guard fields.count >= 11, case .text(let text) = fields[0].value,
            let id = OrderID(text: text), case .text(let word) = fields[1].value,
            let state = OrderState(word: word), case .text(let sku) = fields[2].value,
            case .text(let user) = fields[3].value, case .integer(let quantity) = fields[4].value,
            case .integer(let priceFen) = fields[5].value,
            case .integer(let expiresMs) = fields[6].value,
            case .integer(let refundedFen) = fields[8].value,
            case .integer(let restocked) = fields[9].value, case .array(let due) = fields[10].value
        else { return nil }
        self = OrderSummary(id)
        (self.state, self.sku, self.user, self.quantity) = (state, sku, user, quantity)
        (self.priceFen, self.expiresMs) = (priceFen, expiresMs)
        (self.refundedFen, self.restocked) = (refundedFen, restocked)
        if case .text(let id) = fields[7].value { (payment, paidFen) = (id, listedFen) }
        for case .map(let parts) in due {
            if case .text(let id)? = parts.first?.value, case .integer(let fen)? = parts.last?.value
            {
                self.due.append(DuePayment(payment: Text64(id), dueFen: fen))
            }
        }
        for field in fields.dropFirst(11) {
            switch field.value {
            case .integer(let fen) where field.key == "charged": paidFen = fen
            case .integer(let fen) where field.key == "payable": payableFen = fen
            case .text(let id) where field.key == "cart": cart = OrderID(text: id)
            case .array(let parts) where field.key == "refund":
                if case .integer(let fen)? = parts.first, case .integer(let units)? = parts.last {
                    namedRefund = (fen, units)
                }
            default: break
            }
        }
    }
}

extension DuePayment {
    /// As a reply lists it.
    public var value: Value {
        .map([.init("payment", .text(payment.description)), .init("fen", .integer(dueFen))])
    }
}
