import EdgeTypes

/// A provider's own refund of a payment for several orders. The clearing wallet pays it at once,
/// and the case ends when orders or a wallet have paid that wallet back in full.
///
/// An assignment is written before its money moves. If a part of it no longer fits its order, that
/// amount is left for the next round. The case is `pending` until it needs an operator.
public struct ClearingCase: TradeRecord {
    public struct Part: Equatable, Sendable {
        public let order: String
        public let fen: Fen

        public init(order: String, fen: Fen) { (self.order, self.fen) = (order, fen) }
    }

    public static let kinds = [Trade.Kind.case]
    public var stored: Trade
    public var receipt = ""
    /// The merchant's number of the refund, and its time.
    public var number = ""
    public var timeMs: UnixMs = 0
    public var orders: [String] = []
    public var note = ""
    /// What the earlier rounds have paid back.
    public internal(set) var clearedFen: Fen = 0
    public internal(set) var round: Int64 = 0
    /// This round's assignment. The `payer` bears what the parts leave.
    public internal(set) var parts: [Part] = []
    public internal(set) var payer = ""

    public init(stored: Trade) { self.stored = stored }

    /// The id of the refund that the clearing wallet pays.
    public var refundID: String { Repayment.counterpart(of: id, .refund) }
    public var openFen: Fen { fen - clearedFen }
    public var isAssigned: Bool { !parts.isEmpty || !payer.isEmpty }
    public var payerFen: Fen { parts.reduce(openFen) { $0 - $1.fen } }

    public mutating func assign(_ parts: [Part], rest payer: String) {
        precondition(isOpen, "the case has ended")
        precondition(!isAssigned, "an assignment is replaced while its money may be moving")
        precondition(parts.allSatisfy { $0.fen > 0 && orders.contains($0.order) })
        precondition(Set(parts.map(\.order)).count == parts.count, "an order has two parts")
        (self.parts, self.payer) = (parts, payer)
        precondition(payerFen >= 0, "more is assigned than the provider has refunded")
        precondition(payerFen == 0 || !payer.isEmpty, "a part of the refund is not assigned")
    }

    /// - Parameter paidFen: what this round has brought to the clearing wallet.
    public mutating func finishRound(paidFen: Fen) {
        precondition(isAssigned, "no round is under way")
        precondition(paidFen <= openFen, "the clearing wallet gets more than it has paid")
        clearedFen += paidFen
        if openFen == 0 {
            state = payer == Trade.writeOffWallet && parts.isEmpty ? .failed : .closed
        } else {
            (stored.state, round, parts, payer) = (.open, round + 1, [], "")
            reason = "other refunds came first, so \(openFen) fen are still unassigned"
        }
    }
}
