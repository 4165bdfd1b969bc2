import EdgeMachine
import EdgeMemory
import EdgeTypes

/// The account of an order that `hasOwnBooks`, in journals, snapshots and replies to listeners. It
/// has one cell for each field, and the length before each list.
extension Trade {
    /// False for a trade that is written in columns.
    var hasAccountCells: Bool { accountFields != nil && OrderID(text: order)?.hasOwnBooks == true }

    @inline(__always)
    func forEachAccountCell(_ visit: (Projection.Cell) -> Void) {
        guard let own = accountFields else { preconditionFailure("the trade is no account") }
        func add(_ texts: String...) { for text in texts { visit(.text(text)) } }
        func add(numbers: Int64...) { for number in numbers { visit(.integer(number)) } }
        let terms = own.terms
        add(id, state.rawValue, order, actor)
        add(numbers: fen, version, createdMs, endedMs)
        add(terms.payee, terms.feeWallet, terms.reference)
        add(numbers: terms.listedFen, terms.goodsFen, terms.shippingFen, terms.discountFen)
        add(numbers: terms.feeBasisPoints, own.paidMs, own.completedMs)
        add(own.source, own.provider, own.transaction, own.payer)
        add(numbers: own.refundedFen, own.releasedFen, own.writtenOffFen, Int64(own.refunds.count))
        for refund in own.refunds {
            add(refund.id)
            add(numbers: refund.fen, refund.payeeFen, refund.feeFen, refund.enteredFen)
        }
        add(numbers: Int64(own.holds.count))
        for hold in own.holds { add(hold) }
    }

    init?(accountCells next: () -> Projection.Cell) {
        var isIntact = true
        func text() -> String {
            if case .text(let text) = next() { return text }
            isIntact = false
            return ""
        }
        func number(upTo most: Int64 = 1 << 61) -> Int64 {
            if case .integer(let number) = next(), (0...most).contains(number) { return number }
            isIntact = false
            return 0
        }
        guard case let id = text(), Self.kind(ofID: id) == .order,
            let state = State(rawValue: text())
        else { return nil }
        self.init(id: id, kind: .order, provider: Self.ownProvider, fen: 0)
        (self.state, order, actor) = (state, text(), text())
        (fen, version, createdMs, endedMs) = (number(), number(), number(), number())
        var own = OrderAccount.Fields()
        (own.terms.payee, own.terms.feeWallet, own.terms.reference) = (text(), text(), text())
        (own.terms.listedFen, own.terms.goodsFen) = (number(), number())
        (own.terms.shippingFen, own.terms.discountFen) = (number(), number())
        (own.terms.feeBasisPoints, own.paidMs, own.completedMs) = (number(), number(), number())
        (own.source, own.provider, own.transaction, own.payer) = (text(), text(), text(), text())
        (own.refundedFen, own.releasedFen, own.writtenOffFen) = (number(), number(), number())
        for _ in 0..<number(upTo: 1_000) {
            own.refunds.append(
                OrderAccount.Refund(
                    id: text(), fen: number(), payeeFen: number(), feeFen: number(),
                    enteredFen: number()))
        }
        for _ in 0..<number(upTo: 1_000) { own.holds.append(text()) }
        guard isIntact else { return nil }
        accountFields = own
    }
}
